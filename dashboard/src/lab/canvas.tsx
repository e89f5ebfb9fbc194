// The canvases of a recording, and what the pointer does on them.
import { effect } from "@preact/signals";
import { useEffect, useRef, useState } from "preact/hooks";
import { drawDiagram, drawOverview, Scale } from "./diagram";
import { Pen } from "./pen";
import type { View } from "./view";
import { t } from "./zh";

/** Draws a canvas again when its size changes, or a signal that `draw` reads. */
export function useCanvas(draw: (pen: Pen) => void, keys: unknown[]) {
  const canvas = useRef<HTMLCanvasElement>(null);
  useEffect(() => {
    let stop = () => {};
    const observer = new ResizeObserver(() => {
      stop();
      stop = effect(() => void (canvas.current?.clientWidth && draw(new Pen(canvas.current))));
    });
    if (canvas.current) observer.observe(canvas.current);
    return () => {
      observer.disconnect();
      stop();
    };
  }, keys);
  return canvas;
}

function scaleOf(view: View, event: Event): Scale {
  const { clientWidth, clientHeight } = event.currentTarget as HTMLElement;
  return new Scale(view, clientWidth, clientHeight);
}

export function Diagram({ view }: { view: View }) {
  const canvas = useCanvas((pen) => view.state.value && drawDiagram(pen, view), [view]);
  const drag = useRef<{ x: number; from: number; to: number; hasMoved: boolean }>(undefined);
  const [tip, setTip] = useState<{ text: string; left: string; top: string }>();
  const leave = () => {
    setTip(undefined);
    if (view.now.hovered) view.set({ hovered: undefined });
  };
  const press = (event: PointerEvent) => {
    canvas.current?.setPointerCapture(event.pointerId);
    drag.current = { x: event.clientX, from: view.now.from, to: view.now.to, hasMoved: false };
  };
  const move = (event: PointerEvent) => {
    const [scale, start] = [scaleOf(view, event), event.buttons ? drag.current : undefined];
    if (start) {
      start.hasMoved ||= Math.abs(event.clientX - start.x) > 3;
      const by = (event.clientX - start.x) * scale.microsPerPixel;
      if (start.hasMoved) view.show(start.from - by, start.to - by);
      return leave();
    }
    const [hovered, ...others] = scale.pick(event.offsetX, event.offsetY);
    if (!hovered) return leave();
    if (hovered !== view.now.hovered) view.set({ hovered });
    const more = others.length > 0 ? t(" (and {count} more here)", { count: others.length }) : "";
    const [left, top] = [Math.max(0, Math.min(event.offsetX + 14, scale.width - 330)), event.offsetY + 18];
    setTip({ text: `${view.run.moment(hovered.at)}: ${hovered.text.slice(0, 300)}${more}`, left: `${left}px`, top: `${top}px` });
  };
  // Another click at the same place selects the next event there.
  const click = (event: MouseEvent) => {
    const found = scaleOf(view, event).pick(event.offsetX, event.offsetY);
    const index = view.now.selected ? found.indexOf(view.now.selected) : -1;
    if (!drag.current?.hasMoved) view.select(found[(index + 1) % found.length]);
  };
  // The wheel scrolls the page until the diagram has the focus.
  const wheel = (event: WheelEvent) => {
    const isSideways = event.shiftKey || Math.abs(event.deltaX) > Math.abs(event.deltaY);
    if (!isSideways && !event.ctrlKey && document.activeElement !== canvas.current) return;
    event.preventDefault();
    if (isSideways) view.pan((event.deltaX || event.deltaY) / 1200);
    else view.zoom(Math.exp(event.deltaY / 500), scaleOf(view, event).time(event.offsetX));
  };
  const whole = useCanvas((pen) => view.state.value && drawOverview(pen, view), [view]);
  const slide = (event: PointerEvent) => {
    const [{ from, to }, element] = [view.run.film, event.currentTarget as HTMLElement];
    if (!event.buttons) return;
    element.setPointerCapture(event.pointerId);
    view.showAround(from + (event.offsetX / element.clientWidth) * (to - from));
  };
  const pointer = { onPointerDown: press, onPointerMove: move, onPointerLeave: leave, onClick: click, onWheel: wheel };
  const label = t("Space-time diagram. Arrow keys move, plus and minus zoom, n and p step through the events of a node.");
  return (
    <div class="lab-stage">
      {/* biome-ignore lint/a11y/noInteractiveElementToNoninteractiveRole: with this role, screen readers pass keys on to the diagram. */}
      <canvas
        ref={canvas}
        class="lab-diagram"
        style={{ "--nodes": view.run.nodes.length }}
        tabIndex={0}
        role="application"
        aria-label={label}
        {...pointer}
      />
      <div role="img" aria-label={t("The whole recording. Drag to move the view.")}>
        <canvas ref={whole} class="lab-overview" onPointerDown={slide} onPointerMove={slide} />
      </div>
      {tip && (
        <div class="lab-tip" style={{ left: tip.left, top: tip.top }}>
          {tip.text}
        </div>
      )}
    </div>
  );
}
