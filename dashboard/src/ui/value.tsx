// A value as text, JSON or hexadecimal digits, and the difference between two values.
import { diffLines } from "diff";
import { useMemo, useState } from "preact/hooks";
import { decode, hex, show, showLines } from "../api/bytes";
import { t } from "../i18n/zh";
import { size } from "./format";
import { Button, Choice } from "./parts";

/** A browser draws this much of a value without delay. */
const SHOWN_BYTES = 1 << 16;

/** Indents JSON and changes none of its tokens: `JSON.stringify` would round large numbers and drop repeated names. */
function indentJson(text = ""): string | undefined {
  try {
    JSON.parse(text);
  } catch {
    return undefined;
  }
  let depth = 0;
  const line = (change: number) => {
    depth += change;
    return `\n${"  ".repeat(Math.min(depth, 40))}`;
  };
  return text.replace(/"(?:[^"\\]|\\.)*"|\{\s*\}|\[\s*\]|[{}[\],:]|\s+/g, (token) => {
    if (token === "{" || token === "[") return token + line(1);
    if (token === "}" || token === "]") return line(-1) + token;
    return token === "," ? token + line(0) : token === ":" ? ": " : token.trim();
  });
}

function hexDump(bytes: Uint8Array): string {
  const line = (_: unknown, number: number) => {
    const part = [...bytes.subarray(8 * number, 8 * number + 8)];
    const letters = String.fromCharCode(...part).replace(/[^ -~]/g, ".");
    return `${(8 * number).toString(16).padStart(6, "0")}  ${part.map(hex).join(" ").padEnd(23)}  ${letters}`;
  };
  return Array.from({ length: Math.ceil(bytes.length / 8) }, line).join("\n");
}

export function Value({ bytes }: { bytes: Uint8Array }) {
  const [text, json] = useMemo(() => [decode(bytes), indentJson(decode(bytes))], [bytes]);
  const [[chosen, choose], [isWhole, setWhole]] = [useState<string>(), useState(false)];
  const natural = text === undefined ? "hex" : json?.includes("\n") ? "json" : "text";
  const form = chosen === undefined || (chosen === "json" && json === undefined) ? natural : chosen;
  const most = isWhole ? undefined : SHOWN_BYTES;
  const shown = () => {
    if (form === "hex") return hexDump(bytes.subarray(0, most));
    return text === undefined ? show(bytes.subarray(0, most)) : showLines((form === "json" && json ? json : text).slice(0, most));
  };
  const forms: [string, string][] = [
    ["text", t("Text")],
    ["json", "JSON"],
    ["hex", t("Hex")],
  ];
  return (
    <>
      <div class="actions">
        <Choice label={t("Form of the value")} value={form} options={forms.filter(([name]) => name !== "json" || json)} onChange={choose} />
        <span class="muted">{size(bytes.length)}</span>
        {!isWhole && Math.max(bytes.length, json?.length ?? 0) > SHOWN_BYTES && (
          <Button onClick={() => setWhole(true)}>{t("Show the rest")}</Button>
        )}
      </div>
      <pre class="value">{shown()}</pre>
    </>
  );
}

/** The lines that differ between two values, with up to three lines around them. Long lines and long runs lose their middle. */
export function Difference({ before, after }: { before: Uint8Array; after: Uint8Array }) {
  const parts = useMemo(() => {
    const readable = (bytes: Uint8Array) => {
      const text = decode(bytes);
      return bytes.length === 0 ? "" : `${text === undefined ? hexDump(bytes) : showLines(indentJson(text) ?? text)}\n`;
    };
    return diffLines(readable(before), readable(after), { timeout: 1000 });
  }, [before, after]);
  if (!parts) return <p class="empty">{t("The values differ in too many lines to compare them.")}</p>;
  return (
    <pre class="value">
      {parts.map(({ added, removed, value }, index) => {
        const all = value.slice(0, -1).split("\n");
        const ends = added || removed ? 100 : 3;
        const kept = all.length < 2 * ends + 2 ? all : [...all.slice(0, ends), "…", ...all.slice(-ends)];
        const cut = (line: string) => (line.length > 1000 ? `${line.slice(0, 500)} … ${line.slice(-500)}` : line);
        const text = kept.map((line) => `${added ? "+" : removed ? "-" : " "} ${cut(line)}\n`).join("");
        if (added)
          return (
            <ins key={index} class="info">
              {text}
            </ins>
          );
        return removed ? (
          <del key={index} class="warn">
            {text}
          </del>
        ) : (
          text
        );
      })}
    </pre>
  );
}
