import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, type Page } from "@playwright/test";
import { type Cluster, inspect, test } from "./cluster";
import { button, byButton, byCommand, card, HOSTILE, row } from "./steps";

test.use({ flags: "--nodes 5" });

const replicasOf = async (cluster: Cluster): Promise<string[]> =>
  JSON.parse(await cluster.shell("quorate ledger status --keyspace audit -w json")).replicas.map(({ name }: { name: string }) => name);
const verdictOf = (page: Page) => card(page, "Check a proof").locator(".notice").first();

test("a ledger is created, and the page shows its replicas, its blocks and its entries", async ({ page, cluster }) => {
  const shell = cluster.shell;
  await page.goto(`${cluster.url}#/ledgers`);
  await expect(page.getByLabel("Command line")).toHaveValue(/^quorate keyspace create audit .*--kind=ledger/);
  await inspect(page, "no-ledgers");

  await page.getByRole("link", { name: "Keyspaces" }).click();
  await byButton(button(page, "Create a keyspace"), { Name: "audit", Kind: "ledger" });
  await byButton(button(page, "Change"), { "Most entries": "1000" });
  await expect(card(page, "Settings and quotas")).toContainText(/KindLedger.*1,000/);
  await inspect(page, "ledger-keyspace");
  await page.getByRole("link", { name: "Heat map" }).click();
  await expect(page.getByLabel("Keyspace").getByRole("option")).toHaveText(["default"]);
  await page.getByRole("link", { name: "Keyspaces" }).click();
  await row(page, "audit").getByRole("link", { name: "Ledger" }).click();

  writeFileSync(join(cluster.directory, "entry"), HOSTILE);
  await shell(`quorate ledger append --keyspace audit "$(cat entry)"; quorate ledger append --keyspace audit two three`);
  const { origin } = JSON.parse(await shell("quorate ledger status --keyspace audit -w json"));
  await expect(page.locator(".facts")).toHaveText(new RegExp(`^Origin${origin}Entries3Size.*Epoch0View\\d+Quorum3 of 4$`));
  const replicas = card(page, "Replicas");
  await expect(replicas.getByRole("row")).toHaveCount(5);
  await expect(replicas.getByText("Primary")).toHaveCount(1);
  await expect(replicas.locator(".badge", { hasText: "Signed" }).nth(2)).toBeVisible();
  const blocks = card(page, "Newest blocks").getByRole("listitem");
  await expect(blocks).toContainText(["Entries 1–2", "Entry 0"]);
  await expect(blocks.nth(0).locator("code").last()).toHaveText(await blocks.nth(1).locator("code").first().innerText());

  for (const [index, answer] of Object.entries({ 2: "three", 3: "no entry 3", x: "whole number" })) {
    await page.getByLabel("Index").fill(index);
    await button(page, "Show").click();
    await expect(card(page, "Entry")).toContainText(answer);
  }
  await page.getByRole("link", { name: "Entry 0" }).click();
  await expect(card(page, "Entry").locator("pre")).toHaveText(HOSTILE);
  await button(page, "Check its proof").click();
  await expect(verdictOf(page)).toContainText("Verified: this is entry 0 of the 3");
  await expect(card(page, "Check a proof").locator("pre")).toHaveText(HOSTILE);
  await expect(page.getByText("Checked with the policy that the member shows")).toBeVisible();

  // The page reads from n1 if that is a replica. Otherwise it reads from any replica that answers.
  const [first, second, third] = (await replicasOf(cluster)).filter((name) => name !== "n1");
  await shell(`quorate ledger approve --keyspace audit --data-dir quorate-data/${first}/data \
    --add "$(quorate ledger key --data-dir quorate-data/${first}/data --new)"; quorate node kill ${second}`);
  await expect(replicas.locator("summary")).toHaveText(/^n\d, n\d, n\d, n\d$/);
  await expect(replicas.getByRole("row").filter({ hasText: "Silent" })).toHaveText(new RegExp(`^${second}`));
  await inspect(page, "ledgers");
  await shell(`quorate node kill ${third}`);
  await expect(page.getByRole("alert").filter({ hasText: "hears fewer replicas than a quorum" })).toBeVisible();

  await page.goto(`${cluster.url}#/keyspaces?name=audit`);
  await byCommand(cluster)(button(page, "Delete"), { "Delete its name and its permissions for good": true });
  await page.getByRole("link", { name: "Ledgers" }).click();
  await expect(page.getByText("There are no ledgers.")).toBeVisible();
});

test("the browser judges proofs as the command line does, also without crypto.subtle", async ({ page, cluster }) => {
  const shell = cluster.shell;
  const path = (name: string) => join(cluster.directory, name);
  await shell(`for name in audit other; do
      quorate keyspace create $name --kind ledger
      quorate ledger append --keyspace $name a b c d
      quorate ledger append --keyspace $name 'paid invoice 7' --proof $name.proof
      quorate ledger policy --keyspace $name > $name.policy
    done`);
  // Three new keys: the keys that remain of epoch 0 are no quorum.
  const signers = (await replicasOf(cluster)).slice(0, 3).map((name) => `--data-dir quorate-data/${name}/data`);
  const keys = signers.map((signer) => `--add "$(quorate ledger key ${signer} --new)"`);
  await shell(`quorate ledger approve --keyspace audit ${keys.join(" ")} ${signers.join(" ")}`);
  await shell(`quorate ledger append --keyspace audit e f; quorate ledger append --keyspace audit late --proof late.proof
    quorate ledger policy --keyspace audit > late.policy`);
  const read = (name: string) => ({
    proof: readFileSync(path(`${name}.proof`), "utf8"),
    policy: readFileSync(path(`${name}.policy`), "utf8"),
  });
  const [{ proof, policy }, other, late] = [read("audit"), read("other"), read("late")];
  const [unsigned, [one = "", two = ""]] = [proof.slice(0, proof.indexOf("— ")), proof.match(/^— .*\n/gm) ?? []];
  const hash = btoa("x".repeat(32));

  await page.addInitScript(() => Reflect.deleteProperty(Crypto.prototype, "subtle"));
  await page.goto(`${cluster.url}#/ledgers`);
  const load = async (label: string, name: string) => {
    const [chooser] = await Promise.all([page.waitForEvent("filechooser"), button(page, label).click()]);
    await chooser.setFiles(path(name));
  };
  await load("Load a proof…", "late.proof");
  await expect(card(page, "Check a proof")).toContainText(/Verified: this is entry 7 .*policy that the member shows.*Epoch1.*late/);
  await load("Load a policy…", "other.policy");
  await expect(verdictOf(page)).toContainText("Refused");
  await expect(page.getByText("Checked with the policy that the member shows")).toBeHidden();
  await inspect(page, "ledger-refusal");
  await load("Load a proof…", "other.proof");
  await expect(page.getByText("of another ledger than the one on this page")).toBeVisible();

  const cases: [name: string, proof: string, policy: string, verdict: RegExp][] = [
    ["a good proof", proof, policy, /Verified: this is entry 4 of the 5/],
    ["a changed entry", proof.replace(btoa("paid invoice 7"), btoa("paid invoice 8")), policy, /does not show that this is entry 4/],
    ["a changed index", proof.replace("index 4", "index 3"), policy, /does not show that this is entry 3/],
    ["a changed hash", proof.replace(/(?<=^index 4\n).*/m, hash), policy, /does not show that this is entry 4/],
    ["a changed root", proof.replace(/(?<=^5\n).*/m, hash), policy, /The signature of .* is wrong/],
    ["too few signatures", unsigned + one + two, policy, /2 known replicas have signed, and 3 must/],
    ["another ledger's policy", proof, other.policy, /is of the ledger “audit\/.*policy is of “other\//],
    ["one signature three times", unsigned + one + one + one, policy, /1 known replicas have signed/],
    ["a file from Windows", `\ufeff${proof.replaceAll("\n", "\r\n")}\r\n`, policy, /Verified/],
    ["a checkpoint alone", proof.slice(proof.indexOf("\n\n") + 2), policy, /Verified: a quorum has signed 5 entries/],
    ["an old proof with a new policy", proof, late.policy, /Verified: this is entry 4/],
    ["a new proof with an old policy", late.proof, policy, /The policy may lack newer keys/],
    ["a changed handover", late.proof, late.policy.replace(/(?<=^blocks \d+ ).*/m, hash), /The signature of .* is wrong/],
    ["no proof", HOSTILE, policy, /Refused: A signed note must have/],
  ];
  for (const [name, proof, policy, verdict] of cases) {
    await test.step(name, async () => {
      await page.getByLabel("Proof", { exact: true }).fill("");
      await page.getByLabel("Policy", { exact: true }).fill(policy);
      await page.getByLabel("Proof", { exact: true }).fill(proof);
      await expect(verdictOf(page)).toHaveText(verdict);
      writeFileSync(path("case.proof"), proof);
      writeFileSync(path("case.policy"), policy);
      const word = await shell("quorate ledger verify case.proof --policy case.policy >&2 && echo Verified: || echo Refused:");
      await expect(verdictOf(page)).toContainText(word.trim());
    });
  }
});
