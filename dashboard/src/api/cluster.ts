// Follows the reports of the cluster, and turns to another member when the page's member stops answering.
import { effect, signal } from "@preact/signals";
import { MemberState } from "../gen/quorate/v1/gossip_pb";
import { type LoadSample, type MemberReport, Monitor, type MonitorReport } from "../gen/quorate/v1/monitor_pb";
import { hexId } from "./bytes";
import { CallError, Code, endpoint, needsLogin, stream, token } from "./connection";
import { asError, isVisible, sleep } from "./hooks";

/** Reports come each second. A member that sends none for this long is given up. */
const PATIENCE_MS = 4000;

export const report = signal<MonitorReport | undefined>(undefined);
export const reportError = signal<Error | undefined>(undefined);
export const load = signal<LoadSample[]>([]);
/** The seconds that the charts show. */
export const span = signal(300);
export const stepOf = (seconds: number) => (seconds > 300 ? 10 : 1);

/** What has happened since the page was opened, newest first. */
export type ClusterEvent = { time: number; kind: "leads" | "silent" | "back"; name: string };
export const events = signal<ClusterEvent[]>([]);

export const isUp = (member: MemberReport) => member.status !== undefined || member.state === MemberState.ALIVE;
export const nameOf = (id: bigint) => report.value?.members.find((member) => member.id === id)?.name || hexId(id);

/** The address at which this page can reach a member. A page with TLS cannot call an address without it. */
export const addressOf = (member: MemberReport) => member.clientUrls.find((url) => url.startsWith(location.protocol))?.replace(/\/$/, "");

let lastLeader = 0n;
/** The address from which the newest report has come. */
let answeredAt = "";

function accept(next: MonitorReport, known: LoadSample[], isFirst: boolean): LoadSample[] {
  const [old, time] = [report.peek(), next.current?.time ?? 0];
  const happened = next.members.flatMap((member) => {
    const [before, kinds] = [old?.members.find(({ id }) => id === member.id), [] as ClusterEvent["kind"][]];
    if (member.id === next.leader && lastLeader !== 0n && member.id !== lastLeader) kinds.push("leads");
    if (before && isUp(before) !== isUp(member)) kinds.push(isUp(member) ? "back" : "silent");
    return kinds.map((kind) => ({ time, kind, name: member.name }));
  });
  if (happened.length > 0) events.value = [...happened, ...events.peek()].slice(0, 50);
  lastLeader = next.leader || lastLeader;
  answeredAt = endpoint.peek();
  report.value = next;
  // A cluster that has just started would leave most of a chart empty.
  if (!old && next.members.every(({ status }) => (status?.uptimeSeconds ?? 0n) < 120n))
    queueMicrotask(() => {
      span.value = 60;
    });
  reportError.value = undefined;
  // After a change of member the known samples stay, because they include the load of the member that has failed.
  const fresh = isFirst ? next.load.filter((sample) => sample.time >= (known.at(-1)?.time ?? 0)) : next.load;
  const kept = known.filter((sample) => sample.time < (fresh[0]?.time ?? Number.POSITIVE_INFINITY));
  return [...kept, ...fresh].filter((sample) => sample.time >= time - span.peek());
}

async function follow(stop: AbortSignal) {
  const silence = new AbortController();
  let [timer, isFirst] = [setTimeout(() => silence.abort(), PATIENCE_MS), true];
  try {
    const request = { spanSeconds: span.peek(), stepSeconds: stepOf(span.peek()) };
    for await (const next of stream(Monitor.method.watch, request, { signal: AbortSignal.any([stop, silence.signal]) })) {
      clearTimeout(timer);
      [timer, load.value, isFirst] = [setTimeout(() => silence.abort(), PATIENCE_MS), accept(next, load.peek(), isFirst), false];
    }
  } finally {
    clearTimeout(timer);
  }
}

/** The address after the current one, among those of the members that answered last and that of the page. */
function nextAddress(): string {
  const members = report.peek()?.members ?? [];
  const addresses = [...members.filter((member) => member.status), ...members.filter((member) => !member.status)].map(addressOf);
  const all = [...new Set([...addresses, location.origin])].filter((address) => address !== undefined);
  // The page may know its member under another name, such as localhost.
  const own = members.find(({ id }) => id === report.peek()?.header?.memberId);
  const current = answeredAt === endpoint.peek() && own ? addressOf(own) : undefined;
  return all[(all.indexOf(current ?? endpoint.peek()) + 1) % all.length] ?? location.origin;
}

/** Keeps `report` and `load` current for as long as the page is visible. */
export function followCluster() {
  span.subscribe(() => {
    load.value = [];
  });
  effect(() => {
    const [stop, _restartsWith] = [new AbortController(), [span.value, token.value, endpoint.value]];
    const run = async () => {
      while (!stop.signal.aborted) {
        const error = await follow(stop.signal).catch(asError);
        if (stop.signal.aborted) return;
        reportError.value = error ?? undefined;
        await sleep(500);
        if (!stop.signal.aborted && error instanceof CallError && error.code === Code.Unavailable) endpoint.value = nextAddress();
        else await sleep(1500);
      }
    };
    if (isVisible.value && !needsLogin.value) void run();
    return () => stop.abort();
  });
}
