// The npm packages ioredis and redis with their defaults: node redis.mjs HOST:PORT
//
// Database 0 is eventual, and database 1 is strong. Each check prints one line, "ok NAME" or "FAILED NAME: why"; the exit code says whether all passed.
import assert from "node:assert/strict";
import { Redis } from "ioredis";
import { WatchError, createClient } from "redis";

const [host, port] = process.argv[2].split(":");

async function ioredis() {
  const client = new Redis({ host, port: Number(port), maxRetriesPerRequest: 2 });
  try {
    assert.equal(await client.set("io/text", "a", "EX", 100), "OK");
    assert.equal(await client.get("io/text"), "a");
    assert.equal(await client.incrby("io/hits", 5), 5);
    await client.hset("io/hash", { a: 1, b: 2 });
    assert.deepEqual(await client.hgetall("io/hash"), { a: "1", b: "2" });
    const replies = await client.pipeline().incr("io/hits").sadd("io/set", "x", "y").scard("io/set").exec();
    assert.deepEqual(replies, [[null, 6], [null, 2], [null, 2]]);
    await assert.rejects(client.multi().set("io/never", 1).exec(), /replicas that agree|EXECABORT/);
    assert.equal(await client.exists("io/never"), 0);
    const keys = [];
    for await (const some of client.scanStream({ match: "io/*" })) keys.push(...some);
    assert.deepEqual(keys.toSorted(), ["io/hash", "io/hits", "io/set", "io/text"]);
    await client.select(1);
    await client.watch("io/n");
    assert.deepEqual(await client.multi().set("io/n", 1, "NX").incr("io/n").exec(), [[null, "OK"], [null, 2]]);
    await client.watch("io/n");
    await client.incr("io/n");
    assert.equal(await client.multi().incr("io/n").exec(), null);
  } finally {
    client.disconnect();
  }
}

async function nodeRedis() {
  const client = createClient({ url: `redis://${host}:${port}`, socket: { reconnectStrategy: false } });
  client.on("error", () => {});
  await client.connect();
  try {
    assert.equal(await client.set("node/text", "a"), "OK");
    assert.equal(await client.get("node/text"), "a");
    assert.equal(await client.incr("node/hits"), 1);
    await client.hSet("node/hash", { a: 1, b: 2 });
    assert.deepEqual({ ...(await client.hGetAll("node/hash")) }, { a: "1", b: "2" });
    await client.sAdd("node/set", ["x", "y"]);
    assert.deepEqual([...(await client.sMembers("node/set"))].toSorted(), ["x", "y"]);
    await assert.rejects(client.multi().set("node/never", 1).exec(), /replicas that agree|EXECABORT/);
    assert.equal(await client.exists("node/never"), 0);
    await client.select(1);
    await client.watch("node/n");
    assert.deepEqual(await client.multi().set("node/n", 1).incr("node/n").exec(), ["OK", 2]);
    await client.watch("node/n");
    await client.incr("node/n");
    await assert.rejects(client.multi().incr("node/n").exec(), WatchError);
  } finally {
    client.destroy();
  }
}

for (const [name, check] of Object.entries({ ioredis, redis: nodeRedis })) {
  try {
    await check();
    console.log(`ok ${name}`);
  } catch (error) {
    console.log(`FAILED ${name}: ${error instanceof Error ? error.stack : error}`);
    process.exitCode = 1;
  }
}
