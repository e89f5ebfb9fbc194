// The page of the laboratory. A member runs the scenarios, the recipes and the checks, and returns each result as a page in one file.
import "./page.css";
import { signal } from "@preact/signals";
import type { ComponentChildren as Children } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { show } from "../api/bytes";
import { localCommand } from "../api/command";
import { CallError, Code, call, token, upload, user } from "../api/connection";
import { asError, type Query, useQuery } from "../api/hooks";
import { LaboratoryScenario_Kind as Kind, type LaboratoryListResponse, Laboratory as Service } from "../gen/quorate/v1/laboratory_pb";
import { go, here, link, route } from "../route";
import { CommandLine } from "../ui/change";
import { count } from "../ui/format";
import { Button, Card, Loaded, Page, Problem } from "../ui/parts";
import { Report, titleOf } from "./report";
import { type Result, readPage } from "./result";
import { translated } from "./scenarios";
import { t } from "./zh";

/** The member's limit on a request and on a page, less some room for the other fields. */
const MAX_FILE_BYTES = (16 << 20) - (16 << 10);
const PART_BYTES = 256 << 10;

/** The file that the user has opened: a page of the laboratory, or a history. */
type Opened = { name: string; bytes: Uint8Array; result?: Result };
const opened = signal<Opened | undefined>(undefined);
// The next user of this tab must not see the file.
user.subscribe(() => {
  opened.value = undefined;
});

/** A result, and its page if the member has made it. A page from a file is not offered again, because its script is not ours. */
type Answer = { result: Result; page?: string };

/** Loads a page whenever `key` changes. Unlike `useQuery` it does not repeat a call, and it cancels a call that is not needed any more. */
function usePage(load: ((signal: AbortSignal) => Promise<{ page: string }>) | undefined, key: unknown): Query<Answer> {
  const [state, setState] = useState<Query<Answer> & { key?: unknown }>({});
  useEffect(() => {
    const controller = new AbortController();
    load?.(controller.signal)
      .then(({ page }) => setState({ key, data: { result: readPage(page), page } }))
      .catch((thrown) => controller.signal.aborted || setState({ key, error: asError(thrown) }));
    return () => controller.abort();
  }, [key, token.value]);
  return state.key === key ? state : {};
}

async function open(file: File) {
  if (file.size > MAX_FILE_BYTES) {
    const sizes = { size: count(file.size), most: count(MAX_FILE_BYTES) };
    throw new Error(t("The file has {size} bytes, and the limit is {most}. On the command line, quorate check has no limit.", sizes));
  }
  const bytes = new Uint8Array(await file.arrayBuffer());
  const text = new TextDecoder().decode(bytes).trim();
  // A report of `quorate sim hunt` has its smallest recipe in a command. Another file may have just a seed or a recipe.
  const recipe =
    /^quorate sim replay '([^'\n]+)'/m.exec(text)?.[1] ?? /^(?:[a-z-]+\/\d+\/)?\d+(?: +[a-z]+=\S*)*$/.exec(text.slice(0, 5000))?.[0];
  if (recipe && !text.startsWith("<")) return go(link("laboratory", { recipe }));
  opened.value = { name: file.name, bytes, result: text.startsWith("<") ? readPage(text) : undefined };
  go(link("laboratory", { file: file.name }));
}

function download(page: string, { scenario, title }: Result) {
  const href = URL.createObjectURL(new Blob([page], { type: "text/html" }));
  const name = (scenario?.name ?? title).replace(/[^\p{L}\p{N}]+/gu, "-").slice(0, 80);
  Object.assign(document.createElement("a"), { href, download: `${name}.html` }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

function commandOf({ scenario, recipe, check, title, film }: Result): string | undefined {
  if (scenario) return localCommand("sim run", [scenario.name], { html: film && `${scenario.name}.html` });
  if (check) return localCommand("check", [title], { model: check.model, level: check.level, initial: check.initial });
  return recipe ? localCommand("sim show", [recipe], { html: "run.html" }) : undefined;
}

/** The page of a result. The children are the form that leads to another result. */
function ResultPage({ title, query, children }: { title: string; query?: Query<Answer>; children?: Children }) {
  const { result, page } = query?.data ?? {};
  const command = result && commandOf(result);
  // The link that has led here is gone, so the focus and the scroll position begin at the top.
  useEffect(() => {
    document.querySelector("main")?.focus({ preventScroll: true });
    scrollTo(0, 0);
  }, []);
  const actions = (
    <>
      <a href={link("laboratory")}>{t("Back to the laboratory")}</a>
      {result && page && <Button onClick={() => download(page, result)}>{t("Download as one file")}</Button>}
    </>
  );
  return (
    <Page title={result ? titleOf(result) : show(title)} actions={actions}>
      {children}
      {query && <Loaded query={query}>{({ result }) => <Report result={result} place={route.value.parameters} urlOf={here} />}</Loaded>}
      {command && (
        <Card title={t("The same on the command line")}>
          <CommandLine text={command} />
        </Card>
      )}
    </Page>
  );
}

function RecipeForm({ recipe }: { recipe?: string }) {
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    go(link("laboratory", { recipe: String(new FormData(event.currentTarget as HTMLFormElement).get("recipe")).trim() }));
  };
  const label = t("Seed or recipe");
  return (
    <form class="search" onSubmit={submit}>
      <input
        name="recipe"
        class="mono"
        aria-label={label}
        placeholder={label}
        defaultValue={recipe}
        required
        maxLength={4096}
        spellcheck={false}
      />
      <button type="submit" class="primary">
        {t("Replay")}
      </button>
    </form>
  );
}

function Played({ kind, text }: { kind: "scenario" | "recipe"; text: string }) {
  const query = usePage((signal) => call(Service.method.play, { subject: { case: kind, value: text } }, { signal }), text);
  return (
    <ResultPage title={text.slice(0, 200)} query={query}>
      {kind === "recipe" && <RecipeForm recipe={text} />}
    </ResultPage>
  );
}

type CheckOptions = { model: string; level: string; initial: string };

/** A change in the form withdraws the chosen options, so that no verdict stands below options that were not judged. */
function CheckForm({ list, onChoose }: { list: LaboratoryListResponse; onChoose: (options?: CheckOptions) => void }) {
  const [model, setModel] = useState(list.models[0]);
  const submit = (event: SubmitEvent) => {
    event.preventDefault();
    const { level = "", initial = "" } = Object.fromEntries(new FormData(event.currentTarget as HTMLFormElement));
    onChoose({ model: model?.name ?? "", level: String(level), initial: String(initial) });
  };
  return (
    <Card title={t("What does the system promise?")}>
      <form class="lab-form" onSubmit={submit} onInput={() => onChoose()}>
        <label>
          {t("Model")}
          <select value={model?.name} onInput={(event) => setModel(list.models[event.currentTarget.selectedIndex])}>
            {list.models.map(({ name }) => (
              <option key={name}>{name}</option>
            ))}
          </select>
        </label>
        {model?.hasLevels && (
          <label>
            {t("Isolation level")}
            <select name="level">
              <option value="">{t("the strictest that the format allows")}</option>
              {list.levels.map((level) => (
                <option key={level}>{level}</option>
              ))}
            </select>
          </label>
        )}
        {model?.hasRegisters && (
          <label>
            {t("Initial value")}
            <input name="initial" placeholder="nil" size={10} maxLength={1000} spellcheck={false} />
          </label>
        )}
        <button type="submit" class="primary">
          {t("Judge")}
        </button>
      </form>
      <p class="caption" lang="en">
        {model?.about}
      </p>
    </Card>
  );
}

function Checked({ file: { name, bytes }, list }: { file: Opened; list: Query<LaboratoryListResponse> }) {
  const [options, setOptions] = useState<CheckOptions>();
  const parts = Array.from({ length: Math.ceil(bytes.length / PART_BYTES) }, (_, part) => ({
    history: [bytes.subarray(part * PART_BYTES, (part + 1) * PART_BYTES)],
  }));
  const query = usePage(
    options && ((signal) => upload(Service.method.check, [{ ...options, title: name }, ...parts], { signal })),
    options,
  );
  return (
    <ResultPage title={name} query={options && query}>
      <Loaded query={list}>{(data) => <CheckForm list={data} onChoose={setOptions} />}</Loaded>
    </ResultPage>
  );
}

function OpenFile() {
  const [input, [error, setError]] = [useRef<HTMLInputElement>(null), useState<Error>()];
  const change = (element: HTMLInputElement) => {
    const file = element.files?.[0];
    element.value = "";
    if (file) open(file).catch((thrown) => setError(asError(thrown)));
  };
  return (
    <Card title={t("Open a file")}>
      <p class="muted">
        {t(
          "Open a recorded history to judge it: JSON lines, or a file of Jepsen, Porcupine, AWDIT, Plume or dbcop. You can also open a report of quorate sim hunt, or a downloaded page.",
        )}
      </p>
      <div class="actions">
        <input ref={input} type="file" hidden onChange={(event) => change(event.currentTarget)} />
        <Button onClick={() => input.current?.click()}>{t("Choose a file…")}</Button>
      </div>
      <Problem error={error} />
    </Card>
  );
}

function Scenarios({ list }: { list: LaboratoryListResponse }) {
  const groups: [Kind, string][] = [
    [Kind.SIMULATION, t("Raft under faults")],
    [Kind.STORY, t("Protocols, step by step")],
    [Kind.EXPERIMENT, t("Theorems and experiments")],
  ];
  return groups.map(([kind, title]) => (
    <Card key={kind} title={title}>
      <ul class="lab-scenarios">
        {list.scenarios
          .filter((scenario) => scenario.kind === kind)
          .map((scenario) => (
            <li key={scenario.name}>
              <a href={link("laboratory", { scenario: scenario.name })}>
                <code>{scenario.name}</code> {translated(scenario).title}
              </a>
            </li>
          ))}
      </ul>
    </Card>
  ));
}

export function Laboratory() {
  const list = useQuery(() => call(Service.method.list, {}), [], 0);
  const [{ scenario, recipe, file: name }, file] = [route.value.parameters, opened.value];
  if (scenario) return <Played key={`scenario ${scenario}`} kind="scenario" text={scenario} />;
  if (recipe) return <Played key={`recipe ${recipe}`} kind="recipe" text={recipe} />;
  if (file && file.name === name) {
    return file.result ? (
      <ResultPage title={name} query={{ data: { result: file.result } }} />
    ) : (
      <Checked key={file} file={file} list={list} />
    );
  }
  return (
    <Page title={t("Laboratory")} about={t("Simulated clusters and checks of histories. Nothing here touches the data of this cluster.")}>
      {name && <p class="notice info">{t("The page does not keep files. Open {name} again.", { name: show(name).slice(0, 200) })}</p>}
      {list.error instanceof CallError && list.error.code === Code.PermissionDenied && (
        <p class="notice info">{t("The laboratory needs the role root.")}</p>
      )}
      <div class="columns lab-start">
        <Card title={t("Replay a seed")}>
          <RecipeForm />
          <p class="lab-examples">
            <span class="muted">{t("Examples:")}</span>
            {["17", "server/3/1", "raft/3/0 sabotage=release-early"].map((example) => (
              <a key={example} class="mono" href={link("laboratory", { recipe: example })}>
                {example}
              </a>
            ))}
          </p>
          {list.data && (
            <details class="caption">
              <summary>{t("A recipe is world/nodes/seed. Which worlds exist?")}</summary>
              {list.data.worlds.join(", ")}
            </details>
          )}
        </Card>
        <OpenFile />
      </div>
      <Loaded query={list}>{(data) => <Scenarios list={data} />}</Loaded>
    </Page>
  );
}
