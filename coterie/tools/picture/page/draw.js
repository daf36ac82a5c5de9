// All is drawn anew whenever the view changes; what is not in view is not there.
let drawAsked = false;
function drawSoon() {
  if (drawAsked) return;
  drawAsked = true;
  requestAnimationFrame(() => { drawAsked = false; drawNow(); });
}

function drawNow() {
  layOut();
  picture.replaceChildren();
  cursor.flights = [];
  picture.classList.toggle("choosing", Boolean(choice.past));
  definitions(picture);
  drawAxis(picture);
  const plot = make(picture, "g", { "clip-path": filledWith("plot") });
  const places = new Places();
  const cutTexts = placeCutTexts(places);
  const notes = placeNotes(places);
  reserveLanes(places);
  drawBands(plot);
  drawCuts(plot);
  drawTrips(plot);
  drawClocks(plot);
  drawStandings(plot);
  drawConditions(plot);
  const disk = drawDisk(plot);
  const messages = drawMessages(plot, places);
  drawStandingTexts(plot);
  drawCutTexts(plot, cutTexts);
  const commits = drawCommits(plot);
  const operations = drawOperations(plot);
  const marks = drawMarks(plot, notes);
  drawPast(plot);
  drawNames(picture);
  drawFold();
  tellNotice({ messages, disk, commits, operations, marks });
  const resolution = (view.to - view.from) / 100;
  part("range").textContent = `${timeText(view.from, resolution)} \u2013 ${timeText(view.to, resolution)} of ${run.time}` +
    (frame.narrow ? "" : ` (${lengthText(view.to - view.from)})`);
  drawOverview();
  drawCursors();
  listEvents();
  tellPlayer();
  tellCursor();
  tellState();
}

function tellNotice({ messages, disk, commits, operations, marks }) {
  const said = [];
  if (messages.bundled > 0) {
    said.push(`${countText(messages.all)} messages in view: ${countText(messages.bundled)} ${messages.routine ? "routine ones " : ""}are gathered into ${countText(messages.bundles)} arrows with their number`);
  }
  if (disk.drawn < disk.all) said.push(`${countText(disk.drawn)} of ${countText(disk.all)} disk operations are drawn`);
  if (commits.drawn < commits.all) said.push("commit indexes are not drawn");
  if (operations.heat) said.push(`${countText(operations.all)} operations are drawn as strips`);
  if (marks.drawn < marks.all) said.push("plain log lines are not drawn");
  part("notice").textContent = said.length > 0 ? said.join("; ") + ". Zoom in to see each."
    : run.nodes.length > 0 ? "Nothing in this range is hidden. Click an event to see its causal past: what could have influenced it."
    : "Nothing in this range is hidden. Click an operation to see which others returned before it was called.";
}

function drawFold() {
  let button = part("fold");
  const hidden = lanes.length - run.nodes.length - clientsAtFirst;
  if (hidden <= 2) return;
  if (!button) {
    button = document.createElement("button");
    button.type = "button";
    button.className = "fold";
    button.addEventListener("click", () => { folding.open = !folding.open; drawNow(); });
    picture.after(button);
  }
  button.textContent = folding.open ? "Fewer clients" : `Show ${hidden} more clients`;
}
