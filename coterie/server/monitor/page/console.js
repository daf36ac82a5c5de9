// The page of the cluster. It asks one node, which has gathered the readings of all.

import {describe} from "./cluster.js";
import {showCharts} from "./cluster_charts.js";
import {poll, showNode} from "./frame.js";
import {showEvents, showSlowCommands} from "./lists.js";
import {showPicture} from "./picture.js";
import {showGroups, showNodes} from "./tables.js";
import {showTasks} from "./tasks.js";
import {showTiles} from "./tiles.js";
import {showFindings} from "./verdict.js";

const PARTS = [showFindings, showTiles, showPicture, showTasks, showCharts, showNodes, showGroups, showEvents, showSlowCommands];
let latest = null;

function show(answer) {
  latest = describe(answer);
  showNode(answer.id, [answer.cluster && `cluster ${answer.cluster.slice(0, 8)}`, `version ${answer.state.version}`,
    answer.featureLevel && `feature level ${answer.featureLevel}`, answer.user && `logged in as ${answer.user}`].filter(Boolean));
  for (const part of PARTS) part(latest);
}

addEventListener("resize", () => latest && [showPicture, showCharts].forEach(part => part(latest)));
poll("console.json", show, 1000);
