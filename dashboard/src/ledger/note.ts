// Signed notes and their keys of Ed25519, by the rules of `rules/ledger/src/note.rs`.
// The browser's own `crypto.subtle` is of no use here: it exists only on localhost and with TLS.
import { Point } from "@noble/ed25519";
import { sha256, sha512 } from "@noble/hashes/sha2.js";
import { bytesToHex, concatBytes } from "@noble/hashes/utils.js";
import { encode, show } from "../api/bytes";
import { t } from "../i18n/zh";

const [ED25519, COSIGNATURE] = [1, 4];
const [MAX_NAME_BYTES, MAX_NOTE_BYTES, MAX_SIGNATURES] = [128, 256 << 10, 64];

export type Key = { text: string; name: string; id: string; algorithm: number; bytes: Uint8Array };
/** A text with signatures, which nobody has checked yet. */
export type Note = { text: string; signatures: { name: string; id: string; bytes: Uint8Array }[] };

export function refuse(why: string): never {
  throw new Error(why);
}

/** The beginning of a user's text, for a message. */
export const quoted = (text: string) => `“${show(text.slice(0, 140))}”`;
/** Refuses a text that does not have the expected form. */
export const unexpected = (text: string, form: string): never =>
  refuse(t("{text} does not have the form {form}.", { text: quoted(text), form }));

export const hashOf = (...parts: Uint8Array[]): Uint8Array => sha256(concatBytes(...parts));
export const toBase64 = (bytes: Uint8Array) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(""));

/** Reads base64 that has only one spelling. `atob` alone also takes spaces and missing padding. */
export function fromBase64(text: string): Uint8Array | undefined {
  try {
    const letters = atob(text);
    return btoa(letters) === text ? Uint8Array.from(letters, (letter) => letter.charCodeAt(0)) : undefined;
  } catch {
    return undefined;
  }
}

export const isName = (name: string) => /^[^\p{White_Space}\p{Cc}+]+$/u.test(name) && encode(name).length <= MAX_NAME_BYTES;

export function readKey(text: string): Key {
  if (text.startsWith("PRIVATE+KEY+")) refuse(t("A private key stands where a public key is expected."));
  const [, name = "", id = "", rest = ""] = /^([^+]*)\+([^+]*)\+(.*)$/.exec(text) ?? [];
  const all = fromBase64(rest) ?? new Uint8Array();
  const algorithm = all[0] ?? 0;
  const isKey = isName(name) && all.length === 33 && [ED25519, COSIGNATURE].includes(algorithm);
  if (!isKey || id !== bytesToHex(hashOf(encode(`${name}\n`), all).subarray(0, 4))) unexpected(text, "NAME+ID+KEY");
  return { text, name, id, algorithm, bytes: all.subarray(1) };
}

export function readNote(note: string): Note {
  const end = note.slice(0, -1).lastIndexOf("\n\n");
  if (end < 0 || !note.endsWith("\n") || /[^\n -\uffff]/.test(note))
    refuse(t("A signed note must have a text, an empty line and signatures, and no control characters."));
  const lines = note.slice(end + 2, -1).split("\n");
  if (encode(note).length > MAX_NOTE_BYTES || lines.length > MAX_SIGNATURES)
    refuse(t("A signed note has at most {bytes} bytes and {count} signatures.", { bytes: MAX_NOTE_BYTES, count: MAX_SIGNATURES }));
  const signatures = lines.map((line) => {
    const [, name = "", rest = ""] = /^— ([^ ]*) (.*)$/.exec(line) ?? [];
    const bytes = fromBase64(rest);
    if (!isName(name) || !bytes || bytes.length <= 4) return unexpected(line, "— NAME SIGNATURE");
    return { name, id: bytesToHex(bytes.subarray(0, 4)), bytes: bytes.subarray(4) };
  });
  return { text: note.slice(0, end + 1), signatures };
}

const littleEndian = (bytes: Uint8Array) => BigInt(`0x${bytesToHex(bytes.toReversed())}`);

/**
 * Checks that R = sB - kA, as the command line does. The library's `verify` multiplies both sides by the cofactor,
 * so a replica could make a signature that only this page accepts.
 */
function isEd25519(key: Uint8Array, message: Uint8Array, signature: Uint8Array): boolean {
  if (signature.length !== 64) return false;
  const [r, s] = [signature.subarray(0, 32), littleEndian(signature.subarray(32))];
  const k = littleEndian(sha512(concatBytes(r, key, message))) % Point.CURVE().n;
  try {
    return Point.BASE.multiplyUnsafe(s).subtract(Point.fromBytes(key, true).multiplyUnsafe(k)).toHex() === bytesToHex(r);
  } catch {
    // The key is not on the curve, or `s` is not below the order of the group.
    return false;
  }
}

/** Whether a key has signed a note. Throws if the note has a wrong signature under the name and the id of that key. */
export function isSignedBy(note: Note, key: Key): boolean {
  const signatures = note.signatures.filter(({ name, id }) => name === key.name && id === key.id);
  const isValid = ({ bytes }: { bytes: Uint8Array }) => {
    if (key.algorithm === ED25519 || bytes.length < 8) return isEd25519(key.bytes, encode(note.text), bytes);
    const time = BigInt(`0x${bytesToHex(bytes.subarray(0, 8))}`);
    return isEd25519(key.bytes, encode(`cosignature/v1\ntime ${time}\n${note.text}`), bytes.subarray(8));
  };
  if (!signatures.every(isValid)) refuse(t("The signature of {name} is wrong.", { name: show(key.name) }));
  return signatures.length > 0;
}
