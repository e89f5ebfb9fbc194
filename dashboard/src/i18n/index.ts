// The languages of the page. An English phrase is the key of its translation, so the compiler finds a missing translation.
import { stored } from "../stored";

export const language = stored<"en" | "zh">("language", navigator.language.startsWith("zh") ? "zh" : "en");

/** Returns a function that translates the phrases of a table, and replaces each `{name}` in them. */
export function translator<Table extends Record<string, string>>(chinese: Table) {
  return (phrase: keyof Table & string, values: Record<string, string | number | bigint> = {}): string => {
    const text = language.value === "zh" ? (chinese[phrase] ?? phrase) : phrase;
    return text.replace(/\{(\w+)\}/g, (whole, name: string) => String(values[name] ?? whole));
  };
}
