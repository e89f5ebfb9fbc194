// Draws the space-time diagram and the overview below it. Each node has a horizontal line, and time runs to the right.
import { BANDS, kindColor, type Pen, typeColor } from "./pen";
import { bandText, firstAt, type RunEvent, saying } from "./run";
import { LABELLED, type View } from "./view";
import { t } from "./zh";

/** The width of the column of names, and the heights of the rows for times and for partitions. */
const [NAMES, AXIS, LINKS] = [40, 24, 22];

/** The kinds of events that are drawn last, and however crowded the diagram is. */
const IMPORTANT = new Set(["crash", "restart", "role", "pause", "resume", "install", "disk", "clock"]);

/** The smallest of 1, 2, 5, 10, 20, … that is at least this number. */
export function roundStep(least: number): number {
  const base = 10 ** Math.floor(Math.log10(Math.max(least, 1)));
  return base * ([1, 2, 5].find((factor) => factor * base >= least) ?? 10);
}

/** The values of a message or an event, without the names of its fields. */
const brief = (event: RunEvent) =>
  saying(event)
    .slice(0, 400)
    .replace(/(^|[ {(])[a-z_]+: /g, "$1")
    .replace(/\[\]|None|\bb?"/g, "")
    .replace(/[{}()"\s,]+/g, " ")
    .trim();

/** The positions of times and nodes on a canvas. */
export class Scale {
  readonly nodes: number[];
  readonly rowHeight: number;

  constructor(
    readonly view: View,
    readonly width: number,
    readonly height: number,
  ) {
    this.nodes = view.nodes;
    this.rowHeight = (height - AXIS - LINKS) / Math.max(this.nodes.length, 1);
  }

  get microsPerPixel(): number {
    return (this.view.now.to - this.view.now.from) / Math.max(this.width - NAMES, 1);
  }

  x = (time: number) => NAMES + (time - this.view.now.from) / this.microsPerPixel;
  y = (node: number) => AXIS + LINKS + this.rowHeight * (Math.max(this.nodes.indexOf(node), 0) + 0.5);
  time = (x: number) => this.view.now.from + (Math.max(x, NAMES) - NAMES) * this.microsPerPixel;

  /** The left edge and the width of the visible part of a period. */
  extent(from: number, to: number): [number, number] | undefined {
    if (to < this.view.now.from || from > this.view.now.to) return undefined;
    const left = Math.max(this.x(from), NAMES);
    return [left, Math.max(Math.min(this.x(to), this.width) - left, 1)];
  }

  /** The events near a point, the nearest first. */
  pick(x: number, y: number): RunEvent[] {
    const { events } = this.view.run;
    const distance = (event: RunEvent) => Math.hypot(this.x(event.at) - x, this.y(event.node) - y) - (IMPORTANT.has(event.kind) ? 3 : 0);
    return events
      .slice(firstAt(events, this.time(x - 12)), firstAt(events, this.time(x + 12)))
      .filter((event) => event.node && this.view.isShown(event) && distance(event) < 12)
      .sort((a, b) => distance(a) - distance(b));
  }
}

/** One drawing of the diagram. */
class Diagram extends Scale {
  private readonly run = this.view.run;
  private readonly state = this.view.now;
  private readonly first = firstAt(this.run.events, this.state.from);
  private readonly last = firstAt(this.run.events, this.state.to + 1);
  private readonly visible = this.run.events.slice(this.first, this.last).filter(this.view.isShown);
  /** The rectangles of the labels so far: left, right and the middle of the height. */
  private readonly labels: [number, number, number][] = [];
  /** The opacity of an ordinary event. The more events there are, the fainter each one is. */
  private readonly opacity: number;

  constructor(
    view: View,
    private readonly pen: Pen,
  ) {
    super(view, pen.width, pen.height);
    const density = this.visible.length / Math.max(this.width - NAMES, 1);
    this.opacity = density < 0.6 ? 0.9 : density < 2 ? 0.5 : density < 6 ? 0.22 : 0.1;
  }

  draw() {
    const { pen, state, width, height } = this;
    this.drawAxis();
    this.drawBands();
    pen.clipped(NAMES, AXIS, width - NAMES, height - AXIS, () => {
      // An arrow that ends to the right of the view may begin in it.
      const later = this.run.events.slice(this.last, this.last + 400).filter((event) => event.sent >= 0 && event.sent <= state.to);
      for (const event of [...this.visible, ...later.filter(this.view.isShown)]) this.drawMessage(event);
      for (const event of this.visible) if (!IMPORTANT.has(event.kind)) this.drawSymbol(event);
      for (const event of this.visible) if (IMPORTANT.has(event.kind)) this.drawSymbol(event);
      this.drawBandLabels();
      if (this.visible.length <= LABELLED) this.drawEventLabels();
      for (const event of [state.hovered, state.selected]) {
        if (!event || !this.nodes.includes(event.node)) continue;
        pen.use(event === state.selected ? "text" : "accent", 1, 2).circle(this.x(event.at), this.y(event.node), 9, "stroke");
      }
      pen.use("accent", 1, 2).line(this.x(state.time), AXIS, this.x(state.time), height);
    });
    for (const event of this.run.events.slice(this.first, this.last)) this.drawMilestone(event);
    pen.use("inset").box(0, 0, NAMES, height);
    pen.font("11px");
    pen.use("muted").text(t("time"), 7, AXIS / 2);
    pen.text(t("links"), 7, AXIS + LINKS / 2);
    pen.font("600 14px");
    for (const node of this.nodes) pen.use("text").text(`n${node}`, 10, this.y(node));
  }

  private drawAxis() {
    const { pen, state } = this;
    const step = Math.max(roundStep(this.microsPerPixel * 80), this.run.film.steps ? 1000 : 1);
    const digits = Math.max(0, 6 - Math.floor(Math.log10(step) + 1e-9));
    for (let time = Math.max(0, Math.ceil(state.from / step) * step); time <= state.to; time += step) {
      const x = this.x(time);
      pen.use("line").line(x, AXIS - 4, x, this.height);
      if (x > NAMES + 24 && x < this.width - 28) pen.use("muted").text(this.run.moment(time, digits), x, AXIS / 2, "center");
    }
  }

  private drawBands() {
    const { pen } = this;
    for (const [from, to, label] of this.run.film.splits) {
      const [x, width] = this.extent(from, to) ?? [];
      if (!x || !width) continue;
      pen.use("series-4", 0.22).box(x, AXIS + 2, width, LINKS - 4);
      pen.use("series-4").box(x, AXIS + 2, 1, LINKS - 4);
      pen.use("text").text(pen.shorten(label, width - 8), x + 5, AXIS + LINKS / 2);
    }
    for (const [sort, style] of Object.entries(BANDS)) {
      for (const band of this.run.bands.filter((band) => band.sort === sort && this.nodes.includes(band.node))) {
        const [extent, half] = [this.extent(band.from, band.to), Math.min(style.half, this.rowHeight / 2 - 1)];
        if (extent) pen.band(sort, extent[0], this.y(band.node) - half, extent[1], 2 * half);
      }
    }
    for (const node of this.nodes) pen.use("edge").line(NAMES, this.y(node), this.width, this.y(node));
  }

  /** Sets the colour and the opacity for an event, and returns whether it is related to the selected event. Unrelated events are faint. */
  private style(event: RunEvent, color: string, opacity: number): boolean {
    const { selected, time } = this.state;
    const relation = selected && this.run.relation(selected, event);
    const source = selected && this.run.withClock(event);
    const isRelated = event === selected || (!!source && (source === selected || !!this.run.relation(selected, source)));
    if (isRelated) opacity = Math.max(opacity, 0.85);
    else if (selected && this.run.withClock(selected)) opacity = 0.12;
    else if (event.at > time) opacity *= 0.3;
    const tint = event === selected ? "text" : relation && { past: "series-0", future: "series-1" }[relation];
    this.pen.use(tint ?? color, isRelated && event.at > time ? 0.5 : opacity, isRelated ? 1.7 : 1.1);
    return isRelated;
  }

  private drawMessage(event: RunEvent) {
    const { pen, opacity } = this;
    if (event.kind !== "deliver" && event.kind !== "lose") return;
    const [x1, y1, x2, y2] = [this.x(event.sent < 0 ? event.at : event.sent), this.y(event.peer), this.x(event.at), this.y(event.node)];
    if (event.kind === "deliver") {
      this.style(event, typeColor(event.type), opacity);
      pen.line(x1, y1, x2, y2);
      if (opacity > 0.4) pen.arrowhead(x1, y1, x2, y2);
      return;
    }
    // The arrow of a message that the network has lost ends halfway. If the receiver has lost it, the arrow ends just before its line.
    const [x, y] = x2 - x1 < 1 ? [x1 + 7, y1 + (y2 - y1) * 0.42] : [x1 + (x2 - x1) * 0.86, y1 + (y2 - y1) * 0.86];
    this.style(event, "series-4", Math.max(opacity, 0.5));
    pen.line(x1, y1, x, y, [4, 3]);
    pen.cross(x, y, opacity > 0.25 ? 3.5 : 2.5);
  }

  private drawSymbol(event: RunEvent) {
    if (!event.node || event.kind === "lose") return;
    const [isImportant, color] = [IMPORTANT.has(event.kind), event.message ? typeColor(event.type) : kindColor(event)];
    const isRelated = this.style(event, color, isImportant ? 1 : Math.max(this.opacity, 0.35));
    if (isImportant || isRelated || this.opacity > 0.15) this.pen.symbol(event, this.x(event.at), this.y(event.node));
  }

  /** Draws a text at the first of some positions where it covers no other label. */
  private drawLabel(text: string, positions: [number, number][], event?: RunEvent) {
    const half = this.pen.measure(text) / 2 + 3;
    for (const [near, y] of text ? positions : []) {
      const x = Math.min(Math.max(near, NAMES + half), this.width - half);
      if (this.labels.some(([left, right, middle]) => x - half < right && left < x + half && Math.abs(y - middle) < 14)) continue;
      this.labels.push([x - half, x + half, y]);
      if (event) this.style(event, "text", 1);
      const opacity = event ? this.pen.context.globalAlpha : 1;
      this.pen.use("card", 0.85 * opacity).box(x - half, y - 7, 2 * half, 14);
      return this.pen.use("text", opacity).text(text, x, y, "center");
    }
  }

  private drawBandLabels() {
    if (this.rowHeight < 40) return;
    for (const band of this.run.bands.filter(({ node }) => this.nodes.includes(node))) {
      const [left, width = 0] = this.extent(band.from, band.to) ?? [];
      if (!left || width < 46) continue;
      const text = this.pen.shorten(bandText(band), width - 8);
      const [x, y] = [left + 6 + this.pen.measure(text) / 2, this.y(band.node) + (BANDS[band.sort]?.isAbove ? -17 : 17)];
      const shifts = [0, 60, 120, 180, 240].filter((shift) => shift + this.pen.measure(text) < width);
      this.drawLabel(
        text,
        shifts.map((shift) => [x + shift, y]),
      );
    }
  }

  private drawEventLabels() {
    const { pen } = this;
    pen.font("11px");
    for (const event of this.visible.filter(({ node, kind }) => node && (kind === "note" || kind === "call"))) {
      const text = pen.shorten(event.kind === "call" ? saying(event) : brief(event), 300);
      if (text.startsWith("writes ")) continue;
      this.drawLabel(
        text,
        [-14, 14, -28, 28].map((offset) => [this.x(event.at), this.y(event.node) + offset]),
        event,
      );
    }
    for (const event of this.visible.filter(({ kind, sent }) => sent >= 0 && (kind === "deliver" || kind === "lose"))) {
      const [x1, y1, x2, y2] = [this.x(event.sent), this.y(event.peer), this.x(event.at), this.y(event.node)];
      const positions = [0.5, 0.35, 0.65, 0.25, 0.75].map((share): [number, number] => [x1 + (x2 - x1) * share, y1 + (y2 - y1) * share]);
      const free = positions.filter(([, y]) => this.nodes.every((node) => Math.abs(this.y(node) - y) > 12));
      this.drawLabel(pen.shorten(brief(event), 230), free, event);
    }
  }

  /** Draws the end of the faults and the violation as vertical lines. */
  private drawMilestone(event: RunEvent) {
    if (event.kind !== "peace" && event.kind !== "violation") return;
    const [{ pen }, isBad, x] = [this, event.kind === "violation", this.x(event.at)];
    pen.use(isBad ? "bad" : "good", 1, isBad ? 2.5 : 1.5).line(x, AXIS - 2, x, this.height, isBad ? undefined : [6, 4]);
    const text = isBad ? (this.run.film.violation?.property ?? "") : t("faults end");
    const width = pen.measure(text) + 12;
    const left = x + width > this.width ? x - width : x;
    pen.box(left, AXIS - 20, width, 18);
    pen.use("card").text(text, left + 6, AXIS - 11);
  }
}

export const drawDiagram = (pen: Pen, view: View) => new Diagram(view, pen).draw();

/** Draws the whole recording: the number of events over time, the leaders, the partitions, and the period in view. */
export function drawOverview(pen: Pen, { run, now }: View) {
  const [{ film }, { width, height }] = [run, pen];
  const x = (time: number) => ((time - film.from) / Math.max(film.to - film.from, 1)) * width;
  const wide = (from: number, to: number) => Math.max(x(to) - x(from), 2);
  const counts = Array.from({ length: Math.ceil(width / 3) }, (_, bin) => {
    const at = (edge: number) => firstAt(run.events, film.from + ((edge * 3) / width) * (film.to - film.from));
    return at(bin + 1) - at(bin);
  });
  const most = Math.max(...counts, 1);
  for (const [from, to] of film.splits) pen.use("series-4", 0.18).box(x(from), 0, wide(from, to), height);
  for (const [bin, count] of counts.entries()) pen.use("edge", 0.7).box(bin * 3, height, 2, (-count / most) * (height - 16));
  for (const { node, sort, from, to } of run.bands) {
    if (sort === "leads") pen.use("series-1").box(x(from), 2 + ((node - 1) * 12) / film.nodes, wide(from, to), 2.5);
  }
  if (film.violation) pen.use("bad").box(x(film.violation.at) - 2, 0, 2, height);
  pen.use("accent", 0.12).box(x(now.from), 0, wide(now.from, now.to), height);
  pen.use("accent", 1, 1.5).context.strokeRect(x(now.from), 0.75, wide(now.from, now.to), height - 1.5);
  pen.box(x(now.time) - 1, 0, 2, height);
}
