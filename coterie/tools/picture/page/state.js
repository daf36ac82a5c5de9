// What is shown, as a short text for an address: t=from-to, p=the player's moment, k=kinds of messages
// that are hidden (unless they are those of the start), e=the chosen event. Times are nanoseconds from the start.
const handle = {
  onCursor: null,
  onState: null,
  cursor: followCursor,
  go: (seconds) => seek(Math.round(seconds * 1e9) - origin),
  state: stateText,
  restore,
};

// Their numbers, with a full stop after each; none: a full stop.
const hiddenText = (hidden) => kinds.map((kind, i) => (hidden.has(kind) ? i + "." : "")).join("") || ".";

function stateText() {
  const parts = [`t=${Math.round(view.from)}-${Math.round(view.to)}`];
  if (player.time !== null) parts.push("p=" + Math.round(player.time));
  const hidden = hiddenText(hiddenKinds);
  if (hidden !== hiddenText(new Set(hiddenFirst))) parts.push("k=" + hidden);
  if (choice.event) parts.push("e=" + choice.event.id);
  return parts.join("&");
}
// What the text does not say is as it was at first.
function restore(text) {
  const said = (name, value) => new RegExp(`(?:^|[#&])${name}=(${value})(?:&|$)`).exec(text || "")?.[1];
  const time = said("t", "\\d+-\\d+")?.split("-").map(Number);
  if (time && time[1] > time[0]) show(...time); else goHome();
  player.playing = false;
  const moment = said("p", "\\d+");
  player.time = moment === undefined ? null : Math.min(+moment, run.length);
  hiddenKinds.clear();
  const hidden = said("k", "[\\d.]+") ?? hiddenText(new Set(hiddenFirst));
  hidden.split(".").filter(Boolean).forEach((i) => { if (i in kinds) hiddenKinds.add(kinds[i]); });
  tellKinds();
  choose(byId.get(said("e", "\\w+")) || null);
}

let toldState = "";
function tellState() {
  if (player.playing) return;
  const text = stateText();
  if (text === toldState) return;
  toldState = text;
  if (handle.onState) handle.onState();
}
