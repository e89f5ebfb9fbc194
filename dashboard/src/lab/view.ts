// What the reader has chosen in a recording: the period in view, the time of the slider, the selected event and the filters.
import { signal } from "@preact/signals";
import type { Run, RunEvent } from "./run";

/** With at most this many events in view, messages and notes have labels. */
export const LABELLED = 140;

export type Filter = "nodes" | "types" | "kinds";

export type ViewState = {
  from: number;
  to: number;
  /** The time of the slider. Later events are faint. */
  time: number;
  isPlaying: boolean;
  /** Virtual seconds per second. */
  speed: number;
  selected?: RunEvent;
  hovered?: RunEvent;
  hidden: Record<Filter, Set<number | string>>;
  words: string;
};

/** The part of a view that its URL keeps: the period `t`, the event `e`, and the time of the slider `at`. */
export type Place = Partial<Record<"t" | "e" | "at", string>>;

export class View {
  readonly state;

  constructor(readonly run: Run) {
    const { film, events, notes } = run;
    const hidden: ViewState["hidden"] = { nodes: new Set(), types: new Set(), kinds: new Set() };
    const speed = film.steps ? 0.003 : 0.1;
    this.state = signal<ViewState>({ from: film.from, to: film.to, time: film.to, isPlaying: false, speed, hidden, words: "" });
    this.fit();
    if (film.steps) {
      if (events.length > 2 * LABELLED && notes.length > 1) this.showPart(1);
    } else if (run.violation) {
      this.showViolation();
    } else if (film.focus) {
      this.show(...film.focus);
      // The slider starts inside the period, so that the table describes what the diagram shows.
      this.seek(Math.floor((0.3 * film.focus[0] + 0.7 * film.focus[1]) / 1e4) * 1e4);
    }
  }

  get now(): ViewState {
    return this.state.peek();
  }

  set(change: Partial<ViewState>) {
    this.state.value = { ...this.now, ...change };
  }

  get place(): Place {
    const { from, to, time, selected } = this.now;
    return { t: `${Math.round(from)}-${Math.round(to)}`, at: String(Math.round(time)), e: selected && String(selected.index) };
  }

  set place({ t = "", e = "", at = "" }: Place) {
    const period = /^(-?\d{1,15})-(\d{1,15})$/.exec(t);
    if (/^\d+$/.test(e)) this.select(this.run.events[Number(e)]);
    else if (t || at) this.select();
    if (/^\d+$/.test(at)) this.seek(Number(at));
    if (period) this.show(Number(period[1]), Number(period[2]));
  }

  get nodes(): number[] {
    return this.run.nodes.filter((node) => !this.now.hidden.nodes.has(node));
  }

  isShown = (event: RunEvent): boolean => {
    const { hidden, words } = this.now;
    if (hidden.kinds.has(event.kind) || hidden.types.has(event.type) || hidden.nodes.has(event.node)) return false;
    if (event.message && hidden.nodes.has(event.peer)) return false;
    return !words || event.text.toLowerCase().includes(words.toLowerCase());
  };

  /** Shows a period, as far as it lies in the recording. */
  show(from: number, to: number) {
    const { film } = this.run;
    const span = Math.min(Math.max(to - from, 20), Math.max(film.to - film.from, 20) * 1.1);
    const start = Math.min(Math.max((from + to - span) / 2, film.from - span * 0.06), film.to - span * 0.94);
    this.set({ from: start, to: start + span });
  }

  showAround(time: number, span = this.now.to - this.now.from) {
    this.show(time - span / 2, time + span / 2);
  }

  private showWithMargin(from: number, to: number) {
    this.show(from - (to - from) * 0.03, to + (to - from) * 0.03);
  }

  private reveal(time: number) {
    if (time < this.now.from || time > this.now.to) this.showAround(time);
  }

  fit() {
    this.showWithMargin(this.run.film.from, this.run.film.to);
  }

  /** Shows the part of a story that a paragraph describes, and moves the slider to its end. */
  showPart(number: number) {
    const { notes, film } = this.run;
    const end = notes[number + 1]?.at ?? film.to;
    this.showWithMargin(notes[number]?.at ?? film.from, end);
    this.seek(end);
  }

  /** Shows the events before the violation, and selects the last one of a process. */
  showViolation() {
    const { violation, events } = this.run;
    if (!violation) return;
    const count = Math.min(60, Math.ceil(violation.index * 0.8));
    const [before = violation, after = violation] = [events[violation.index - count], events[violation.index + count] ?? events.at(-1)];
    this.showWithMargin(Math.min(before.at, violation.at - 1000), after.at);
    this.select(events.findLast((event) => event.clock && event.index < violation.index));
    this.seek(violation.at);
  }

  zoom(factor: number, around = (this.now.from + this.now.to) / 2) {
    this.show(around - (around - this.now.from) * factor, around + (this.now.to - around) * factor);
  }

  pan(share: number) {
    const { from, to } = this.now;
    this.show(from + (to - from) * share, to + (to - from) * share);
  }

  seek(time: number) {
    this.set({ time: Math.min(Math.max(time, this.run.film.from), this.run.film.to) });
    this.reveal(this.now.time);
  }

  togglePlay() {
    const { isPlaying, time, from } = this.now;
    if (!isPlaying && time >= this.run.film.to) this.seek(from);
    this.set({ isPlaying: !isPlaying });
  }

  /** Moves the slider by some real time. The view follows it. */
  advance(milliseconds: number) {
    const { from, to, speed } = this.now;
    const time = Math.min(this.now.time + milliseconds * 1000 * speed, this.run.film.to);
    this.set({ time, isPlaying: time < this.run.film.to });
    if (time < from || time > to - (to - from) * 0.05) this.showAround(time + (to - from) * 0.2);
  }

  select(selected?: RunEvent) {
    this.set({ selected });
    if (selected) this.reveal(selected.at);
  }

  /** Selects the next or the previous event, of the selected event's node or of all nodes. */
  step(by: 1 | -1, among: "node" | "all") {
    const { selected, from, to, time } = this.now;
    const start = selected?.at ?? (from <= time && time < Math.min(to, this.run.film.to) ? time : (from + to) / 2);
    const node = selected?.node ?? this.nodes[0];
    const events = this.run.events.filter((event) => this.isShown(event) && (among === "all" || event.node === node));
    const index = selected ? events.indexOf(selected) : -1;
    const next = index >= 0 ? events[index + by] : (events.find(({ at }) => at >= start) ?? events.at(-1));
    if (next) this.select(next);
  }

  selectOtherEnd() {
    const { selected } = this.now;
    const ends = selected ? this.run.ends(selected) : [];
    if (selected && ends.length > 0) this.select(ends[(ends.indexOf(selected) + 1) % ends.length]);
  }

  /** Does what a key stands for. Fields and buttons keep the keys that they use themselves. */
  onKey = (event: KeyboardEvent) => {
    const target = event.target as Element;
    if (event.ctrlKey || event.metaKey || event.altKey || target.matches("input[type=search], select, textarea")) return;
    if (event.key === " " && target.matches("button, summary, input[type=checkbox]")) return;
    if (/^(Arrow|Home|End)/.test(event.key) && target.matches("input[type=range], .lab-scroll")) return;
    const actions: Record<string, () => void> = {
      ArrowLeft: () => this.pan(-0.15),
      ArrowRight: () => this.pan(0.15),
      Home: () => this.showAround(this.run.film.from),
      End: () => this.showAround(this.run.film.to),
      "+": () => this.zoom(0.6),
      "=": () => this.zoom(0.6),
      "-": () => this.zoom(1 / 0.6),
      "0": () => this.fit(),
      " ": () => this.togglePlay(),
      n: () => this.step(1, "node"),
      p: () => this.step(-1, "node"),
      "]": () => this.step(1, "all"),
      "[": () => this.step(-1, "all"),
      m: () => this.selectOtherEnd(),
      v: () => this.showViolation(),
      Escape: () => this.set({ isPlaying: false, time: this.run.film.to, selected: undefined }),
    };
    const action = actions[event.key];
    if (!action) return;
    event.preventDefault();
    action();
  };
}
