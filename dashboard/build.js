// Bundles the page into the files that the server crate includes.
import { copyFileSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { build } from "esbuild";

const out = "../system/server/dashboard";
const common = { bundle: true, minify: true, target: ["es2022"], charset: /** @type {const} */ ("utf8") };

await build({ ...common, entryPoints: { app: "src/main.tsx" }, outdir: out, format: "esm" });
for (const file of ["index.html", "icon.svg"]) copyFileSync(`src/${file}`, `${out}/${file}`);

/** @type {Record<string, {version: string, license: string, dev?: boolean}>} */
const packages = JSON.parse(readFileSync("package-lock.json", "utf8")).packages;
const notices = Object.entries(packages)
  .filter(([path, { dev }]) => path && !dev)
  .map(([path, { version, license }]) => {
    const text = existsSync(`${path}/LICENSE`) ? readFileSync(`${path}/LICENSE`, "utf8") : "";
    return `== ${path.replace("node_modules/", "")} ${version}: ${license} ==\n\n${text}`;
  });
writeFileSync(`${out}/licences.txt`, `The dashboard contains these packages.\n\n${notices.join("\n")}`);

// The viewer that every page of the laboratory carries in itself.
const banner = {
  js: "/*! Built from dashboard/src/lab. Contains Preact and Preact Signals, MIT licence, (c) Jason Miller and the Preact Team. */",
};
await build({ ...common, entryPoints: ["src/lab/viewer.tsx"], outdir: "../lab/hunt/src/page", format: "iife", banner });
