// BullMQ, and node-resque, which has the keys and commands of Resque.
const assert = require("node:assert/strict");
const { fork } = require("node:child_process");
const { once } = require("node:events");
const { FlowProducer, Queue, QueueEvents, Worker } = require("bullmq");
const Resque = require("node-resque");
const { all, killLeader, node, other, range, run, until } = require("./scenario");

const runs = range(200).map(() => 0);
const eachOnce = runs.map(() => 1);
function square(n) {
  if (++runs[n] === 1 && n === 100) killLeader();
  return n * n;
}
const squares = range(200).map((n) => ({ name: "square", data: { n }, queueName: "work" }));

async function work(job) {
  if (job.name === "square") return square(job.data.n);
  if (job.name === "total") return Object.values(await job.getChildrenValues()).reduce((a, b) => a + b);
  if (job.name === "retried" && job.attemptsMade < 2) throw new Error("not yet");
  return { attempts: job.attemptsStarted, waited: Date.now() - job.timestamp };
}

run({
  async bullmq() {
    const queue = new Queue("work", { connection: node });
    const events = new QueueEvents("work", { connection: other, lastEventId: "0" });
    const completed = [];
    events.on("completed", ({ jobId }) => completed.push(jobId));
    for (const connection of [node, other]) new Worker("work", work, { connection, concurrency: 5 }).on("error", assert.ifError);
    await until(async () => (await queue.getWorkers()).length === 2);

    const delayed = await queue.add("delayed", {}, { delay: 1000 });
    const retried = await queue.add("retried", {}, { attempts: 3, backoff: { type: "exponential", delay: 100 }, priority: 1 });
    const flow = await new FlowProducer({ connection: node }).add({ name: "total", queueName: "work", children: squares });
    assert.equal(await flow.job.waitUntilFinished(events), (199 * 200 * 399) / 6);
    assert.equal((await retried.waitUntilFinished(events)).attempts, 3);
    assert.ok((await delayed.waitUntilFinished(events)).waited >= 1000);
    assert.deepEqual(runs, eachOnce);
    await until(() => new Set(completed).size === 203);
    assert.equal(completed.length, 203);
  },

  async dyingWorker() {
    new Worker("work", () => process.kill(process.pid, "SIGKILL"), { connection: node, lockDuration: 500, skipStalledCheck: true });
    await new Promise(() => {});
  },
  async bullmqStalled() {
    const job = await new Queue("work", { connection: node }).add("stalled", {});
    await once(fork(__filename, ["dyingWorker"]), "exit");
    assert.equal(await job.getState(), "active");
    killLeader();
    const worker = new Worker("work", work, { connection: other, stalledInterval: 200 });
    const [[stalled], [, result]] = await Promise.all([once(worker, "stalled"), once(worker, "completed")]);
    assert.deepEqual([stalled, result.attempts], [job.id, 2]);
  },

  // The worker's own connections break. BullMQ promises at least once then.
  async bullmqSentinel() {
    const connection = { sentinels: all, name: "mymaster" };
    const queue = new Queue("work", { connection }).on("error", () => {});
    await queue.addBulk(squares);
    new Worker("work", work, { connection, concurrency: 5, lockDuration: 2000, stalledInterval: 500, maxStalledCount: 9 }).on("error", () => {});
    await until(async () => (await queue.getCompletedCount()) === 200);
    assert.ok(runs.every((count) => count >= 1));
  },

  async resque() {
    const jobs = { square: { perform: async (n) => square(n) }, fail: { perform: async () => assert.fail("never") } };
    const queue = new Resque.Queue({ connection: { ...node } }, jobs);
    await queue.connect();
    await queue.enqueue("work", "fail", []);
    await queue.enqueueIn(1000, "work", "square", [199]);
    for (const n of range(199)) await queue.enqueue("work", "square", [n]);
    const workers = [node, other].map((at) => new Resque.Worker({ connection: { ...at }, name: `at:${at.port}`, queues: ["work"], timeout: 50 }, jobs));
    for (const part of [...workers, new Resque.Scheduler({ connection: { ...other }, timeout: 50 })]) {
      await part.connect();
      part.start();
    }
    await until(async () => Number((await queue.stats()).processed) === 200);
    assert.deepEqual(runs, eachOnce);
    assert.equal(await queue.failedCount(), 1);
  },
});
