// The story, and the plots over its time: they share one cursor. A click in a plot, or on a moment
// of the list, takes the diagram there.
let view = null;

function startStory() {
  for (const moment of document.querySelectorAll(".timed [data-at]")) moment.tabIndex = 0;
  const section = places.get("story")?.querySelector(".space-time");
  if (!section || root.classList.contains("veiled") || (view && view.section === section)) return;
  section.view ||= { section, diagram: window.spaceTime(section, {}) };
  view = section.view;
  view.diagram.onCursor = drawCursor;
  view.diagram.onState = () => remember("story", view.diagram.state());
  if (address.has("story")) view.diagram.restore(address.get("story"));
}

const timePlots = () => document.querySelectorAll(".plot[data-x0]");
const number = (svg, name) => Number(svg.dataset[name]);

function drawCursor(seconds) {
  for (const svg of timePlots()) {
    let line = svg.querySelector(".cursor");
    const share = (seconds - number(svg, "x0")) / (number(svg, "x1") - number(svg, "x0"));
    if (seconds === null || share < 0 || share > 1) {
      if (line) line.remove();
      continue;
    }
    if (!line) {
      line = document.createElementNS("http://www.w3.org/2000/svg", "path");
      line.setAttribute("class", "cursor");
      svg.append(line);
    }
    const x = number(svg, "left") + share * (number(svg, "right") - number(svg, "left"));
    line.setAttribute("d", `M${x.toFixed(1)} ${svg.dataset.top}V${svg.dataset.bottom}`);
  }
}

// The time under the pointer; null outside of the axes.
function secondsAt(e) {
  const svg = e.target instanceof Element ? e.target.closest(".plot[data-x0]") : null;
  if (!svg) return null;
  const box = svg.getBoundingClientRect();
  const x = ((e.clientX - box.left) * svg.viewBox.baseVal.width) / box.width;
  const share = (x - number(svg, "left")) / (number(svg, "right") - number(svg, "left"));
  return share < 0 || share > 1 ? null : number(svg, "x0") + share * (number(svg, "x1") - number(svg, "x0"));
}

function followCursor() {
  let inPlot = false;
  document.addEventListener("pointermove", (e) => {
    const seconds = secondsAt(e);
    if (!view || (seconds === null && !inPlot)) return;
    inPlot = seconds !== null;
    drawCursor(seconds);
    view.diagram.cursor(seconds);
  });
  document.addEventListener("keydown", (e) => {
    if (e.key === "Enter" && e.target.matches(".timed [data-at]")) e.target.click();
  });
  document.addEventListener("click", (e) => {
    const moment = e.target.closest("[data-at]");
    const seconds = moment ? Number(moment.dataset.at) : secondsAt(e);
    if (view && seconds !== null) view.diagram.go(seconds);
  });
}
