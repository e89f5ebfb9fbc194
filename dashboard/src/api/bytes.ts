// Keys and values are bytes. These functions turn them into text and back without a loss.

const strict = new TextDecoder("utf-8", { fatal: true, ignoreBOM: true });

export const encode = (text: string): Uint8Array => new TextEncoder().encode(text);

/** The text of bytes, if they are UTF-8. */
export function decode(bytes: Uint8Array): string | undefined {
  try {
    return strict.decode(bytes);
  } catch {
    return undefined;
  }
}

export const hex = (byte: number) => byte.toString(16).padStart(2, "0");
const escaped = (bytes: Uint8Array) => Array.from(bytes, (byte) => `\\x${hex(byte)}`).join("");

const escapeAll = (text: string, pattern: RegExp) => text.replace(pattern, (found) => escaped(encode(found)));

/** One line of text for any bytes. Invalid bytes, invisible characters and spaces at the ends become `\xNN`. */
export function show(bytes: Uint8Array | string): string {
  const text = typeof bytes === "string" ? bytes : decode(bytes);
  if (text !== undefined) return escapeAll(text, /^ | $|(?! )[\p{Cc}\p{Cf}\p{Z}\p{DI}]|\\(?=x[0-9a-f]{2})/gu);
  const ascii = Array.from(bytes as Uint8Array, (byte) => String.fromCharCode(byte)).join("");
  return ascii.replace(/^ | $|[^ -~]|\\(?=x[0-9a-f]{2})/g, (char) => `\\x${hex(char.charCodeAt(0))}`);
}

/** Text with its lines. Other control characters, and characters that reorder text, become `\xNN`. */
export const showLines = (text: string) => escapeAll(text, /(?![\n\t])[\p{Cc}\p{Bidi_Control}\ufeff]/gu);

/** The inverse of `show`. */
export function parse(text: string): Uint8Array {
  const parts = text.split(/\\x([0-9a-f]{2})/);
  return Uint8Array.from(parts.flatMap((part, index) => (index % 2 ? [Number.parseInt(part, 16)] : [...encode(part)])));
}

/** The first key after all keys with this prefix; empty if there is none. */
export function prefixEnd(prefix: Uint8Array): Uint8Array {
  const end = prefix.slice(0, prefix.findLastIndex((byte) => byte < 0xff) + 1);
  return end.map((byte, index) => (index === end.length - 1 ? byte + 1 : byte));
}

/** An id of a lease or a member, as the command line prints it. */
export const hexId = (id: bigint) => id.toString(16).padStart(16, "0");
