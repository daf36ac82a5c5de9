// While the curves are veiled the reader may draw the one that he expects. It stays beside what was
// measured, as long as the run is shown that he was asked about. A sketch is a height at each of
// some places along the axis, between 0 and 63; null: nothing is drawn there.
const sketchPlaces = 40;
const letters = "0123456789abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_";
const canvas = document.querySelector(".view[data-sketch]");
let sketch = new Array(sketchPlaces + 1).fill(null);

// Between the axes, in the picture's own pixels: where the lines of its grid are.
function areaOf(svg) {
  const ends = [...svg.querySelectorAll(".p-grid, .p-base")].map((line) => line.getAttribute("d").match(numbers).map(Number));
  const [xs, ys] = [ends.flatMap(([x1, , x2]) => [x1, x2]), ends.flatMap(([, y1, , y2]) => [y1, y2])];
  const base = svg.querySelector(".p-base").getAttribute("d").match(numbers).map(Number);
  return { left: Math.min(...xs), right: Math.max(...xs), top: Math.min(...ys), bottom: base[1] };
}

function sketchPath(svg) {
  const { left, right, top, bottom } = areaOf(svg);
  let d = "";
  let before = null;
  sketch.forEach((y, i) => {
    if (y === null) return;
    const point = [left + ((right - left) * i) / sketchPlaces, bottom - ((bottom - top) * y) / 63];
    // Through the middles, so that a hand's corners are round.
    d += before ? `Q${before.join(" ")} ${(before[0] + point[0]) / 2} ${(before[1] + point[1]) / 2}` : `M${point.join(" ")}`;
    before = point;
  });
  return before ? `${d}L${before.join(" ")}` : "";
}

function drawSketch() {
  if (!canvas) return;
  for (const path of canvas.querySelectorAll(".sketch")) path.remove();
  const drawn = sketch.some((y) => y !== null) && shownRun === firstRun && !ownShown();
  canvas.classList.toggle("sketched", drawn);
  if (!drawn) return;
  for (const svg of canvas.querySelectorAll(".plot")) {
    const path = document.createElementNS("http://www.w3.org/2000/svg", "path");
    path.setAttribute("class", "sketch");
    path.setAttribute("d", sketchPath(svg));
    svg.append(path);
  }
}

function clearSketch() {
  sketch.fill(null);
  remember("sketch", null);
  drawSketch();
}

function sketchAt(svg, e) {
  const box = svg.getBoundingClientRect();
  const scale = svg.viewBox.baseVal.width / box.width;
  const area = areaOf(svg);
  const share = (value, from, to) => Math.min(1, Math.max(0, (value - from) / (to - from)));
  return {
    place: Math.round(share((e.clientX - box.left) * scale, area.left, area.right) * sketchPlaces),
    y: Math.round(share((e.clientY - box.top) * scale, area.bottom, area.top) * 63),
  };
}

function followSketch() {
  if (!canvas) return;
  let last = null;
  canvas.addEventListener("pointerdown", (e) => {
    const svg = e.target.closest(".plot");
    if (!svg || e.button !== 0 || !root.classList.contains("veiled")) return;
    last = sketchAt(svg, e);
    svg.setPointerCapture(e.pointerId);
  });
  canvas.addEventListener("pointermove", (e) => {
    if (!last) return;
    const now = sketchAt(e.target.closest(".plot"), e);
    const way = Math.sign(now.place - last.place);
    for (let i = last.place; i !== now.place + way; i += way) {
      const share = way === 0 ? 1 : (i - last.place) / (now.place - last.place);
      sketch[i] = Math.round(last.y + (now.y - last.y) * share);
      if (way === 0) break;
    }
    last = now;
    drawSketch();
  });
  for (const name of ["pointerup", "pointercancel"]) {
    canvas.addEventListener(name, () => {
      if (!last) return;
      last = null;
      remember("sketch", sketch.map((y) => (y === null ? "." : letters[y])).join("").replace(/\.+$/, ""));
      nameButton();
    });
  }
}

function restoreSketch() {
  const text = address.get("sketch") || "";
  sketch = sketch.map((_, i) => (letters.includes(text[i]) && text[i] ? letters.indexOf(text[i]) : null));
  drawSketch();
}
