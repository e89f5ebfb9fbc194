// The command line that does the same as a change on the page.
import { t } from "../i18n/zh";
import { decode, encode, showLines } from "./bytes";
import { endpoint, user } from "./connection";

export type Word = string | Uint8Array;
type Flag = Word | number | bigint | boolean | undefined;

const bytesOf = (word: Word) => (typeof word === "string" ? encode(word) : word);
const octal = (byte: number) => `\\${byte.toString(8).padStart(3, "0")}`;

/** Writes every byte as an octal escape, except those that are plain in `printf` and in `$'...'`. */
const escapes = (word: Word) =>
  Array.from(bytesOf(word), (byte) => (/[\w ./:=,{}"]/.test(String.fromCharCode(byte)) ? String.fromCharCode(byte) : octal(byte))).join("");

/** Quotes a word for bash and zsh. */
export function quote(word: Word): string {
  const text = decode(bytesOf(word));
  if (text === undefined || showLines(text) !== text || text.includes("\t")) return `$'${escapes(word)}'`;
  return /^[\w@%+:,./-][\w@%+=:,./-]*$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** Stands for the command line of a change that the command line cannot make. */
export const noCommand = () => `# ${t("No command does the same with these values.")}`;

/** A command with its flags and arguments. Flags that are undefined, false or empty are left out. */
export function localCommand(verb: string, args: Word[], flags: Record<string, Flag | string[]> = {}): string {
  // A shell would cut such a word at its zero byte, and the command would concern another key.
  const hasZero = (word: unknown) => (typeof word === "string" || word instanceof Uint8Array) && bytesOf(word).includes(0);
  if ([...args, ...Object.values(flags).flat()].some(hasZero)) return noCommand();
  const written = Object.entries(flags).flatMap(([name, values]) =>
    (Array.isArray(values) ? values : [values]).flatMap((value) => {
      if (value === undefined || value === false || value === "") return [];
      return value === true ? `--${name}` : `--${name}=${quote(value instanceof Uint8Array ? value : String(value))}`;
    }),
  );
  const looksLikeFlag = args.some((word) => bytesOf(word)[0] === "-".charCodeAt(0));
  const words = looksLikeFlag ? [...written, "--", ...args.map(quote)] : [...args.map(quote), ...written];
  return ["quorate", verb, ...words].join(" ");
}

/** A command for the member and the user of this page. The command asks for the password. */
export function command(verb: string, args: Word[], flags: Record<string, Flag | string[]> = {}): string {
  const keyspace = flags.keyspace === "default" ? undefined : flags.keyspace;
  return localCommand(verb, args, { endpoints: endpoint.value, ...flags, keyspace, user: user.value });
}

/** A command that reads these bytes from its standard input. */
export const piped = (input: Word, line: string) => (line.startsWith("#") ? line : `printf '${escapes(input)}' | ${line}`);
