// Running backups, index builds, snapshots and moves, with their progress.

import {bar, byId, bytes, counted, element, fill, span} from "./common.js";
import {isStuck} from "./verdict.js";

const ROWS_MAX = 12;
const doneOf = (task, noun) => `${(task.total - task.left).toLocaleString("en")} of ${counted(task.total, noun)}`;

function moveDetail(task, {shards}) {
  const move = shards.moves.find(one => one.from === task.group && one.to === task.number);
  return doneOf(task, "slot") + (move?.error ? `. ${move.error}` : move && isStuck(move) ? `, stalled for ${span(move.stalled_ms)}` : "");
}

// For each kind: [name, detail].
const WORDS = {
  backup: task => [`Backup through node ${task.node}`, `${doneOf(task, "key")}, ${bytes(task.sent)} sent`],
  export: task => [`Export through node ${task.node}`, `${bytes(task.sent)} sent`],
  continuous: task => [`Continuous backup through node ${task.node}`, "follows the log"],
  index: task => [task.name === null ? "Building an index" : `Building the index ${task.name}`, doneOf(task, "key")],
  snapshot: (task, {shards}) => [`Snapshot ${shards ? `of group ${task.group} ` : ""}to node ${task.node}`, `${bytes(task.total - task.left)} of ${bytes(task.total)}`],
  move: (task, cluster) => [`Moving slots from group ${task.group} to group ${task.number}`, moveDetail(task, cluster)],
};

function row(task, cluster) {
  const [name, detail] = WORDS[task.kind](task, cluster), share = 1 - task.left / task.total;
  return element("li", {"data-kind": task.kind}, element("bdi", {}, name), element("small", {}, detail),
                 ...(task.total > 0 ? [bar(share), element("b", {}, `${Math.floor(100 * share)}%`)] : []));
}

export function showTasks(cluster) {
  const {tasks} = cluster;
  byId("running").hidden = tasks.length === 0;
  fill(byId("tasks-more"), [tasks.length > ROWS_MAX ? `the first ${ROWS_MAX} of ${tasks.length}` : ""]);
  fill(byId("tasks"), tasks.slice(0, ROWS_MAX).map(task => row(task, cluster)));
}
