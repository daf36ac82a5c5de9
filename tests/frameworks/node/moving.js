// A BullMQ application that adds and runs jobs without pause. A line with a port starts it there, and the next line stops it. Each is answered with the
// number of jobs that were added so far.
const assert = require("node:assert/strict");
const readline = require("node:readline");
const { Queue, Worker } = require("bullmq");
const Redis = require("ioredis");

let added = 0;

async function start(port) {
  const connection = { host: "127.0.0.1", port };
  const results = new Redis(connection);
  const queue = new Queue("work", { connection });
  const worker = new Worker("work", (job) => results.hincrby("runs", job.data.n, 1), { connection, concurrency: 5 }).on("error", assert.ifError);
  const add = () => queue.add("count", { n: added }, [{}, { delay: 500 }, { priority: 3 }][added++ % 3]);
  await add();
  let adding = true;
  const producer = (async () => {
    while (adding) await add();
  })();
  return async () => {
    adding = false;
    await producer;
    await Promise.all([worker.close(), queue.close()]);
    await results.quit();
  };
}

(async () => {
  let stop;
  for await (const line of readline.createInterface({ input: process.stdin })) {
    stop = stop ? await stop() : await start(Number(line));
    console.log(added);
  }
})();
