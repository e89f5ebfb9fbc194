// Browses the keys of a keyspace by prefix, and follows their changes.
import { useEffect, useRef, useState } from "preact/hooks";
import { parse, prefixEnd, show } from "../api/bytes";
import { call, stream } from "../api/connection";
import { changeCount, useQuery, useStream } from "../api/hooks";
import { type Change, Data } from "../gen/quorate/v1/data_pb";
import { Keyspace, type KeyspaceInfo } from "../gen/quorate/v1/keyspace_pb";
import { t } from "../i18n/zh";
import { chosenKeyspace, go, here, route } from "../route";
import { clock } from "../ui/format";
import { isStrong, KeyspacePicker } from "../ui/keyspace-picker";
import { Badge, Button, Card, Loaded, Page, Problem, Search, Table, Text } from "../ui/parts";
import { createKey, KeyDetail } from "./key";

const [PAGE, MOST_SCANS, SLASH] = [50, 25, "/".charCodeAt(0)];

/** A key, or a folder: all keys with this prefix. */
type Entry = { key: Uint8Array; isFolder: boolean };

/** The entry that stands for a key in the list of a prefix. */
function entryOf(key: Uint8Array, prefix: Uint8Array): Entry {
  const folder = key.slice(0, key.indexOf(SLASH, prefix.length) + 1);
  return folder.length > 0 ? { key: folder, isFolder: true } : { key, isFolder: false };
}

async function scan(keyspace: string, keys: { prefix: Uint8Array; start?: Uint8Array }, continuation?: Uint8Array) {
  const page = { keys: [] as Uint8Array[], next: new Uint8Array() as Uint8Array };
  for await (const part of stream(Data.method.scan, { keys, continuation, limit: BigInt(PAGE), keysOnly: true }, { keyspace })) {
    page.keys.push(...part.items.map((item) => item.key));
    page.next = part.continuation;
  }
  return page;
}

/** One page of entries, and where the next page starts. The scans skip the contents of folders, so a million keys cost no more than a hundred. */
async function list(keyspace: KeyspaceInfo, prefix: Uint8Array, from: Uint8Array): Promise<{ entries: Entry[]; next: Uint8Array }> {
  if (!isStrong(keyspace)) {
    // The keys of a keyspace without a leader are not sorted.
    const { keys, next } = await scan(keyspace.name, { prefix }, from);
    return { entries: keys.map((key) => ({ key, isFolder: false })), next };
  }
  const entries = new Map<string, Entry>();
  let start = from;
  for (let scans = 0; scans < MOST_SCANS && entries.size < PAGE; scans++) {
    const { keys, next } = await scan(keyspace.name, { prefix, start });
    for (const key of keys) {
      const entry = entryOf(key, prefix);
      entries.set(String(entry.key), entry);
      start = entry.isFolder ? prefixEnd(entry.key) : Uint8Array.of(...key, 0);
    }
    if (next.length === 0) return { entries: [...entries.values()], next };
  }
  return { entries: [...entries.values()], next: start };
}

/** The keys and folders that the browser lists, as `show` writes them. */
let listed = new Set<string>();

/** Whether the page must read again after a change. Listing costs the member more than watching, and most puts concern listed keys or folders. */
function needsReload({ item, deleted }: Change, prefix: Uint8Array): boolean {
  const key = item?.key ?? new Uint8Array();
  return deleted || show(key) === route.value.parameters.key || !listed.has(show(entryOf(key, prefix).key));
}

const folder = (prefix: string) => here({ prefix, from: undefined });

function Browser({ keyspace, prefix }: { keyspace: KeyspaceInfo; prefix: string }) {
  const { from = "", key: chosen } = route.value.parameters;
  const query = useQuery(() => list(keyspace, parse(prefix), parse(from)), [keyspace.name, prefix, from], 15_000);
  useEffect(() => {
    listed = new Set(query.data?.entries.map((entry) => show(entry.key)));
  }, [query.data]);
  const folders = prefix.match(/[^/]*\/|[^/]+$/g) ?? [];
  const nameOf = (key: Uint8Array) => key.slice(parse(prefix).lastIndexOf(SLASH) + 1);
  const row = ({ key, isFolder }: Entry) => (
    <a class={isFolder ? "folder" : "key"} href={isFolder ? folder(show(key)) : here({ key: show(key) })}>
      <Text of={nameOf(key).length > 0 ? nameOf(key) : key} />
    </a>
  );
  const permitted = [...new Set(keyspace.permissions.flatMap(({ permission }) => (permission ? [show(permission.key)] : [])))];
  return (
    <div class="card">
      <Search label={t("Prefix")} value={prefix} onSearch={(text) => go(folder(text))} />
      <nav class="path" aria-label={t("Path")}>
        <a href={folder("")}>{keyspace.name}</a>
        {folders.map((name, index) => (
          <a key={index} href={folder(folders.slice(0, index + 1).join(""))}>
            <Text of={parse(name)} />
          </a>
        ))}
      </nav>
      <Loaded query={query}>
        {({ entries, next }) => (
          <>
            <Table
              rows={entries}
              id={(it) => it.key}
              columns={[[t("Key"), row]]}
              isChosen={(it) => !it.isFolder && show(it.key) === chosen}
              empty={t("No keys begin with this prefix.")}
            />
            <div class="actions">
              {from && <a href={folder(prefix)}>{t("First page")}</a>}
              {next.length > 0 && <a href={here({ from: show(next) })}>{t("Next page")}</a>}
            </div>
          </>
        )}
      </Loaded>
      {query.error && permitted.length > 0 && (
        <p class="actions">
          {t("Your permissions begin at:")}
          {permitted.map((key) => (
            <a key={key} href={folder(key)}>
              <Text of={parse(key)} />
            </a>
          ))}
        </p>
      )}
    </div>
  );
}

/** Lists the changes under a prefix. The other views reload at most once a second while changes arrive. */
function LiveChanges({ keyspace, prefix }: { keyspace: string; prefix: string }) {
  const [changes, setChanges] = useState<{ time: number; change: Change }[]>();
  const [position, reload] = [useRef(""), useRef(0)];
  const follow = async (signal: AbortSignal, onMessage: () => void) => {
    for await (const part of stream(
      Data.method.watch,
      { keys: { prefix: parse(prefix) }, after: position.current },
      { keyspace, signal },
    )) {
      onMessage();
      position.current = part.served?.position || position.current;
      const arrived = part.changes.map((change) => ({ time: Date.now() / 1000, change })).reverse();
      setChanges((old = []) => [...arrived, ...old].slice(0, 20));
      if (reload.current || !part.changes.some((change) => needsReload(change, parse(prefix)))) continue;
      reload.current = window.setTimeout(() => {
        reload.current = 0;
        changeCount.value++;
      }, 1000);
    }
  };
  const error = useStream(follow, []);
  return (
    <Card title={t("Live changes")}>
      <Problem error={error} />
      <Table
        rows={changes ?? []}
        empty={changes ? t("Waiting for changes under this prefix.") : t("Loading…")}
        columns={[
          [t("Time"), (it) => clock(it.time)],
          [
            t("Key"),
            ({ change: { item } }) =>
              item && (
                <a href={here({ key: show(item.key) })}>
                  <Text of={item.key} most={80} />
                </a>
              ),
          ],
          [
            t("Value"),
            ({ change: { item, deleted } }) =>
              deleted ? <Badge tone="bad">{t("Deleted")}</Badge> : item && <Text of={item.value} most={80} />,
          ],
        ]}
      />
    </Card>
  );
}

export function Keys() {
  const [name, { prefix = "", key, live }] = [chosenKeyspace(), route.value.parameters];
  const query = useQuery(async () => (await call(Keyspace.method.describe, { name })).keyspace, [name], 0);
  const [keyspace, detail] = [query.data, useRef<HTMLDivElement>(null)];
  useEffect(() => {
    // The chosen key may be far from its value: below a long list, or on a narrow screen.
    const top = detail.current?.getBoundingClientRect().top ?? 0;
    if (key && (top < 0 || top > innerHeight / 2)) detail.current?.scrollIntoView();
  }, [key]);
  const actions = (
    <>
      <KeyspacePicker />
      {keyspace && isStrong(keyspace) && (
        <Button onClick={() => go(here({ live: live ? undefined : "1" }))}>{live ? t("Stop watching") : t("Watch live")}</Button>
      )}
      {keyspace && (
        <Button kind="primary" onClick={() => createKey(keyspace, prefix)}>
          {t("New key")}
        </Button>
      )}
    </>
  );
  return (
    <Page title={t("Keys")} actions={actions}>
      <Loaded query={query}>
        {(keyspace) =>
          keyspace && (
            <div class="split">
              <Browser keyspace={keyspace} prefix={prefix} />
              <div class="stack" ref={detail}>
                {key && <KeyDetail key={key} keyspace={keyspace} name={parse(key)} />}
                {live && isStrong(keyspace) && <LiveChanges key={`${name} ${prefix}`} keyspace={name} prefix={prefix} />}
                {!key && !live && <p class="card empty">{t("Choose a key to see its value and its history.")}</p>}
              </div>
            </div>
          )
        }
      </Loaded>
    </Page>
  );
}
