// ioredis and node-redis, each as the client of a single server, of a cluster and of Sentinel; and redlock.
const assert = require("node:assert/strict");
const Redis = require("ioredis");
const { createClient, createCluster, createSentinel } = require("redis");
const Redlock = require("redlock");
const { all, killLeader, node, other, range, run, until } = require("./scenario");

// Ten callers at a time: every number must come exactly once.
async function countExactly(increment) {
  const seen = [];
  await Promise.all(range(10).map(async () => {
    for (const _ of range(50)) if (seen.push(await increment()) === 250) killLeader();
  }));
  assert.deepEqual(seen.sort((a, b) => a - b), range(500).map((n) => n + 1));
}

// These clients talk to the leader and lose their connection. They must find the next one, and what was acknowledged.
async function followTheLeader(client) {
  for (const n of range(100)) {
    if (n === 50) killLeader();
    await until(() => client.set(`key:${n}`, String(n)).catch(() => false));
  }
  for (const n of range(100)) assert.equal(await client.get(`key:${n}`), String(n));
}

const quiet = (client) => client.on("error", () => {});

run({
  async ioredis() {
    const redis = new Redis({ ...node, enableAutoPipelining: true });
    redis.defineCommand("count", {
      numberOfKeys: 2,
      lua: "local n = redis.call('INCR', KEYS[1]); redis.call('XADD', KEYS[2], '*', 'n', n); return n",
    });
    await countExactly(() => redis.count("count", "events"));
    const events = await redis.xrange("events", "-", "+");
    assert.deepEqual(events.map(([, fields]) => fields[1] - 1), range(500));
  },
  ioredisCluster: () => followTheLeader(quiet(new Redis.Cluster(all))),
  ioredisSentinel: () => followTheLeader(quiet(new Redis({ sentinels: all, name: "mymaster" }))),

  async nodeRedis() {
    const writer = await createClient({ socket: node }).connect();
    const reader = await createClient({ socket: other, RESP: 3, clientSideCache: { ttl: 0 } }).connect();
    await writer.set("price", "1");
    assert.deepEqual([await reader.get("price"), await reader.get("price")], ["1", "1"]);
    assert.equal(reader.clientSideCache.stats().hitCount, 1);
    await countExactly(async () => (await writer.multi().incr("count").zIncrBy("scores", 0.5, "ann").exec())[0]);
    assert.equal(await reader.zScore("scores", "ann"), 250);
    await writer.set("price", "2");
    await until(async () => (await reader.get("price")) === "2");
  },
  async nodeRedisCluster() {
    await followTheLeader(await quiet(createCluster({ rootNodes: all.map((socket) => ({ socket })) })).connect());
  },
  async nodeRedisSentinel() {
    await followTheLeader(await quiet(createSentinel({ name: "mymaster", sentinelRootNodes: all })).connect());
  },

  async redlock() {
    await Promise.all([node, other, node].map(async (address) => {
      const redis = new Redis(address);
      const redlock = new Redlock([redis], { retryCount: -1, retryDelay: 5, retryJitter: 5 });
      for (const _ of range(30)) {
        const lock = await redlock.lock("lock", 60_000);
        const count = Number(await redis.get("count"));
        if (count === 45) killLeader();
        await lock.extend(60_000);
        await redis.set("count", count + 1);
        await lock.unlock();
      }
    }));
    assert.deepEqual(await new Redis(other).mget("count", "lock"), ["90", null]);
  },
});
