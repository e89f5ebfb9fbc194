// A ledger with its replicas, its newest blocks and its entries.
import { useRef, useState } from "preact/hooks";
import { nameOf } from "../api/cluster";
import { command } from "../api/command";
import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { Ledger, type LedgerBlock, type LedgerDescription, type LedgerReplica } from "../gen/quorate/v1/ledger_pb";
import { t } from "../i18n/zh";
import { CheckProof } from "../ledger/check";
import { toBase64 } from "../ledger/note";
import { go, here, route } from "../route";
import { CommandLine } from "../ui/change";
import { count, size } from "../ui/format";
import { isLedger, KeyspacePicker, useKeyspaces } from "../ui/keyspace-picker";
import { Badge, Button, Card, Facts, Loaded, Page, Search, Table, Text } from "../ui/parts";
import { Value } from "../ui/value";

/** The names of the members in a roster. Each of its lines is `replica ID KEY`, and a key begins with that name. */
const namesIn = (roster: string) => Array.from(roster.matchAll(/^replica \S+ ([^@+]*)/gm), (line) => line[1]).toSorted();

function Approval({ roster }: { roster: string }) {
  return (
    <details>
      <summary>{namesIn(roster).join(", ")}</summary>
      <pre>{roster}</pre>
    </details>
  );
}

function Replicas({ ledger }: { ledger: LedgerDescription }) {
  const name = (it: LedgerReplica) => (
    <>
      {it.name} {it.primary && <Badge tone="info">{t("Primary")}</Badge>}
    </>
  );
  return (
    <Card title={t("Replicas")} actions={<small>{t("As {name} sees them", { name: nameOf(ledger.member) })}</small>}>
      <Table
        rows={ledger.replicas.toSorted((a, b) => a.name.localeCompare(b.name))}
        id={(it) => it.member}
        columns={[
          [t("Member"), name],
          [t("Checkpoint"), (it) => (it.signed ? <Badge tone="good">{t("Signed")}</Badge> : "–")],
          [t("Entries"), (it) => (it.size === undefined ? <Badge tone="bad">{t("Silent")}</Badge> : count(it.size))],
          [t("Approves"), (it) => (it.approves ? <Approval roster={it.approves} /> : "–")],
        ]}
      />
      <small>{t("The signatures are those of the newest checkpoint, which needs only a quorum.")}</small>
    </Card>
  );
}

function Hash({ of }: { of: Uint8Array }) {
  return <code title={toBase64(of)}>{toBase64(of).slice(0, 8)}</code>;
}

function Block({ block: { number, hash, previous, member, first, entries } }: { block: LedgerBlock }) {
  const range = entries === 1n ? t("Entry {index}", { index: first }) : t("Entries {first}–{last}", { first, last: first + entries - 1n });
  return (
    <li>
      <p>
        <b>{t("Block {number}", { number })}</b> <small>{member ? nameOf(member) : t("Restored")}</small>
      </p>
      {entries ? <a href={here({ entry: String(first) })}>{range}</a> : <span class="muted">{t("Roster approval")}</span>}
      <p>
        <small>{t("Hash")}</small> <Hash of={hash} />
      </p>
      <p>
        <small>{t("Previous")}</small> <Hash of={previous} />
      </p>
    </li>
  );
}

function Entry({ keyspace, origin, onCheck }: { keyspace: string; origin: string; onCheck: (proof: string) => void }) {
  const index = route.value.parameters.entry ?? "";
  const read = async () => {
    if (!/^\d{1,19}$/.test(index)) throw new Error(t("An index is a whole number. The first entry has 0."));
    return call(Ledger.method.get, { index: BigInt(index), seen: { origin } }, { keyspace });
  };
  const query = useQuery(async () => (index ? read() : undefined), [keyspace, origin, index], 0);
  const proof = query.data?.proof;
  return (
    <Card title={t("Entry")} actions={proof && <Button onClick={() => onCheck(proof)}>{t("Check its proof")}</Button>}>
      <Search label={t("Index")} value={index} onSearch={(text) => go(here({ entry: text.trim() }))} />
      {index ? (
        <Loaded query={query}>{(found) => found?.entries[0] && <Value bytes={found.entries[0]} />}</Loaded>
      ) : (
        <p class="empty">{t("Type an index, or choose a block.")}</p>
      )}
    </Card>
  );
}

function OneLedger({ keyspace }: { keyspace: string }) {
  const query = useQuery(() => call(Ledger.method.describe, {}, { keyspace }), [keyspace], 2000);
  const [[proof, setProof], checker] = [useState(""), useRef<HTMLDivElement>(null)];
  const check = (text: string) => {
    setProof(text);
    checker.current?.focus({ preventScroll: true });
    requestAnimationFrame(() => checker.current?.scrollIntoView());
  };
  return (
    <>
      <Loaded query={query}>
        {(ledger) => (
          <>
            {ledger.problem && (
              <p class="notice bad" role="alert">
                {t("The replica of {name} has stopped: {problem}", { name: nameOf(ledger.member), problem: ledger.problem })}
              </p>
            )}
            {ledger.replicas.filter((it) => it.size !== undefined).length < ledger.quorum && (
              <p class="notice bad" role="alert">
                {t("{name} hears fewer replicas than a quorum, so it cannot append.", { name: nameOf(ledger.member) })}
              </p>
            )}
            <div class="card">
              <Facts
                facts={[
                  [t("Origin"), <Text key="origin" of={ledger.origin} />],
                  [t("Entries"), count(ledger.entries)],
                  [t("Size"), size(ledger.bytes)],
                  [t("Epoch"), count(ledger.epoch)],
                  [t("View"), count(ledger.view)],
                  [t("Quorum"), t("{count} of {all}", { count: ledger.quorum, all: ledger.replicas.length })],
                ]}
              />
            </div>
            <div class="columns">
              <Replicas ledger={ledger} />
              <Entry keyspace={keyspace} origin={ledger.origin} onCheck={check} />
            </div>
            <Card title={t("Newest blocks")}>
              {ledger.blocks.length === 0 ? (
                <p class="empty">{t("No blocks yet.")}</p>
              ) : (
                <ol class="chain">
                  {ledger.blocks.map((block) => (
                    <Block key={String(block.number)} block={block} />
                  ))}
                </ol>
              )}
            </Card>
          </>
        )}
      </Loaded>
      <div ref={checker} tabIndex={-1}>
        <CheckProof ledger={query.data} proof={proof} setProof={setProof} />
      </div>
    </>
  );
}

function NoLedgers() {
  return (
    <div class="card">
      <p class="empty">{t("There are no ledgers. A ledger needs at least four members. This command creates one:")}</p>
      <CommandLine text={command("keyspace create", ["audit"], { kind: "ledger" })} />
    </div>
  );
}

export function Ledgers() {
  const query = useKeyspaces(10_000);
  const keyspace = route.value.parameters.keyspace ?? query.data?.find(isLedger)?.name;
  return (
    <Page
      title={t("Ledgers")}
      about={t("Lists of entries that only grow, signed by replicas of which some may lie.")}
      actions={keyspace && <KeyspacePicker chosen={keyspace} names={(it) => (isLedger(it) ? [it.name] : [])} />}
    >
      {keyspace ? <OneLedger key={keyspace} keyspace={keyspace} /> : <Loaded query={query}>{() => <NoLedgers />}</Loaded>}
    </Page>
  );
}
