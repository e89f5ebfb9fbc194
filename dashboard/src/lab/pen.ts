// The colours and the shapes of the diagram and of its legend.
import { signal } from "@preact/signals";
import type { RunEvent } from "./run";

/** Counts the changes of the theme. Whatever draws on a canvas reads it. */
const themeChanges = signal(0);
matchMedia("(prefers-color-scheme: dark)").addEventListener("change", () => themeChanges.value++);
new MutationObserver(() => themeChanges.value++).observe(document.documentElement, { attributeFilter: ["data-theme"] });

/** How each sort of band is drawn, and where its label is. The heights differ, so that overlapping bands stay visible. */
export const BANDS: Record<string, { color: string; half: number; opacity: number; isAbove?: boolean; isHatched?: boolean }> = {
  apart: { color: "series-4", half: 20, opacity: 0.13 },
  clock: { color: "series-2", half: 13, opacity: 0.22, isAbove: true },
  slow: { color: "series-5", half: 11, opacity: 0.35 },
  full: { color: "series-6", half: 11, opacity: 0.25 },
  leads: { color: "series-1", half: 7, opacity: 0.65, isAbove: true },
  paused: { color: "series-3", half: 7, opacity: 0.3, isHatched: true },
  down: { color: "edge", half: 7, opacity: 0.3, isAbove: true, isHatched: true },
};

/** The colour of a type of message. The colour of lost messages is not among them. */
export const typeColor = (type: number) => (type < 0 ? "muted" : `series-${[0, 2, 3, 1, 6, 5][type % 6]}`);

type Marked = Pick<RunEvent, "kind" | "text">;
const isFollower = (event: Marked) => event.text.includes(" follows ");

export function kindColor(event: Marked): string {
  if (event.kind === "role") return isFollower(event) ? "muted" : "warn";
  if (event.kind === "return") return event.text.includes(" hears Ok ") ? "good" : "bad";
  if (["crash", "cut", "clog"].includes(event.kind)) return "bad";
  if (["restart", "resume", "mend", "commit", "install"].includes(event.kind)) return "good";
  const others: Record<string, string> = { pause: "series-3", clock: "series-2", disk: "series-5", slow: "series-5", call: "accent" };
  return others[event.kind] ?? "muted";
}

/** The resolved variables of the current theme. */
const palette = { theme: -1, colors: new Map<string, string>() };

/** Draws on a cleared canvas, in CSS pixels. Colours are the names of variables in theme.css. */
export class Pen {
  readonly context: CanvasRenderingContext2D;
  readonly width: number;
  readonly height: number;
  private readonly family: string;

  constructor(private readonly canvas: HTMLCanvasElement) {
    [this.width, this.height, this.family] = [canvas.clientWidth, canvas.clientHeight, getComputedStyle(canvas).fontFamily];
    const [width, height] = [Math.round(this.width * devicePixelRatio), Math.round(this.height * devicePixelRatio)];
    if (canvas.width !== width || canvas.height !== height) Object.assign(canvas, { width, height });
    this.context = canvas.getContext("2d") as CanvasRenderingContext2D;
    this.context.setTransform(devicePixelRatio, 0, 0, devicePixelRatio, 0, 0);
    this.context.clearRect(0, 0, this.width, this.height);
    this.context.textBaseline = "middle";
    this.font("12px");
    if (palette.theme !== themeChanges.value) Object.assign(palette, { theme: themeChanges.value, colors: new Map() });
  }

  font(style: string) {
    this.context.font = `${style} ${this.family}`;
  }

  use(name: string, opacity = 1, lineWidth = 1): this {
    if (!palette.colors.has(name)) {
      // A canvas does not understand `light-dark()`, so the browser resolves the variable as a property of the element.
      this.canvas.style.color = `var(--${name})`;
      palette.colors.set(name, getComputedStyle(this.canvas).color);
    }
    const color = palette.colors.get(name);
    Object.assign(this.context, { fillStyle: color, strokeStyle: color, globalAlpha: opacity, lineWidth });
    return this;
  }

  box(x: number, y: number, width: number, height: number) {
    this.context.fillRect(x, y, width, height);
  }

  line(x1: number, y1: number, x2: number, y2: number, dashes?: number[]) {
    if (dashes) this.context.setLineDash(dashes);
    this.context.beginPath();
    this.context.moveTo(x1, y1);
    this.context.lineTo(x2, y2);
    this.context.stroke();
    if (dashes) this.context.setLineDash([]);
  }

  circle(x: number, y: number, radius: number, how: "fill" | "stroke" = "fill") {
    this.context.beginPath();
    this.context.arc(x, y, radius, 0, 2 * Math.PI);
    this.context[how]();
  }

  /** Fills a polygon. Its corners are pairs of offsets from a point. */
  private polygon(x: number, y: number, offsets: number[]) {
    this.context.beginPath();
    for (let at = 0; at < offsets.length; at += 2) this.context.lineTo(x + (offsets[at] ?? 0), y + (offsets[at + 1] ?? 0));
    this.context.fill();
  }

  cross(x: number, y: number, radius: number) {
    this.line(x - radius, y - radius, x + radius, y + radius);
    this.line(x - radius, y + radius, x + radius, y - radius);
  }

  arrowhead(x1: number, y1: number, x2: number, y2: number) {
    const angle = Math.atan2(y2 - y1, x2 - x1);
    const corners = [angle - 0.35, angle + 0.35].flatMap((side) => [-8 * Math.cos(side), -8 * Math.sin(side)]);
    this.polygon(x2, y2, [0, 0, ...corners]);
  }

  band(sort: string, x: number, y: number, width: number, height: number) {
    const { color = "muted", opacity, isHatched } = BANDS[sort] ?? {};
    this.use(color, opacity).box(x, y, width, height);
    if (!isHatched) return;
    this.clipped(x, y, width, height, () => {
      this.use(color, 0.8, 1.5);
      for (let left = x - height - (x % 7); left < x + width; left += 7) this.line(left, y + height, left + height, y);
    });
  }

  clipped(x: number, y: number, width: number, height: number, draw: () => void) {
    this.context.save();
    this.context.beginPath();
    this.context.rect(x, y, width, height);
    this.context.clip();
    draw();
    this.context.restore();
  }

  measure(text: string): number {
    return this.context.measureText(text).width;
  }

  /** The start of a text, as much as fits into a width. */
  shorten(text: string, width: number): string {
    let cut = text.slice(0, 120);
    if (cut === text && this.measure(text) <= width) return text;
    while (cut.length > 1 && this.measure(`${cut}…`) > width) cut = cut.slice(0, -1);
    return cut.length > 3 ? `${cut}…` : "";
  }

  text(text: string, x: number, y: number, align: CanvasTextAlign = "left") {
    this.context.textAlign = align;
    this.context.fillText(text, x, y);
  }

  /** Draws the symbol of an event. */
  symbol(event: Marked, x: number, y: number) {
    this.context.lineWidth = event.kind === "crash" ? 3 : 1.5;
    switch (event.kind) {
      case "send":
      case "deliver":
        return this.circle(x, y, 2.2);
      case "duplicate":
      case "call":
        return this.circle(x, y, 3.7, "stroke");
      case "return":
        return this.circle(x, y, 3.7);
      case "crash":
        return this.cross(x, y, 6);
      case "restart":
        return this.polygon(x, y, [-5, 5, 5, 5, 0, -6]);
      case "role":
        return this.polygon(x, y, isFollower(event) ? [0, -4, 3, 0, 0, 4, -3, 0] : [0, -8, 6, 0, 0, 8, -6, 0]);
      case "commit":
        return this.box(x - 3.5, y - 3.5, 7, 7);
      case "apply":
        return this.box(x - 1, y - 5, 2, 10);
      case "install":
        return this.context.strokeRect(x - 5, y - 5, 10, 10);
      case "pause":
        this.box(x - 5, y - 6, 3, 12);
        return this.box(x + 1, y - 6, 3, 12);
      case "resume":
        return this.polygon(x, y, [-4, -6, 6, 0, -4, 6]);
      case "slow":
      case "disk":
        return this.box(x - 4, y - 6, 8, 12);
      case "clock":
        this.line(x, y - 4, x, y);
        this.line(x, y, x + 3, y);
        return this.circle(x, y, 5.5, "stroke");
      case "cut":
      case "mend":
      case "clog":
        return this.box(x - 0.75, y - 8, 1.5, 16);
      default:
        return this.circle(x, y, 3);
    }
  }
}
