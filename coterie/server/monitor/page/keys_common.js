// What the parts of the key browser share: asking the node, and showing bytes as text.

import {element} from "./common.js";
import {address} from "./frame.js";

const TYPE_NAMES = {zset: "sorted set", vectorset: "vector set", "MBbloom--": "Bloom filter", "ReJSON-RL": "JSON"};
export const typeName = type => TYPE_NAMES[type] ?? type;

// The values of `parameters` are percent-encoded already, because keys need not be UTF-8. An error has the `status` of the answer, or 0.
export async function ask(what, parameters = {}, signal = null) {
  const url = address(`console/keys/${what}.json`);
  url.search = Object.entries(parameters).map(([name, value]) => `${name}=${value}`).join("&");
  let answer, text;
  try {
    answer = await fetch(url, {headers: {"X-Requested-With": "coterie"}, signal});
    text = await answer.text();
  } catch {
    throw Object.assign(new Error("The node does not answer."), {status: 0});
  }
  if (answer.ok) return JSON.parse(text);
  throw Object.assign(new Error(text.trim().slice(0, 600).replace(/^./, first => first.toUpperCase())), {status: answer.status});
}

// The escapes of the node's readable(). A backslash of the data is doubled, so no text can imitate one.
const ESCAPE = /(\\(?:x[0-9a-f]{2}|u\{[0-9a-f]+\}|[\\nrt])(?:\\x[0-9a-f]{2})*)/;

export const aside = text => element("span", {class: "aside"}, text);

// JSON has escapes of its own, so its backslashes and line ends are shown as they are.
export function escaped(text, {inLines = false, isJson = false} = {}) {
  return text.split(ESCAPE).flatMap((part, i) => {
    if (i % 2 === 0) return part ? [part] : [];
    if (isJson && (part === "\\\\" || part === "\\n")) return [part === "\\n" ? "\n" : "\\"];
    return [element("span", {class: "escape"}, part), ...(inLines && part === "\\n" ? ["\n"] : [])];
  });
}

// `text` and `more` are as the node sends them: the first bytes, and how many are left out.
export function bytesText({text, more}, options) {
  return element("code", {class: "bytes"}, ...(text ? escaped(text, options) : [aside("empty")]), ...(more ? [aside(` and ${more.toLocaleString("en")} more bytes`)] : []));
}

// What the user has typed, as a percent-encoded pattern of SCAN. It may have the escapes with which names are shown. A text without
// wildcards is looked for anywhere in the name.
export function encodedPattern(typed) {
  const encoded = text => [...new TextEncoder().encode(text)].map(byte => "%" + byte.toString(16).padStart(2, "0")).join("");
  let hasWildcards = false;
  const pattern = typed.replace(/\\x([0-9a-f]{2})|\\u\{([0-9a-f]{1,5}|10[0-9a-f]{4})\}|\\([^]?)|[^]/giu, (all, byte, code, plain) => {
    if (byte) return "%5c%" + byte;
    if (code) return "%5c" + encoded(String.fromCodePoint(parseInt(code, 16)));
    if (plain !== undefined) return "%5c" + encoded({n: "\n", r: "\r", t: "\t", "": "\\"}[plain] ?? plain);
    hasWildcards ||= "*?[".includes(all);
    return encoded(all);
  });
  return hasWildcards ? pattern : `*${pattern}*`;
}
