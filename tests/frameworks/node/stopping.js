// node-redis while its node is stopped with TERM. It takes the maintenance notifications by itself.
const assert = require("node:assert/strict");
const { channel } = require("node:diagnostics_channel");
const { createClient } = require("redis");
const { all, node, run, until } = require("./scenario");

const stopLeader = () => process.kill(Number(process.env.LEADER_PID), "SIGTERM");
const connect = (options) => createClient({ RESP: 3, socket: all[0], ...options }).on("error", () => {}).connect();

// The types of the notifications that the client has taken.
const notifications = [];
process.env.REDIS_EMIT_DIAGNOSTICS = "1";
channel("redis.maintenance").subscribe((event) => notifications.push(event.type));
const count = (type) => notifications.filter((other) => other === type).length;

run({
  // It has to lose its connection: only then does it drop its cache.
  async cache() {
    const writer = await createClient({ socket: node }).connect();
    const reader = await connect({ clientSideCache: { ttl: 0 }, disableOfflineQueue: true });
    await writer.set("price", "1");
    assert.equal(await reader.get("price"), "1");
    stopLeader();
    await until(() => !reader.isReady || count("MOVING") > 0);
    await writer.set("price", "2");
    assert.equal(count("MOVING"), 0);
    assert.notEqual(await reader.get("price").catch(() => null), "1");
  },

  // Its timeouts stay relaxed for as long as a FAILING_OVER has had no FAILED_OVER.
  async timeouts() {
    const client = await connect({ commandOptions: { timeout: 500 } });
    await client.select(1); // so that it is not told to move
    stopLeader();
    await until(() => !client.isReady);
    assert.ok(count("FAILING_OVER") > 0);
    assert.equal(count("FAILED_OVER"), count("FAILING_OVER"));
  },

  async moving() {
    const client = await connect();
    const id = await client.clientId();
    stopLeader();
    await until(async () => (await client.clientId()) !== id);
    assert.equal(count("MOVING"), 1);
    assert.equal(count("FAILED_OVER"), count("FAILING_OVER"));
  },
});
