// The right side of the key browser: one key, and its value page by page.

import {byId, bytes, counted, element, span} from "./common.js";
import {aside, ask, bytesText, escaped, typeName} from "./keys_common.js";

const UNITS = {hash: ["field"], set: ["member"], zset: ["member"], stream: ["entry", "entries"], "ReJSON-RL": ["member"]};
let request = null;  // the AbortController of the newest

function button(label, action) {
  const made = element("button", {type: "button"}, label);
  made.disabled = !action;
  made.onclick = action;
  return made;
}

export function closeKey() {
  request?.abort();
  byId("key").classList.add("unused");
  byId("key").replaceChildren(element("p", {class: "note"}, "Select a key to see its value."));
}

// `place`: {db, key, at, path, first, before, above}. `first` elements precede the page. `before` is the place of the previous page, and
// `above` that of the page from which a part of a document was opened.
export async function openKey(place, onClose) {
  request?.abort();
  const {signal} = (request = new AbortController());
  const {db, key, at = "", path = ""} = place, pane = byId("key"), go = next => () => openKey(next, onClose);
  const waiting = setTimeout(() => signal.aborted || pane.replaceChildren(element("p", {class: "note"}, "Reading the key …")), 400);
  pane.classList.remove("unused");
  let parts;
  try {
    const page = await ask("value", {db, key, at, path}, signal);
    parts = [heading(page, onClose), facts(page), ...pager(page, place, go), value(page, member => go({db, key, path: member, above: place}))];
  } catch (error) {
    parts = [element("p", {class: "note error", role: "alert"}, error.message), element("div", {class: "pages"}, button("Try again", go(place)), button("Close", onClose))];
  }
  clearTimeout(waiting);
  if (signal.aborted) return;
  const focused = pane.contains(document.activeElement) && document.activeElement.textContent;
  pane.replaceChildren(...parts);
  pane.scrollTop = 0;
  [...pane.querySelectorAll("button:enabled")].find(one => one.textContent === focused)?.focus();
}

function heading(page, onClose) {
  return element("div", {class: "top"}, element("p", {}, bytesText(page.name), " ", element("span", {class: "badge first"}, typeName(page.type))), button("Close", onClose));
}

const unitsOf = page => (page.text === null ? UNITS[page.type] ?? ["element"] : ["byte"]);

function facts(page) {
  const fact = (name, content) => element("div", {}, element("dt", {}, name), element("dd", {}, content));
  const refused = "no permission";
  return element("dl", {class: "facts"},
                 fact("Time to live", page.ttlMs === null ? refused : page.ttlMs < 0 ? "does not expire" : span(page.ttlMs)),
                 fact("Memory", page.bytes === null ? refused : bytes(page.bytes)),
                 ...(page.length === null ? [] : [fact("Length", counted(page.length, ...unitsOf(page)))]),
                 ...(page.path.text.startsWith("[") ? [fact("Path", bytesText({...page.path, text: "$" + page.path.text}, {isJson: true}))] : []));
}

function pager(page, place, go) {
  if (!page.next && !place.before && !place.above) return [];
  const first = place.first ?? 0, number = count => count.toLocaleString("en");
  return [element("div", {class: "pages"},
                  element("small", {}, page.shown ? `${number(first + 1)} to ${number(first + page.shown)} of ${counted(page.length, ...unitsOf(page))}` : "Nothing on this page"),
                  ...(place.above ? [button("Up", go(place.above))] : []),
                  button("Previous", place.before && go(place.before)),
                  button("Next", page.next ? go({...place, at: page.next, first: first + page.shown, before: place}) : null))];
}

function value(page, opener) {
  const isJson = page.type === "ReJSON-RL";
  if (page.text !== null) {
    return element("pre", {id: "value"}, element("code", {class: "bytes"}, ...(page.text ? escaped(page.text, {inLines: true, isJson}) : [aside("empty")])));
  }
  const content = (cell, column) => ("note" in cell ? aside(cell.note) : "path" in cell ? button(`Open ${bytes(cell.bytes)}`, opener(cell.path))
    : bytesText(cell, {isJson: isJson && column > 0}));
  return element("table", {id: "value"},
                 element("thead", {}, element("tr", {}, ...page.columns.map(name => element("th", {}, name)))),
                 element("tbody", {}, ...page.rows.map(row => element("tr", {}, ...row.map((cell, column) => element("td", {}, content(cell, column)))))));
}
