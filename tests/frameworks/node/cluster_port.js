// A Cluster client for test_cluster_port.py, made by the library that the argument names. For each line of its input it writes that value to the
// keys, reads them back, and answers with the same line.
const assert = require("node:assert/strict");
const readline = require("node:readline");
const { range, run, until } = require("./scenario");

const seeds = process.env.CLUSTER_PORTS.split(",").map((port) => ({ host: "127.0.0.1", port: Number(port) }));
const quiet = (client) => client.on("error", () => {});

async function serve(client) {
  const keys = range(30).map((n) => `{${n}}${process.argv[2]}`);
  for await (const value of readline.createInterface({ input: process.stdin })) {
    // Only the death of a node may show as an error.
    const patient = (command) => (value.startsWith("killed") ? until(() => command().catch(() => false)) : command());
    for (const key of keys) await patient(() => client.set(key, value));
    for (const key of keys) await patient(async () => (assert.equal(await client.get(key), value), true));
    console.log(value);
  }
}

run({
  ioredis: () => serve(quiet(new (require("ioredis").Cluster)(seeds, { slotsRefreshTimeout: 15_000 }))),
  async nodeRedis() {
    await serve(await quiet(require("redis").createCluster({ rootNodes: seeds.map((socket) => ({ socket })) })).connect());
  },
  async glide() {
    const options = { addresses: seeds, requestTimeout: 15_000, advancedConfiguration: { connectionTimeout: 15_000 } };
    const { GlideClusterClient, Logger } = require("@valkey/valkey-glide");
    Logger.init("off"); // it logs to the standard output
    await serve(await GlideClusterClient.createClient(options));
  },
});
