// What surrounds every page of the console: the navigation bar, the verdict, and the polling. A page has the <header> and the #verdict of
// console.html, and a <main>. When no answer comes, the page says so and greys out what it has.

import {byId, clock, element, fill} from "./common.js";

const PAGES = [
  ["Cluster", "console"],
  ["Work", "console/work"],
  ["Keys", "console/keys"],
];
const POLL_MS = 2000, PATIENCE_MS = 3000;

// `path` has no leading slash, so that the address also holds behind a proxy that adds a prefix. It has no user and password: fetch() refuses those.
export function address(path) {
  const url = new URL("../" + path, import.meta.url);
  url.username = url.password = "";
  return url;
}

export const loginLink = user => (user ? [] : [" ", element("a", {href: address("console-login")}, "Log in")]);

let serving = null;  // the id of the node that has answered
let answeredAt = null;  // by this browser's clock

// `about`: short texts for the right side of the header.
export function showNode(id, about = []) {
  serving = id;
  byId("which").textContent = `node ${id}`;
  fill(byId("about"), about.flatMap(text => [" · ", element(text.length < 30 ? "span" : "bdi", {}, text)]).slice(1));
}

export function showVerdict(tone, headline, lines) {
  byId("verdict").className = tone;
  fill(byId("headline"), [headline]);
  fill(byId("findings"), lines.map(text => element("li", {}, text)));
  document.title = (tone === "warning" || tone === "error" ? "⚠ " : "") + (serving ? `Node ${serving} · Coterie` : "Coterie");
}

function showFailure(headline, advice) {
  document.body.classList.add("stale");
  showVerdict("error", headline, [...(answeredAt ? [`What is shown below is from ${clock(answeredAt)}, and may be wrong by now.`] : []), advice]);
}

// Returns whether to ask again. A refused login is not repeated: failed logins are limited by address.
async function ask(path, show) {
  const name = serving ? `Node ${serving}` : "The node";
  let answer, text;
  try {
    answer = await fetch(address(path), {signal: AbortSignal.timeout(PATIENCE_MS)});
    text = await answer.text();
    if (answer.ok) {
      answeredAt = Date.now();
      document.body.classList.remove("stale");
      document.querySelector("main").hidden = false;
      show(JSON.parse(text));
      return true;
    }
  } catch (error) {
    showFailure(text === undefined ? `${name} does not answer` : `This page cannot show the node's answer: ${error.message}`,
                "This page keeps trying. The other nodes may still be serving.");
    return true;
  }
  const refused = answer.status === 401 || answer.status === 403;
  showFailure(`${name} answers with status ${answer.status}: ${text.slice(0, 200).trim()}`, refused ? "Reload the page to log in again." : "This page keeps trying.");
  return !refused;
}

// Asks for `path` again and again, and gives each answer's JSON to `show`, which must call showVerdict(). `path` may be a function that
// returns it. A hidden tab asks nothing, and what it holds is old when it is shown again.
export async function poll(path, show, pauseMs = POLL_MS) {
  const again = () => poll(path, show, pauseMs);
  if (document.hidden) {
    document.body.classList.add("stale");
    showVerdict("info", "Paused while this tab is hidden", []);
    document.addEventListener("visibilitychange", again, {once: true});
  } else if (await ask(typeof path === "function" ? path() : path, show)) {
    setTimeout(again, pauseMs);
  }
}

document.querySelector("header nav").append(...PAGES.map(([name, path]) =>
  element("a", {href: address(path), ...(address(path).pathname === location.pathname && {"aria-current": "page"})}, name)));
