// Uprights through the picture: where the pointer is, here or in a plot that shares its cursor, and
// the player's moment. What is later than that moment lies under a veil. Time runs to the right, so
// all messages that are under way then cross the upright: each is a dot there, on its arrow.
const cursor = { pointer: null, flights: [], told: null };
const secondsAt = (time) => (origin + time) / 1e9;

function drawCursors() {
  const layer = picture.querySelector(".cursors") || group(picture, "cursors");
  layer.replaceChildren();
  if (player.time !== null) {
    const left = Math.min(Math.max(x(player.time), frame.left), frame.width);
    make(layer, "rect", { class: "veil", x: left, y: frame.top - 8, width: frame.width - left, height: frame.height });
    drawUpright(group(layer, "moment"), player.time);
    drawFlights(layer, player.time);
  }
  if (cursor.pointer !== null) drawUpright(group(layer, "pointer"), cursor.pointer);
  moveStripCursor();
}

function drawUpright(layer, time) {
  if (time < view.from || time > view.to) return;
  const px = x(time);
  make(layer, "line", { class: "upright", x1: px, x2: px, y1: frame.top - 8, y2: frame.height });
  const text = exactTime(time);
  const width = textWidth(text, 11) + 10;
  const left = Math.min(Math.max(px - width / 2, 0), frame.width - width);
  make(layer, "rect", { class: "upright-ground", x: left, y: frame.top - 25, width, height: 17, rx: 4 });
  make(layer, "text", { class: "upright-text", x: left + width / 2, y: frame.top - 12.5, "text-anchor": "middle" }, text);
}

// Whoever draws an arrow says here where it goes.
function willFly(name, x1, y1, x2, y2, size) {
  if (x2 > x1) cursor.flights.push({ name, x1, y1, x2, y2, size });
}
function drawFlights(layer, time) {
  const px = x(time);
  for (const f of cursor.flights) {
    if (px < f.x1 || px >= f.x2 || px < frame.left || px > frame.width - frame.right) continue;
    const share = (px - f.x1) / (f.x2 - f.x1);
    make(layer, "circle", { class: "flight " + f.name, cx: px, cy: f.y1 + (f.y2 - f.y1) * share, r: f.size });
  }
}

function pointAt(time) {
  if (cursor.pointer === time) return;
  cursor.pointer = time;
  drawCursors();
}
// To whoever shares the cursor, in seconds as the axis shows them; null: there is none.
function tellCursor() {
  const time = player.playing ? player.time : cursor.pointer ?? player.time;
  if (time === cursor.told) return;
  cursor.told = time;
  if (handle.onCursor) handle.onCursor(time === null ? null : secondsAt(time));
}
// What another picture has told is not told back.
function followCursor(seconds) {
  cursor.told = seconds === null ? null : Math.round(seconds * 1e9) - origin;
  pointAt(cursor.told);
}
