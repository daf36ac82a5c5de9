// Where the zones, the nodes and the links of the picture go. The nodes stand in one row, or on a narrow screen in one column, and the links are
// arcs beside them. So no link crosses a node, however many there are. It touches no element.

const PAD = 10, GAP = 10, ZONE_GAP = 14, TITLE = 28;
const CELL_MIN = 50, CELL_MAX = 380, CARD_MAX = 250;

// [name, nodes], in the order of their first nodes.
function zonesOf(nodes) {
  const zones = new Map();
  for (const node of nodes) zones.set(node.zone, [...(zones.get(node.zone) ?? []), node]);
  return [...zones];
}

function inRow(zones, count, width, cardHeight, hasZones) {
  const pad = hasZones ? PAD - GAP / 2 : 0, top = hasZones ? TITLE : 1;
  const around = (zones.length - 1) * ZONE_GAP + zones.length * 2 * pad + 2;
  const cell = Math.min(CELL_MAX, (width - around) / count), cardWidth = Math.min(CARD_MAX, cell - (cell < 80 ? GAP / 2 : GAP));
  if (cell < CELL_MIN || (width < 600 && count > 1)) return null;
  const boxes = [], cards = [];
  let x = 1 + (width - around - cell * count) / 2;
  for (const [name, nodes] of zones) {
    boxes.push({name, x, y: 1, width: nodes.length * cell + 2 * pad, height: top + cardHeight + PAD - 1});
    nodes.forEach((node, i) => cards.push({node, x: x + pad + (i + 0.5) * cell - cardWidth / 2, y: top, width: cardWidth, height: cardHeight}));
    x += boxes.at(-1).width + ZONE_GAP;
  }
  const depth = count === 1 ? 0 : count === 2 ? 34 : count <= 4 ? 66 : 92;
  return {boxes, cards, isRow: true, depth, height: top + cardHeight + depth + 12};
}

function inColumn(zones, count, width, cardHeight, hasZones) {
  const pad = hasZones ? PAD : 0, depth = count <= 3 ? 48 : Math.min(160, width / 4), boxWidth = Math.min(420, width - depth - 12 + pad);
  const boxes = [], cards = [];
  let y = 1;
  for (const [name, nodes] of zones) {
    const top = y + (hasZones ? TITLE : 0);
    nodes.forEach((node, i) => cards.push({node, x: 1 + pad, y: top + i * (cardHeight + GAP), width: boxWidth - 2 * pad, height: cardHeight}));
    boxes.push({name, x: 1, y, width: boxWidth, height: cards.at(-1).y + cardHeight + pad - y});
    y += boxes.at(-1).height + GAP;
  }
  return {boxes, cards, isRow: false, depth, height: y - GAP + 2};
}

// `arc(from, to)` gives the path between two nodes, its farthest point, and the angle in which `to` lies there.
export function layOut(nodes, width, cardHeight) {
  const zones = zonesOf(nodes), count = nodes.length, hasZones = nodes.some(node => node.zone);
  const layout = inRow(zones, count, width, cardHeight, hasZones) ?? inColumn(zones, count, width, cardHeight, hasZones);
  const places = new Map(layout.cards.map((card, i) => [card.node.id, i]));
  // [along the nodes, away from them]. The links to nearer nodes leave nearer the corners, so that the arcs of one node do not cross.
  const port = (own, other) => {
    const card = layout.cards[own], rank = other < own ? own - 1 - other : own + count - 1 - other, share = 0.1 + 0.8 * (rank + 1) / count;
    return layout.isRow ? [card.x + share * card.width, card.y + card.height] : [card.y + share * card.height, card.x + card.width];
  };
  const point = (along, away) => (layout.isRow ? [along, away] : [away, along]).map(value => Number(value.toFixed(1)));
  const arc = (from, to) => {
    const one = places.get(from), other = places.get(to), [begin, base] = port(one, other), [end] = port(other, one);
    const depth = 24 + (layout.depth - 24) * (count === 2 ? 1 : (Math.abs(one - other) - 1) / (count - 2)) ** 0.85, pull = base + depth / 0.75;
    const [x, y] = point((begin + end) / 2, base + depth);
    return {path: `M${point(begin, base)}C${point(begin, pull)} ${point(end, pull)} ${point(end, base)}`, x, y, angle: (layout.isRow ? 0 : 90) + (one < other ? 0 : 180)};
  };
  return {...layout, boxes: hasZones ? layout.boxes : [], arc};
}
