// valkey-glide, in the configurations that docs/develop/clients.md names.
const assert = require("node:assert/strict");
const { GlideClient, GlideClusterClient, NodeDiscoveryMode } = require("@valkey/valkey-glide");
const { all, killLeader, node, other, range, run, until } = require("./scenario");

const requestTimeout = 15_000;
const advancedConfiguration = { connectionTimeout: 5_000 };

async function countAcrossTheKill(client) {
  for (const n of range(100)) {
    if (n === 50) killLeader();
    assert.equal(await client.incr("count"), n + 1);
  }
}

run({
  async cluster() {
    const client = await GlideClusterClient.createClient({ addresses: all, requestTimeout, advancedConfiguration });
    for (const n of range(100)) {
      if (n === 50) killLeader();
      await until(() => client.set(`key:${n}`, String(n)).catch(() => false));
    }
    for (const n of range(100)) assert.equal(await client.get(`key:${n}`), String(n));
  },

  // The standalone client stays with the node that it has taken for the primary. That is not always the first, so both are followers.
  async fixed() {
    const options = { addresses: [node, other], nodeDiscoveryMode: NodeDiscoveryMode.Static };
    await countAcrossTheKill(await GlideClient.createClient({ ...options, requestTimeout, advancedConfiguration }));
  },

  // It finds the leader, and that node still takes its writes when it leads no longer.
  async roles() {
    const client = await GlideClient.createClient({ addresses: [node, other, all[0]], requestTimeout, advancedConfiguration });
    assert.equal(await client.incr("count"), 1);
    await client.customCommand(["FAILOVER"]);
    await until(async () => (await client.customCommand(["ROLE"]))[0] === "slave");
    assert.equal(await client.incr("count"), 2);
    killLeader();
  },
});
