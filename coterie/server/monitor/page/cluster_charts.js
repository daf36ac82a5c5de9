// The charts of the whole cluster.

import {Chart} from "./charts.js";
import {amount, byId, bytes, fill, microseconds} from "./common.js";

// `nodes`: how many of the `members` have contributed to a sample.
const COLUMNS = ["age", "reads", "writes", "errors", "readMedian", "readP99", "writeMedian", "writeP99", "sync", "lag", "data", "nodes", "members"];
const CHARTS = [
  {title: "Requests per second", format: amount, least: 2, series: [
    {column: "reads", name: "reads", look: "first"}, {column: "writes", name: "writes", look: "second"}, {column: "errors", name: "errors", look: "error dashed"}]},
  {title: "Latency of reads", format: microseconds, least: 100, series: [
    {column: "readP99", name: "p99", look: "first"}, {column: "readMedian", name: "median", look: "first dashed"}]},
  {title: "Latency of writes", format: microseconds, least: 100, series: [
    {column: "writeP99", name: "p99", look: "second"}, {column: "writeMedian", name: "median", look: "second dashed"}]},
  {title: "Replication lag", format: microseconds, least: 2e6, series: [{column: "lag", name: "of the slowest replica", look: "first"}]},
  {title: "Syncs of the log", format: microseconds, least: 100, series: [{column: "sync", name: "mean", look: "second"}]},
  {title: "Data", format: bytes, least: 2 ** 20, series: [{column: "data", name: "one copy", look: "first"}]},
];

let shown = null, pointedAge = null;
const charts = CHARTS.map(chart => new Chart(chart, age => {
  pointedAge = age;
  if (shown) showCharts(shown);
}));
byId("charts").append(...charts.map(chart => chart.figure));

// In ms: whole minutes that cover the samples.
export const periodOf = cluster => 60000 * Math.min(5, Math.max(1, Math.ceil((cluster.samples[0]?.[0] ?? 0) / 60000)));

export function showCharts(cluster) {
  shown = cluster;
  const period = periodOf(cluster);
  const samples = cluster.samples.map(row => Object.fromEntries(COLUMNS.map((name, i) => [name, row[i]]))).filter(sample => sample.age <= period);
  for (const sample of samples) sample.caveat = sample.nodes < sample.members ? `from ${sample.nodes} of ${sample.members} nodes` : "";
  const shading = samples.some(sample => sample.caveat) ? "; shaded where the readings of a node are missing" : "";
  fill(byId("period"), [(period === 60000 ? "in the last minute" : `in the last ${period / 60000} minutes`) + shading]);
  for (const chart of charts) chart.draw(samples, period, cluster.now, pointedAge);
}
