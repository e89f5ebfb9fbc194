// Buttons that break and repair the members of a local cluster.
import { addressOf, type ClusterEvent, events, report } from "../api/cluster";
import { localCommand } from "../api/command";
import { call, endpoint } from "../api/connection";
import {
  FaultAction,
  Faults as FaultService,
  type LocalCluster,
  type MemberReport,
  type MonitorReport,
} from "../gen/quorate/v1/monitor_pb";
import { t } from "../i18n/zh";
import { applyNow } from "../ui/change";
import { clock } from "../ui/format";
import { Badge, Button, Card, Loaded, Page, Table } from "../ui/parts";
import { Alarms, Health, LoadCharts, Role, SpanChoice } from "./overview";

function MemberCard({ member, now, local }: { member: MemberReport; now: MonitorReport; local: LocalCluster }) {
  const runs = ({ name }: MemberReport) => !local.down.includes(name) && !local.paused.includes(name);
  const cutsOf = ({ name }: MemberReport) => local.cuts.filter((link) => link.split("->").includes(name)).length;
  const [isDown, isPaused] = [local.down.includes(member.name), local.paused.includes(member.name)];
  const isAlone = (it: MemberReport) => cutsOf(it) > 0 && cutsOf(it) === 2 * (now.members.length - 1);
  const isIsolated = isAlone(member);
  // The command line can cut single links.
  const hasOwnCut = cutsOf(member) > 0 && !now.members.some(isAlone);
  // The page continues at this member if its own member is the target.
  const other = now.members.filter((it) => it !== member && runs(it)).sort((a, b) => cutsOf(a) - cutsOf(b))[0];
  const button = (action: FaultAction, text: string, isFault: boolean, isPossible = true) => {
    const run = () => {
      if (isFault && other && member.id === now.header?.memberId) endpoint.value = addressOf(other) ?? endpoint.value;
      return call(FaultService.method.apply, { action, member: member.name });
    };
    const title = `${text} ${member.name}`;
    const command = localCommand(`node ${FaultAction[action].toLowerCase()}`, [member.name], { "data-dir": local.dataDir });
    const disabled = !isPossible || (isFault && !other);
    return (
      <Button kind={isFault ? "danger" : "primary"} label={title} disabled={disabled} onClick={() => applyNow(title, { command, run })}>
        {text}
      </Button>
    );
  };
  return (
    <Card title={member.name} actions={runs(member) && <Role member={member} />}>
      <p>
        {isDown ? (
          <Badge tone="bad">{t("Killed")}</Badge>
        ) : isPaused ? (
          <Badge tone="warn">{t("Paused")}</Badge>
        ) : (
          <Health member={member} />
        )}
        {isIsolated && <Badge tone="bad">{t("Cut off")}</Badge>}
      </p>
      <div class="actions">
        {isPaused ? button(FaultAction.RESUME, t("Resume"), false) : button(FaultAction.PAUSE, t("Pause"), true, !isDown)}
        {isDown ? button(FaultAction.RESTART, t("Restart"), false) : button(FaultAction.KILL, t("Kill"), true)}
        {isIsolated ? button(FaultAction.HEAL, t("Heal"), false) : button(FaultAction.CUT, t("Cut"), true)}
        {hasOwnCut && button(FaultAction.HEAL, t("Heal"), false)}
      </div>
    </Card>
  );
}

function describe({ kind, name }: ClusterEvent) {
  if (kind === "leads") return <Badge tone="info">{t("{name} leads", { name })}</Badge>;
  if (kind === "back") return <Badge tone="good">{t("{name} answers again", { name })}</Badge>;
  return <Badge tone="bad">{t("{name} does not answer", { name })}</Badge>;
}

export function Faults() {
  const about = t("Break members and watch the cluster recover. One member always keeps running, because it serves this page.");
  return (
    <Page title={t("Faults")} about={about} actions={<SpanChoice />}>
      <Loaded query={{ data: report.value }}>
        {(now) => {
          const local = now.local;
          if (!local)
            return (
              <p class="notice info">
                {t("Faults need a cluster that “quorate up” has started. With authentication they need the role root.")}
              </p>
            );
          return (
            <>
              <div class="members">
                {now.members.map((member) => (
                  <MemberCard key={member.name} member={member} now={now} local={local} />
                ))}
              </div>
              <LoadCharts />
              <Alarms alarms={now.alarms} />
              <Card title={t("What has happened")}>
                <Table
                  rows={events.value}
                  columns={[
                    [t("Time"), (it) => clock(it.time)],
                    [t("Event"), describe],
                  ]}
                  empty={
                    <>
                      {t("Nothing yet. This command puts load on the cluster:")}{" "}
                      <code>{localCommand("check perf", [], { endpoints: now.members.map(addressOf).join(",") })}</code>
                    </>
                  }
                />
              </Card>
            </>
          );
        }}
      </Loaded>
    </Page>
  );
}
