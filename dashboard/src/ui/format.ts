// Numbers and times, in the reader's language.
import { language } from "../i18n";

const number = (value: number | bigint, options: Intl.NumberFormatOptions = {}) =>
  new Intl.NumberFormat(language.value, options).format(value);
const short = (value: number) => number(value, { maximumFractionDigits: value < 10 ? 1 : 0 });

export const count = (value: number | bigint | undefined) => (value === undefined ? "–" : number(value));
export const rate = (value: number) =>
  value < 10_000 ? short(value) : number(value, { notation: "compact", maximumSignificantDigits: 3 });

/** Formats a size in powers of 1,000, as the command line does. */
export function size(bytes: number | bigint | undefined): string {
  if (bytes === undefined) return "–";
  const power = Math.min(4, Math.floor(Math.log10(Math.max(1, Number(bytes))) / 3));
  return `${short(Number(bytes) / 1000 ** power)} ${["B", "kB", "MB", "GB", "TB"][power]}`;
}

export function latency(micros: number): string {
  if (micros < 1000) return `${short(micros)} µs`;
  return micros < 1e6 ? `${short(micros / 1000)} ms` : `${short(micros / 1e6)} s`;
}

export function duration(seconds: number | bigint): string {
  const units = Object.entries({ day: 86_400, hour: 3600, minute: 60 });
  const [unit, length] = units.find(([, length]) => seconds >= 2 * length) ?? ["second", 1];
  return number(Math.floor(Number(seconds) / length), { style: "unit", unit });
}

export const clock = (seconds: number, timeStyle: "short" | "medium" = "medium") =>
  new Date(seconds * 1000).toLocaleTimeString(language.value, { timeStyle, hourCycle: "h23" });

export const moment = (milliseconds: bigint) =>
  new Date(Number(milliseconds)).toLocaleString(language.value, { dateStyle: "medium", timeStyle: "medium", hourCycle: "h23" });
