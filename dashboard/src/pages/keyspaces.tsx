// The list of keyspaces, and one keyspace with its ring, its shards and its limits.
import { command, noCommand } from "../api/command";
import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { Conflicts, Keyspace, type KeyspaceInfo, KeyspaceKind, type KeyspaceReplica, type Sharding } from "../gen/quorate/v1/keyspace_pb";
import { t } from "../i18n/zh";
import { go, link, route } from "../route";
import { ask, type Field } from "../ui/change";
import { count, size } from "../ui/format";
import { isLedger, isStrong, useKeyspaces } from "../ui/keyspace-picker";
import { Badge, Bar, Button, Card, Facts, Loaded, Page, Table } from "../ui/parts";
import { Ring } from "../ui/ring";

const kinds = (): [string, string][] => [
  ["strong", t("Strong")],
  ["eventual", t("Eventual")],
  ["causal", t("Causal")],
  ["ledger", t("Ledger")],
];
const kindOf = (keyspace: KeyspaceInfo) => (isStrong(keyspace) ? "strong" : KeyspaceKind[keyspace.kind].toLowerCase());
const kindName = (keyspace: KeyspaceInfo) => Object.fromEntries(kinds())[kindOf(keyspace)];
const ruleName = (rule: Conflicts) => Conflicts[rule].toLowerCase().replace("_", "-");

/** The level of a request that names none. */
function level(keyspace: KeyspaceInfo): string {
  if (keyspace.sharding) return t("Strictly serializable");
  if (isStrong(keyspace)) return t("Linearizable");
  if (keyspace.kind === KeyspaceKind.CAUSAL) return t("Causal");
  if (isLedger(keyspace)) return t("Signed by a quorum");
  const majority = Math.floor((keyspace.settings?.replicas || Math.min(3, keyspace.replicas.length)) / 2) + 1;
  return t("Quorum: W {write}, R {read}", { write: keyspace.settings?.write || majority, read: keyspace.settings?.read || majority });
}

const COUNTS = ["replicas", "shards", "readReplicas", "write", "read"] as const;
const LIMITS = ["maxKeys", "maxBytes", "maxRequests", "maxLeases", "maxWatchers"] as const;
type Setting = (typeof COUNTS)[number] | (typeof LIMITS)[number];

/** The fields of all settings. `kind` finds the kind of the keyspace, which decides the settings that it has. */
function settingFields(kind: (values: Record<string, string>) => string | undefined, keyspace?: KeyspaceInfo): Record<Setting, Field> {
  const field = (name: Setting, label: string, only?: string[]): Field => ({
    label,
    type: "number",
    most: name.startsWith("max") ? undefined : 1000,
    initial: String(keyspace?.settings?.[name] || ""),
    when: (values) => !only || only.includes(kind(values) ?? ""),
  });
  return {
    replicas: field("replicas", t("Replicas"), keyspace && isLedger(keyspace) ? [] : undefined),
    shards: field("shards", t("Shards"), keyspace && !keyspace.sharding ? [] : ["strong"]),
    readReplicas: field("readReplicas", t("Read replicas"), keyspace?.sharding ? [] : ["strong"]),
    write: field("write", t("Replicas for a write"), ["eventual", "causal"]),
    read: field("read", t("Replicas for a read"), ["eventual"]),
    maxKeys: field("maxKeys", keyspace && isLedger(keyspace) ? t("Most entries") : t("Most keys")),
    maxBytes: field("maxBytes", t("Most bytes")),
    maxRequests: field("maxRequests", t("Most requests per second")),
    maxLeases: field("maxLeases", t("Most leases"), ["strong"]),
    maxWatchers: field("maxWatchers", t("Most watchers"), ["strong"]),
  };
}

/** The settings that differ from those of a keyspace, as fields of a request and as flags. An emptied field means 0. */
function changedSettings(values: Record<Setting, string>, keyspace?: KeyspaceInfo) {
  const isChanged = (name: Setting) => BigInt(values[name]) !== BigInt(keyspace?.settings?.[name] ?? 0);
  const counts = COUNTS.filter(isChanged).map((name) => [name, Number(values[name])] as const);
  const all = [...counts, ...LIMITS.filter(isChanged).map((name) => [name, BigInt(values[name])] as const)];
  const flags = all.map(([name, value]) => [name.replace(/[A-Z]/, (letter) => `-${letter.toLowerCase()}`), value] as const);
  return { settings: Object.fromEntries(all), flags: Object.fromEntries(flags) };
}

function create() {
  const rules = Object.values(Conflicts).filter((rule) => typeof rule === "number");
  ask({
    title: t("Create a keyspace"),
    fields: {
      name: { label: t("Name"), required: true },
      kind: { label: t("Kind"), options: kinds(), hint: t("An empty field below means the default, or no limit.") },
      conflicts: {
        label: t("Concurrent puts"),
        options: rules.map((rule) => [String(rule), ruleName(rule)]),
        when: ({ kind }) => kind === "eventual" || kind === "causal",
      },
      ...settingFields((values) => values.kind),
    },
    plan: (values) => {
      const [{ name, kind }, { settings, flags }, conflicts] = [values, changedSettings(values), Number(values.conflicts)];
      const request = { name, kind: KeyspaceKind[kind.toUpperCase() as "STRONG"], settings: { ...settings, conflicts } };
      return {
        command: command("keyspace create", [name], { kind, conflicts: conflicts > 0 && ruleName(conflicts), ...flags }),
        run: () => call(Keyspace.method.create, request).then(() => go(link("keyspaces", { name }))),
      };
    },
  });
}

function alter(keyspace: KeyspaceInfo) {
  const name = keyspace.name;
  ask({
    title: t("Change the keyspace {name}", { name }),
    fields: settingFields(() => kindOf(keyspace), keyspace),
    plan: (values) => {
      // The dialog of a ledger has no field for the replicas, because only they can change its roster.
      const replicas = isLedger(keyspace) ? String(keyspace.settings?.replicas ?? 0) : values.replicas;
      const { settings, flags } = changedSettings({ ...values, replicas }, keyspace);
      const line = Object.keys(flags).length > 0 ? command("keyspace alter", [name], flags) : noCommand();
      return { command: line, run: () => call(Keyspace.method.alter, { name, ...settings }) };
    },
  });
}

function remove(keyspace: KeyspaceInfo) {
  const name = keyspace.name;
  const [warning, label] = isLedger(keyspace)
    ? [t("Each replica keeps the entries until its operator runs quorate ledger erase."), t("Delete its name and its permissions for good")]
    : [t("Only a backup can bring the keyspace back."), t("Delete it although it has keys")];
  ask({
    title: t("Delete the keyspace {name}", { name }),
    warning,
    fields: { force: { label, type: "checkbox" } },
    plan: ({ force }) => ({
      command: command("keyspace delete", [name], { force: !!force }),
      run: () => call(Keyspace.method.delete, { name, force: !!force }).then(() => go(link("keyspaces"))),
    }),
  });
}

const byName = (replicas: KeyspaceReplica[]) => replicas.toSorted((a, b) => a.name.localeCompare(b.name));

const replicaBadges = (replicas: KeyspaceReplica[]) =>
  byName(replicas).map(({ name, leads }) => (
    <Badge key={name} tone={leads ? "info" : "plain"}>
      {name}
      {leads && <span class="unseen">{t("Leader")}</span>}
    </Badge>
  ));

function KeyspaceRing({ keyspace }: { keyspace: KeyspaceInfo }) {
  const shards = keyspace.sharding?.shards;
  const lanes = byName(keyspace.replicas).map(({ member, name, leads, partitions }) => {
    const held = new Set(partitions);
    const groups = shards?.map(({ replicas }) => replicas.find((replica) => replica.member === member)) ?? [{ leads }];
    const parts = held.size > 0 ? Array.from({ length: 256 }, (_, n) => (held.has(n) ? { leads: false } : undefined)) : groups;
    return { name, parts: keyspace.kind === KeyspaceKind.EVENTUAL && held.size === 0 ? [] : parts };
  });
  const partitioned = keyspace.kind === KeyspaceKind.EVENTUAL;
  const [figure, unit] = shards
    ? [shards.length, shards.length === 1 ? t("shard") : t("shards")]
    : partitioned
      ? [256, t("partitions")]
      : [lanes.length, lanes.length === 1 ? t("replica") : t("replicas")];
  return <Ring lanes={lanes} figure={figure} unit={unit} />;
}

function Shards({ sharding }: { sharding: Sharding }) {
  const most = (read: (shard: Sharding["shards"][number]) => bigint | undefined) =>
    Math.max(...sharding.shards.map((shard) => Number(read(shard) ?? 0)));
  const { movedKeys: moved, waitingKeys: waiting } = sharding;
  return (
    <Card title={t("Shards")}>
      {sharding.moving && (
        <p class="notice info">
          {t("Keys are moving: {moved} have moved, {waiting} are still to be passed.", { moved: count(moved), waiting: count(waiting) })}
        </p>
      )}
      <Table
        rows={sharding.shards}
        columns={[
          [t("Shard"), (it) => it.name],
          [t("Replicas"), (it) => replicaBadges(it.replicas)],
          [t("Keys"), (it) => count(it.keys), "number"],
          [
            t("Size"),
            (it) => (
              <Bar value={it.bytes ?? 0} of={most((shard) => shard.bytes)}>
                {size(it.bytes)}
              </Bar>
            ),
          ],
          [
            t("Writes/s"),
            (it) => (
              <Bar value={it.writesPerSecond} of={most((shard) => shard.writesPerSecond)}>
                {count(it.writesPerSecond)}
              </Bar>
            ),
          ],
        ]}
      />
    </Card>
  );
}

function Summary({ keyspace }: { keyspace: KeyspaceInfo }) {
  const settings = keyspace.settings;
  const quota = (used: bigint | undefined, each: bigint | undefined, format: typeof size) => {
    const limit = (each ?? 0n) * BigInt(keyspace.sharding?.shards.length ?? 1);
    return limit ? <Bar value={used ?? 0} of={limit}>{`${format(used)} / ${format(limit)}`}</Bar> : format(used);
  };
  const limit = (most?: bigint) => (most ? count(most) : t("No limit"));
  return (
    <Card title={t("Settings and quotas")}>
      <Facts
        facts={[
          [t("Kind"), kindName(keyspace)],
          [t("Level"), level(keyspace)],
          !isStrong(keyspace) && !isLedger(keyspace) && [t("Concurrent puts"), ruleName(settings?.conflicts ?? 0)],
          [isLedger(keyspace) ? t("Entries") : t("Keys"), quota(keyspace.keys, settings?.maxKeys, count)],
          [t("Size"), quota(keyspace.bytes, settings?.maxBytes, size)],
          [t("Most requests per second"), limit(settings?.maxRequests)],
          isStrong(keyspace) && [t("Most leases"), limit(settings?.maxLeases)],
          isStrong(keyspace) && [t("Most watchers"), limit(settings?.maxWatchers)],
        ]}
      />
      <Table
        rows={byName(keyspace.replicas)}
        columns={[
          [
            t("Member"),
            (it) => (
              <>
                {replicaBadges([it])}
                {it.readReplica && <small>{t("Read replica")}</small>}
              </>
            ),
          ],
          [t("Zone"), (it) => it.zone || "–"],
          [t("Why here"), (it) => it.why],
        ]}
      />
    </Card>
  );
}

function OneKeyspace({ name }: { name: string }) {
  const query = useQuery(async () => (await call(Keyspace.method.describe, { name })).keyspace, [name], 3000);
  const keyspace = query.data;
  const actions = (
    <>
      {keyspace && isLedger(keyspace) ? (
        <a href={link("ledgers", { keyspace: name })}>{t("Blocks and proofs")}</a>
      ) : (
        <>
          <a href={link("keys", { keyspace: name })}>{t("Keys")}</a>
          <a href={link("heat", { keyspace: name })}>{t("Heat map")}</a>
        </>
      )}
      {keyspace && keyspace.id > 0n && <Button onClick={() => alter(keyspace)}>{t("Change")}</Button>}
      {keyspace && keyspace.id > 0n && (
        <Button kind="danger" onClick={() => remove(keyspace)}>
          {t("Delete")}
        </Button>
      )}
    </>
  );
  return (
    <Page title={name} about={<a href={link("keyspaces")}>{t("All keyspaces")}</a>} actions={actions}>
      <Loaded query={query}>
        {(keyspace) =>
          keyspace && (
            <>
              {keyspace.shortage && <p class="notice warn">{keyspace.shortage}</p>}
              {keyspace.moves && !isLedger(keyspace) && <p class="notice info">{t("Replicas are moving to other members.")}</p>}
              <div class="columns">
                <Summary keyspace={keyspace} />
                <Card title={t("Replicas on the ring")}>
                  <KeyspaceRing keyspace={keyspace} />
                </Card>
              </div>
              {keyspace.sharding && <Shards sharding={keyspace.sharding} />}
            </>
          )
        }
      </Loaded>
    </Page>
  );
}

function AllKeyspaces() {
  const about = t("Each keyspace has its own keys, and the consistency that you choose for it.");
  return (
    <Page
      title={t("Keyspaces")}
      about={about}
      actions={
        <Button kind="primary" onClick={create}>
          {t("Create a keyspace")}
        </Button>
      }
    >
      <Loaded query={useKeyspaces(10_000)}>
        {(keyspaces) => (
          <div class="card">
            <Table
              rows={keyspaces}
              id={(it) => it.id}
              empty={t("You have no permission in any keyspace.")}
              columns={[
                [t("Name"), ({ name }) => <a href={link("keyspaces", { name })}>{name}</a>],
                [t("Kind"), (it) => (isLedger(it) ? <a href={link("ledgers", { keyspace: it.name })}>{kindName(it)}</a> : kindName(it))],
                [t("Level"), level],
                [t("Replicas"), (it) => replicaBadges(it.replicas)],
                [t("Shards"), (it) => count(it.settings?.shards || undefined), "number"],
                [t("Keys"), (it) => count(it.keys), "number"],
                [t("Size"), (it) => size(it.bytes), "number"],
              ]}
            />
          </div>
        )}
      </Loaded>
    </Page>
  );
}

export function Keyspaces() {
  const name = route.value.parameters.name;
  return name ? <OneKeyspace name={name} /> : <AllKeyspaces />;
}
