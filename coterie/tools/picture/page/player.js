// The player: goes through the run from event to event, or as a film. Off, all of the picture is
// shown. What is in view takes about the same time to watch, whether it is a millisecond or an hour:
// whoever wants to see something slowly zooms in to it.
const player = { time: null, playing: false, speed: 1, at: 0, waited: 0, glide: null, frame: 0 };
const speeds = [0.1, 0.25, 0.5, 1, 2, 4, 10];
const crossingSeconds = 20; // for what is in view
const stepSeconds = 1.2;
const glideMs = 450;
// Who asked for less motion gets steps.
const calm = window.matchMedia("(prefers-reduced-motion: reduce)");

// Nanoseconds of the run in a second: a round number, times the speed.
function pace() {
  const most = (view.to - view.from) / crossingSeconds * 1.2;
  const power = 10 ** Math.floor(Math.log10(most));
  return [5, 4, 2.5, 2, 1].find((times) => times * power <= most) * power * player.speed;
}
function paceText() {
  const seconds = (value) => +value.toPrecision(2) + "\u00a0s";
  if (calm.matches) return "an event takes " + seconds(stepSeconds / player.speed);
  const units = [[1, "1 ns"], [1e3, "1 \u00b5s"], [1e6, "1 ms"], [1e9, "1 s"], [6e10, "1 min"], [3.6e12, "1 h"]];
  const [unit, name] = units.find(([length]) => length / pace() >= 0.1) || units[units.length - 1];
  return `${name} ${frame.narrow ? "" : "of the run "}takes ${seconds(unit / pace())}`;
}

function tellPlayer() {
  const on = player.time !== null;
  part("play").textContent = player.playing ? "\u275a\u275a Pause" : "\u25b6\ufe0e Play";
  button("stop").classList.toggle("away", !on);
  part("dock").classList.toggle("used", on || choice.event !== null);
  part("pace").textContent = paceText();
  const scrubber = part("scrubber");
  const time = on ? player.time : view.from;
  scrubber.value = (time / run.length) * scrubber.max;
  // Read aloud where it stands, not while it runs.
  part("now").setAttribute("aria-live", player.playing ? "off" : "polite");
  if (!player.playing) scrubber.setAttribute("aria-valuetext", exactTime(time));
  tellNow();
}
function tellNow() {
  const now = part("now");
  // What is said of a chosen event is enough.
  now.hidden = player.time === null && choice.event !== null;
  if (player.time === null) {
    now.textContent = frame.narrow ? "Play the run or step through it." : "Play the run or step through it. Later events are dimmed.";
    return;
  }
  const last = stepFrom(player.time + 1, -1);
  const text = last === undefined ? "nothing has happened yet" : tellMoment(last);
  const time = document.createElement("b");
  time.textContent = exactTime(last === undefined ? player.time : last);
  if (now.textContent !== time.textContent + " " + text) now.replaceChildren(time, " " + text);
}

// To a moment, and the picture with it. What was chosen is let go: one thing is looked at at a time.
function seek(time) {
  player.time = Math.min(Math.max(Math.round(time), 0), run.length);
  player.glide = null;
  const width = view.to - view.from;
  const edge = width * 0.02;
  const seen = player.time >= view.from + (view.from > 0 ? edge : 0) && player.time <= view.to - (view.to < run.length ? edge : 0);
  if (!seen) show(player.time - width * 0.4, player.time + width * 0.6);
  if (choice.event) return choose(null);
  if (seen) drawMoment(); else drawNow();
}
function drawMoment() {
  drawCursors();
  tellPlayer();
  tellCursor();
  tellState();
}

function step(way) {
  player.playing = false;
  const from = player.time ?? (choice.event ? choice.event.at : way > 0 ? view.from - 1 : view.to + 1);
  seek(stepFrom(from, way) ?? (way > 0 ? run.length : 0));
}
// Off, the fault is chosen and told; on, it is where the player goes.
function stepFault(way) {
  if (player.time === null) return stepThrough(faults, way);
  const next = way > 0 ? faults.find((e) => e.at > player.time) : faults.findLast((e) => e.at < player.time);
  if (next) seek(next.at);
}

function play() {
  if (player.playing) return pause();
  const start = player.time ?? (choice.event ? choice.event.at : view.from);
  player.playing = true;
  player.at = performance.now();
  player.waited = 0;
  cursor.pointer = null;
  seek(start >= run.length ? 0 : start);
  cancelAnimationFrame(player.frame);
  player.frame = requestAnimationFrame(tick);
}
function pause() {
  player.playing = false;
  player.glide = null;
  drawMoment();
}
function stop() {
  player.playing = false;
  player.time = player.glide = null;
  picture.focus({ preventScroll: true });
  drawMoment();
}
function changeSpeed(way) {
  const i = speeds.indexOf(player.speed) + way;
  if (speeds[i]) player.speed = speeds[i];
  part("speed").value = player.speed;
  tellPlayer();
}

function tick(now) {
  if (!player.playing || !section.isConnected) return;
  // A page that was hidden goes on where it was.
  const passed = Math.min(Math.max(now - player.at, 0), 100) / 1000;
  player.at = now;
  if (calm.matches) stepCalmly(passed);
  else if (player.glide) glide(now);
  else advance(passed);
  if (player.playing) player.frame = requestAnimationFrame(tick);
}
function advance(passed) {
  const before = player.time;
  player.time = Math.min(before + passed * pace(), run.length);
  if (player.time >= run.length) return pause();
  // The picture stands still until the moment is near its edge: what moves all the time is not read.
  const inside = before >= view.from && before <= view.to;
  if (inside && view.to < run.length && x(player.time) > frame.left + plotWidth() * 0.88)
    player.glide = { from: view.from, by: player.time - view.from - (view.to - view.from) * 0.12, since: null };
  drawMoment();
}
function glide(now) {
  const way = player.glide;
  way.since ??= now;
  const share = Math.min((now - way.since) / glideMs, 1);
  const from = way.from + way.by * share * share * (3 - 2 * share);
  show(from, from + view.to - view.from);
  if (share === 1) player.glide = null;
  drawNow();
}
function stepCalmly(passed) {
  player.waited += passed;
  if (player.waited < stepSeconds / player.speed) return;
  player.waited = 0;
  const next = stepFrom(player.time, 1);
  seek(next ?? run.length);
  if (next === undefined) pause();
}

function followPlayer() {
  const speed = part("speed");
  for (const value of speeds) speed.append(new Option(value + "x", value, value === 1, value === 1));
  speed.addEventListener("change", () => { player.speed = +speed.value; tellPlayer(); });
  const scrubber = part("scrubber");
  scrubber.addEventListener("input", () => seek((scrubber.value / scrubber.max) * run.length));
  calm.addEventListener("change", tellPlayer);
  for (const name of ["fault-before", "fault-after"]) button(name).hidden = faults.length === 0;
}
