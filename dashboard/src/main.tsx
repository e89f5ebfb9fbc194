// The frame around all pages: navigation, preferences and keyboard shortcuts.
import "./ui/theme.css";
import "./ui/parts.css";
import "./layout.css";
import { effect, signal } from "@preact/signals";
import { type FunctionComponent, render } from "preact";
import { useErrorBoundary } from "preact/hooks";
import { addressOf, followCluster, report, reportError } from "./api/cluster";
import { endpoint, needsLogin, user } from "./api/connection";
import { language } from "./i18n";
import { t } from "./i18n/zh";
import { Laboratory } from "./lab/page";
import { Access } from "./pages/access";
import { Configuration } from "./pages/configuration";
import { Faults } from "./pages/faults";
import { Gateways } from "./pages/gateways";
import { HeatMap } from "./pages/heat";
import { Keys } from "./pages/keys";
import { Keyspaces } from "./pages/keyspaces";
import { Leases } from "./pages/leases";
import { Ledgers } from "./pages/ledgers";
import { Login, logOut } from "./pages/login";
import { Overview } from "./pages/overview";
import { Services } from "./pages/services";
import { Streams } from "./pages/streams";
import { go, link, route } from "./route";
import { stored } from "./stored";
import { Changes, cancelChange, Dialog, forgetLastChange, isAsking } from "./ui/change";
import { keepFocus } from "./ui/focus";
import { Badge, Button, Problem, Table } from "./ui/parts";

/** The pages: the name in the URL, the key that follows `g`, the title, and the component. */
const pages = (): [string, string, string, FunctionComponent][] => [
  ["overview", "o", t("Overview"), Overview],
  ["keyspaces", "p", t("Keyspaces"), Keyspaces],
  ["keys", "k", t("Keys"), Keys],
  ["leases", "l", t("Leases and locks"), Leases],
  ["heat", "h", t("Heat map"), HeatMap],
  ["services", "s", t("Services"), Services],
  ["gateways", "w", t("Gateways"), Gateways],
  ["configuration", "c", t("Configuration"), Configuration],
  ["streams", "e", t("Streams"), Streams],
  ["ledgers", "d", t("Ledgers"), Ledgers],
  ["access", "u", t("Users and roles"), Access],
  ["faults", "f", t("Faults"), Faults],
  ["laboratory", "b", t("Laboratory"), Laboratory],
];

const currentPage = () => pages().find(([name]) => name === route.value.page);
const theme = stored<string>("theme", "");
const showsKeys = signal(false);
const focusMain = () => document.querySelector("main")?.focus({ preventScroll: true });

let lastKey = "";
function onKey(event: KeyboardEvent) {
  if (
    event.ctrlKey ||
    event.metaKey ||
    event.altKey ||
    (event.target as Element).closest("input:not([type=range], [type=checkbox]), textarea, select, dialog")
  )
    return;
  const target = lastKey === "g" && pages().find(([, key]) => key === event.key);
  lastKey = event.key;
  if (target) go(link(target[0]));
  else if (event.key === "?") showsKeys.value = true;
  else if (event.key === "/") document.querySelector<HTMLElement>("input[type=search]")?.focus();
  else return;
  event.preventDefault();
  event.stopPropagation();
}

// Global shortcuts take precedence over those of a page: `g p` opens the keyspaces, although `p` selects an event in
// the laboratory.
addEventListener("keydown", onKey, { capture: true });

function Shortcuts() {
  const close = () => {
    showsKeys.value = false;
  };
  const rows = [
    ...pages().map(([, key, title]) => ({ keys: ["g", key], title })),
    { keys: ["/"], title: t("Search field") },
    { keys: ["←", "→"], title: t("Read a chart") },
    { keys: ["Esc"], title: t("Close a dialog") },
  ];
  return (
    <Dialog title={t("Keyboard")} onClose={close}>
      <p class="actions">
        <Button onClick={close}>{t("Close")}</Button>
      </p>
      <Table
        rows={rows}
        columns={[
          [
            t("Shortcut"),
            (it) => (
              <span class="keys">
                {it.keys.map((key) => (
                  <kbd key={key}>{key}</kbd>
                ))}
              </span>
            ),
          ],
          [t("Action"), (it) => it.title],
        ]}
      />
    </Dialog>
  );
}

type SelectProps<T> = { label: string; of: { value: T }; options: [T, string][] };

function Select<T extends string>({ label, of, options }: SelectProps<T>) {
  const choose = (event: Event) => {
    of.value = (event.currentTarget as HTMLSelectElement).value as T;
  };
  return (
    <select aria-label={label} value={of.value} onChange={choose}>
      {options.map(([value, text]) => (
        <option key={value} value={value}>
          {text}
        </option>
      ))}
    </select>
  );
}

function Connection() {
  const now = report.value;
  if (!now) return null;
  const options = now.members.flatMap((member): [string, string][] => {
    const address = member.id === now.header?.memberId && !reportError.value ? endpoint.value : addressOf(member);
    return address ? [[address, t("Connected to {name}", { name: member.name })]] : [];
  });
  return <Select label={t("The member that answers")} of={endpoint} options={options} />;
}

function AlarmCount() {
  const count = report.value?.alarms.length;
  return count ? (
    <Badge tone="bad">
      <span class="unseen">{t("Alarms")}</span>
      {count}
    </Badge>
  ) : null;
}

function CurrentPage() {
  const [error] = useErrorBoundary();
  const Shown = currentPage()?.[3];
  if (error) return <Problem error={error} />;
  return Shown ? <Shown /> : <h1>{t("There is no such page")}</h1>;
}

function App() {
  const showKeys = () => {
    showsKeys.value = true;
  };
  return (
    <div class="frame">
      <header class="side">
        <button type="button" class="skip" onClick={focusMain}>
          {t("Skip to the content")}
        </button>
        <a class="brand" href={link("overview")}>
          <img src="/dashboard/icon.svg" alt="" width="26" height="26" />
          Quorate
        </a>
        <nav aria-label={t("Pages")}>
          {pages().map(([name, , title]) => (
            <a key={name} href={link(name)} aria-current={name === route.value.page ? "page" : undefined}>
              {title}
              {name === "overview" && <AlarmCount />}
            </a>
          ))}
        </nav>
      </header>
      <div class="content">
        <main tabIndex={-1} class={reportError.value && !needsLogin.value ? "stale" : undefined}>
          {needsLogin.value && !isAsking() ? (
            <Login />
          ) : (
            <>
              <Problem error={reportError.value} />
              <CurrentPage key={route.value.page} />
            </>
          )}
        </main>
        <Changes />
        {needsLogin.value && isAsking() && (
          <Dialog title={t("Log in to continue the change")} onClose={cancelChange}>
            <Login />
          </Dialog>
        )}
      </div>
      <footer class="preferences">
        <Connection />
        <Select
          label="Language / 语言"
          of={language}
          options={[
            ["en", "English"],
            ["zh", "中文"],
          ]}
        />
        <Select
          label={t("Theme")}
          of={theme}
          options={[
            ["", t("System theme")],
            ["light", t("Light")],
            ["dark", t("Dark")],
          ]}
        />
        <Button onClick={showKeys}>{t("Keyboard")}</Button>
        {user.value && <Button onClick={logOut}>{t("Log out {name}", { name: user.value })}</Button>}
      </footer>
      {showsKeys.value && <Shortcuts />}
    </div>
  );
}

effect(() => {
  document.documentElement.dataset.theme = theme.value;
  document.documentElement.lang = language.value === "zh" ? "zh-Hans" : "en";
  document.title = `${currentPage()?.[2] ?? ""} · Quorate`;
});
addEventListener("hashchange", ({ oldURL, newURL }) => {
  cancelChange();
  if (oldURL.split("?")[0] === newURL.split("?")[0]) return;
  forgetLastChange();
  focusMain();
  scrollTo(0, 0);
});
followCluster();
keepFocus();
render(<App />, document.getElementById("app") ?? document.body);
