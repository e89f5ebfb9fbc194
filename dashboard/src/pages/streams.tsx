// Event streams and consumer groups.
import { encode, hex } from "../api/bytes";
import { command, piped } from "../api/command";
import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { type StreamGroup, type StreamInfo, Streams as StreamService } from "../gen/quorate/v1/streams_pb";
import { t } from "../i18n/zh";
import { chosenKeyspace, go, here, route } from "../route";
import { ask } from "../ui/change";
import { count, duration, moment } from "../ui/format";
import { isOneGroup, KeyspacePicker } from "../ui/keyspace-picker";
import { Button, Card, Loaded, Page, Search, Table, Text } from "../ui/parts";

const method = StreamService.method;
const words = (text: string) => text.match(/\S+/g) ?? [];

function append(keyspace: string, initial?: string) {
  // With one id for the whole dialog, a repetition after an unknown outcome appends nothing.
  const id = Array.from(crypto.getRandomValues(new Uint8Array(8)), hex).join("");
  ask({
    title: t("Append an event"),
    fields: {
      stream: { label: t("Stream"), initial },
      type: { label: t("Type"), required: true },
      data: { label: t("Data"), type: "lines" },
      tags: { label: t("Tags, separated by spaces") },
    },
    plan: ({ stream, type, data, tags }) => {
      const line = command("stream append", [stream, type, data], { tag: words(tags), id, keyspace });
      return {
        command: data === "-" ? piped(data, line) : line,
        run: () =>
          call(method.append, { events: [{ id, stream, type, data: encode(data), tags: words(tags) }] }, { keyspace }).then(() =>
            go(here({ stream, before: undefined })),
          ),
      };
    },
  });
}

function retain(keyspace: string, { stream, retention }: StreamInfo) {
  ask({
    title: t("Retention"),
    warning: t("Events beyond these limits will be removed. An empty field means no limit."),
    fields: {
      most: { label: t("Most events"), type: "number", initial: String(retention?.maxCount || "") },
      age: { label: t("Greatest age in seconds"), type: "number", initial: String((retention?.maxAgeMs ?? 0n) / 1000n || "") },
    },
    plan: ({ most, age }) => ({
      command: command("stream retain", stream ? [stream] : [], { all: !stream, "max-count": most, "max-age": age && `${age}s`, keyspace }),
      run: () => call(method.retain, { stream, retention: { maxCount: BigInt(most), maxAgeMs: 1000n * BigInt(age) } }, { keyspace }),
    }),
  });
}

function Events({ keyspace, stream, info }: { keyspace: string; stream?: string; info?: StreamInfo }) {
  const before = BigInt(/^\d{1,18}$/.exec(route.value.parameters.before ?? "")?.[0] ?? 0);
  const request = { selection: { streams: stream ? [stream] : [] }, backwards: true, before, limit: 20, skipRemoved: true };
  const query = useQuery(() => call(method.read, request, { keyspace }), [keyspace, stream, before], 3000);
  const { maxCount, maxAgeMs } = info?.retention ?? {};
  const actions = (
    <>
      <small>{[maxCount && `≤ ${count(maxCount)}`, maxAgeMs && `≤ ${duration(maxAgeMs / 1000n)}`].filter(Boolean).join(", ")}</small>
      {info && <Button onClick={() => retain(keyspace, info)}>{t("Retention")}</Button>}
    </>
  );
  return (
    <Card title={stream ? <Text of={stream} /> : t("All events")} actions={actions}>
      <Loaded query={query}>
        {({ records, more, next }) => (
          <>
            <Table
              rows={records}
              empty={t("No events.")}
              columns={[
                [t("Position"), (it) => count(it.position)],
                [
                  t("Stream"),
                  ({ event, version }) =>
                    event?.stream && (
                      <>
                        <Text of={event.stream} /> <small>v{count(version)}</small>
                      </>
                    ),
                ],
                [
                  t("Type"),
                  ({ event }) =>
                    event && (
                      <>
                        <Text of={event.type} />{" "}
                        <small>
                          <Text of={event.tags.join(" ")} />
                        </small>
                      </>
                    ),
                ],
                [t("Data"), ({ event }) => event && <Text of={event.data} />],
                [t("Time"), (it) => moment(it.timeMs)],
              ]}
            />
            <div class="actions">
              {before > 0n && <a href={here({ before: undefined })}>{t("Newest")}</a>}
              {more && <a href={here({ before: String(next) })}>{t("Older")}</a>}
            </div>
          </>
        )}
      </Loaded>
    </Card>
  );
}

function Groups({ keyspace }: { keyspace: string }) {
  const after = route.value.parameters.groups;
  const query = useQuery(() => call(method.listGroups, { after }, { keyspace }), [keyspace, after]);
  const create = () =>
    ask({
      title: t("Create a group"),
      fields: {
        group: { label: t("Name"), required: true },
        streams: { label: t("Streams, separated by spaces"), hint: t("Empty means all events.") },
      },
      plan: ({ group, streams }) => ({
        command: command("stream group create", [group, ...words(streams)], { keyspace }),
        run: () => call(method.createGroup, { group, settings: { selection: { streams: words(streams) } } }, { keyspace }),
      }),
    });
  const replay = ({ group }: StreamGroup) => {
    const run = async () => {
      const { parked } = await call(method.listGroups, { group }, { keyspace });
      await call(method.settle, { group, replay: parked.map(({ position }) => position) }, { keyspace });
    };
    ask({ title: t("Replay parked events"), plan: () => ({ command: command("stream group replay", [group], { keyspace }), run }) });
  };
  const remove = ({ group }: StreamGroup) =>
    ask({
      title: t("Delete the group"),
      warning: t("The checkpoint of the group will be lost. Its events stay in the log."),
      plan: () => ({
        command: command("stream group delete", [group], { keyspace }),
        run: () => call(method.deleteGroup, { group }, { keyspace }),
      }),
    });
  return (
    <Card title={t("Consumer groups")} actions={<Button onClick={create}>{t("Create a group")}</Button>}>
      <Loaded query={query}>
        {({ groups, more }) => (
          <>
            <Table
              rows={groups}
              id={(it) => it.group}
              empty={t("No consumer groups.")}
              columns={[
                [t("Name"), (it) => <Text of={it.group} />],
                [t("Checkpoint"), (it) => count(it.checkpoint), "number"],
                [t("Pending"), (it) => count(it.pending), "number"],
                [t("Parked"), (it) => count(it.parked), "number"],
                [
                  t("Actions"),
                  (it) => (
                    <>
                      {it.parked > 0n && <Button onClick={() => replay(it)}>{t("Replay parked events")}</Button>}
                      <Button kind="danger" onClick={() => remove(it)}>
                        {t("Delete")}
                      </Button>
                    </>
                  ),
                  "buttons",
                ],
              ]}
            />
            {more && <a href={here({ groups: groups.at(-1)?.group })}>{t("Next page")}</a>}
          </>
        )}
      </Loaded>
    </Card>
  );
}

export function Streams() {
  const [keyspace, { stream, prefix = "", after }] = [chosenKeyspace(), route.value.parameters];
  const query = useQuery(() => call(method.list, { prefix, after }, { keyspace }), [keyspace, prefix, after], 15_000);
  const streams = query.data?.streams.slice(0, 50) ?? [];
  const all = [...(query.data?.log ? [query.data.log] : []), ...streams];
  const actions = (
    <>
      <KeyspacePicker names={(it) => (isOneGroup(it) ? [it.name] : [])} />
      <Button kind="primary" onClick={() => append(keyspace, stream)}>
        {t("Append an event")}
      </Button>
    </>
  );
  const row = (it: StreamInfo) => (
    <a href={here({ stream: it.stream, before: undefined })}>{it.stream ? <Text of={it.stream} /> : t("All events")}</a>
  );
  return (
    <Page title={t("Streams")} actions={actions}>
      <div class="split narrow">
        <div class="card">
          <Search label={t("Prefix")} value={prefix} onSearch={(text) => go(here({ prefix: text, after: undefined }))} />
          <Loaded query={query}>
            {(page) => (
              <>
                <Table
                  rows={all}
                  isChosen={(it) => it.stream === (stream ?? "")}
                  columns={[
                    [t("Stream"), row],
                    [t("Version"), (it) => count(it.version), "number"],
                  ]}
                />
                {(page.more || page.streams.length > streams.length) && (
                  <a href={here({ after: streams.at(-1)?.stream })}>{t("Next page")}</a>
                )}
              </>
            )}
          </Loaded>
        </div>
        <div class="stack">
          <Events keyspace={keyspace} stream={stream} info={all.find((it) => it.stream === (stream ?? ""))} />
          <Groups keyspace={keyspace} />
        </div>
      </div>
    </Page>
  );
}
