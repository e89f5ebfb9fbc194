// Measures how soon each page is drawn, and what an open page costs the members. It fills a cluster of `quorate up` with a million keys.
// Usage, on Linux: node costs.js DATA-DIR [CHROMIUM]
import { readdirSync, readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { chromium } from "@playwright/test";

const [KEYS, BATCH, SECONDS, CHANGES] = [1_000_000, 125, 20, 100];
const [directory = "../quorate-data", executablePath = "/usr/bin/chromium"] = process.argv.slice(2);
/** @type {{pid: number, client_url: string}[]} */
const members = JSON.parse(readFileSync(`${directory}/cluster.json`, "utf8")).members;
const url = members[0]?.client_url;

async function fill() {
  let next = 0;
  const writer = async () => {
    while (next < KEYS) {
      const first = next;
      next += BATCH;
      const key = (/** @type {number} */ n) => btoa(`tenant-${n % 20}/item-${n}`);
      const success = Array.from({ length: BATCH }, (_, n) => ({ request_put: { key: key(first + n), value: btoa("x".repeat(100)) } }));
      const response = await fetch(`${url}/v3/kv/txn`, { method: "POST", body: JSON.stringify({ success }) });
      if (!response.ok) throw new Error(await response.text());
      await response.arrayBuffer();
    }
  };
  await Promise.all(Array.from({ length: 4 }, writer));
}

/** The nanoseconds for which the threads of each member have run. */
const processorTimes = () =>
  members.map(({ pid }) =>
    readdirSync(`/proc/${pid}/task`).reduce(
      (sum, thread) => sum + Number.parseInt(readFileSync(`/proc/${pid}/task/${thread}/schedstat`, "utf8"), 10),
      0,
    ),
  );

/** The percentage of a core that each member uses. */
async function usage() {
  const before = processorTimes();
  await sleep(1000 * SECONDS);
  return processorTimes().map((time, index) => (time - (before[index] ?? 0)) / SECONDS / 1e7);
}

const median = (/** @type {number[]} */ values) => Math.round(values.toSorted((a, b) => a - b)[values.length >> 1] ?? 0);

await fill();
console.log(`${KEYS} keys are written; the members get ${2 * SECONDS} s to finish their background work`);
await sleep(2000 * SECONDS);
const idle = await usage();
console.log(`no page: ${idle.map((percent) => percent.toFixed(2)).join(", ")} % of a core`);
const browser = await chromium.launch({ executablePath });
for (const place of ["overview", "keys", "keyspaces", "heat", "faults"]) {
  const [paints, contents] = [/** @type {number[]} */ ([]), /** @type {number[]} */ ([])];
  let busy = idle;
  for (let round = 1; round <= 5; round++) {
    // A new page has an empty cache.
    const page = await browser.newPage();
    await page.goto(`${url}/dashboard#/${place}`);
    const shown = await page.waitForFunction(() => document.querySelector("tbody, .members") && performance.now());
    const paint = await page.waitForFunction(() => performance.getEntriesByName("first-contentful-paint")[0]?.startTime);
    contents.push(Number(await shown.jsonValue()));
    paints.push(Number(await paint.jsonValue()));
    if (round === 5) busy = await usage();
    await page.close();
  }
  const more = busy.map((percent, index) => (percent - (idle[index] ?? 0)).toFixed(2)).join(", ");
  console.log(`${place}: first paint ${median(paints)} ms, data ${median(contents)} ms; ${more} % of a core more`);
}

// A live watch costs in proportion to the changes that it shows. Rounds with and without the page alternate.
const put = () => fetch(`${url}/v3/kv/put`, { method: "POST", body: JSON.stringify({ key: btoa("live"), value: btoa("x".repeat(100)) }) });
const writer = setInterval(async () => (await put()).arrayBuffer(), 1000 / CHANGES);
for (let round = 1; round <= 3; round++) {
  const [without = 0] = await usage();
  const page = await browser.newPage();
  await page.goto(`${url}/dashboard#/keys?live=1`);
  await page.getByRole("link", { name: "live", exact: true }).nth(1).waitFor();
  const [watched = 0] = await usage();
  await page.close();
  console.log(`a live watch of ${CHANGES} changes a second: ${(watched - without).toFixed(2)} % of a core more`);
}
clearInterval(writer);
await browser.close();
