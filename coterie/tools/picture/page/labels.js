// The texts of arrows. Where there are few, each looks for a place beside its arrow that no other arrow
// crosses; of a message to several nodes one text is enough when there is no room. Where there are
// many, a text stands wherever it covers no other one, and where there are more there is none.
const carefulMost = 80;

function labelArrows(layer, labels, room, places) {
  const plain = labels.filter((l) => !l.m.routine);
  const routine = labels.filter((l) => l.m.routine);
  if (labels.length <= carefulMost) return labelWithCare(layer, labels, places);
  // Texts only where they can be read, and those of routine messages only where there is little else.
  for (const l of room > 30 ? [...plain, ...routine] : room > 7 ? plain : []) {
    for (const share of [0.42, 0.58, 0.3, 0.7]) {
      const spot = besideArrow(l, share, 1);
      if (!spot || !takeSpot(places, spot)) continue;
      drawLabel(layer, l, spot);
      break;
    }
  }
}

const labelText = (m) => (m.text || m.kind) + (m.copy ? " (again)" : "");

// Right (1) or left (-1) of the arrow at a share of its way: as far off as its slope asks for.
function besideArrow({ m, left, right, y1, yEnd }, share, side) {
  const width = textWidth(labelText(m), 10.5);
  const off = 4 + Math.min(16, 5 * Math.abs((right - left) / (yEnd - y1 || 1)));
  const px = left + (right - left) * share + (side > 0 ? off : -off - width);
  const y = y1 + (yEnd - y1) * share;
  return px < frame.left || px + width > frame.width - 2 ? null : { px, y, width };
}
const takeSpot = (places, { px, y, width }) => places.take(px - 3, y - 6, width + 6, 11);

function drawLabel(layer, { m }, { px, y }) {
  const one = layer.querySelector(`[data-event="${m.id}"]`);
  make(one, "text", { class: (m.copy ? "copy-text" : "message-text") + " halo", x: px, y: y + 3 }, labelText(m));
}

function labelWithCare(layer, labels, places) {
  for (const l of labels) if (l.m.fate !== "delivered") places.reserve(l.right - 7, l.yEnd - 7, 14, 14);
  const spots = new Map();
  for (const l of labels) spots.set(l, spotsOf(l, labels));
  const said = new Set(); // by whom, when, and what
  const what = ({ m }) => [m.from, m.at, labelText(m)].join(" ");
  // The free places first, then those that few arrows cross.
  for (const crossed of [0, 1, 2]) {
    for (const l of labels) {
      if (crossed > 0 && said.has(what(l))) continue;
      const spot = (spots.get(l) || []).find((one) => one.crossed === crossed && takeSpot(places, one));
      if (!spot) continue;
      drawLabel(layer, l, spot);
      said.add(what(l));
      spots.delete(l);
    }
  }
}
function spotsOf(label, labels) {
  const spots = [];
  for (const share of [0.45, 0.55, 0.35, 0.65, 0.25, 0.75, 0.15, 0.85]) {
    for (const side of [1, -1]) {
      const spot = besideArrow(label, share, side);
      if (spot) spots.push({ ...spot, crossed: labels.filter((other) => crosses(other, spot)).length });
    }
  }
  return spots;
}
// Does an arrow go through the box of a text?
function crosses({ left, right, y1, yEnd }, { px, y, width }) {
  // The part of its way within the box, first across, then down.
  let [from, to] = [0, 1];
  for (const [start, by, low, high] of [[left, right - left, px - 2, px + width + 2], [y1, yEnd - y1, y - 6, y + 5]]) {
    if (Math.abs(by) < 1e-9) {
      if (start < low || start > high) return false;
      continue;
    }
    const [a, b] = [(low - start) / by, (high - start) / by];
    from = Math.max(from, Math.min(a, b));
    to = Math.min(to, Math.max(a, b));
  }
  return from < to;
}
