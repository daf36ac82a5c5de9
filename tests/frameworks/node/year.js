// A BullMQ application that adds and runs jobs until its input ends. Each line of input has the options of ioredis with which it goes on.
// It prints "added N MS" when the job N was acknowledged, and "ran N" when a worker has run it.
const readline = require("node:readline");
const { setTimeout } = require("node:timers/promises");
const { Queue, Worker } = require("bullmq");

let next = 0;

function start(connection) {
  const options = { connection: { ...connection, sentinelRetryStrategy: () => 100, retryStrategy: () => 100 }, prefix: "{bull}" };
  const queue = new Queue("work", options).on("error", () => {});
  const worker = new Worker("work", async (job) => console.log(`ran ${job.data.n}`), {
    ...options, concurrency: 3, lockDuration: 3000, stalledInterval: 2000, maxStalledCount: 100, runRetryDelay: 100, removeOnComplete: { count: 100 },
  }).on("error", () => {});
  let adding = true;
  const producer = (async () => {
    while (adding) {
      const n = next++;
      await queue.add("count", { n }, { delay: n % 3 === 0 ? 500 : 0 }).then(() => console.log(`added ${n} ${Date.now()}`), () => {});
      await setTimeout(20);
    }
  })();
  return async () => {
    adding = false;
    await producer;
    await Promise.all([worker.close(), queue.close()]);
  };
}

(async () => {
  let stop;
  for await (const line of readline.createInterface({ input: process.stdin })) {
    await stop?.();
    stop = start(JSON.parse(line));
    console.log("started");
  }
  await stop();
})();
