// Works out from the answer of /console.json in what condition the nodes, the links and the groups are. It touches no element.
//
// A member has a `state` only while it answers the node that serves the page. All else that is known of a node comes from the others' links to it.

export const isFounded = group => group.members.length > 0;
export const isBehind = node => node.lag !== null && node.lag.ms >= 3000;

// What `from` says of its link to the node `id`. Undefined: it says nothing.
function linkEnd(from, id) {
  const end = from.state?.links.find(([peer]) => peer === id);
  return end && {sends: end[1] === 1, hears: end[2] === 1, slow: end[3] === 1, roundTrip: end[4]};
}

// Whether messages pass over the direct link. null: that is not known.
function passes(sender, receiver) {
  if (sender?.sends === false || receiver?.hears === false) return false;
  return receiver ? true : null;
}

// Its kind is "up", "slow", "one-way" (only from `from` to `to`), "cut", "down" (nobody reaches one of its nodes) or "unknown".
function link(one, other) {
  const here = linkEnd(one, other.id), there = linkEnd(other, one.id);
  const forth = passes(here, there), back = passes(there, here);
  const kind = !here && !there ? "unknown"
    : !one.reachable || !other.reachable ? "down"
      : forth !== false && back !== false ? (here?.slow || there?.slow ? "slow" : "up")
        : forth || back ? "one-way" : "cut";
  const [from, to] = kind === "one-way" && back ? [other, one] : [one, other];
  return {from: from.id, to: to.id, kind, roundTrip: Math.max(here?.roundTrip ?? 0, there?.roundTrip ?? 0)};
}

// [tone, words]
function condition(node, ends) {
  if (!node.reachable) return ["error", ends.some(end => end.sends) ? "silent" : "unreachable"];
  if (node.diverged) return ["error", "diverged"];
  if (node.state?.notReady) return ["error", "not ready"];
  if (node.state?.diskFull) return ["error", "disk full"];
  if (node.draining) return ["warning", "drained"];
  if (isBehind(node)) return ["warning", "behind"];
  if (!node.state) return ["info", "no readings"];
  return ["good", "up"];
}

function describeNode(member, answer, dataGroups) {
  const ends = answer.members.map(other => linkEnd(other, member.id)).filter(Boolean);
  const past = answer.loads.find(([id]) => id === member.id)?.[1] ?? [];
  const load = past.map(([age, requests, cores, resident]) => ({age, requests, cores, resident}));
  const node = {
    ...member,
    reachable: member.state !== null || ends.some(end => end.sends && end.hears),
    slow: ends.length > 0 && ends.filter(end => end.slow).length * 2 > ends.length,
    groups: dataGroups.filter(group => group.members.includes(member.id) || group.leader === member.id),
    load: load.reverse(),  // the oldest first
  };
  node.loadNow = member.state !== null && node.load.at(-1)?.age === 0 ? node.load.at(-1) : null;
  [node.tone, node.condition] = condition(node, ends);
  return node;
}

// The answer with more fields. `data` is the state of a node that knows the cluster's figures: a witness has none, and one that is not ready may be behind.
export function describe(answer) {
  const dataGroups = (answer.shards?.groups ?? []).filter(group => group.id > 1 && isFounded(group));
  const nodes = answer.members.map(member => describeNode(member, answer, dataGroups));
  const voters = nodes.filter(node => node.votes);
  const reached = voters.filter(node => node.reachable).length, majority = Math.floor(voters.length / 2) + 1;
  const knowing = nodes.filter(node => node.state && !node.witness && !node.state.notReady);
  return {
    ...answer,
    nodes,
    dataGroups,
    lostGroups: dataGroups.filter(group => group.leader === null),
    links: nodes.flatMap((one, i) => nodes.slice(i + 1).map(other => link(one, other))),
    voters: {all: voters.length, reached, majority},
    isCutOff: voters.length > 0 && reached < majority,
    data: (knowing.find(node => node.id === answer.id) ?? knowing.find(node => node.id === answer.leader) ?? knowing[0] ?? answer).state,
  };
}

export const isStandbyBehind = ({lag}) => lag === null || lag > 60000;  // as in `coterie doctor`

// "node 2", "nodes 2, 3 and 5", "nodes 1, 2, 3, 4, 5, 6 and 9 more"
export function named(noun, ids) {
  if (ids.length === 1) return `${noun} ${ids[0]}`;
  const shown = ids.length > 7 ? [...ids.slice(0, 6), `${ids.length - 6} more`] : ids;
  return `${noun}s ${shown.slice(0, -1).join(", ")} and ${shown.at(-1)}`;
}
