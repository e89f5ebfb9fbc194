// The script of a page in a single file. It is built into lab/hunt/src/page, and shows the data that the file carries.
import "../ui/theme.css";
import "../ui/parts.css";
import "./viewer.css";
import { effect, signal } from "@preact/signals";
import { render } from "preact";
import { language } from "../i18n";
import { Button, Page } from "../ui/parts";
import { Report, titleOf } from "./report";
import { readData } from "./result";
import type { Place } from "./view";
import { t } from "./zh";

const result = readData(document.getElementById("film")?.textContent ?? "");
const [root, place] = [document.documentElement, signal<Place>({})];

function readFragment() {
  const { theme, ...rest } = Object.fromEntries(new URLSearchParams(location.hash.slice(1)));
  if (theme) root.dataset.theme = theme;
  place.value = rest;
}

function toggleTheme() {
  const isDark = root.dataset.theme ? root.dataset.theme === "dark" : matchMedia("(prefers-color-scheme: dark)").matches;
  root.dataset.theme = isDark ? "light" : "dark";
}

function toggleLanguage() {
  language.value = language.value === "en" ? "zh" : "en";
}

const urlOf = (next: Place) => `#${new URLSearchParams(Object.entries(next).filter(([, value]) => value))}`;

function Viewer() {
  const actions = (
    <>
      <Button onClick={toggleLanguage}>{language.value === "en" ? "中文" : "English"}</Button>
      <Button onClick={toggleTheme}>{t("Light or dark")}</Button>
    </>
  );
  return (
    <Page title={titleOf(result)} about={result.scenario?.name} actions={actions}>
      <Report result={result} place={place.value} urlOf={urlOf} />
    </Page>
  );
}

readFragment();
addEventListener("hashchange", readFragment);
effect(() => {
  root.lang = language.value === "zh" ? "zh-Hans" : "en";
});
document.getElementById("unshown")?.remove();
render(<Viewer />, document.body.appendChild(document.createElement("main")));

// The page has nothing else that takes keys, so they go to the diagram wherever the focus is.
addEventListener("keydown", (event) => {
  const diagram = document.querySelector(".lab-diagram");
  if (event.target === document.body && diagram?.dispatchEvent(new KeyboardEvent("keydown", event)) === false) event.preventDefault();
});
