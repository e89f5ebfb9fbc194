// @ts-check
// The npm package consul with its defaults: node consul.mjs HOST:PORT
import assert from "node:assert/strict";
import { once } from "node:events";
import Consul from "consul";

const [host, port] = process.argv[2].split(":");
const consul = new Consul({ host, port: Number(port) });

assert.equal(await consul.kv.set("node/greeting", "grüß dich"), true);
const entry = await consul.kv.get("node/greeting");
assert.equal(entry?.Value, "grüß dich");
// The package turns the answer false into undefined.
assert.ok(!(await consul.kv.set({ key: "node/greeting", value: "late", cas: 1 })));
assert.deepEqual(await consul.kv.get("node/greeting"), entry);
assert.equal(await consul.kv.get("node/absent"), undefined);

const session = await consul.session.create({ ttl: "10s", lockdelay: "0s" });
assert.equal(await consul.kv.set({ key: "node/lock", value: "me", acquire: session.ID }), true);
await consul.session.destroy(session.ID);
const released = await consul.kv.get("node/lock");
assert.ok(released && !("Session" in released));

const watch = consul.watch({ method: consul.health.service, options: { service: "node-web", passing: "true" } });
assert.deepEqual((await once(watch, "change"))[0], []);
const changed = once(watch, "change");
await consul.agent.service.register({ name: "node-web", port: 8080, check: { name: "alive", ttl: "1h", timeout: "1s" } });
await consul.agent.check.pass("service:node-web");
assert.equal((await changed)[0][0].Service.Port, 8080);
watch.end();

const event = await consul.event.fire("node-deploy", "v2");
assert.deepEqual(await consul.event.list("node-deploy"), [event]);
console.log("ok consul");
