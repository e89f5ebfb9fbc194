// The Chinese phrases of the dashboard. A language model wrote them.
import { translator } from ".";

export const t = translator({
  "{address} does not answer.": "{address} 没有响应。",
  "The change may or may not have been applied. Look before you repeat it.": "更改可能已生效，也可能未生效。重试前请先检查。",
  "Nothing was changed.": "未做任何更改。",
  "Command line": "命令行",
  Copied: "已复制",
  Copy: "复制",
  "{field}: expected a whole number of at most 18 digits.": "{field}：应为不超过 18 位的整数。",
  "The same on the command line": "等效的命令行",
  Cancel: "取消",
  "Working…": "处理中…",
  Apply: "应用",
  "Failed: {title}": "失败：{title}",
  "Done: {title}": "已完成：{title}",
  Close: "关闭",
  "Loading…": "加载中…",
  Show: "显示",
});
