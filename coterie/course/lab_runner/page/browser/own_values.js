// Values of the reader's own (../own_values.h). Their run takes the places of the prepared ones until the form is reset; meanwhile the
// slider changes its field and runs again. The address has the changed fields as `own`.
const ownForm = byId("own");
const ownFields = new Map([...(ownForm?.querySelectorAll("[name]") ?? [])].map((field) => [field.name, field]));
const ownDefaults = new Map([...ownFields].map(([name, field]) => [name, field.value]));
const ownShown = () => root.classList.contains("own-run");
let ownAbort = null;

function tellOwn(text, { running = false, wrong = false } = {}) {
  byId("own-status").textContent = text;
  byId("own-status").classList.toggle("wrong", wrong);
  byId("own-stop").hidden = !running;
}

function showOwn(html, values) {
  const { content } = Object.assign(document.createElement("template"), { innerHTML: html });
  const parts = partsIn(content);
  const mistake = [...ownFields.get("--break").options].find((option) => option.value === values.get("--break"))?.dataset.mistake;
  if (mistake) parts.get("finding").push(Object.assign(document.createElement("span"), { className: "broken", textContent: `Broken on purpose: ${mistake}` }));
  root.classList.add("own-run");
  showParts(parts);
  if (dial) {
    const i = stopTexts.findIndex((stop) => stop.dataset.stop === values.get(ownForm.dataset.key));
    if (i >= 0) shownRun = i;
    tellStop(i >= 0 ? null : values.get(ownForm.dataset.key));
  }
  remember("own", String(new URLSearchParams([...values].filter(([name, value]) => value !== ownDefaults.get(name)))));
}

// True: the run is shown.
async function runOwn() {
  ownAbort?.abort();
  const { signal } = (ownAbort = new AbortController());
  const values = new Map([...ownFields].map(([name, field]) => [name, field.value.trim()]));
  const flags = ["--seed", "--runs", "--break"];
  const settings = [...values].filter(([name]) => !flags.includes(name)).map((pair) => pair.join("="));
  const begun = performance.now();
  tellOwn("Running\u2026", { running: true });
  try {
    showOwn(await runWasm(ownForm.dataset.program, [ownForm.dataset.lab, ...flags.map((flag) => values.get(flag)), ...settings], signal), values);
    tellOwn(`Done in ${((performance.now() - begun) / 1000).toFixed(2)}\u00a0s, in this browser.`);
    return true;
  } catch (error) {
    if (!signal.aborted) tellOwn(error.message, { wrong: true });
    return false;
  }
}

function leaveOwn() {
  ownAbort?.abort();
  tellOwn("");
  if (!ownShown()) return;
  root.classList.remove("own-run");
  showParts(new Map([...partsOfRun(shownRun), ...sceneParts.map((name, i) => [name, partsOfScene(shownScene)[i]])]));
  if (dial) tellStop();
}

// The reader has moved the slider.
function chooseStop(i) {
  if (ownForm) ownFields.get(ownForm.dataset.key).value = stopTexts[i].dataset.stop;
  if (!ownShown()) return showRun(i);
  remember("story", null);
  runOwn();
}

function followOwn() {
  if (!ownForm) return;
  ownForm.parentElement.open = matchMedia("(min-width: 1081px)").matches;  // beside the answers there is room
  ownForm.addEventListener("submit", async (e) => {
    e.preventDefault();
    remember("story", null);
    if (await runOwn()) places.get("lead").scrollIntoView({ block: "nearest", behavior: calm.matches ? "auto" : "smooth" });
  });
  ownForm.addEventListener("reset", () => {
    remember("own", null);
    remember("story", null);
    leaveOwn();
    showRun(firstRun);
  });
  byId("own-stop").addEventListener("click", () => { ownAbort.abort(); tellOwn("Stopped."); });
  byId("again")?.addEventListener("click", () => ownForm.reset());  // the questions are about the first run
}

function restoreOwn() {
  if (!ownForm) return;
  leaveOwn();
  const given = new URLSearchParams(address.get("own") ?? "");
  if (!address.has("own") && dial) given.set(ownForm.dataset.key, stopTexts[shownRun].dataset.stop);
  for (const [name, field] of ownFields) field.value = given.get(name) ?? ownDefaults.get(name);
  if (!address.has("own")) return;
  ownForm.parentElement.open = true;
  runOwn();
}
