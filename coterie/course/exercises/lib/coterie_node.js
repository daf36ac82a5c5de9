// A node for `coterie exercise`: messages, timers and durable state over standard input and output.
//
// Handlers run one at a time, and no time passes while they do. They may be async and await
// node.call(). Use node.now, node.after and node.random instead of Date, setTimeout and Math.random.
// console.log goes to standard error: see --log.
"use strict";
const fs = require("fs");

// Codes of errors. All but MAYBE promise that the request has had no effect, and will have none.
const codes = { MAYBE: 0, NOT_SUPPORTED: 10, UNAVAILABLE: 11, NO_SUCH_KEY: 20, PRECONDITION_FAILED: 22 };

// The simulator sends one line and waits, so a line ends where a read does. Null at the end.
const chunk = Buffer.alloc(65536);
function readStep() {
  let line = Buffer.alloc(0);
  while (line[line.length - 1] !== "\n".charCodeAt(0)) {
    const count = fs.readSync(0, chunk);
    if (count === 0) return null;
    line = Buffer.concat([line, chunk.subarray(0, count)]);
  }
  return JSON.parse(line);
}

class Node {
  #handlers = new Map();
  #calls = new Map();
  #timers = []; // the earliest first
  #output = "";
  #lastId;
  #randomState;

  constructor() {
    console.log = console.error;
    // With timers in real time the verdict would depend on the speed of the computer.
    globalThis.setTimeout = globalThis.setInterval = () => {
      throw new Error("timers in real time do not work here: use node.after(ms, action) or node.every(ms, action)");
    };
    const first = readStep();
    this.id = first.body.node_id;
    this.nodes = first.body.node_ids;
    this.peers = this.nodes.filter((other) => other !== this.id);
    this.stored = first.body.stored; // what was durable when this process started
    this.now = first.now; // ms since this process started
    this.wall = first.wall; // ms since 1970; may jump either way
    // Each start counts from another number, or a late reply could meet the wrong call.
    this.#lastId = first.body.seed;
    this.#randomState = (first.body.seed % 2147483646) + 1;
  }

  // The handler gets { src, body }.
  on(type, handler) {
    this.#handlers.set(type, handler);
  }

  send(dest, type, fields = {}) {
    this.#print({ dest, body: { ...fields, type } });
  }

  // Sends once. The promise gets the first reply, which may be an error, or may never come.
  call(dest, type, fields = {}) {
    if ([...arguments].some((one) => typeof one === "function")) {
      throw new Error("call returns a promise: write node.call(dest, type, fields).then(onReply)");
    }
    const id = ++this.#lastId;
    this.send(dest, type, { ...fields, msg_id: id });
    return new Promise((resolve) => this.#calls.set(id, resolve));
  }

  reply(request, fields = {}) {
    this.send(request.src, request.body.type + "_ok", { ...fields, in_reply_to: request.body.msg_id });
  }

  fail(request, code, text = "") {
    this.send(request.src, "error", { in_reply_to: request.body.msg_id, code, text });
  }

  // Makes all fields of the object durable at once. Null removes one.
  store(values) {
    this.#print({ store: values });
  }

  // Shows the text in the picture of the run.
  note(text) {
    this.#print({ note: text });
  }

  after(ms, action) {
    this.#timers.push({ at: this.now + Math.max(ms, 1), action });
    this.#timers.sort((a, b) => a.at - b.at);
  }

  every(ms, action) {
    this.after(ms, action);
    this.after(ms, () => this.every(ms, action));
  }

  // Between 0 and 1, from the seed of the run (the generator of Park and Miller).
  random() {
    this.#randomState = (this.#randomState * 48271) % 2147483647;
    return this.#randomState / 2147483647;
  }

  async run() {
    await this.#done(1);
    for (let step; (step = readStep()); ) {
      this.now = step.now;
      this.wall = step.wall;
      while (this.#timers[0]?.at <= this.now) this.#timers.shift().action();
      if (step.body) this.#receive({ src: step.src, body: step.body });
      await this.#done(step.step);
    }
  }

  #receive(message) {
    const { type, in_reply_to: id } = message.body;
    if (id !== undefined) {
      this.#calls.get(id)?.(message);
      this.#calls.delete(id);
    } else if (this.#handlers.has(type)) {
      this.#handlers.get(type)(message);
    } else {
      throw new Error(`no handler for messages of type ${type}`);
    }
  }

  async #done(step) {
    await new Promise(setImmediate); // until every async handler has gone as far as it can
    this.#print({ done: step, wake: this.#timers[0]?.at });
    await new Promise((written) => process.stdout.write("\n" + this.#output, written));
    this.#output = "";
  }

  #print(line) {
    this.#output += JSON.stringify(line) + "\n";
  }
}

module.exports = { Node, ...codes };
