// Bundles the page into the files that the server crate includes.
import { copyFileSync } from "node:fs";
import { build } from "esbuild";

const out = "../system/server/dashboard";
const common = { bundle: true, minify: true, target: "es2022", charset: /** @type {const} */ ("utf8") };

await build({ ...common, entryPoints: { app: "src/main.tsx" }, outdir: out, format: "esm" });
for (const file of ["index.html", "icon.svg", "licences.txt"]) copyFileSync(`src/${file}`, `${out}/${file}`);
