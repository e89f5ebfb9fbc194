// The data in a page of the laboratory. lab/hunt/src/page/data.rs writes a recording, and system/cli/src/sim/answer.rs the rest.
// A page may come from any file, so its data is validated. The types follow from the validators.
import { t } from "./zh";

type Validator<T> = (value: unknown) => value is T;
type Valid<V> = V extends Validator<infer T> ? T : never;

const text = (value: unknown): value is string => typeof value === "string";
const flag = (value: unknown): value is boolean => typeof value === "boolean";
const number = (value: unknown): value is number => typeof value === "number";
const integer =
  (least: number, most: number) =>
  (value: unknown): value is number =>
    number(value) && Number.isInteger(value) && value >= least && value <= most;
const list =
  <T>(item: Validator<T>) =>
  (value: unknown): value is T[] =>
    Array.isArray(value) && value.every(item);
const either =
  <A, B>(a: Validator<A>, b: Validator<B>) =>
  (value: unknown): value is A | B =>
    a(value) || b(value);
const optional = <T>(valid: Validator<T>) => either(valid, (value): value is null | undefined => value === null || value === undefined);
const shape =
  <const Fields extends object>(fields: Fields) =>
  (value: unknown): value is { [Name in keyof Fields]: Valid<Fields[Name]> } =>
    value instanceof Object && Object.entries(fields).every(([name, valid]) => valid(Reflect.get(value, name)));

const [micros, index, node] = [integer(-1, 1e13), integer(-1, 1e13), integer(0, 64)];

const isFilm = shape({
  nodes: node,
  /** True for a story. A story has steps instead of times, and each step counts as a millisecond. */
  steps: flag,
  total: index,
  note: optional(text),
  trace: text,
  end: micros,
  from: micros,
  to: micros,
  focus: optional(shape([micros, micros])),
  violation: optional(shape({ property: text, detail: text, promise: text, at: micros })),
  kinds: list(text),
  types: list(text),
  sorts: list(text),
  bands: list(shape([node, index, micros, micros, text])),
  splits: list(shape([micros, micros, text])),
  events: list(shape([micros, node, index, index, index, node, micros, text, either(list(index), integer(0, 0))])),
});

const isScenario = shape({
  name: text,
  title: text,
  about: text,
  /** What the scenario shows, each with its evidence if it has happened. */
  seen: list(shape([text, optional(text)])),
  table: optional(shape({ columns: list(text), rows: list(list(text)) })),
});

/** Operations on one object. Their start and end are positions in the history. */
const isTimeline = shape({
  key: text,
  hidden: index,
  operations: list(shape({ process: number, start: number, end: optional(number), label: text, line: text, core: flag })),
  /** The longest valid orders. A step is an operation with the state after it. */
  sequences: list(shape({ steps: list(shape([index, text])), left: index })),
});

/** Each cycle has the name of its anomaly, and each transaction with its dependency to the next one. */
const isCycles = shape({ cycles: list(shape([text, list(shape([index, text]))])) });

const isCheck = shape({
  model: text,
  about: text,
  level: text,
  initial: text,
  verdict: text,
  reason: optional(text),
  property: optional(text),
  summary: optional(text),
  evidence: optional(list(text)),
  figures: (value: unknown): value is Record<string, number> => value instanceof Object && Object.values(value).every(number),
  claims: optional(list(shape({ keyspace: text, level: text, reads: number, writes: number, verdict: text }))),
  picture: optional(either(isTimeline, isCycles)),
});

const isResult = shape({ title: text, recipe: optional(text), scenario: optional(isScenario), check: optional(isCheck) });

export type Film = Valid<typeof isFilm>;
export type Scenario = Valid<typeof isScenario>;
export type Timeline = Valid<typeof isTimeline>;
export type Cycles = Valid<typeof isCycles>;
export type Check = Valid<typeof isCheck>;
export type Result = Valid<typeof isResult> & { film?: Film };

export function readData(json: string): Result {
  let data: unknown;
  try {
    data = JSON.parse(json);
  } catch {
    // The message below says more to a user than that of the parser.
  }
  const film = isFilm(data) ? data : undefined;
  if (isResult(data) && (film || (!("events" in data) && (data.scenario || data.check)))) return { ...data, film };
  throw new Error(t("This file is damaged, or it is no page of the dashboard or of quorate sim."));
}

/** The result in the HTML of a page. Only the data is read: the page's script is not run. */
export const readPage = (html: string) => readData(/ id="film">([^<]*)</.exec(html)?.[1] ?? "");
