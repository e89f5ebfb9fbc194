// The laboratory: scenarios, recipes and histories, and their results as files.
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, type Page } from "@playwright/test";
import { type Cluster, inspect, test } from "./cluster";

const HTML = "</script><img src=x onerror=alert(1)>{data}";

const button = (page: Page, name: string) => page.getByRole("button", { name, exact: true });
const verdict = (page: Page) => page.locator(".notice[role=status]");
const row = (page: Page, node: number) => page.locator(".lab-knowledge tbody tr").nth(node - 1);
const card = (page: Page, name: string) => page.locator(".card", { has: page.getByRole("heading", { name, exact: true }) });

/** Up to which second a node has heard of another one. */
const heard = async (page: Page, node: number, other: number) =>
  Number.parseFloat(
    await row(page, node)
      .locator("td")
      .nth(other - 1)
      .innerText(),
  );

async function open(page: Page, cluster: Cluster, name: string, content: string) {
  await page.goto(`${cluster.url}#/laboratory`);
  await page.locator("input[type=file]").setInputFiles({ name, mimeType: "text/plain", buffer: Buffer.from(content) });
}

async function download(page: Page, cluster: Cluster): Promise<string> {
  const [file] = await Promise.all([page.waitForEvent("download"), button(page, "Download as one file").click()]);
  const path = join(cluster.directory, file.suggestedFilename());
  await file.saveAs(path);
  return path;
}

test("a scenario is played, says who knew what when, and is shared as a link and as a file", async ({ page, cluster }) => {
  await page.goto(`${cluster.url}#/laboratory`);
  const names = (await cluster.shell("quorate sim list -w json")).match(/(?<="name":")[^"]+/g) ?? [];
  await expect(page.locator(".lab-scenarios code")).toHaveText(names);
  await inspect(page, "laboratory");
  await page.getByRole("link", { name: "split-brain" }).click();
  await expect(verdict(page)).toContainText("Every promise was kept");

  // At 4 s the leader n1 is cut off. From then on nobody hears of it, and it hears of nobody.
  const slider = page.getByRole("slider", { name: "Time" });
  await slider.fill("3900000");
  await expect(row(page, 1).locator(".badge")).toHaveText([/leads in term 1/]);
  await slider.fill("5900000");
  await expect(row(page, 1)).toContainText("cut off");
  await expect(page.locator(".lab-knowledge .badge", { hasText: "leads" })).toHaveCount(2);
  for (const seconds of [await heard(page, 1, 2), await heard(page, 2, 1)])
    expect(seconds > 3.5 && seconds < 4.01, `${seconds}`).toBe(true);
  expect(await heard(page, 2, 3)).toBeGreaterThan(5.5);
  await inspect(page, "laboratory-scenario");

  await slider.press("ArrowRight");
  await expect(slider).toHaveAttribute("aria-valuetext", "5.910000 s");
  await button(page, "n2: mark what it knows").press("Enter");
  await expect(card(page, "Event")).toContainText("Vector clock");
  const last = await card(page, "Event").locator("p").innerText();
  await expect(page).toHaveURL(/scenario=split-brain&t=\d+-\d+&at=5910000&e=\d+/);
  const address = page.url();
  await page.keyboard.press("p");
  await expect(card(page, "Event").locator("p")).not.toHaveText(last);
  const event = await card(page, "Event").locator("p").innerText();
  // The address follows the page after a pause.
  await expect(page).not.toHaveURL(address);
  await page.reload();
  await expect(card(page, "Event")).toContainText(event);
  await expect(slider).toHaveValue("5910000");

  await page.goto(page.url().replace(/&e=\d+/, ""));
  await expect(card(page, "Event")).not.toContainText(event);

  const path = await download(page, cluster);
  await slider.focus();
  await page.keyboard.type("gp");
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("Keyspaces");
  writeFileSync(`${path}.cut.html`, readFileSync(path).subarray(0, 100_000));
  await page.goto(pathToFileURL(`${path}.cut.html`).href);
  await expect(page.getByText("this file is damaged")).toBeVisible();
  const requests: string[] = [];
  await page.goto(pathToFileURL(path).href);
  page.on("request", (request) => requests.push(request.url()));
  await page.reload();
  await expect(card(page, "What happens")).toContainText("two members believe that they lead");
  await expect(page.getByText("this file is damaged")).toBeHidden();
  const before = await slider.inputValue();
  await page.keyboard.press("Space");
  await expect(slider).not.toHaveValue(before);
  await page.keyboard.press("Space");
  await expect(button(page, "Play")).toBeVisible();
  expect(requests.filter((url) => !url.startsWith("file:"))).toEqual([]);

  await open(page, cluster, "shared.html", readFileSync(path, "utf8"));
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("A leader is cut off and still believes that it leads");
  await expect(page.getByLabel("Command line")).toHaveValue("quorate sim run split-brain --html=split-brain.html");
  await open(page, cluster, "damaged.html", readFileSync(path, "utf8").replace('"nodes":5', '"nodes":5e9'));
  await expect(page.getByRole("alert")).toContainText("damaged");

  await page.getByRole("link", { name: "Consistent or available" }).click();
  await expect(page.getByRole("columnheader", { name: "causal" })).toBeVisible();
  await page.getByLabel("Language").selectOption("zh");
  await page.getByRole("link", { name: "返回实验室" }).click();
  await expect(page.locator(".lab-scenarios a", { hasText: /[一-鿿]/ })).toHaveCount(names.length);
});

test("recipes and histories are judged", async ({ page, cluster }) => {
  await page.goto(`${cluster.url}#/laboratory`);
  await page.getByLabel("Seed or recipe").fill("raft/2/1");
  await page.keyboard.press("Enter");
  await expect(page.getByRole("alert")).toHaveText("a world has 3 to 9 members, not 2");
  await cluster.shell("quorate sim hunt --sabotage release-early --seeds 0..1 --nodes 3 --report found || test $? = 1");
  await open(page, cluster, "report.md", await cluster.shell("cat $(find found -name report.md)"));
  await expect(verdict(page)).toContainText("committed-on-quorum");
  await expect(page.getByLabel("Seed or recipe")).toHaveValue(/^raft\/3\/0 sabotage=release-early/);
  await cluster.shell(`${await page.getByLabel("Command line").inputValue()} || test $? = 1`);
  await open(page, cluster, "run.html", await cluster.shell("cat run.html"));
  await expect(verdict(page)).toContainText("committed-on-quorum");

  const history = (read: string) =>
    [
      [0, "invoke", "write", "old"],
      [0, "ok", "write", "old"],
      [0, "invoke", "write", HTML],
      [0, "ok", "write", HTML],
      [1, "invoke", "read", null],
      [1, "ok", "read", read],
    ]
      .map(([process, type, f, value]) => JSON.stringify({ process, type, f, key: HTML, value }))
      .join("\n");
  const judge = async (name: string, content: string, model: string) => {
    await open(page, cluster, name, content);
    await page.getByRole("combobox", { name: "Model" }).selectOption(model);
    await button(page, "Judge").click();
  };
  // The blank lines make the file larger than one request may be.
  await judge("good.jsonl", "\n".repeat(2_500_000) + history(HTML), "register");
  await expect(verdict(page)).toContainText("keeps the promise");
  await expect(page.locator(".lab-operation")).toHaveCount(3);
  await judge("cut.jsonl", history(HTML).slice(0, -9), "register");
  await expect(page.getByRole("alert")).toContainText("history:6:");
  await judge("skew.edn", readFileSync("../lab/check/tests/histories/txn/write-skew.edn", "utf8"), "list-append");
  await expect(page.getByRole("img", { name: /T\d rw T\d rw/ })).toBeVisible();
  expect(await page.locator("pre").innerText()).toMatch(/\n {2}T\d read/);
  await page.getByRole("combobox", { name: "Isolation level" }).selectOption("snapshot-isolation");
  await expect(verdict(page)).toBeHidden();
  await button(page, "Judge").click();
  await expect(verdict(page)).toContainText("keeps the promise of the model list-append. Isolation level: snapshot-isolation.");
  await page.reload();
  await expect(page.getByText("Open skew.edn again.")).toBeVisible();

  await judge("<b>stale.jsonl", history("old"), "register");
  await expect(verdict(page)).toContainText("Broken: linearizability");
  await expect(card(page, "Evidence")).toContainText(HTML);
  await inspect(page, "laboratory-history");
  await page.goto(pathToFileURL(await download(page, cluster)).href);
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("<b>stale.jsonl");
  await expect(page.locator(".lab-operation.bad", { hasText: HTML }).first()).toBeVisible();
  await expect(page.locator("img, b")).toHaveCount(0);
});
