import { expect } from "@playwright/test";
import { inspect, test } from "./cluster";
import { card, HOSTILE, row } from "./steps";

test("a browser loads the dashboard through a gateway, and sees its routes, breakers and hit rates", async ({ page, cluster }) => {
  const member = new URL(cluster.url).host;
  await cluster.shell(`quorate route add all --to ${member} --cache 8MiB
    quorate route add down --path /down --to 192.0.2.1:80 --breaker 10m --eject-for 10m --attempts 1
    quorate config set --app gateway 'broken=${HOSTILE.replaceAll("'", "")}'`);
  // The gateway may reach only its own machine, so it sends nothing to the address of the second route.
  const id = await cluster.shell("quorate gateway --listen 127.0.0.1:0 --state-file state >log 2>&1 & echo $!");
  try {
    const address = () => cluster.shell("sed -n 's/.*listens at //p' log").then((it) => it.trim());
    await expect.poll(address).toContain("http");
    const gateway = await address();
    await expect
      .poll(async () => (await page.request.get(`${gateway}/down`)).headers()["quorate-error"], { intervals: [10] })
      .toBe("breaker");
    await page.goto(`${gateway}/dashboard`);
    await expect(page.getByText("Healthy")).toBeVisible();
    await page.getByRole("link", { name: "Gateways" }).click();
    await expect(row(page, /^down/)).toContainText("Open at 1 of 1");
    await expect(row(page, /^all/)).toContainText("%");
    await page.getByRole("link", { name: "down" }).click();
    await expect(card(page, "Instances of down")).toContainText("Ejected at 1 of 1");
    await expect(card(page, "Running gateways")).toContainText(new URL(gateway).host);
    await inspect(page, "gateways");
  } finally {
    process.kill(Number(id), "SIGKILL");
  }
});
