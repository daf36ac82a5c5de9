// First the guess, then the answers: the reader's stands beside the others, on one line with them
// where all are numbers of one unit.
const form = byId("guess");
const questions = form ? [...form.querySelectorAll(".question")] : [];
const fieldsOf = (question) => [...question.querySelectorAll("input")];

function guessOf(question) {
  const fields = fieldsOf(question);
  if (fields[0].type !== "radio") return fields[0].value.trim();
  const chosen = fields.find((field) => field.checked);
  return chosen ? chosen.value : "";
}

function setGuess(question, guess) {
  for (const field of fieldsOf(question)) {
    if (field.type === "radio") field.checked = field.value === guess;
    else field.value = guess;
  }
}

// In the smallest of their kind, so that 2 s can stand beside 1,800 ms.
const sizes = { ns: ["time", 1], us: ["time", 1e3], "\u00b5s": ["time", 1e3], ms: ["time", 1e6], s: ["time", 1e9], min: ["time", 6e10], h: ["time", 3.6e12] };

// "about 1,200 ms" -> a number and its kind; null where it is not one number with one unit.
function quantity(text, unit) {
  const found = /^[^\d.+\u2212-]*([+\u2212-]?[\d,]*\.?\d+(?:e[+-]?\d+)?)\s*(.*)$/i.exec(text.replace(/\u00a0/g, " "));
  if (!found) return null;
  // A comma before one or two digits is how half of the world writes a decimal point.
  const digits = found[1].replace("\u2212", "-").replace(/^([+-]?\d+),(\d{1,2})$/, "$1.$2").replace(/,/g, "");
  const own = found[2].trim() || unit;
  const [kind, size] = sizes[own] || [own, 1];
  return { kind, value: Number(digits) * size };
}

// Dots on one line, a line to each voice. Where they are far apart the line is logarithmic.
function drawLines(question) {
  const list = question.querySelector("dl.told");
  const voices = [...list.querySelectorAll("div:not([hidden])")];
  list.classList.remove("lined");
  for (const line of question.querySelectorAll(".line")) line.remove();
  const values = voices.map((voice) => quantity(voice.querySelector("dd").textContent, question.dataset.unit));
  if (values.length < 2 || values.some((one) => !one || one.kind !== values[0].kind || !Number.isFinite(one.value))) return;
  const all = values.map((one) => one.value);
  const apart = Math.min(...all) > 0 && Math.max(...all) / Math.min(...all) > 30;
  const scaled = apart ? all.map(Math.log) : all;
  let [low, high] = [Math.min(...scaled), Math.max(...scaled)];
  // What is nearly the same stands nearly in the same place. Of a share near 100 % the rest is what counts.
  const size = Math.max(...all.map((value) => Math.abs(values[0].kind === "%" && high <= 100 ? Math.min(value, 100 - value) : value)));
  const room = apart ? 0 : (size - (high - low)) / 2;
  if (room > 0) [low, high] = [low - room, high + room];
  list.classList.add("lined");
  voices.forEach((voice, i) => {
    const line = document.createElement("span");
    const dot = document.createElement("i");
    line.className = "line";
    dot.style.left = (high > low ? ((scaled[i] - low) / (high - low)) * 100 : 50) + "%";
    line.append(dot);
    voice.querySelector("dt").after(line);
  });
}

function tellGuess(question) {
  const guess = guessOf(question);
  const number = question.querySelector(".ask");
  if (number) {
    const you = question.querySelector("dl .you");
    const unit = question.dataset.unit;
    you.hidden = guess === "";
    you.querySelector("dd").textContent = /\d$/.test(guess) && unit ? `${guess}\u00a0${unit}` : guess;
    drawLines(question);
  }
  for (const choice of question.querySelectorAll(".choice")) {
    const chosen = choice.querySelector("input").checked;
    choice.classList.toggle("chosen", chosen);
    choice.querySelector(".you").hidden = !chosen;
  }
}

function nameButton() {
  const any = questions.some((question) => guessOf(question) !== "") || sketch.some((y) => y !== null);
  byId("show").textContent = any ? "Compare" : "Just show me";
  byId("show").classList.toggle("ready", any);
}

// What is not to be seen yet is not read aloud either.
function veil(on) {
  root.classList.toggle("veiled", on);
  places.get("lead").ariaHidden = String(on);
}

function unveil() {
  questions.forEach(tellGuess);
  veil(false);
  remember("open", "1");
  startStory();
}

// The curves come from left to right, as one would draw them.
function unveilWithCare() {
  unveil();
  root.classList.add("unveiling");
  setTimeout(() => root.classList.remove("unveiling"), 1500);
  const view = document.querySelector(".view");
  if (view.getBoundingClientRect().top < 0) view.scrollIntoView({ behavior: calm.matches ? "auto" : "smooth" });
  // Whoever reads by ear goes on there.
  form.querySelector("h2").focus({ preventScroll: true });
}

function askAgain() {
  for (const question of questions) setGuess(question, "");
  questions.forEach((_, i) => remember("q" + (i + 1), null));
  remember("open", null);
  clearSketch();
  veil(true);
  nameButton();
  scrollTo({ top: 0 });
}

function followGuesses() {
  if (!form) return;
  form.addEventListener("input", () => {
    questions.forEach((question, i) => remember("q" + (i + 1), guessOf(question)));
    nameButton();
  });
  form.addEventListener("submit", (e) => { e.preventDefault(); unveilWithCare(); });
  byId("again").addEventListener("click", askAgain);
  // Paper shows everything, and the diagram can only be drawn while it is seen.
  addEventListener("beforeprint", () => {
    const veiled = root.classList.contains("veiled");
    veil(false);
    startStory();
    veil(veiled);
  });
}

function restoreGuesses() {
  if (!form) return;
  questions.forEach((question, i) => setGuess(question, address.get("q" + (i + 1)) || ""));
  nameButton();
  if (address.has("open")) unveil();
  else veil(true);
}
