// One key: its value, its history, and the changes that can be made to it.
import type { MessageInitShape } from "@bufbuild/protobuf";
import { useState } from "preact/hooks";
import { decode, encode, hexId, parse, show } from "../api/bytes";
import { command, piped, type Word } from "../api/command";
import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { Data, type DataUpdateRequestSchema, type Item } from "../gen/quorate/v1/data_pb";
import type { KeyspaceInfo } from "../gen/quorate/v1/keyspace_pb";
import { t } from "../i18n/zh";
import { go, here } from "../route";
import { applyNow, ask, type Plan } from "../ui/change";
import { duration } from "../ui/format";
import { isStrong } from "../ui/keyspace-picker";
import { Badge, Button, Card, Facts, Loaded, Table, Text } from "../ui/parts";
import { Difference, Value } from "../ui/value";

/** A put. In a strong keyspace it succeeds only if the key is still as the page has read it, so it overwrites nobody's change. */
function put(info: KeyspaceInfo, key: Uint8Array, value: Uint8Array, old?: Item, context = ""): Plan {
  const [keyspace, ifVersion, lease] = [info.name, isStrong(info) ? (old?.version ?? "") : undefined, old?.lease ?? 0n];
  const flags = { keyspace, "if-version": ifVersion, "if-absent": ifVersion === "", lease: lease !== 0n && hexId(lease), context };
  // An argument of a program cannot contain a zero byte, and its length is limited.
  const isInput = value.includes(0) || value.length > 100_000;
  return {
    command: isInput ? piped(value, command("put", [key], flags)) : command("put", [key, value], flags),
    run: () => call(Data.method.put, { key, value, ifVersion, lease, context }, { keyspace }).then(() => go(here({ key: show(key) }))),
  };
}

export function createKey(keyspace: KeyspaceInfo, prefix: string) {
  ask({
    title: t("New key"),
    warning: isStrong(keyspace) ? undefined : t("If the key exists, its value will be replaced."),
    fields: {
      key: { label: t("Key"), initial: prefix, required: true, hint: t("Write \\xNN for any byte.") },
      value: { label: t("Value"), type: "lines" },
    },
    plan: ({ key, value }) => put(keyspace, parse(key), encode(value)),
  });
}

function edit(keyspace: KeyspaceInfo, item: Item, context: string) {
  const old = item.collection.case === "siblings" ? (item.collection.value.values[0] ?? item.value) : item.value;
  const expiry = item.expiresAfterMs > 0n ? t("After an edit the key does not expire any more.") : undefined;
  // A text field would change carriage returns and invalid bytes, so such a value is edited with escapes.
  const text = old.includes(13) || old.includes(0) ? undefined : decode(old);
  ask({
    title: t("Edit the key"),
    warning: item.collection.case ? t("Concurrent puts have left several values. An edit replaces all of them.") : expiry,
    fields: {
      value: {
        label: t("Value"),
        type: "lines",
        initial: text ?? show(old),
        hint: text === undefined ? t("Write \\xNN for any byte.") : undefined,
      },
    },
    plan: ({ value }) => put(keyspace, item.key, text === undefined ? parse(value) : encode(value), item, context),
  });
}

/** Deletes a key. In a strong keyspace the deletion succeeds only if the key is still as the page has read it. */
function remove(info: KeyspaceInfo, { key, version }: Item) {
  const [keyspace, ifVersion] = [info.name, isStrong(info) ? version : undefined];
  ask({
    title: t("Delete the key"),
    warning: t("The key {key} will be deleted.", { key: show(key) }),
    plan: () => ({
      command: command("del", [key], { keyspace, "if-version": ifVersion }),
      run: () => call(Data.method.delete, { key, ifVersion }, { keyspace }),
    }),
  });
}

const SHOWN = 200;

const total = (all: unknown[]) =>
  all.length > SHOWN && <small>{t("The first {shown} of {count} are shown.", { shown: SHOWN, count: all.length })}</small>;

/** A set, a hash, a flag, or the values of concurrent puts. */
function Collection({ keyspace, item: { key, collection } }: { keyspace: string; item: Item }) {
  const update = (verb: string, words: Word[], change: MessageInitShape<typeof DataUpdateRequestSchema>["change"]): Plan => ({
    command: command(verb, [key, ...words], { keyspace }),
    run: () => call(Data.method.update, { key, change }, { keyspace }),
  });
  const removal = (plan: () => Plan) => (
    <Button kind="danger" onClick={() => ask({ title: t("Remove"), plan })}>
      {t("Remove")}
    </Button>
  );
  switch (collection.case) {
    case "members": {
      const change = (member: Uint8Array, adds: boolean) =>
        update(adds ? "set add" : "set remove", [member], { case: adds ? "addMembers" : "removeMembers", value: { members: [member] } });
      const add = () =>
        ask({
          title: t("Add an element"),
          fields: { element: { label: t("Element") } },
          plan: ({ element }) => change(parse(element), true),
        });
      return (
        <>
          <Table
            rows={collection.value.members.slice(0, SHOWN)}
            id={(it) => it}
            columns={[
              [t("Element"), (it) => <Text of={it} />],
              [t("Actions"), (it) => removal(() => change(it, false)), "buttons"],
            ]}
          />
          <p>
            <Button onClick={add}>{t("Add an element")}</Button> {total(collection.value.members)}
          </p>
        </>
      );
    }
    case "fields": {
      const write = (name: Uint8Array, value: Uint8Array) =>
        update("hash put", [name, value], { case: "putFields", value: { fields: [{ name, value }] } });
      const drop = (name: Uint8Array) => update("hash remove", [name], { case: "removeFields", value: { names: [name] } });
      const fields = { name: { label: t("Field") }, value: { label: t("Value") } };
      return (
        <>
          <Table
            rows={collection.value.fields.slice(0, SHOWN)}
            id={(it) => it.name}
            columns={[
              [t("Field"), (it) => <Text of={it.name} />],
              [t("Value"), (it) => <Text of={it.value} />],
              [t("Actions"), (it) => removal(() => drop(it.name)), "buttons"],
            ]}
          />
          <p>
            <Button onClick={() => ask({ title: t("Write a field"), fields, plan: ({ name, value }) => write(parse(name), parse(value)) })}>
              {t("Write a field")}
            </Button>{" "}
            {total(collection.value.fields)}
          </p>
        </>
      );
    }
    case "flag": {
      const title = collection.value ? t("Disable") : t("Enable");
      const toggle = () =>
        applyNow(title, update(collection.value ? "flag disable" : "flag enable", [], { case: "setFlag", value: !collection.value }));
      return (
        <p class="actions">
          <code>{String(collection.value)}</code>
          <Button onClick={toggle}>{title}</Button>
        </p>
      );
    }
    case "siblings":
      return (
        <>
          <p class="notice warn">{t("Concurrent puts have left several values. An edit replaces all of them.")}</p>
          {collection.value.values.map((value, index) => (
            <Value key={index} bytes={value} />
          ))}
        </>
      );
    case undefined:
      return null;
  }
}

function History({ keyspace, name, version }: { keyspace: string; name: Uint8Array; version?: string }) {
  const [[before, setBefore], [chosen, choose]] = [useState(""), useState<string>()];
  // The eleventh change is read only for the difference of the tenth.
  const query = useQuery(() => call(Data.method.history, { key: name, before, limit: 11 }, { keyspace }), [keyspace, before, version], 0);
  return (
    <Card title={t("History")}>
      <Loaded query={query}>
        {({ changes, next, cut }) => {
          const shown = next && changes.length > 1 ? changes.slice(0, -1) : changes;
          const index = Math.max(
            0,
            shown.findIndex(({ item }) => item?.version === chosen),
          );
          const [after, earlier] = [changes[index]?.item, changes[index + 1]?.item];
          return (
            <>
              <Table
                rows={shown}
                isChosen={(it) => it === shown[index]}
                empty={t("No changes are kept.")}
                columns={[
                  [t("Version"), ({ item }) => item?.version],
                  [
                    t("Value"),
                    ({ item, deleted }) =>
                      deleted ? <Badge tone="bad">{t("Deleted")}</Badge> : item && <Text of={item.value} most={60} />,
                  ],
                  [t("Actions"), ({ item }) => <Button onClick={() => choose(item?.version)}>{t("Difference")}</Button>, "buttons"],
                ]}
              />
              <div class="actions">
                {before && <Button onClick={() => setBefore("")}>{t("Newest")}</Button>}
                {next && <Button onClick={() => setBefore(shown.at(-1)?.item?.version ?? next)}>{t("Older")}</Button>}
                {cut && <small>{t("A compaction has removed older versions.")}</small>}
              </div>
              {after && <h3>{t("What version {version} changed", { version: after.version })}</h3>}
              {after && <Difference before={earlier?.value ?? new Uint8Array()} after={after.value} />}
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}

export function KeyDetail({ keyspace, name }: { keyspace: KeyspaceInfo; name: Uint8Array }) {
  const query = useQuery(() => call(Data.method.get, { key: name }, { keyspace: keyspace.name }), [keyspace.name]);
  const { item, context = "" } = query.data ?? {};
  const isValue = item?.collection.case === undefined || item.collection.case === "siblings";
  const actions = item && (
    <>
      {isValue && <Button onClick={() => edit(keyspace, item, context)}>{t("Edit")}</Button>}
      <Button kind="danger" onClick={() => remove(keyspace, item)}>
        {t("Delete")}
      </Button>
    </>
  );
  // A sharded keyspace has a history only within the shard of a tag.
  const tag = keyspace.sharding ? /^\{[^}\p{Cc}]*\}/u.exec(decode(name.slice(0, name.indexOf("}".charCodeAt(0)) + 1)) ?? "")?.[0] : "";
  return (
    <>
      <Card title={<Text of={name} most={2000} />} actions={actions}>
        <Loaded query={query}>
          {() =>
            item ? (
              <>
                <Facts
                  facts={[
                    item.version !== "" && [t("Version"), item.version],
                    item.lease !== 0n && [t("Lease"), hexId(item.lease)],
                    item.expiresAfterMs > 0n && [t("Expires in"), duration(item.expiresAfterMs / 1000n)],
                  ]}
                />
                {item.collection.case ? <Collection keyspace={keyspace.name} item={item} /> : <Value bytes={item.value} />}
              </>
            ) : (
              <p class="empty">{t("The key does not exist.")}</p>
            )
          }
        </Loaded>
      </Card>
      {isStrong(keyspace) && tag !== undefined && <History keyspace={keyspace.name + tag} name={name} version={item?.version} />}
    </>
  );
}
