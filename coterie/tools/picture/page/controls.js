// Hands: buttons, keys, mouse and fingers.
const tip = part("tip");
const button = (name) => section.querySelector(`[data-act="${name}"]`);

function goHome() {
  const width = run.focus[1] - run.focus[0];
  if (width > 0) show(run.focus[0], run.focus[1]); else show(0, run.length);
}
// What is zoomed in to is the player's moment, if that is in sight.
function zoomHere(factor) {
  const there = player.time !== null && player.time >= view.from && player.time <= view.to;
  zoom(factor, there ? player.time : undefined);
}
const shown = (change) => () => { change(); drawNow(); };
const actions = {
  earlier: shown(() => move(-0.25)), later: shown(() => move(0.25)),
  closer: shown(() => zoomHere(0.5)), wider: shown(() => zoomHere(2)),
  all: shown(() => show(0, run.length)), home: shown(goHome),
  "fault-before": () => stepFault(-1), "fault-after": () => stepFault(1),
  "event-before": () => stepThrough(told, -1), "event-after": () => stepThrough(told, 1),
  close: () => { choose(null); picture.focus({ preventScroll: true }); },
  play, stop, "step-back": () => step(-1), "step-on": () => step(1),
  slower: () => changeSpeed(-1), faster: () => changeSpeed(1),
};
const keys = {
  ArrowLeft: "earlier", ArrowRight: "later", "+": "closer", "=": "closer", "-": "wider", 0: "all", v: "home",
  n: "event-after", p: "event-before", f: "fault-after", F: "fault-before",
  " ": "play", ",": "step-back", ".": "step-on", "[": "slower", "]": "faster",
};

function followButtons() {
  for (const one of section.querySelectorAll("[data-act]")) one.addEventListener("click", actions[one.dataset.act]);
  button("home").hidden = run.focus[0] <= 0 && run.focus[1] >= run.length;
  for (const one of section.querySelectorAll("[data-operation]")) {
    one.addEventListener("click", () => choose(byId.get("o" + one.dataset.operation), true));
  }
  const copy = part("copy");
  if (copy) copy.addEventListener("click", () => copyCommand(copy));
  part("events-box").addEventListener("toggle", listEvents);
}

function copyCommand(pressed) {
  const said = (text) => { pressed.textContent = text; };
  const chosen = () => {
    const range = document.createRange();
    range.selectNodeContents(part("command-text"));
    const selection = window.getSelection();
    selection.removeAllRanges();
    selection.addRange(range);
    said("Chosen: copy it");
  };
  if (!navigator.clipboard) return chosen();
  navigator.clipboard.writeText(part("command-text").textContent).then(() => said("Copied"), chosen);
}

// Keys work wherever the focus is in the diagram, but for those that a control there needs itself.
function followKeys() {
  section.addEventListener("keydown", (e) => {
    if (e.ctrlKey || e.metaKey || e.altKey || e.target.closest("select, summary")) return;
    const control = e.target.closest("button, input");
    if (control && (e.key === " " ? control.type !== "range" : e.key.startsWith("Arrow"))) return;
    if (e.key === "Escape" && choice.event) choose(null);
    else if (e.key === "Escape" && player.time !== null) stop();
    else if (Object.hasOwn(keys, e.key)) actions[keys[e.key]]();
    else return;
    e.preventDefault();
  });
}

// What lies under the pointer: an event, or a bundle of them.
function eventAt(target) {
  const element = target instanceof Element ? target.closest(".event") : null;
  if (!element) return null;
  if (element.dataset.event) return { event: byId.get(element.dataset.event) };
  return { bundle: element.dataset.bundle.split(" ").map((id) => byId.get(id)) };
}

function tellTip(e) {
  const found = dragging.on ? null : eventAt(e.target);
  tip.hidden = !found;
  if (!found) return;
  if (found.event) tip.textContent = describe(found.event);
  else {
    const counts = new Map();
    for (const m of found.bundle) counts.set(m.kind, (counts.get(m.kind) || 0) + 1);
    const [first] = found.bundle;
    tip.textContent = `${found.bundle.length} messages ${where(first)}:\n` +
      [...counts].map(([kind, n]) => `${n} ${kind || "messages"}`).join(", ") + "\nclick to zoom in";
  }
  const left = Math.min(e.clientX + 14, document.documentElement.clientWidth - tip.offsetWidth - 8);
  tip.style.left = Math.max(4, left) + "px";
  const below = e.clientY + 16;
  tip.style.top = (below + tip.offsetHeight < window.innerHeight ? below : e.clientY - tip.offsetHeight - 8) + "px";
}

function clicked(e) {
  const found = eventAt(e.target);
  if (!found) return choice.event ? choose(null) : undefined;
  if (found.event) return choose(isChosen(found.event) ? null : found.event);
  const from = Math.min(...found.bundle.map((m) => m.at));
  const to = Math.max(...found.bundle.map((m) => m.until));
  const width = Math.max((to - from) * 1.3, (view.to - view.from) / 20);
  show((from + to - width) / 2, (from + to + width) / 2);
  drawNow();
}

const dragging = { on: false, pointers: new Map(), moved: false };
function followPointer() {
  const offset = (e) => e.clientX - picture.getBoundingClientRect().left;
  picture.addEventListener("pointerdown", (e) => {
    if (e.button !== 0) return;
    dragging.pointers.set(e.pointerId, offset(e));
    if (dragging.pointers.size === 1) dragging.moved = false;
  });
  picture.addEventListener("pointermove", (e) => {
    const before = dragging.pointers.get(e.pointerId);
    if (before === undefined) {
      const time = timeAt(offset(e));
      pointAt(player.playing || time < view.from || time > view.to ? null : time);
      tellCursor();
      return tellTip(e);
    }
    const now = offset(e);
    if (!dragging.on && Math.abs(now - before) < 4) return;
    if (!dragging.on) {
      dragging.on = dragging.moved = true;
      tip.hidden = true;
      cursor.pointer = player.glide = null;
      picture.classList.add("dragging");
      picture.setPointerCapture(e.pointerId);
    }
    dragged(e.pointerId, before, now);
    dragging.pointers.set(e.pointerId, now);
    drawSoon();
  });
  const end = (e) => {
    dragging.pointers.delete(e.pointerId);
    if (dragging.pointers.size > 0) return;
    dragging.on = false;
    picture.classList.remove("dragging");
  };
  for (const name of ["pointerup", "pointercancel"]) picture.addEventListener(name, end);
  picture.addEventListener("pointerleave", () => {
    tip.hidden = true;
    pointAt(null);
    tellCursor();
  });
  picture.addEventListener("click", (e) => { if (!dragging.moved) clicked(e); });
  picture.addEventListener("dblclick", (e) => { zoom(0.4, timeAt(offset(e))); drawNow(); });
  picture.addEventListener("wheel", (e) => {
    if (e.ctrlKey || e.metaKey) zoom(Math.exp(Math.max(-60, Math.min(60, e.deltaY)) * 0.01), timeAt(offset(e)));
    else if (Math.abs(e.deltaX) > Math.abs(e.deltaY)) move(e.deltaX / plotWidth());
    else return;
    e.preventDefault();
    drawSoon();
  }, { passive: false });
}
// One finger moves; two keep the times under them.
function dragged(pointer, before, now) {
  const other = [...dragging.pointers].find(([id]) => id !== pointer);
  if (!other) return move(-(now - before) / plotWidth());
  const [fixed, was] = [timeAt(other[1]), Math.abs(before - other[1])];
  if (was > 10 && Math.abs(now - other[1]) > 10) zoom(was / Math.abs(now - other[1]), fixed);
}
