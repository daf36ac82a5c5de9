// The events of the cluster, and the slow commands of the node that serves the page.

import {named} from "./cluster.js";
import {byId, clock, dot, element, fill, microseconds} from "./common.js";
import {loginLink} from "./frame.js";

// What only a minority has noticed may say more about those nodes than about the cluster.
export function showEvents({events, nodes}) {
  const witnesses = ({seenBy}) => (seenBy.length > 0 && seenBy.length * 2 < nodes.length ? `seen by ${named("node", seenBy)}` : "");
  fill(byId("events"), events.map(event =>
    element("li", {}, element("time", {}, clock(event.at)), element("span", {}, dot(event.severity, event.text), " ", element("small", {}, witnesses(event))))));
}

export function showSlowCommands({id, slow, slowFrom, withArguments, user}) {
  const quoted = word => (/^[^\s"]+$/.test(word) ? word : `"${word.replaceAll('"', '\\"')}"`);
  fill(byId("slow-from"), [slowFrom < 0 ? "" : `executed by node ${id} in ${microseconds(slowFrom)} or more`]);
  fill(byId("slow"), slow.map(one => element("li", {},
    element("time", {}, clock(one.at)),
    element("code", {}, one.words.map(quoted).join(" ") + (one.more ? " …" : "")),
    element("b", {}, microseconds(one.us)),
    one.client ? element("small", {}, `from ${one.client} ${one.name}`) : "")));
  const note = slow.length === 0 ? [slowFrom < 0 ? "The slow log is switched off." : "There are none."]
    : withArguments ? [] : ["Arguments are shown only to users who may run SLOWLOG GET.", ...loginLink(user)];
  fill(byId("slow-note"), note);
  byId("slow-note").hidden = note.length === 0;
}
