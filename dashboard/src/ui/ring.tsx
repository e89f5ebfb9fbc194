// The ring of a keyspace: one circle for each member, with an arc for each part of the keys that the member has.
import { t } from "../i18n/zh";

type Lane = { name: string; parts: ({ leads: boolean } | undefined)[] };

const [CENTRE, OUTER, INNER] = [150, 136, 56];

/** The point at a share of a whole turn, clockwise from the top. */
const point = (radius: number, turn: number) => ({
  x: CENTRE + radius * Math.sin(2 * Math.PI * turn),
  y: CENTRE - radius * Math.cos(2 * Math.PI * turn),
});

function Circle({ lane, radius, width, color }: { lane: Lane; radius: number; width: number; color: string }) {
  const length = (2 * Math.PI * radius) / lane.parts.length;
  const gap = lane.parts.length > 1 && lane.parts.length <= 64 ? 2 : 0;
  const dashes = lane.parts.flatMap((part) => (part ? [length - gap, gap] : [0, length]));
  const circle = { cx: CENTRE, cy: CENTRE, r: radius, fill: "none", "stroke-width": width };
  return (
    <g>
      <circle {...circle} stroke="var(--inset)" />
      {dashes.length > 0 && (
        <circle {...circle} stroke={color} stroke-dasharray={dashes.join(" ")} transform={`rotate(-90 ${CENTRE} ${CENTRE})`} />
      )}
      {lane.parts.map(
        (part, n) =>
          part?.leads && (
            <text key={n} class="star" {...point(radius, (n + 0.5) / lane.parts.length)}>
              ★
            </text>
          ),
      )}
    </g>
  );
}

export function Ring({ lanes, figure, unit }: { lanes: Lane[]; figure: number; unit: string }) {
  const distance = Math.min(26, (OUTER - INNER) / lanes.length);
  const color = (index: number) => `var(--series-${index % 7})`;
  return (
    <div class="ring">
      <svg viewBox="0 0 300 300" aria-hidden="true">
        {lanes.map((lane, index) => (
          <Circle key={lane.name} lane={lane} radius={OUTER - index * distance} width={0.85 * distance} color={color(index)} />
        ))}
        <text x={CENTRE} y={CENTRE - 8} class="figure">
          {figure}
        </text>
        <text x={CENTRE} y={CENTRE + 16} class="caption">
          {unit}
        </text>
      </svg>
      <div>
        <p class="caption">{t("From the outside in")}</p>
        <ol>
          {lanes.map(({ name, parts }, index) => (
            <li key={name}>
              <span class="swatch" style={{ background: color(index) }} /> <b>{name}</b>{" "}
              {t("has {percent} %", { percent: Math.round((100 * parts.filter(Boolean).length) / (parts.length || 1)) })}
              {parts.some((part) => part?.leads) && t(", ★ leads {count}", { count: parts.filter((part) => part?.leads).length })}
            </li>
          ))}
        </ol>
      </div>
    </div>
  );
}
