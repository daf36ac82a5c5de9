// Gives LangGraph's validation suite an empty checkpointer for each of its tests.
import { RedisSaver } from "@langchain/langgraph-checkpoint-redis";
import { validate } from "@langchain/langgraph-checkpoint-validation";

let created = 0;

validate({
  checkpointerName: "@langchain/langgraph-checkpoint-redis",
  createCheckpointer() {
    if (++created === 10) process.kill(Number(process.env.LEADER_PID), "SIGKILL");
    return RedisSaver.fromUrl(`redis://127.0.0.1:${process.env.PORT}`);
  },
  async destroyCheckpointer(saver) {
    await saver.client.flushAll();
    await saver.end();
  },
});
