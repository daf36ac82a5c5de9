// Libraries that need FT.*.
const assert = require("node:assert/strict");
const { createRequire } = require("node:module");
const { killLeader, node, range, run } = require("./scenario");

const url = `redis://${node.host}:${node.port}`;
// They depend on an older client than the other programs of this folder.
const clientOf = (library) => createRequire(require.resolve(library))("redis").createClient({ url }).connect();

const countLetters = (text) => [..."abcdefghijklmnopqrstuvwxyz"].map((letter) => text.split(letter).length - 1);
const embeddings = { embedQuery: async (text) => countLetters(text), embedDocuments: async (texts) => texts.map(countLetters) };

async function redisOm() {
  const { Repository, Schema } = require("redis-om");
  const fields = { name: { type: "string" }, about: { type: "text" }, size: { type: "number", sortable: true }, tags: { type: "string[]" },
    open: { type: "boolean" }, since: { type: "date" }, place: { type: "point" } };
  for (const dataStructure of ["JSON", "HASH"]) {
    const shops = new Repository(new Schema(dataStructure, fields, { dataStructure }), await clientOf("redis-om"));
    await shops.createIndex();
    for (const n of range(30)) {
      await shops.save({ name: `Shop no. ${n}`, about: n % 3 ? "sells green teas" : "repairs cups", size: n, tags: [`t${n % 5}`, "all"], open: n < 4,
        since: new Date(1e12 + n * 1e6), place: { longitude: 10 + n / 10, latitude: 50 } });
      if (n === 15 && dataStructure === "JSON") killLeader();
      assert.equal(await shops.search().return.count(), n + 1);
    }
    const where = (field) => shops.search().where(field);
    const sizes = async (search) => (await search.sortAsc("size").return.all()).map((shop) => shop.size);
    assert.deepEqual(await sizes(where("name").equals("Shop no. 7").or("size").gt(28)), [7, 29]);
    assert.deepEqual(await sizes(where("about").matches("cup").and("tags").contains("t0")), [0, 15]);
    assert.deepEqual(await sizes(where("open").true().and("about").not.matchesExactly("green teas")), [0, 3]);
    assert.deepEqual(await sizes(where("since").before(new Date(1e12 + 2e6))), [0, 1]);
    assert.deepEqual(await sizes(where("place").inRadius((circle) => circle.origin(11, 50).radius(8).km)), [9, 10, 11]);
    assert.deepEqual(await sizes(shops.search()), range(30));
    await shops.dropIndex();
  }
}

async function langChain() {
  const { RedisVectorStore } = require("@langchain/redis");
  const redisClient = await clientOf("@langchain/redis");
  const store = new RedisVectorStore(embeddings, { redisClient, indexName: "notes", customSchema: { room: { type: "TAG" } } });
  for (const [pageContent, room] of [["green tea", "kitchen"], ["green trees", "garden"], ["a black pot", "kitchen"]]) {
    await store.addDocuments([{ pageContent, metadata: { room } }]);
    if (room === "garden") killLeader();
  }
  assert.deepEqual((await store.similaritySearch("green tree", 2)).map((one) => one.pageContent), ["green trees", "green tea"]);
  for (const room of ["kitchen", ["attic", "kitchen"]]) {
    const found = await store.similaritySearchVectorWithScoreAndMetadata(countLetters("green tree"), 2, { room });
    assert.deepEqual(found.map(([one]) => one.pageContent), ["green tea", "a black pot"]);
  }
  await store.delete({ deleteAll: true });
  assert.equal(await redisClient.dbSize(), 0);
}

async function langGraphStore() {
  const { RedisStore } = require("@langchain/langgraph-checkpoint-redis/store");
  const store = await RedisStore.fromConnString(url, { index: { dims: 26, embed: embeddings, fields: ["text"] } });
  await store.put(["notes", "one"], "tea", { text: "black tea" });
  killLeader();
  await store.put(["notes", "one"], "tea", { text: "green tea" });
  await store.put(["notes", "two"], "pot", { text: "a black pot" });
  assert.deepEqual((await store.get(["notes", "one"], "tea")).value, { text: "green tea" });
  assert.deepEqual((await store.search(["notes"], { query: "pots" })).map((one) => one.key), ["pot", "tea"]);
  assert.deepEqual(await store.listNamespaces(), [["notes", "one"], ["notes", "two"]]);
}

run({ redisOm, langChain, langGraphStore });
