// Says in words which work is stuck. The cluster's page and the page of the work both put this into their verdicts.

import {counted, span} from "./common.js";

const NAMED_MAX = 3;
// Without seconds, or a screen reader would repeat the verdict with every answer.
const since = ms => (ms >= 120000 ? ` (${span(ms)})` : "");

// `work`: the data of work.json, or the field `work` of console.json. Returns a sentence for each way in which work is stuck.
export function stuckWork(work) {
  const {totals} = work;
  const sentence = (list, figure, [one, many], what, detail = () => "") => {
    const named = list.filter(item => item[figure] > 0).slice(0, NAMED_MAX), more = totals[figure] - named.length;
    const names = named.map(item => `“${item.name}”${item.db ? ` in database ${item.db}` : ""}${detail(item)}`).join(", ");
    return totals[figure] === 0 ? [] : [`${counted(totals[figure], one, many)} ${what}${names && `: ${names}${more > 0 ? ` and ${more.toLocaleString("en")} more` : ""}`}`];
  };
  return [
    ...sentence(work.services, "down_services", ["service has", "services have"], "no healthy instance"),
    ...sentence(work.schedules, "overdue_schedules", ["schedule is", "schedules are"], "overdue", item => since(item.late_ms)),
    ...sentence(work.queues, "unattended_queues", ["queue has", "queues have"], "old jobs and no worker", item => since(item.oldest_job_ms)),
    ...sentence(work.queues, "queues_with_dead_letters", ["queue has", "queues have"], counted(totals.dead, "dead letter")),
  ];
}
