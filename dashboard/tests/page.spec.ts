import { expect } from "@playwright/test";
import { inspect, test } from "./cluster";
import { button, byButton, card, fill, HOSTILE, row } from "./steps";

test("the page is small, needs no other site, and works with the keyboard and in Chinese", async ({ page, cluster }) => {
  const origins = new Set<string>();
  page.on("request", (request) => origins.add(new URL(request.url()).origin));
  await cluster.shell("quorate put a/1 one");
  await page.goto(new URL(cluster.url).origin);
  await expect(page.getByText("Healthy")).toBeVisible();
  const sizes = await page.evaluate(() =>
    performance.getEntriesByType("resource").map((it) => (it as PerformanceResourceTiming).encodedBodySize),
  );
  expect(sizes.reduce((sum, size) => sum + size)).toBeLessThan(300_000);

  await page.keyboard.type("gk");
  await expect(page.getByRole("link", { name: "a/" })).toBeVisible();
  await page.keyboard.type("/a/\n");
  await page.getByRole("link", { name: "1", exact: true }).press("Enter");
  await button(page, "Edit").press("Enter");
  await page.keyboard.type("n");
  await page.keyboard.press("Escape");
  await expect(button(page, "Edit")).toBeFocused();
  await page.keyboard.type("?");
  await expect(page.getByRole("dialog")).toContainText("Laboratory");
  await page.keyboard.press("Escape");

  await page.getByLabel("Theme").selectOption("dark");
  await page.getByLabel("Language").selectOption("zh");
  await page.goto(`${cluster.url}?again`);
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("概览");
  await expect(page.locator("html")).toHaveCSS("color-scheme", "dark");
  await inspect(page, "chinese");
  expect([...origins]).toEqual([new URL(cluster.url).origin]);
  expect(await page.context().cookies()).toEqual([]);
});

test("keys are browsed in pages and watched, and no edit or deletion overwrites another change", async ({ page, cluster }) => {
  await cluster.shell(`(echo; for n in $(seq 100 159); do echo "put big/$n x"; echo "put top$n x"; done; echo; echo) | quorate txn`);
  await page.goto(`${cluster.url}#/keys`);
  await expect(page.getByRole("row").nth(1)).toHaveText("big/");
  await page.getByRole("link", { name: "Next page" }).click();
  await expect(page.getByRole("row").nth(1)).toHaveText("top150");
  await page.getByRole("link", { name: "top159" }).click();

  await button(page, "Watch live").click();
  await expect(page.getByText("Waiting for changes")).toBeVisible();
  for (const action of ["Edit", "Delete"]) {
    const [dialog, theirs] = [await fill(button(page, action)), HOSTILE + action];
    await page.request.post(cluster.url.replace("/dashboard", "/v3/kv/put"), { data: { key: btoa("top159"), value: btoa(theirs) } });
    await expect(card(page, "Live changes")).toContainText(`top159${theirs}`);
    await button(dialog, "Apply").click();
    await expect(dialog.getByRole("alert")).toContainText("Nothing was changed.");
    await expect(cluster.shell(await dialog.getByLabel("Command line").inputValue())).rejects.toMatchObject({ code: 7 });
    await button(dialog, "Cancel").click();
    await expect(page.locator("pre").first()).toHaveText(theirs);
  }
  // The list also refreshes itself every 15 s. The watch must update it before that.
  const listed = page.locator("a.key", { hasText: "top160" });
  await cluster.shell("quorate put top160 x");
  await expect(listed).toBeVisible({ timeout: 12_000 });
  await cluster.shell("quorate del top160");
  await expect(listed).toBeHidden({ timeout: 12_000 });
});

test("with authentication, the page shows and changes what its user may", async ({ page, cluster }) => {
  const logIn = async (name: string, password: string) => {
    await page.getByLabel("User", { exact: true }).fill(name);
    await page.getByLabel("Password").fill(password);
    await button(page, "Log in").click();
  };
  await cluster.shell(`quorate put public/a 1; quorate put private/b 2; quorate role add reader
    quorate role grant-permission reader read public/ --prefix; quorate user add ada:secret; quorate user grant-role ada reader`);
  await page.goto(`${cluster.url}#/access`);
  await byButton(button(page, "Add a user"), { Name: "root", Password: "top" });
  await byButton(button(row(page, /^root/), "Grant a role"), { Role: "root" });
  await inspect(page, "access");
  await byButton(button(page, "Enable authentication"));
  await logIn("ada", "wrong");
  await expect(page.getByRole("alert")).toContainText("authentication failed");
  await inspect(page, "login");
  await logIn("ada", "secret");
  await expect(card(page, "Users").getByRole("row")).toHaveText([/Name/, /^ada/]);

  await page.goto(`${cluster.url}#/heat`);
  await expect(card(page, "The busiest ranges").getByRole("link")).toHaveText(["public/a"]);
  await page.goto(`${cluster.url}#/faults`);
  await expect(page.getByText("they need the role root")).toBeVisible();
  await page.goto(`${cluster.url}#/laboratory`);
  await expect(page.getByText("The laboratory needs the role root.")).toBeVisible();
  await page.locator("input[type=file]").setInputFiles({ name: "ada.edn", mimeType: "text/plain", buffer: Buffer.from("[]") });
  await expect(page.getByRole("heading", { level: 1 })).toHaveText("ada.edn");
  await page.goto(`${cluster.url}#/keys`);
  await page.getByRole("link", { name: "public/" }).click();
  await page.getByRole("link", { name: "a", exact: true }).click();
  const dialog = await fill(button(page, "Delete"));
  await expect(dialog.getByLabel("Command line")).toHaveValue(/--user=ada$/);
  await button(dialog, "Apply").click();
  await expect(dialog.getByRole("alert")).toContainText("permission denied");

  // The dialog outlasts the end of the login.
  await cluster.shell("quorate user delete ada --user root:top");
  await logIn("root", "top");
  await button(dialog, "Apply").click();
  await expect(page.getByText("The key does not exist.")).toBeVisible();
  await page.goto(`${cluster.url}#/keys`);
  await expect(page.getByRole("link", { name: "private/" })).toBeVisible();
  await page.goto(`${cluster.url}#/laboratory?file=ada.edn`);
  await expect(page.getByText("Open ada.edn again.")).toBeVisible();
  await button(page, "Log out root").click();
  await expect(button(page, "Log in")).toBeVisible();
});

test("what a shell or a text field would change is kept apart, and the focus stays in the page", async ({ page, cluster }) => {
  await page.request.post(cluster.url.replace("/dashboard", "/v3/kv/put"), { data: { key: btoa("acct\0x"), value: btoa("1") } });
  await cluster.shell(String.raw`quorate put ' ' blank; quorate config set $'k=a\r\nb'
    quorate keyspace create wide --shards 2; quorate put '{中 1}a' one --keyspace wide`);
  await page.goto(`${cluster.url}#/keys`);
  await expect(page.getByRole("row")).toContainText(["Key", String.raw`\x20`, String.raw`acct\x00x`]);
  await page.getByRole("link", { name: "acct" }).click();
  const dialog = await fill(button(page, "Delete"));
  await expect(dialog.getByLabel("Command line")).toHaveValue(/^# No command/);
  await button(dialog, "Apply").press("Enter");
  await expect(page.getByText("The key does not exist.")).toBeVisible();
  await expect(page.locator("main:focus-within")).toBeVisible();

  await page.goto(`${cluster.url}#/keys?keyspace=wide&key={中 1}a`);
  await expect(card(page, "History")).toContainText("+ one");

  await page.goto(`${cluster.url}#/configuration`);
  await expect((await fill(button(page, "Edit"))).getByLabel("Value")).toHaveValue(String.raw`a\x0d\x0ab`);
  await cluster.shell("quorate config set k=theirs");
  await button(dialog, "Apply").click();
  await expect(dialog.getByRole("alert")).toContainText("Nothing was changed.");
  await page.goBack();
  await expect(dialog).toBeHidden();
});
