// Leases, the locks and elections that they hold, and the prefixes that locks guard.
import { hexId, parse, prefixEnd, show } from "../api/bytes";
import { command, localCommand } from "../api/command";
import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { KV, RangeRequest_SortOrder as SortOrder, RangeRequest_SortTarget as SortTarget } from "../gen/etcdserverpb/kv_pb";
import { Lease } from "../gen/etcdserverpb/lease_pb";
import { Guard } from "../gen/quorate/v1/guard_pb";
import { t } from "../i18n/zh";
import { chosenKeyspace, go, here, link, route } from "../route";
import { ask } from "../ui/change";
import { count, duration } from "../ui/format";
import { isStrong, KeyspacePicker } from "../ui/keyspace-picker";
import { Bar, Button, Card, Loaded, Page, Table, Text } from "../ui/parts";

const PAGE = 25;

/** A lock or an election is a queue of keys `NAME/LEASE`. The oldest key holds it, and its creation revision is the fencing token. */
async function readLock(keyspace: string, name: string) {
  const key = parse(`${name}/`);
  const oldest = { key, rangeEnd: prefixEnd(key), limit: 1n, sortTarget: SortTarget.CREATE, sortOrder: SortOrder.ASCEND };
  const { kvs, count } = await call(KV.method.range, oldest, { keyspace });
  return kvs.map((holder) => ({ name, holder, waiting: count - 1n }));
}

async function readLeases(keyspace: string, page: number) {
  const all = (await call(Lease.method.leaseLeases, {}, { keyspace })).leases.map(({ ID }) => ID).sort((a, b) => (a < b ? -1 : 1));
  const read = (ID: bigint) => call(Lease.method.leaseTimeToLive, { ID, keys: true }, { keyspace });
  const leases = (await Promise.all(all.slice(page * PAGE, (page + 1) * PAGE).map(read))).filter(({ TTL }) => TTL >= 0n);
  const names = leases.flatMap(({ ID, keys }) => keys.flatMap((key) => new RegExp(`^(.+)/${ID.toString(16)}$`).exec(show(key))?.[1] ?? []));
  const locks = await Promise.all([...new Set(names)].slice(0, PAGE).map((name) => readLock(keyspace, name)));
  return { total: all.length, leases, locks: locks.flat() };
}

function grant(keyspace: string) {
  ask({
    title: t("Grant a lease"),
    fields: { ttl: { label: t("Seconds to live"), type: "number", initial: "60", required: true } },
    plan: ({ ttl }) => ({
      command: command("lease grant", [ttl], { keyspace }),
      run: () => call(Lease.method.leaseGrant, { TTL: BigInt(ttl) }, { keyspace }),
    }),
  });
}

function revoke(keyspace: string, ID: bigint) {
  ask({
    title: t("Revoke the lease"),
    warning: t("The keys of the lease will be deleted, and its locks released."),
    plan: () => ({
      command: command("lease revoke", [hexId(ID)], { keyspace }),
      run: () => call(Lease.method.leaseRevoke, { ID }, { keyspace }),
    }),
  });
}

function Guards({ keyspace }: { keyspace: string }) {
  const query = useQuery(() => call(Guard.method.list, {}, { keyspace }), [keyspace]);
  const guard = () =>
    ask({
      title: t("Guard a prefix"),
      fields: { prefix: { label: t("Prefix") }, lock: { label: t("Lock"), required: true } },
      plan: ({ prefix, lock }) => ({
        command: command("lock guard", [parse(prefix)], { by: parse(lock), keyspace }),
        run: () => call(Guard.method.set, { prefix: parse(prefix), lock: parse(lock) }, { keyspace }),
      }),
    });
  const unguard = (prefix: Uint8Array) =>
    ask({
      title: t("Remove the guard"),
      plan: () => ({
        command: command("lock unguard", [prefix], { keyspace }),
        run: () => call(Guard.method.remove, { prefix }, { keyspace }),
      }),
    });
  return (
    <Card title={t("Guarded prefixes")} actions={<Button onClick={guard}>{t("Guard a prefix")}</Button>}>
      <Loaded query={query}>
        {({ guards }) => (
          <Table
            rows={guards}
            id={(it) => it.prefix}
            empty={t("No guards. A guarded key takes writes only with the token of its lock.")}
            columns={[
              [t("Prefix"), (it) => <Text of={it.prefix} />],
              [t("Lock"), (it) => <Text of={it.lock} />],
              [t("Token"), (it) => (it.token ? String(it.token) : t("Nobody holds the lock")), "number"],
              [
                t("Actions"),
                (it) => (
                  <Button kind="danger" onClick={() => unguard(it.prefix)}>
                    {t("Remove")}
                  </Button>
                ),
                "buttons",
              ],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

export function Leases() {
  const [keyspace, page] = [chosenKeyspace(), Math.max(0, Number(route.value.parameters.page) || 0)];
  const query = useQuery(() => readLeases(keyspace, page), [keyspace, page]);
  const keyLink = (key: Uint8Array) => (
    <a href={link("keys", { keyspace: keyspace.split("#")[0], key: show(key) })}>
      <Text of={key} most={80} />
    </a>
  );
  const turn = (by: number) => go(here({ page: String(page + by) }));
  const picker = <KeyspacePicker names={(it) => it.sharding?.shards.map(({ name }) => name) ?? (isStrong(it) ? [it.name] : [])} />;
  return (
    <Page
      title={t("Leases and locks")}
      actions={
        <>
          {picker}
          <Button kind="primary" onClick={() => grant(keyspace)}>
            {t("Grant a lease")}
          </Button>
        </>
      }
    >
      <Loaded query={query}>
        {({ total, leases, locks }) => (
          <>
            <Card title={total > PAGE ? t("Locks and elections of the leases on this page") : t("Locks and elections")}>
              <Table
                rows={locks}
                empty={
                  <>
                    {t("Nobody holds a lock. This command takes one:")} <code>{localCommand("lock", ["jobs"])}</code>
                  </>
                }
                columns={[
                  [t("Lock"), (it) => <Text of={parse(it.name)} />],
                  [
                    t("Holder"),
                    ({ holder }) => (
                      <>
                        <code>{hexId(holder.lease)}</code> <Text of={holder.value} most={60} />
                      </>
                    ),
                  ],
                  [t("Token"), ({ holder }) => String(holder.createRevision), "number"],
                  [t("Waiting"), (it) => count(it.waiting), "number"],
                ]}
              />
            </Card>
            <Card
              title={t("Leases: {count}", { count: count(total) })}
              actions={
                <>
                  {page > 0 && <Button onClick={() => turn(-1)}>{t("Previous page")}</Button>}
                  {(page + 1) * PAGE < total && <Button onClick={() => turn(1)}>{t("Next page")}</Button>}
                </>
              }
            >
              <Table
                rows={leases}
                id={(it) => it.ID}
                empty={t("No leases.")}
                columns={[
                  [t("Lease"), (it) => <code>{hexId(it.ID)}</code>],
                  [
                    t("Expires in"),
                    (it) => <Bar value={it.TTL} of={it.grantedTTL}>{`${duration(it.TTL)} / ${duration(it.grantedTTL)}`}</Bar>,
                  ],
                  [
                    t("Keys"),
                    ({ keys }) => (
                      <>
                        {keys.slice(0, 3).map((key) => (
                          <div key={show(key)}>{keyLink(key)}</div>
                        ))}
                        {keys.length > 3 && `+ ${count(keys.length - 3)}`}
                      </>
                    ),
                  ],
                  [
                    t("Actions"),
                    (it) => (
                      <Button kind="danger" onClick={() => revoke(keyspace, it.ID)}>
                        {t("Revoke")}
                      </Button>
                    ),
                    "buttons",
                  ],
                ]}
              />
            </Card>
          </>
        )}
      </Loaded>
      <Guards keyspace={keyspace} />
    </Page>
  );
}
