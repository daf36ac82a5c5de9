// What all pages of the console use: making elements and tables, and writing numbers and times as people read them.

const DRAWN = new Set(["svg", "g", "path", "line", "rect", "circle", "text", "tspan", "title"]);

export const byId = id => document.getElementById(id);

// Strings among the children become text, never markup.
export function element(tag, attributes, ...children) {
  const made = DRAWN.has(tag) ? document.createElementNS("http://www.w3.org/2000/svg", tag) : document.createElement(tag);
  for (const [name, value] of Object.entries(attributes)) made.setAttribute(name, value);
  made.append(...children);
  return made;
}

// Leaves what has not changed alone, so that selected text stays selected, and a screen reader does not repeat it.
export function fill(parent, children) {
  children.forEach((child, i) => {
    const old = parent.childNodes[i], node = typeof child === "string" ? document.createTextNode(child) : child;
    if (!old) parent.append(node);
    else if (!old.isEqualNode(node)) old.replaceWith(node);
  });
  while (parent.childNodes.length > children.length) parent.lastChild.remove();
}

// Fills the body of a table whose head is in the page. A cell is a string, an element, or a list of those. On a phone the head is hidden, and
// the cells of a column whose heading has the class `labelled` repeat the heading.
export function fillTable(table, rows) {
  const headings = [...table.tHead.rows[0].cells];
  const cell = (content, i) => element("td", headings[i].classList.contains("labelled") ? {"data-label": headings[i].textContent} : {}, ...[content].flat());
  fill(table.tBodies[0], rows.map(cells => element("tr", {}, ...cells.map(cell))));
}

// A tone is "good", "warning", "error" or "info".
export const dot = (tone, text) => element("span", {class: "dot " + tone}, text);

// One entry of a <dl class="tiles">.
export const tile = (name, value, detail, tone = "") =>
  element("div", {class: tone}, element("dt", {}, name), element("dd", {}, element("b", {}, value), element("small", {}, detail)));

// `share` is from 0 to 1. The pages may have no style attributes, so the browser's own element draws the bar.
export const bar = (share, tone = "first") => element("progress", {class: tone, max: 1, value: Math.min(1, Math.max(0, share)).toFixed(3)});

const rounded = value => String(Number(value.toPrecision(3)));

// `units`: [size, name], in rising order.
function inUnits(value, units) {
  const [size, name] = units.findLast(([least]) => value >= least * 0.9995) ?? units[0];
  return (value / size >= 100 ? Math.round(value / size) : rounded(value / size)) + name;
}

export const amount = value => inUnits(value, [[1, ""], [1e3, "k"], [1e6, "M"], [1e9, "G"]]);
export const bytes = value => inUnits(value, [[1, " B"], [2 ** 10, " KiB"], [2 ** 20, " MiB"], [2 ** 30, " GiB"], [2 ** 40, " TiB"]]);
export const microseconds = value => (value === 0 ? "0" : inUnits(value, [[1, " µs"], [1e3, " ms"], [1e6, " s"]]));
export const counted = (count, one, many = one + "s") => `${count.toLocaleString("en")} ${count === 1 ? one : many}`;

export function span(ms) {
  const seconds = Math.max(0, Math.floor(ms / 1000));
  if (seconds < 120) return `${seconds} s`;
  if (seconds < 7200) return `${Math.floor(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.floor(seconds / 3600)} h` : `${Math.floor(seconds / 86400)} days`;
}

export function clock(ms) {
  const time = new Date(ms);
  const today = time.toDateString() === new Date().toDateString();
  return (today ? "" : time.toLocaleDateString("en", {month: "short", day: "numeric"}) + ", ") + time.toLocaleTimeString("en-GB");
}
