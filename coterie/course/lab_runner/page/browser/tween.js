// When the slider moves, what stands for the same thing in the old plot and in the new one moves
// from its place to the other, so that the eye can follow. Both are finished pictures; only numbers
// in their attributes run from one to the other.
const tweenMs = 260;
const calm = matchMedia("(prefers-reduced-motion: reduce)");
const numbers = /-?\d+(?:\.\d+)?/g;
const placing = ["d", "cx", "cy", "x", "y", "width", "height"];
let tween = null;

// The parts of curves by what they are: the third sign of the second curve.
function partsByName(svg) {
  const parts = new Map();
  svg.querySelectorAll("g").forEach((curve, i) => {
    const counts = new Map();
    for (const part of curve.children) {
      const kind = `${i} ${part.tagName} ${part.getAttribute("class")}`;
      const count = counts.get(kind) || 0;
      counts.set(kind, count + 1);
      parts.set(`${kind} ${count}`, part);
    }
  });
  return parts;
}

function stepsBetween(before, after) {
  const steps = [];
  const olds = partsByName(before);
  for (const [name, part] of partsByName(after)) {
    const old = olds.get(name);
    if (!old) continue;
    for (const attribute of placing) {
      const [from, to] = [old.getAttribute(attribute), part.getAttribute(attribute)];
      if (from === null || to === null || from === to) continue;
      const [a, b] = [from.match(numbers), to.match(numbers)];
      if (a && b && a.length === b.length) steps.push({ part, attribute, to, a: a.map(Number), b: b.map(Number) });
    }
  }
  return steps;
}

function endTween() {
  if (!tween) return;
  cancelAnimationFrame(tween.frame);
  for (const { part, attribute, to } of tween.steps) part.setAttribute(attribute, to);
  tween = null;
  root.classList.remove("moving");
}

function startTween(pairs) {
  if (calm.matches) return;
  const steps = pairs.flatMap(([before, after]) => stepsBetween(before, after));
  if (steps.length === 0) return;
  const started = performance.now();
  const draw = (now) => {
    const share = Math.min(1, Math.max(0, (now - started) / tweenMs));
    if (share === 1) return endTween();
    const way = 1 - (1 - share) ** 3;
    for (const { part, attribute, to, a, b } of steps) {
      let i = 0;
      part.setAttribute(attribute, to.replace(numbers, () => {
        const value = a[i] + (b[i] - a[i]) * way;
        ++i;
        return value.toFixed(1);
      }));
    }
    tween.frame = requestAnimationFrame(draw);
  };
  tween = { steps, frame: 0 };
  root.classList.add("moving");
  draw(started);
}
