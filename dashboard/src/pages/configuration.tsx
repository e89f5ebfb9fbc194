// The configuration of apps: keys, staged releases, history and rollback. Each change requires the version that the page shows.
import { useState } from "preact/hooks";
import { decode, parse, show } from "../api/bytes";
import { command, noCommand } from "../api/command";
import { call } from "../api/connection";
import { useQuery } from "../api/hooks";
import { Config, type ConfigAudience, type ConfigChange, type ConfigEntry } from "../gen/quorate/v1/config_pb";
import { t } from "../i18n/zh";
import { chosenKeyspace, go, here, route } from "../route";
import { ask } from "../ui/change";
import { moment } from "../ui/format";
import { isOneGroup, KeyspacePicker } from "../ui/keyspace-picker";
import { Badge, Button, Card, Loaded, Page, Table, Text } from "../ui/parts";

/** An app as the page has read it. */
type App = { keyspace: string; app: string; version?: bigint };

const flagsOf = ({ keyspace, app, version }: App, comment: string) => ({ app, "if-version": version, comment, keyspace });
const commentField = () => ({ comment: { label: t("Comment for the history") } });

/** Sets a key. The version 0 creates the app. */
function setKey(target: App, old?: ConfigEntry) {
  // A text field would drop carriage returns, so such a value is edited with escapes.
  const isEscaped = old?.value.includes("\r");
  const [initial, hint] = isEscaped ? [show(old?.value ?? ""), t("Write \\xNN for any byte.")] : [old?.value];
  ask({
    title: target.version ? t("Set a key") : t("New app"),
    fields: {
      name: { label: t("App"), required: true, when: () => !target.version },
      key: { label: t("Key"), initial: old?.key, required: true },
      text: { label: t("Value"), type: "lines", initial, hint, required: old?.secret },
      secret: { label: t("Secret"), type: "checkbox", initial: old?.secret ? "on" : "" },
      percent: { label: t("Release to this percentage first"), type: "number", most: 100 },
      ...commentField(),
    },
    plan: ({ name, key, text, secret, percent, comment }) => {
      const [app, value] = [name || target.app, isEscaped ? decode(parse(text)) : text];
      if (value === undefined) throw new Error(t("The value is not UTF-8."));
      const stage = percent ? { percent: Number(percent) } : undefined;
      const request = { app, entries: [{ key, value, secret: !!secret }], stage, options: { ifVersion: target.version, comment } };
      const flags = { secret: !!secret, percent, ...flagsOf({ ...target, app }, comment) };
      // The command reads a secret from its standard input, so that the secret does not stay on the screen.
      const line = secret ? `${command("config set", [key], flags)} < secret.txt` : command("config set", [`${key}=${value}`], flags);
      return {
        command: key.includes("=") ? noCommand() : line,
        run: () => call(Config.method.set, request, target).then(() => go(here({ app }))),
      };
    },
  });
}

/** Asks for a change that needs only a comment. */
function askWithComment(
  title: string,
  target: App,
  verb: string,
  words: string[],
  run: (options: { ifVersion?: bigint; comment: string }) => Promise<unknown>,
) {
  const plan = ({ comment }: { comment: string }) => ({
    command: command(`config ${verb}`, words, flagsOf(target, comment)),
    run: () => run({ ifVersion: target.version, comment }),
  });
  ask({ title, fields: commentField(), plan });
}

function deleteApp(target: App) {
  ask({
    title: t("Delete the app"),
    warning: t("The app and its history will be deleted. This cannot be rolled back."),
    plan: () => ({
      command: command("config delete", [], { all: true, ...flagsOf(target, "") }),
      run: () =>
        call(Config.method.delete, { app: target.app, ifVersion: target.version }, target).then(() => go(here({ app: undefined }))),
    }),
  });
}

function Release({ target, audience }: { target: App; audience: ConfigAudience }) {
  const app = target.app;
  const end = (title: string, verb: "promote" | "abort") =>
    askWithComment(title, target, verb, [], (options) =>
      call(Config.method.release, { app, step: { case: verb, value: true }, options }, target),
    );
  const widen = () =>
    ask({
      title: t("Widen"),
      fields: { percent: { label: t("Percentage"), type: "number", most: 100, required: true }, ...commentField() },
      plan: ({ percent, comment }) => ({
        command: command("config widen", [], { percent, ...flagsOf(target, comment) }),
        run: () =>
          call(
            Config.method.release,
            { app, step: { case: "widen", value: { percent: Number(percent) } }, options: { ifVersion: target.version, comment } },
            target,
          ),
      }),
    });
  return (
    <div class="notice info actions">
      {t("A staged release reaches {percent} % of the instances.", { percent: audience.percent })}
      <Text of={audience.instances.join(" ")} />
      <Button onClick={widen}>{t("Widen")}</Button>
      <Button onClick={() => end(t("Promote"), "promote")}>{t("Promote")}</Button>
      <Button kind="danger" onClick={() => end(t("Abort"), "abort")}>
        {t("Abort")}
      </Button>
    </div>
  );
}

function ChangedKey({ change: { key, before, after, secret, staged } }: { change: ConfigChange }) {
  return (
    <div>
      <Text of={key} />{" "}
      {before !== undefined && (
        <del class="warn">
          <Text of={secret ? "•••" : before} most={80} />
        </del>
      )}{" "}
      {after !== undefined && (
        <ins class="info">
          <Text of={secret ? "•••" : after} most={80} />
        </ins>
      )}{" "}
      {staged && <Badge>{t("Staged")}</Badge>}
    </div>
  );
}

function History({ target }: { target: App }) {
  const [from, setFrom] = useState(0n);
  const query = useQuery(() => call(Config.method.history, { app: target.app, from }, target), [target.version, from], 0);
  const rollBack = (to: bigint) =>
    askWithComment(t("Roll back to version {version}", { version: to }), target, "rollback", [String(to)], (options) =>
      call(Config.method.rollback, { app: target.app, to, options }, target),
    );
  const next = query.data?.next;
  const actions = (
    <>
      {from > 0n && <Button onClick={() => setFrom(0n)}>{t("Newest")}</Button>}
      {!!next && <Button onClick={() => setFrom(next)}>{t("Older")}</Button>}
    </>
  );
  return (
    <Card title={t("History")} actions={actions}>
      <Loaded query={query}>
        {({ versions }) => (
          <Table
            rows={versions}
            id={(it) => it.version}
            columns={[
              [
                t("Version"),
                (it) => (
                  <>
                    {String(it.version)} <Badge>{it.action}</Badge>
                  </>
                ),
              ],
              [
                t("Changes"),
                (it) => (
                  <>
                    {it.changes.map((change) => (
                      <ChangedKey key={change.key} change={change} />
                    ))}
                    <small>{it.comment}</small>
                  </>
                ),
              ],
              [
                t("Time"),
                (it) => (
                  <>
                    {moment(it.timeMs)} <small>{it.author}</small>
                  </>
                ),
              ],
              [
                t("Actions"),
                (it) => it.version !== target.version && <Button onClick={() => rollBack(it.version)}>{t("Roll back")}</Button>,
                "buttons",
              ],
            ]}
          />
        )}
      </Loaded>
    </Card>
  );
}

function OneApp({ keyspace, app }: App) {
  const [reveal, setReveal] = useState(false);
  const query = useQuery(() => call(Config.method.get, { app, reveal }, { keyspace }), [keyspace, app, reveal]);
  const target = { keyspace, app, version: query.data?.version };
  const remove = (key: string) =>
    askWithComment(t("Delete the key"), target, "delete", [key], (options) =>
      call(Config.method.set, { app, remove: [key], options }, target),
    );
  const actions = (
    <>
      <Button onClick={() => setKey(target)}>{t("Set a key")}</Button>
      {query.data?.entries.some((it) => it.secret) && (
        <Button onClick={() => setReveal(!reveal)}>{reveal ? t("Hide secrets") : t("Show secrets")}</Button>
      )}
      <Button kind="danger" onClick={() => deleteApp(target)}>
        {t("Delete the app")}
      </Button>
    </>
  );
  return (
    <Loaded query={query}>
      {({ entries, audience, schema }) => (
        <>
          <Card title={t("{app}, version {version}", { app, version: target.version ?? 0 })} actions={actions}>
            {audience && <Release target={target} audience={audience} />}
            <Table
              rows={entries}
              id={(it) => it.key}
              empty={t("The app has no keys.")}
              columns={[
                [t("Key"), (it) => <Text of={it.key} />],
                [t("Value"), (it) => (it.secret && !reveal ? <Badge>{t("Secret")}</Badge> : <Text of={it.value} />)],
                [
                  t("Actions"),
                  (it) => (
                    <>
                      <Button onClick={() => setKey(target, it)}>{t("Edit")}</Button>
                      <Button kind="danger" onClick={() => remove(it.key)}>
                        {t("Delete")}
                      </Button>
                    </>
                  ),
                  "buttons",
                ],
              ]}
            />
            {schema && (
              <details>
                <summary>JSON Schema</summary>
                <pre class="value">{schema}</pre>
              </details>
            )}
          </Card>
          <History target={target} />
        </>
      )}
    </Loaded>
  );
}

export function Configuration() {
  const [keyspace, { from }] = [chosenKeyspace(), route.value.parameters];
  const query = useQuery(() => call(Config.method.list, { from }, { keyspace }), [keyspace, from]);
  const app = route.value.parameters.app ?? query.data?.apps[0];
  const actions = (
    <>
      <KeyspacePicker names={(it) => (isOneGroup(it) ? [it.name] : [])} />
      <Button kind="primary" onClick={() => setKey({ keyspace, app: "", version: 0n })}>
        {t("New app")}
      </Button>
    </>
  );
  return (
    <Page title={t("Configuration")} actions={actions}>
      <div class="split narrow">
        <div class="card">
          <Loaded query={query}>
            {({ apps, next }) => (
              <>
                <Table
                  rows={apps}
                  isChosen={(it) => it === app}
                  empty={t("No apps yet.")}
                  columns={[
                    [
                      t("App"),
                      (it) => (
                        <a href={here({ app: it })}>
                          <Text of={it} />
                        </a>
                      ),
                    ],
                  ]}
                />
                {next && <a href={here({ from: next })}>{t("Next page")}</a>}
              </>
            )}
          </Loaded>
        </div>
        <div class="stack">{app && <OneApp key={app} keyspace={keyspace} app={app} />}</div>
      </div>
    </Page>
  );
}
