// What is said below the picture: which messages there are, and what the signs mean - those that occur.
const kindCounts = new Map();
for (const m of run.messages) kindCounts.set(m.kind, (kindCounts.get(m.kind) || 0) + 1);
const kinds = [...kindCounts.keys()].sort((a, b) => kindCounts.get(b) - kindCounts.get(a));
// Whoever starts the diagram may have routine messages hidden at first.
const hiddenFirst = options.routine === "hidden" ? kinds.filter((kind) => run.messages.every((m) => m.kind !== kind || m.routine)) : [];

function offerKinds() {
  part("kinds-box").hidden = kinds.length === 0;
  for (const kind of kinds) {
    const label = document.createElement("label");
    const box = document.createElement("input");
    box.type = "checkbox";
    box.addEventListener("change", () => {
      if (box.checked) hiddenKinds.delete(kind); else hiddenKinds.add(kind);
      drawNow();
    });
    label.append(box, ` ${kind || "message"} (${countText(kindCounts.get(kind))})`);
    part("kinds").append(label);
  }
}
function tellKinds() {
  [...part("kinds").querySelectorAll("input")].forEach((box, i) => { box.checked = !hiddenKinds.has(kinds[i]); });
}

function drawLegend() {
  const some = (list) => list.length > 0;
  const entry = (occurs, text, draw) => {
    if (!occurs) return;
    const item = document.createElement("li");
    const svg = document.createElementNS("http://www.w3.org/2000/svg", "svg");
    svg.setAttribute("viewBox", "0 0 44 22");
    svg.setAttribute("aria-hidden", "true");
    draw(svg);
    item.append(svg, text);
    part("legend").append(item);
  };
  const sample = (name, d, cross, ring) => (svg) => {
    const one = make(svg, "g", { class: "message " + name });
    make(one, "path", { class: "arrow", d });
    if (ring) make(one, "circle", { class: "cross-ring", cx: 30, cy: 15, r: 6 });
    if (cross) drawCross(one, 30, 15, 4);
    if (name === "copy") make(one, "path", { class: "head", d: headAt(4, 4, 40, 18) + headAt(4, 4, 40, 18, 5) });
  };
  const box = (name, fill) => (svg) => {
    make(svg, "rect", { class: name, x: 2, y: 4, width: 40, height: 14 });
    if (fill) make(svg, "rect", { fill, x: 2, y: 4, width: 40, height: 14 });
  };
  const sign = (kind) => (svg) => make(svg, "path", { class: "mark " + kind, d: markPaths[kind], transform: "translate(22 11)" });
  const bar = (name) => (svg) => make(make(svg, "g", { class: "operation " + name }), "rect", { x: 2, y: 3, width: 40, height: 16, rx: 2.5 });
  const signs = new Set(run.marks.map((m) => m.kind));
  const fates = new Set(run.messages.map((m) => m.fate));
  const roles = new Set(run.standings.map((s) => s.role));
  const gaps = new Set(run.conditions.map((c) => c.kind));
  const outcomes = new Set(run.operations.map((o) => o.outcome));
  entry(roles.has("leader"), "leads; each term has a colour", box("standing leader t0"));
  entry(roles.has("follower"), "follows in that term", box("standing follower t0"));
  entry(roles.has("candidate"), "stands for election", box("standing candidate t0", filledWith("stripes")));
  entry(gaps.has("down"), "down", (svg) => make(svg, "line", { class: "down", x1: 2, x2: 42, y1: 11, y2: 11 }));
  entry(gaps.has("paused"), "paused", box("pause-edge", filledWith("hatch")));
  entry(some(run.cuts), "links between these lanes are cut", box("cut-ground", filledWith("cut-hatch")));
  entry(some(run.messages), "message", sample("", "M4 4L40 18" + headAt(4, 4, 40, 18)));
  entry(fates.has("lost"), "lost on the way", sample("lost", "M4 4L30 15", true));
  entry(fates.has("cut"), "cut off with its connection", sample("cut", "M4 4L30 15", true, true));
  entry(run.messages.some((m) => m.copy), "a second copy", sample("copy", "M4 4L40 18"));
  entry(some(run.disk), "disk: pending, then durable", (svg) => { make(svg, "line", { class: "disk lasting", x1: 4, x2: 36, y1: 11, y2: 11 }); make(svg, "line", { class: "disk-tick lasting", x1: 36, x2: 36, y1: 6, y2: 16 }); });
  entry(signs.has("started"), "started", sign("started"));
  entry(signs.has("crashed"), "crashed", sign("crashed"));
  entry(signs.has("wiped"), "disk wiped", sign("wiped"));
  entry(signs.has("clock_stepped") || clocksDiffer, "wall clock stepped; the lower ticks are the node's own clock", sign("clock_stepped"));
  entry(signs.has("warning"), "warning in its log", sign("warning"));
  entry(signs.has("note"), "a remark", sign("note"));
  entry(some(run.commits), "commit index reached", (svg) => make(svg, "path", { class: "commit", d: "M19 8h6l-3 5z" }));
  entry(some(run.operations), "operation of a client", bar("ok"));
  entry(outcomes.has("failed"), "not done", bar("failed"));
  entry(outcomes.has("unknown"), "outcome not known: open to the end", (svg) => { bar("unknown")(svg); make(svg, "line", { class: "open-end", x1: 2, x2: 44, y1: 21, y2: 21 }); });
  entry(some(accusedOperations), "violated", bar("accused"));
  entry(true, "causal past of the chosen event", (svg) => { make(svg, "line", { class: "past-line", x1: 2, x2: 34, y1: 11, y2: 11 }); make(svg, "circle", { class: "past-end", cx: 34, cy: 11, r: 4 }); });
}
