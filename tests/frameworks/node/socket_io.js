// Two servers of socket.io at different nodes, with each of its adapters for Redis.
const assert = require("node:assert/strict");
const { once } = require("node:events");
const { createServer } = require("node:http");
const { createAdapter, createShardedAdapter } = require("@socket.io/redis-adapter");
const streams = require("@socket.io/redis-streams-adapter");
const Redis = require("ioredis");
const { Server } = require("socket.io");
const { io } = require("socket.io-client");
const { killLeader, node, other, range, run, until } = require("./scenario");

async function serverWithVisitor(adapter) {
  const http = createServer().listen(0, "127.0.0.1");
  await once(http, "listening");
  const server = new Server(http, { adapter }).on("connection", (socket) => socket.join("lobby"));
  const received = [];
  const visitor = io(`http://127.0.0.1:${http.address().port}`, { transports: ["websocket"] }).on("news", (n) => received.push(n));
  await once(visitor, "connect");
  return { server, received };
}

async function broadcast(adapterAt) {
  const here = await serverWithVisitor(adapterAt(node));
  const there = await serverWithVisitor(adapterAt(other));
  const visitors = async ({ server }) => (await server.in("lobby").fetchSockets()).length;
  await until(async () => (await visitors(here).catch(() => 0)) === 2);
  for (const n of range(200)) {
    here.server.to("lobby").emit("news", n);
    if (n === 50) await until(() => there.received.length > 0);
    if (n === 100) killLeader();
  }
  await until(() => there.received.length >= 200);
  assert.deepEqual([await visitors(here), await visitors(there)], [2, 2]);
  assert.deepEqual(there.received, range(200));
}

run({
  classic: () => broadcast((at) => createAdapter(new Redis(at), new Redis(at))),
  sharded: () => broadcast((at) => createShardedAdapter(new Redis(at), new Redis(at))),
  streams: () => broadcast((at) => streams.createAdapter(new Redis(at))),
});
