// Checks a proof or a checkpoint with a policy, without a member. The verdicts are those of `quorate ledger verify`,
// whose rules are in `rules/ledger/src/policy.rs` and `rules/ledger/src/proof.rs`.
import { bytesToHex } from "@noble/hashes/utils.js";
import { encode } from "../api/bytes";
import { t } from "../i18n/zh";
import {
  fromBase64,
  hashOf,
  isName,
  isSignedBy,
  type Key,
  type Note,
  quoted,
  readKey,
  readNote,
  refuse,
  toBase64,
  unexpected,
} from "./note";

const [HANDOVER, SEEN] = ["quorate-ledger v1 handover\n", "quorate-ledger v1 seen\n"];
const PROOF = "c2sp.org/tlog-proof@v1";
const [MIN_REPLICAS, MAX_REPLICAS] = [4, 10];
export const MAX_TEXT_BYTES = 16 << 20;

type Replica = { id: bigint; key: Key };
/** The size of a ledger, and its root hash in base64. */
type Tree = { size: bigint; root: string };
type Epoch = { roster: Replica[]; start: Tree };
type Policy = { origin: string; epochs: Epoch[] };

/** What was verified. A checkpoint alone has no entry. */
export type Verdict = { origin: string; size: bigint; epoch: number; signers: string[]; entry?: { index: bigint; bytes: Uint8Array } };

/** A text without what editors and mail programs add: a byte order mark, `\r`, and empty lines at the end. */
function cleaned(text: string): string {
  const lines = text.replace(/^\ufeff+/, "").replaceAll("\r\n", "\n");
  return `${lines.replace(/(?<!\p{White_Space})\p{White_Space}+$/u, "")}\n`;
}

/** The parts before and after the first separator. */
function cut(text: string, separator: string): [string, string?] {
  const at = text.indexOf(separator);
  return at < 0 ? [text] : [text.slice(0, at), text.slice(at + separator.length)];
}

const readNumber = (text: string) =>
  /^(0|[1-9]\d{0,19})$/.test(text) && BigInt(text) < 1n << 64n ? BigInt(text) : unexpected(text, "NUMBER");

function readHash(text: string): Uint8Array {
  const bytes = fromBase64(text);
  return bytes?.length === 32 ? bytes : refuse(t("{text} is not a hash of 32 bytes in base64.", { text: quoted(text) }));
}

const readTree = (size = "", root = ""): Tree => ({ size: readNumber(size), root: toBase64(readHash(root)) });

/** Reads the lines `blocks` and `entries` with which an epoch begins. */
function readStart(text: string): Tree {
  const parts = /^blocks (\S+) (\S+)\nentries (\S+) (\S+)\n$/.exec(text) ?? unexpected(text, "blocks NUMBER HASH, entries NUMBER ROOT");
  readTree(parts[1], parts[2]);
  return readTree(parts[3], parts[4]);
}

/** The replicas in ascending order of their ids. */
function readRoster(text: string): Replica[] {
  const roster = (text.match(/[^\n]*\n|[^\n]+/g) ?? []).map((line) => {
    const [, id, key = ""] = /^replica \+?0*([0-9a-fA-F]{1,16}) ([^\n]*?)(?:\r?\n)?$/.exec(line) ?? unexpected(line, "replica ID KEY");
    return { id: BigInt(`0x${id}`), key: readKey(key) };
  });
  const [ids, keys] = [new Set(roster.map(({ id }) => id)), new Set(roster.map(({ key }) => toBase64(key.bytes)))];
  if (roster.length < MIN_REPLICAS || roster.length > MAX_REPLICAS || ids.size < roster.length || keys.size < roster.length)
    refuse(t("A roster must have 4 to 10 replicas, each with an id and a key of its own."));
  return roster.toSorted((a, b) => (a.id < b.id ? -1 : 1));
}

/** The names of the replicas that have signed a note. Throws unless they are a quorum. */
function signersOf(note: Note, roster: Replica[]): string[] {
  const signers = roster.filter(({ key }) => isSignedBy(note, key)).map(({ key }) => key.name);
  const [count, quorum] = [signers.length, roster.length - Math.floor((roster.length - 1) / 3)];
  if (count < quorum)
    refuse(t("{count} known replicas have signed, and {quorum} must. The policy may lack newer keys.", { count, quorum }));
  return signers.toSorted();
}

/** Reads a policy. Its origin is computed from the founding keys, and each later roster is checked with the one before it. */
function readPolicy(text: string): Policy {
  const [policy, seen] = cut(text, SEEN);
  const [first = "", ...handovers] = policy.split(HANDOVER);
  const [founding, name = "", nonce = "", past] =
    /^quorate-ledger v1 founding\nname ([^\n]*)\nnonce ([^\n]*)\n(?:continues [^\n]*\n([^\n]*\n[^\n]*\n))?/.exec(first) ??
    refuse(t("A policy begins with the line “quorate-ledger v1 founding”, a name and a nonce."));
  if (!isName(name)) unexpected(name, "NAME");
  readHash(nonce);
  let roster = readRoster(first.slice(founding.length));
  const hash = hashOf(encode(founding + roster.map(({ id, key }) => `replica ${id.toString(16)} ${key.text}\n`).join("")));
  const origin = `${name}/${bytesToHex(hash.subarray(0, 16))}`;
  const epochs = [{ roster, start: past ? readStart(past) : { size: 0n, root: toBase64(hashOf()) } }];
  for (const handover of handovers) {
    const [note, head] = [readNote(HANDOVER + handover), `${HANDOVER}origin ${origin}\nepoch ${epochs.length}\n`];
    if (!note.text.startsWith(head)) refuse(t("A note in the policy is not the end of epoch {epoch}.", { epoch: epochs.length - 1 }));
    signersOf(note, roster);
    const [, start = "", replicas = ""] = /^([^\n]*\n[^\n]*\n)(.*)$/s.exec(note.text.slice(head.length)) ?? [];
    roster = readRoster(replicas);
    epochs.push({ roster, start: readStart(start) });
  }
  // The files in which clients remember a ledger have a checkpoint after the policy.
  if (seen !== undefined) checkCheckpoint({ origin, epochs }, seen);
  return { origin, epochs };
}

/** Checks that a quorum of an epoch in which the ledger had this size has signed a checkpoint. */
function checkCheckpoint({ origin, epochs }: Policy, text: string): Verdict & Tree {
  const note = readNote(text);
  const lines = note.text.split("\n");
  if (lines.length !== 4) refuse(t("A checkpoint must have three lines: origin, size and root."));
  const { size, root } = readTree(lines[1], lines[2]);
  if (lines[0] !== origin)
    refuse(
      t("The checkpoint is of the ledger {found}, and the policy is of {origin}.", {
        found: quoted(lines[0] ?? ""),
        origin: quoted(origin),
      }),
    );
  if (epochs.some(({ start }) => start.size === size && start.root !== root))
    refuse(t("The policy has another root for {size} entries. Keep both files as evidence.", { size }));
  let refusal: unknown = new Error(t("The checkpoint has fewer entries than the ledger had at its beginning."));
  for (const [epoch, { roster, start }] of epochs.entries()) {
    if (size < start.size || size > (epochs[epoch + 1]?.start.size ?? size)) continue;
    try {
      return { origin, size, root, epoch, signers: signersOf(note, roster) };
    } catch (thrown) {
      refusal = thrown;
    }
  }
  throw refusal;
}

/** Whether the hashes lead from an entry to the root, by section 2.1.3.2 of RFC 9162. */
function isIncluded(entry: Uint8Array, index: bigint, hashes: Uint8Array[], { size, root }: Tree): boolean {
  let [hash, node, last] = [hashOf(Uint8Array.of(0), entry), index, size - 1n];
  if (index >= size) return false;
  for (const other of hashes) {
    if (last === 0n) return false;
    // The last node of a level may have no sibling.
    while (node === last && node % 2n === 0n) [node, last] = [node / 2n, last / 2n];
    hash = node % 2n === 1n ? hashOf(Uint8Array.of(1), other, hash) : hashOf(Uint8Array.of(1), hash, other);
    [node, last] = [node / 2n, last / 2n];
  }
  return last === 0n && toBase64(hash) === root;
}

function checkProof(policy: Policy, text: string): Verdict {
  const [head, checkpoint = ""] = cut(text, "\n\n");
  const [first = "", ...lines] = head.split("\n");
  if (first !== PROOF) unexpected(first, PROOF);
  const extra = lines[0]?.startsWith("extra ") ? (lines.shift() ?? "") : "";
  const bytes = fromBase64(extra.slice("extra ".length)) ?? unexpected(extra, "extra BASE64");
  const [line = "", ...rest] = lines;
  const index = line.startsWith("index ") ? readNumber(line.slice("index ".length)) : unexpected(line, "index NUMBER");
  const [hashes, verdict] = [rest.map(readHash), checkCheckpoint(policy, checkpoint)];
  if (!isIncluded(bytes, index, hashes, verdict))
    refuse(t("The proof does not show that this is entry {index} of {size}.", { index, size: verdict.size }));
  return { ...verdict, entry: { index, bytes } };
}

/** Checks the text of a proof or of a checkpoint with the text of a policy. Throws the reason not to believe it. */
export function verify(proofText: string, policyText: string): Verdict {
  const [text, policy] = [cleaned(proofText), readPolicy(cleaned(policyText))];
  if (text.startsWith("old "))
    refuse(t("This file proves that a checkpoint contains an older one. Check it with quorate ledger verify --since."));
  return text.startsWith("c2sp.org/") ? checkProof(policy, text) : checkCheckpoint(policy, text);
}
