// What the programs of this folder share. Each has scenarios, and runs the one that its argument names; see ../framework.py.
const { setTimeout: pause } = require("node:timers/promises");

const address = (variable) => ({ host: "127.0.0.1", port: Number(process.env[variable]) });
exports.node = address("PORT");
exports.other = address("OTHER_PORT");
exports.all = [address("LEADER_PORT"), exports.node, exports.other];

exports.killLeader = () => process.kill(Number(process.env.LEADER_PID), "SIGKILL");
exports.range = (count) => [...Array(count).keys()];

exports.until = async (condition) => {
  const giveUp = Date.now() + 60_000;
  while (!(await condition())) {
    if (Date.now() > giveUp) throw new Error(`waited in vain for ${condition}`);
    await pause(20);
  }
};

exports.run = (scenarios) => {
  process.exitCode = 1; // of a scenario that never ends
  scenarios[process.argv[2]]().then(() => process.exit(0));
};
