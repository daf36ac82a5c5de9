// The run as single moments, to be stepped through: a message is one when it is sent and one when
// it arrives. What happens at the same time is one step. A moment is told in a sentence.
const moments = []; // { at, event, ends }, by time
{
  const begin = (event) => moments.push({ at: event.at, event, ends: false });
  const end = (event) => moments.push({ at: event.until, event, ends: true });
  for (const m of run.messages) {
    if (!m.copy) begin(m);
    if (m.fate !== "under_way") end(m);
  }
  for (const o of run.operations) {
    begin(o);
    if (!o.open) end(o);
  }
  for (const list of [run.conditions, run.cuts]) {
    for (const e of list) {
      begin(e);
      if (e.until < run.length) end(e);
    }
  }
  for (const s of run.standings) if (s.at > 0 && hasWords(s)) begin(s);
  for (const d of run.disk) if (d.fate === "failed" || d.fate === "lost") end(d);
  // A crash is told by the node's being down, its end by the start.
  const restarts = new Set(run.conditions.map((c) => c.lane + " " + c.until));
  for (const m of run.marks) {
    const told = m.kind === "crashed" || m.kind === "logged" || (m.kind === "started" && restarts.has(m.lane + " " + m.at));
    if (!told) begin(m);
  }
  moments.sort(inTimeOrder);
}

// Heartbeats that are gathered at the moment are passed over, and so are messages that are hidden.
function isStep({ event: e }) {
  return e.type !== "message" || (wanted(e) && !(e.routine && gathered.routine && !special(e)));
}
// How many moments lie before `time`, or at it.
function momentsUpTo(time) {
  let [low, high] = [0, moments.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if (moments[middle].at <= time) low = middle + 1; else high = middle;
  }
  return low;
}
// The time of the next step from `time`, or the one before; undefined: there is none.
function stepFrom(time, way) {
  let i = way > 0 ? momentsUpTo(time) : momentsUpTo(time - 0.5) - 1;
  while (moments[i] && !isStep(moments[i])) i += way;
  return moments[i] && moments[i].at;
}

// Who does what, and with whom: the last are joined when one node does the same with several.
function sentenceOf({ event: e, ends }) {
  if (e.type === "message") {
    const text = e.text || e.kind || "a message";
    const [from, to] = [lanes[e.from].name, lanes[e.to].name];
    if (!ends) return [`${from} sends ${text} to`, to];
    if (e.fate === "delivered") return [`${to} receives ${text}${e.copy ? " a second time" : ""} from`, from];
    return [`${text} from ${from} is ${e.fate === "lost" ? "lost" : "cut off"} on its way to`, to];
  }
  if (e.type === "operation") return [ends ? `${laneName(e.lane)}: ${operationText(e)}` : `${laneName(e.lane)} asks for ${e.call}`];
  if (e.type === "cut") return [(ends ? "healed: " : e.oneWay ? "one way cut: " : "cut: ") + e.text];
  if (e.type === "condition" && ends) return [`${laneName(e.lane)} ${e.kind === "paused" ? "goes on" : "is up again"}`];
  if (e.type === "condition") return [`${laneName(e.lane)} is ${headline(e)}`];
  return [`${laneName(e.lane)}: ${headline(e)}`];
}
const sentencesMost = 3;
function tellMoment(time) {
  const said = new Map();
  for (let i = momentsUpTo(time) - 1; i >= 0 && moments[i].at === time; --i) {
    if (!isStep(moments[i])) continue;
    const [what, whom] = sentenceOf(moments[i]);
    said.set(what, [...(whom ? [whom] : []), ...(said.get(what) || [])]);
  }
  const all = [...said].reverse().map(([what, whom]) => [what, whom.join(", ")].filter(Boolean).join(" "));
  const others = all.length > sentencesMost ? `; and ${countText(all.length - sentencesMost)} more` : "";
  return all.slice(0, sentencesMost).join("; ") + others;
}
