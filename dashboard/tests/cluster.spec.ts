import { expect } from "@playwright/test";
import { inspect, test } from "./cluster";
import { button, byButton, card, fill, row } from "./steps";

test.use({ flags: "--nodes 3" });

test("the page follows a cluster whose members fail", async ({ page, cluster }) => {
  const leader = page.locator(".tiles .card", { hasText: "Leader" }).locator(".figure");
  const visit = (name: string) => page.getByRole("navigation", { name: "Pages" }).getByRole("link", { name }).click();

  await test.step("a sharded keyspace is created, and its load appears", async () => {
    await page.goto(`${cluster.url}#/keyspaces`);
    const dialog = await fill(button(page, "Create a keyspace"), { Name: "no name", Shards: "4" });
    await button(dialog, "Apply").click();
    await expect(dialog.getByRole("alert")).toContainText(/"no name".*Nothing was changed/s);
    await inspect(page, "dialog");
    await dialog.getByLabel("Name").fill("orders");
    await button(dialog, "Apply").click();
    await expect(card(page, "Shards").getByRole("row")).toHaveCount(5);
    await cluster.shell(
      "for n in 1 2 3 4 5 6 7 8; do quorate put order/$n paid --keyspace orders; quorate get order/1 --keyspace orders; done",
    );
    await expect(card(page, "Settings and quotas")).toContainText("Keys8");
    await inspect(page, "keyspace");
    await visit("Keyspaces");
    await expect(row(page, "orders")).toContainText("Strictly serializable");
    await inspect(page, "keyspaces");
    await page.goto(`${cluster.url}#/heat?keyspace=orders`);
    await expect(card(page, "The busiest ranges").getByRole("row").nth(1)).toHaveText("order/156 %");
    await inspect(page, "heat");
  });

  await test.step("the member that serves the page becomes the leader", async () => {
    await cluster.shell("quorate move-leader n2");
    await visit("Overview");
    await expect(leader).toHaveText("n2");
    await byButton(button(row(page, "n1"), "Make leader"));
    await expect(leader).toHaveText("n1");
    await expect(page.getByText("Healthy")).toHaveCount(3);
    await inspect(page, "overview");
  });

  await test.step("the leader dies, the page turns to another member, and another member leads", async () => {
    await cluster.shell("quorate node kill n1");
    await expect(leader).toHaveText(/n[23]/);
    await expect(page.locator(".alarm")).toContainText(/n1 does not answer.*quorate member replace/);
    await visit("Faults");
    await expect(card(page, "What has happened")).toContainText(/n[23] leads/);
    await inspect(page, "faults");
    await button(page, "Restart n1").click();
    await expect(page.getByText("Healthy")).toHaveCount(3);
  });

  await test.step("the buttons break and repair members, also the one that serves the page", async () => {
    await page.getByLabel("The member that answers").selectOption({ label: "Connected to n2" });
    await button(page, "Pause n2").click();
    await expect(card(page, "n2")).toContainText("Paused");
    await button(page, "Kill n3").click();
    await expect(page.getByText("The cluster has no leader")).toBeVisible();
    await expect(button(page, "Kill n1")).toBeDisabled();
    await button(page, "Resume n2").click();
    await button(page, "Restart n3").click();
    await expect(page.getByText("Healthy")).toHaveCount(3);
    await button(page, "Cut n1").click();
    await expect(page.getByText("n1 does not answer").first()).toBeVisible();
    await expect(card(page, "n1")).toContainText("Cut off");
    await button(page, "Heal n1").click();
    await expect(page.getByText("Healthy")).toHaveCount(3);
    await expect(page.locator(".alarm")).toHaveCount(0);
  });
});
