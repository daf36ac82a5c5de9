// The slider. The page opens with one run in its places; the others wait in templates, and hold
// only what differs from it.
const places = new Map([...document.querySelectorAll("main [data-part]")].map((place) => [place.dataset.part, place]));
const dial = byId("key");
const firstRun = dial ? Number(dial.getAttribute("value")) : 0;
const stopTexts = [...document.querySelectorAll("#dial [data-stop]")];
const runs = new Map([[firstRun, new Map([...places].map(([name, place]) => [name, [...place.childNodes]]))]]);
let shownRun = firstRun;

const partsIn = (content) => new Map([...content.children].map((part) => [part.dataset.part, [...document.importNode(part, true).childNodes]]));

function partsOfRun(i) {
  if (!runs.has(i)) {
    const { content } = document.querySelector(`template[data-run="${i}"]`);
    runs.set(i, new Map([...runs.get(firstRun), ...partsIn(content)]));
  }
  return runs.get(i);
}

const seenPlots = (place) => [...place.querySelectorAll(".plot")].filter((svg) => svg.getClientRects().length > 0);

function showRun(i) {
  if (!dial || i === shownRun) return;
  shownRun = i;
  // Where there are scenes the reader has chosen the story.
  showParts([...partsOfRun(i)].filter(([name]) => !sceneParts.includes(name)));
  tellStop();
}

function showParts(parts) {
  endTween();
  const pairs = [];
  keepHeight(places.get("lead"));
  for (const [name, nodes] of parts) {
    const place = places.get(name);
    if (!place) continue;  // where the first run has no story nobody's is shown
    if (place.firstChild === (nodes[0] || null)) continue;
    const before = seenPlots(place);
    place.replaceChildren(...nodes);
    const after = seenPlots(place);
    if (before.length === after.length) before.forEach((svg, j) => pairs.push([svg, after[j]]));
  }
  startTween(pairs);
  startStory();
  drawSketch();
}

// What stands below the first plot does not jump when another run has a line of text more.
function keepHeight(place) {
  const width = place.clientWidth;
  const kept = place.dataset.width === String(width) ? parseFloat(place.style.minHeight) : 0;
  place.dataset.width = width;
  place.style.minHeight = Math.max(kept, place.firstElementChild.offsetHeight) + "px";
}

// `between`: the value that is shown, if it is none of the stops.
function tellStop(between = null) {
  const { stop: text, told } = stopTexts[shownRun].dataset;
  dial.value = shownRun;
  dial.setAttribute("aria-valuetext", between ?? told);
  byId("dial").querySelector("output").textContent = between ?? told;
  stopTexts.forEach((stop, j) => stop.classList.toggle("shown", j === shownRun && !between));
  remember("at", shownRun === firstRun ? null : text);
}

function followDial() {
  if (!dial) return;
  dial.addEventListener("input", () => chooseStop(Number(dial.value)));
  stopTexts.forEach((stop, i) => stop.addEventListener("click", () => { chooseStop(i); dial.focus(); }));
  // Arrow keys are the slider's wherever they have no other meaning.
  document.addEventListener("keydown", (e) => {
    const way = { ArrowLeft: -1, ArrowRight: 1 }[e.key];
    if (!way || e.ctrlKey || e.metaKey || e.altKey || root.classList.contains("veiled")) return;
    if (e.target.closest("input, select, textarea, [tabindex='0']")) return;
    chooseStop(Math.min(stopTexts.length - 1, Math.max(0, shownRun + way)));
  });
  tellStop();
}

function restoreStop() {
  if (!dial) return;
  const i = stopTexts.findIndex((stop) => stop.dataset.stop === address.get("at"));
  showRun(i < 0 ? firstRun : i);
}
