// Every story runs twice: with the buttons of the page, and with the command lines that the page shows for them.
import type { Page } from "@playwright/test";
import { expect } from "@playwright/test";
import { type Cluster, inspect, test } from "./cluster";
import { button, byButton, byCommand, type Change, card, HOSTILE, row } from "./steps";

type Story = (tools: {
  page: Page;
  cluster: Cluster;
  change: Change;
  open: (place: string) => Promise<unknown>;
  look: (name: string) => Promise<void>;
}) => Promise<void>;

const keys: Story = async ({ page, cluster, change, open, look }) => {
  await open("keys");
  await change(button(page, "New key"), {
    Key: `-app/${HOSTILE}`,
    Value: `{"port":8080,"id":12345678901234567890,"note":${JSON.stringify(HOSTILE)}}`,
  });
  await change(button(page, "New key"), { Key: "-app/bin\\xff\\x0a", Value: "x" });
  await page.getByRole("link", { name: "-app/", exact: true }).click();
  await page.getByRole("link", { name: HOSTILE }).click();
  await expect(page.locator("pre").first()).toContainText('"id": 12345678901234567890,');
  await change(button(page, "Edit"), { Value: `{"port":9090,"id":12345678901234567890,"note":${JSON.stringify(HOSTILE)}}` });
  await expect(page.locator("del")).toHaveText('-   "port": 8080,');
  await expect(page.locator("ins")).toHaveText('+   "port": 9090,');
  await look("keys");
  await change(button(page, "Delete"));
  await expect(page.getByText("The key does not exist.")).toBeVisible();

  await cluster.shell(String.raw`printf 'a\000\r\377' | quorate put -- $'-app/bin\377\n'`);
  await page.getByRole("link", { name: String.raw`bin\xff\x0a` }).click();
  await expect(page.locator("pre").first()).toContainText("61 00 0d ff");
  await change(button(page, "Edit"), { Value: String.raw`b\x00\x0d\xfe%s` });
  expect(await cluster.shell("quorate get --hex --prefix --print-value-only -- -app/")).toBe(`${String.raw`\x62\x00\x0d\xfe\x25\x73`}\n`);
};

const keyspaces: Story = async ({ page, cluster, change, open }) => {
  await open("keyspaces");
  await change(button(page, "Create a keyspace"), { Name: "carts", Kind: "eventual", "Most keys": "500" });
  await open("keyspaces?name=carts");
  await change(button(page, "Change"), { "Most keys": "", "Most requests per second": "900" });
  await expect(card(page, "Settings and quotas")).toContainText(/Eventual.*Keys0Size.*per second900/);
  await cluster.shell("quorate set add s one --keyspace carts; quorate hash put h a 1 --keyspace carts");
  await open("keys?keyspace=carts&key=s");
  await change(button(page, "Add an element"), { Element: "two" });
  await change(button(row(page, "one"), "Remove"));
  await open("keys?keyspace=carts&key=h");
  await change(button(page, "Write a field"), { Field: "b", Value: "2" });
  await change(button(row(page, "a1"), "Remove"));
  expect(await cluster.shell("quorate set members s --keyspace carts; quorate hash fields h --keyspace carts")).toBe("two\nb\n2\n");
  await open("keyspaces?name=carts");
  await change(button(page, "Delete"), { "Delete it although it has keys": true });
  expect(await cluster.shell("quorate keyspace list")).not.toContain("carts");
};

const leases: Story = async ({ page, cluster, change, open, look }) => {
  await open("leases");
  await change(button(page, "Grant a lease"), { "Seconds to live": "600" });
  const lease = await row(page, "10 min").locator("code").innerText();
  const held = JSON.parse(await cluster.shell(`quorate put jobs/${lease.replace(/^0+/, "")} worker-7 --lease ${lease} -w json`));
  await change(button(page, "Guard a prefix"), { Prefix: "orders/", Lock: "jobs" });
  await expect(card(page, "Locks and elections").getByRole("cell")).toHaveText([
    "jobs",
    `${lease} worker-7`,
    `${held.header.revision}`,
    "0",
  ]);
  await expect(row(page, "orders/")).toContainText(`jobs${held.header.revision}`);
  await look("leases");
  await change(button(page, "Revoke"));
  await expect(row(page, "orders/")).toContainText("Nobody holds the lock");
  await change(button(page, "Remove"));
  await expect(page.getByText("No guards.")).toBeVisible();
};

const services: Story = async ({ page, cluster, change, open, look }) => {
  await open("services?name=web");
  const check = cluster.url.replace("/dashboard", "/health");
  await change(button(page, "Register an instance"), {
    Port: "8080",
    "Tags, separated by spaces": "blue <b>v2</b>",
    "Health check": check,
  });
  await cluster.shell("quorate service register web --port 8081 --ttl 1h");
  await expect(row(page, "web-8080")).toContainText(/Passing.*blue <b>v2<\/b>/);
  await expect(row(page, "web-8081")).toContainText("Critical");
  await look("services");
  await change(button(row(page, "web-8081"), "Remove"));
  await expect(card(page, "Instances of web").getByRole("row")).toHaveCount(2);
};

const configuration: Story = async ({ page, cluster, change, open, look }) => {
  await open("configuration");
  await change(button(page, "New app"), { App: "shop", Key: "BANNER", Value: HOSTILE, "Comment for the history": "the first banner" });
  await cluster.shell("quorate config set --app shop --secret TOKEN=hidden-word");
  await expect(row(page, "TOKEN").first()).toContainText("Secret");
  await expect(page.locator("main")).not.toContainText("hidden-word");
  await change(button(row(page, "BANNER").first(), "Edit"), { Value: "sale", "Release to this percentage first": "10" });
  await expect(page.getByText("reaches 10 %")).toBeVisible();
  await change(button(page, "Widen"), { Percentage: "50" });
  await expect(page.getByText("reaches 50 %")).toBeVisible();
  await look("configuration");
  await change(button(page, "Promote"));
  await expect(page.getByRole("heading", { name: "shop, version 5" })).toBeVisible();
  expect(await cluster.shell("quorate config get --app shop BANNER")).toBe("sale\n");
  await change(button(row(page, "the first banner"), "Roll back"));
  await expect(page.getByRole("heading", { name: "shop, version 6" })).toBeVisible();
  expect(await cluster.shell("quorate config get --app shop BANNER")).toBe(`${HOSTILE}\n`);
  await change(button(page, "Delete"));
  await expect(page.getByText("The app has no keys.")).toBeVisible();
  await change(button(page, "Delete the app"));
  await expect(page.getByText("No apps yet.")).toBeVisible();
};

const streams: Story = async ({ page, cluster, change, open, look }) => {
  await open("streams");
  await change(button(page, "Append an event"), {
    Stream: "order-7",
    Type: "Placed",
    Data: HOSTILE,
    "Tags, separated by spaces": "customer:3",
  });
  await cluster.shell(`quorate stream append order-7 Paid '{"total": 30}'`);
  await change(button(page, "Create a group"), { Name: "mailer", "Streams, separated by spaces": "order-7" });
  await open("streams?stream=order-7");
  await expect(row(page, "Placed")).toContainText(`customer:3${HOSTILE}`);
  await expect(row(page, "Paid")).toBeVisible();
  await look("streams");
  await change(button(page, "Retention"), { "Most events": "1" });
  await expect(row(page, "Paid")).toBeVisible();
  await expect(row(page, "Placed")).toBeHidden();
  await change(button(row(page, "mailer"), "Delete"));
  await expect(page.getByText("No consumer groups.")).toBeVisible();
};

const roles: Story = async ({ page, cluster, change, open }) => {
  await cluster.shell("quorate user add ada:secret; quorate keyspace create shop");
  await open("access");
  const [users, roles] = [card(page, "Users"), card(page, "Roles")];
  await change(button(page, "Add a role"), { Name: "clerk" });
  await change(button(page, "Grant a permission"), { Keyspace: "shop", Right: "readwrite", Key: "cart/" });
  await change(button(page, "Grant a permission"));
  await change(button(page, "Grant a role"), { Role: "clerk" });
  await expect(roles.locator(".grant")).toHaveText([/^Read default: \*/, /^Read and write shop: cart\/\*/]);
  await change(button(roles, "Revoke").first());
  await expect(roles.locator(".grant")).toHaveCount(1);
  await change(button(roles, "Revoke"));
  await change(button(users, "Revoke"));
  await expect(page.locator(".grant")).toHaveCount(0);
  await change(button(roles, "Delete"));
  await change(button(users, "Delete"));
  await expect(page.locator("main .empty")).toHaveText([/^No users/, "No roles."]);
};

for (const way of ["buttons", "command lines"]) {
  test(`the ${way} change keys, keyspaces, leases, services, configuration, streams and roles`, async ({ page, cluster }) => {
    const change = way === "buttons" ? byButton : byCommand(cluster);
    const look = async (name: string) => (way === "buttons" ? inspect(page, name) : undefined);
    const open = (place: string) => page.goto(`${cluster.url}#/${place}`);
    for (const [name, story] of Object.entries({ keys, keyspaces, leases, services, configuration, streams, roles })) {
      await test.step(name, () => story({ page, cluster, change, open, look }));
    }
  });
}
