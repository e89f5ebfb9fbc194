// The members, the load and the alarms.
import { hexId } from "../api/bytes";
import { addressOf, events, isUp, load, nameOf, report, span } from "../api/cluster";
import { command } from "../api/command";
import { call } from "../api/connection";
import { AlarmRequest_AlarmAction as AlarmAction, AlarmType, Maintenance } from "../gen/etcdserverpb/maintenance_pb";
import { MemberState } from "../gen/quorate/v1/gossip_pb";
import {
  MonitorAlarmKind as Kind,
  type LoadSample,
  type MemberReport,
  type MonitorAlarm,
  type MonitorReport,
} from "../gen/quorate/v1/monitor_pb";
import { t } from "../i18n/zh";
import { ask } from "../ui/change";
import { Chart } from "../ui/chart";
import { count, duration, latency, rate, size } from "../ui/format";
import { Badge, Button, Card, Choice, Loaded, Page, Table, Text } from "../ui/parts";

/** What an alarm means, and what to do. */
function explain({ kind, member, keyspace }: MonitorAlarm): [string, string] {
  const values = { name: nameOf(member), keyspace: keyspace || "default" };
  switch (kind) {
    case Kind.NO_LEADER:
      return [
        t("The cluster has no leader"),
        t("An election takes a few seconds. If it takes longer, start the missing members and check the network: writes need a majority."),
      ];
    case Kind.CORRUPT:
      return [
        t("{name} has other data than the majority in the keyspace {keyspace}", values),
        t("Stop the member and keep a copy of its data directory. Disarm the alarm, then run `quorate member replace`."),
      ];
    case Kind.NO_SPACE:
      return [
        t("{name} has no space left, so puts are refused", values),
        t("Delete keys and run `quorate compaction`, free disk space, or raise --quota-backend-bytes. Then disarm the alarm."),
      ];
    case Kind.MEMBER_SILENT:
      return [
        t("{name} does not answer", values),
        t("Check its process, its log and its network. If it is lost for good, run `quorate member replace`."),
      ];
    case Kind.DISK_HANGS:
      return [t("The disk of {name} does not answer", values), t("Check the disk and the kernel's log on its machine.")];
    case Kind.LAGGING:
      return [
        t("{name} is far behind the leader", values),
        t("A member catches up by itself after a restart. Otherwise check its disk, its processor and its network."),
      ];
    case Kind.LOW_SPACE:
      return [t("{name} is running out of space", values), t("Run `quorate compaction`, free disk space, or raise --quota-backend-bytes.")];
    case Kind.MIXED_BUILDS:
      return [t("The members run different builds"), t("Finish the rolling upgrade. New features wait for the last member.")];
    case Kind.UNSPECIFIED:
      return ["", ""];
  }
}

function disarm({ keyspace }: MonitorAlarm) {
  ask({
    title: t("Disarm the alarms"),
    plan: () => ({
      command: command("alarm disarm", [], { keyspace }),
      run: async () => {
        const { alarms } = await call(Maintenance.method.alarm, { action: AlarmAction.GET, alarm: AlarmType.NONE }, { keyspace });
        for (const { memberID, alarm } of alarms)
          await call(Maintenance.method.alarm, { action: AlarmAction.DEACTIVATE, memberID, alarm }, { keyspace });
      },
    }),
  });
}

export function Alarms({ alarms }: { alarms: MonitorAlarm[] }) {
  return alarms.map((alarm, index) => {
    const [title, advice] = explain(alarm) ?? [t("Reload the page to see this alarm"), ""];
    return (
      <div key={index} class={`notice alarm ${alarm.kind <= Kind.DISK_HANGS ? "bad" : "warn"}`}>
        <div>
          <strong>{title}</strong>
          <p>{advice.split("`").map((part, n) => (n % 2 ? <code key={n}>{part}</code> : part))}</p>
        </div>
        {[Kind.NO_SPACE, Kind.CORRUPT].includes(alarm.kind) && <Button onClick={() => disarm(alarm)}>{t("Disarm")}</Button>}
      </div>
    );
  });
}

export function Role({ member }: { member: MemberReport }) {
  if (member.id === report.value?.leader) return <Badge tone="info">{t("Leader")}</Badge>;
  return <Badge>{member.learner ? t("Learner") : t("Follower")}</Badge>;
}

export function Health({ member }: { member: MemberReport }) {
  const has = (kind: Kind) => report.value?.alarms.some((alarm) => alarm.kind === kind && alarm.member === member.id);
  if (has(Kind.DISK_HANGS)) return <Badge tone="bad">{t("Disk hangs")}</Badge>;
  if (has(Kind.CORRUPT)) return <Badge tone="bad">{t("Corrupt")}</Badge>;
  if (member.status?.leader === 0n) return <Badge tone="warn">{t("Knows no leader")}</Badge>;
  if (member.status) return <Badge tone="good">{t("Healthy")}</Badge>;
  if (member.state === MemberState.DEAD) return <Badge tone="bad">{t("Dead")}</Badge>;
  if (member.state === MemberState.SUSPECTED) return <Badge tone="warn">{t("Suspected")}</Badge>;
  return <Badge tone="warn">{t("No report")}</Badge>;
}

function moveLeader(to: MemberReport, leader: MemberReport) {
  const at = addressOf(leader);
  ask({
    title: t("Make {name} the leader", { name: to.name }),
    plan: () => ({
      command: command("move-leader", [hexId(to.id)], at ? { endpoints: at } : {}),
      run: () => call(Maintenance.method.moveLeader, { targetID: to.id }, { at }),
    }),
  });
}

function Members({ now }: { now: MonitorReport }) {
  const leader = now.members.find((member) => member.id === now.leader);
  return (
    <Table
      rows={now.members}
      id={(it) => it.id}
      columns={[
        [
          t("Member"),
          (it) => (
            <>
              <b>
                <Text of={it.name || hexId(it.id)} />
              </b>{" "}
              <small>{[it.zone, it.clientUrls[0]?.split("//")[1]].filter(Boolean).join(" · ")}</small>
            </>
          ),
        ],
        [t("Role"), (it) => <Role member={it} />],
        [t("Health"), (it) => <Health member={it} />],
        [t("Lag"), (it) => count(it.status && it.lag), "number"],
        [t("Requests/s"), (it) => (it.status ? rate(it.requests) : "–"), "number"],
        [t("Data"), (it) => size(it.status?.diskBytes), "number"],
        [t("Free disk"), (it) => size(it.status?.freeBytes), "number"],
        [t("Version"), (it) => it.status?.build ?? t("Level {level}", { level: it.level })],
        [t("Uptime"), (it) => (it.status ? duration(it.status.uptimeSeconds) : "–"), "number"],
        [
          t("Actions"),
          (it) =>
            leader &&
            it !== leader &&
            it.status &&
            !it.learner && <Button onClick={() => moveLeader(it, leader)}>{t("Make leader")}</Button>,
          "buttons",
        ],
      ]}
    />
  );
}

export function SpanChoice() {
  const options: [number, string][] = [
    [60, t("1 min")],
    [300, t("5 min")],
    [3600, t("1 hour")],
  ];
  const choose = (seconds: number) => {
    span.value = seconds;
  };
  return <Choice label={t("Time span")} value={span.value} options={options} onChange={choose} />;
}

export function LoadCharts() {
  const times = load.value.map(({ time }) => time);
  // No member knows the load of the time before it started.
  const uptime = Math.max(...(report.value?.members ?? []).map(({ status }) => Number(status?.uptimeSeconds ?? 0)));
  const known = (time: number, rate?: number) => rate || (time >= (report.value?.current?.time ?? 0) - uptime ? 0 : undefined);
  const leaders = events.value.filter(({ kind }) => kind === "leads");
  const marks = leaders.map(({ time, name }) => ({ time, text: t("{name} leads", { name }) }));
  const line = (name: string, color: number, read: (sample: LoadSample) => number | undefined, dash?: string) => ({
    name,
    color,
    dash,
    values: load.value.map(read),
  });
  const [reads, writes] = [t("Reads"), t("Writes")];
  const rates = [
    line(reads, 0, (it) => known(it.time, it.reads?.rate)),
    line(writes, 1, (it) => known(it.time, it.writes?.rate)),
    line(t("Failures"), 6, (it) => it.failures || undefined, "1 4"),
  ];
  const latencies = [
    line(`${reads} p50`, 0, (it) => it.reads?.p50Us || undefined),
    line(`${reads} p99`, 0, (it) => it.reads?.p99Us || undefined, "3 4"),
    line(`${writes} p50`, 1, (it) => it.writes?.p50Us || undefined),
    line(`${writes} p99`, 1, (it) => it.writes?.p99Us || undefined, "3 4"),
  ];
  return (
    <div class="columns">
      <Card title={t("Requests per second")}>
        <Chart label={t("Requests per second")} times={times} series={rates} marks={marks} format={rate} />
      </Card>
      <Card title={t("Latency")}>
        <Chart label={t("Latency")} times={times} series={latencies} marks={marks} format={latency} />
      </Card>
    </div>
  );
}

function Tiles({ now }: { now: MonitorReport }) {
  const status = (now.members.find((member) => member.id === now.leader && member.status) ?? now.members.find((member) => member.status))
    ?.status;
  const traffic = (title: string, of: LoadSample["reads"]) => [
    title,
    rate(of?.rate ?? 0),
    of?.p50Us ? `p50 ${latency(of.p50Us)} · p99 ${latency(of.p99Us)}` : t("No requests"),
  ];
  const tiles = [
    [
      t("Members up"),
      `${now.members.filter(isUp).length} / ${now.members.length}`,
      now.alarms.length ? t("Alarms: {count}", { count: now.alarms.length }) : t("No alarms"),
    ],
    [t("Leader"), now.leader ? nameOf(now.leader) : t("None"), t("Term {term}", { term: count(status?.term) })],
    traffic(t("Reads/s"), now.current?.reads),
    traffic(t("Writes/s"), now.current?.writes),
    [
      t("Default keyspace"),
      size(status?.usedBytes),
      status?.quotaBytes ? t("Quota {quota}", { quota: size(status.quotaBytes) }) : t("No quota"),
    ],
  ];
  return (
    <dl class="tiles">
      {tiles.map(([title, value, detail]) => (
        <div key={title} class="card">
          <dt class="caption">{title}</dt>
          <dd class="figure">{value}</dd>
          <dd class="caption">{detail}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Overview() {
  const now = report.value;
  const about = now && t("Cluster {id}, level {level}", { id: hexId(now.header?.clusterId ?? 0n), level: now.clusterLevel });
  return (
    <Page title={t("Overview")} about={about} actions={<SpanChoice />}>
      <Loaded query={{ data: now }}>
        {(now) => (
          <>
            <Alarms alarms={now.alarms} />
            <Tiles now={now} />
            <LoadCharts />
            <Card title={t("Members")}>
              <Members now={now} />
            </Card>
          </>
        )}
      </Loaded>
    </Page>
  );
}
