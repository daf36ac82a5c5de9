// Gives LangGraph's validation suite an empty checkpointer for each of its tests.
import { createRequire } from "node:module";

const require = createRequire(import.meta.url);
const { RedisSaver } = require("@langchain/langgraph-checkpoint-redis");
const { killLeader, node } = require("./scenario");
let created = 0;

export default {
  checkpointerName: "@langchain/langgraph-checkpoint-redis",
  createCheckpointer() {
    if (++created === 10) killLeader();
    return RedisSaver.fromUrl(`redis://${node.host}:${node.port}`);
  },
  async destroyCheckpointer(saver) {
    await saver.client.flushAll();
    await saver.end();
  },
};
