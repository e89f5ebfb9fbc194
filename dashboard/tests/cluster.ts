// What all tests share: a real cluster, its command line, and the checks that every page must pass.
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join, resolve } from "node:path";
import { promisify } from "node:util";
import { AxeBuilder } from "@axe-core/playwright";
import { test as base, expect, type Page } from "@playwright/test";

const binary = resolve(process.env.QUORATE_BIN ?? "../target/debug/quorate");

export type Cluster = {
  /** The address that `quorate up` has printed. */
  url: string;
  directory: string;
  /** Runs a line in bash, with `quorate` on its path and set to this cluster. Returns its output. */
  shell: (line: string) => Promise<string>;
};

/** Starts `quorate up`. It tries other ports if some are taken. */
async function start(directory: string, flags: string[]) {
  for (let attempt = 1; ; attempt++) {
    const port = 10_000 + 50 * Math.floor(Math.random() * 400);
    const child = spawn(binary, ["up", "--fresh", "--base-port", String(port), ...flags], { cwd: directory });
    let output = "";
    const url = await new Promise<string | undefined>((done) => {
      const read = (chunk: Buffer) => {
        output += chunk;
        if (output.includes("Ctrl-C")) done(/http\S+\/dashboard/.exec(output)?.[0]);
      };
      child.stdout.on("data", read);
      child.stderr.on("data", read);
      child.on("close", () => done(undefined));
      child.on("error", (error) => read(Buffer.from(error.message)));
    });
    if (url) return { child, url };
    child.kill();
    if (attempt === 5) throw new Error(`quorate up has printed no address: ${output}`);
  }
}

export const test = base.extend<{ flags: string; cluster: Cluster }>({
  flags: ["--nodes 1", { option: true }],
  cluster: async ({ flags }, use) => {
    const directory = mkdtempSync(join(tmpdir(), "quorate-dashboard-"));
    const { child, url } = await start(directory, flags.split(" "));
    // The commands remember the checkpoints of ledgers below XDG_STATE_HOME.
    const env = { ...process.env, PATH: `${dirname(binary)}:${process.env.PATH}`, XDG_STATE_HOME: join(directory, "state") };
    const shell = async (line: string) => (await promisify(execFile)("bash", ["-ec", line], { cwd: directory, env })).stdout;
    await use({ url, directory, shell });
    child.kill();
    await once(child, "exit");
    rmSync(directory, { recursive: true });
  },
  // A test fails if a script fails, if the content security policy refuses something, or if injected HTML opens a
  // dialog.
  page: async ({ page }, use) => {
    const problems: string[] = [];
    page.on("pageerror", (error) => problems.push(error.message));
    page.on("dialog", (dialog) => problems.push(`dialog: ${dialog.message()}`));
    page.on("console", (message) => /Content.Security.Policy|Trusted/.test(message.text()) && problems.push(message.text()));
    await use(page);
    expect(problems).toEqual([]);
  },
});

/** Checks the current view with axe, wide and light, then narrow and dark. `SCREENSHOTS` names a directory for pictures of both. */
export async function inspect(page: Page, name: string) {
  await expect(page.locator(".loading")).toHaveCount(0);
  for (const [width, colorScheme] of [
    [390, "dark"],
    [1280, "light"],
  ] as const) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    const { violations } = await new AxeBuilder({ page })
      .setLegacyMode()
      .options({ resultTypes: ["violations"] })
      .analyze();
    if (process.env.SCREENSHOTS) await page.screenshot({ path: join(process.env.SCREENSHOTS, `${name}-${width}.png`), fullPage: true });
    const found = violations.map(({ id, nodes }) => `${id}: ${nodes[0]?.html} ${nodes[0]?.failureSummary}`);
    expect.soft(found, `axe on ${name} at ${width} pixels`).toEqual([]);
    expect.soft(await page.evaluate(() => document.documentElement.scrollWidth), `the width of ${name}`).toBeLessThanOrEqual(width);
  }
}
