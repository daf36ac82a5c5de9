// Libraries with Cluster connections, for test_cluster_clients.py. CLUSTER_PORTS has the addresses.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { createRequire } = require("node:module");
const { range, run, until } = require("./scenario");

const seeds = process.env.CLUSTER_PORTS.split(",").map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const rootNodes = seeds.map((socket) => ({ socket }));
const library = "#!lua name=shop\nredis.register_function('price', function() return 5 end)";

async function ioredis(options) {
  const client = new (require("ioredis").Cluster)(seeds, options);
  await once(client, "ready");
  return client;
}
const nodeRedis = () => require("redis").createCluster({ rootNodes }).connect();
function glide(options) {
  const { GlideClusterClient, Logger } = require("@valkey/valkey-glide");
  Logger.init("off");
  return GlideClusterClient.createClient({ addresses: seeds, requestTimeout: 15_000, advancedConfiguration: { connectionTimeout: 15_000 }, ...options });
}

// fetchSockets() waits for as many answers as PUBSUB counts subscribers at all nodes.
async function socketIo(adapter) {
  const sides = [];
  for (const _ of range(2)) {
    const http = createServer().listen(0, "127.0.0.1");
    await once(http, "listening");
    const server = new (require("socket.io").Server)(http, { adapter: await adapter() }).on("connection", (socket) => socket.join("lobby"));
    const received = [];
    const visitor = require("socket.io-client").io(`http://127.0.0.1:${http.address().port}`, { transports: ["websocket"] });
    await once(visitor.on("news", (n) => received.push(n)), "connect");
    sides.push({ server, received });
  }
  for (const { server } of sides) await until(async () => (await server.in("lobby").fetchSockets().catch(() => [])).length === 2);
  for (const n of range(50)) sides[0].server.to("lobby").emit("news", n);
  await until(() => sides[1].received.length >= 50);
  assert.deepEqual(sides[1].received.sort((a, b) => a - b), range(50)); // these clients publish through several nodes
}
const classic = (connect) => socketIo(async () => require("@socket.io/redis-adapter").createAdapter(await connect(), await connect()));
const sharded = (connect) => socketIo(async () => require("@socket.io/redis-adapter").createShardedAdapter(await connect(), await connect()));
const streams = (connect) => socketIo(async () => require("@socket.io/redis-streams-adapter").createAdapter(await connect()));

run({
  classicIoredis: () => classic(ioredis),
  classicNodeRedis: () => classic(nodeRedis),
  shardedIoredis: () => sharded(() => ioredis({ shardedSubscribers: true })),
  shardedNodeRedis: () => sharded(nodeRedis),
  streamsIoredis: () => streams(ioredis),
  streamsNodeRedis: () => streams(nodeRedis),

  async bullmq() {
    const { Queue, QueueEvents, Worker } = require("bullmq");
    for (const name of ["{a}", "{b}", "{c}"]) {
      const connection = await ioredis({ redisOptions: { maxRetriesPerRequest: null } });
      const [queue, events] = [new Queue(name, { connection }), new QueueEvents(name, { connection, lastEventId: "0" })];
      const runs = [];
      new Worker(name, async ({ data }) => (runs.push(data.n), data.n ** 2), { connection }).on("error", assert.ifError);
      const jobs = await queue.addBulk(range(30).map((n) => ({ name: "square", data: { n } })));
      assert.equal(await jobs[29].waitUntilFinished(events), 29 ** 2);
      assert.deepEqual(runs, range(30));
      await until(async () => (await queue.getWorkers()).length === 1);
    }
  },

  async redlock() {
    await Promise.all(range(3).map(async () => {
      const client = await ioredis();
      const redlock = new (require("redlock"))([client], { retryCount: -1, retryDelay: 5, retryJitter: 5 });
      for (const _ of range(10)) {
        const lock = await redlock.lock("lock", 60_000);
        await client.set("count", Number(await client.get("count")) + 1);
        await lock.unlock();
      }
    }));
    assert.equal(await (await ioredis()).get("count"), "30");
  },

  async redisOm() {
    const { Repository, Schema } = require("redis-om");
    const client = createRequire(require.resolve("redis-om"))("redis").createCluster({ rootNodes });
    await client.connect();
    const shops = new Repository(new Schema("shop", { size: { type: "number", sortable: true } }), client);
    await shops.createIndex();
    for (const size of range(30)) await shops.save({ size });
    assert.deepEqual((await shops.search().sortAsc("size").return.all()).map((shop) => shop.size), range(30));
    await shops.dropIndex();
  },

  async nodeRedis() {
    const client = await nodeRedis();
    assert.equal(await client.functionLoad(library), "shop");
    for (const key of "abc") assert.equal(await client.fCall("price", { keys: [key] }), 5);
    await client.functionDelete("shop");
    await client.ft.create("teas", { name: "TAG" });
    for (const n of range(50)) await client.hSet(`tea:${n}`, "name", "green");
    for (const _ of range(9)) assert.equal((await client.ft.search("teas", "*")).total, 50);
    await client.ft.dropIndex("teas", { DD: true });
    for (const n of range(50)) assert.equal(await client.exists(`tea:${n}`), 0);
  },

  async glide() {
    const { GlideClusterClientConfiguration: { PubSubChannelModes }, GlideFt } = require("@valkey/valkey-glide");
    const client = await glide();
    assert.equal(await client.functionLoad(library), "shop");
    const payload = await client.functionDump({ route: "randomNode" });
    await client.functionDelete("shop");
    await client.functionRestore(payload);
    for (const key of "abc") assert.equal(await client.fcall("price", [key], []), 5);
    await GlideFt.create(client, "teas", [{ type: "TAG", name: "name" }]);
    for (const n of range(50)) await client.hset(`tea:${n}`, { name: "green" });
    assert.equal(await client.dbsize(), 50);
    await glide({ pubsubSubscriptions: { channelsAndPatterns: { [PubSubChannelModes.Exact]: new Set(["news"]) } } });
    await until(async () => (await client.pubsubNumSub(["news"]))[0].numSub === 1);
    await client.flushall();
    assert.deepEqual([await client.dbsize(), await client.customCommand(["FT._LIST"], { route: "randomNode" })], [0, []]);
  },
});
