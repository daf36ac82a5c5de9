// Line charts of samples.

import {bytes, clock, element} from "./common.js";

// The top of an axis: a round number whose half is round too.
function axisTop(highest, format) {
  if (format === bytes) return 2 ** Math.ceil(Math.log2(highest));
  const power = 10 ** Math.floor(Math.log10(highest));
  return power * [1, 2, 4, 6, 10].find(step => step * power >= highest);
}

export class Chart {
  // `series`: {column, name, look}. `least`: the lowest top of the axis. `onPoint` gets the age under the pointer, or null.
  constructor({title, format, least, series}, onPoint) {
    Object.assign(this, {title, format, least, series});
    this.legend = element("ul", {class: "legend"});
    this.moment = element("small", {});
    this.svg = element("svg", {role: "img", "aria-label": title});
    this.figure = element("figure", {}, element("figcaption", {}, element("b", {}, title), " ", this.moment), this.legend, this.svg);
    this.svg.addEventListener("pointermove", event => onPoint(this.ageAt(event.clientX - this.svg.getBoundingClientRect().left)));
    this.svg.addEventListener("pointerleave", () => onPoint(null));
  }

  // `samples`: the oldest first, each with its `age` in ms, and shaded if it has a `caveat`. `period`: the ms that the chart is wide.
  draw(samples, period, now, pointedAge) {
    const {width, height} = this.svg.getBoundingClientRect();
    const left = 52, right = width - 2, top = 10, bottom = height - 20;
    const most = axisTop(Math.max(this.least, ...this.series.flatMap(one => samples.map(sample => sample[one.column] ?? 0))), this.format);
    const x = age => right - (right - left) * age / period;
    const y = value => bottom - (bottom - top) * value / most;
    this.ageAt = place => (right - place) * period / (right - left);
    const parts = [0, most / 2, most].flatMap(value => [
      element("line", {class: "grid", x1: left, x2: right, y1: y(value), y2: y(value)}),
      element("text", {x: left - 6, y: y(value) + 4, "text-anchor": "end"}, value === 0 ? "0" : this.format(value))]);
    parts.unshift(element("path", {class: "caveat", d: shading(samples, age => Math.max(left, Math.min(right, x(age))), top, bottom)}));
    parts.push(element("text", {x: left, y: height - 4}, `${period / 60000} min earlier`),
               element("text", {x: right, y: height - 4, "text-anchor": "end"}, clock(now)));
    for (const one of [...this.series].reverse()) parts.push(element("path", {class: "series " + one.look, d: line(samples, one.column, x, y)}));
    const pointed = pointedAge === null ? undefined : samples.findLast(sample => sample.age >= pointedAge - 500) ?? samples[0];
    if (pointed) parts.push(element("line", {class: "cursor", x1: x(pointed.age), x2: x(pointed.age), y1: top, y2: bottom}));
    this.svg.replaceChildren(...parts);
    this.moment.textContent = pointed ? `at ${clock(now - pointed.age)} ${pointed.caveat ?? ""}` : "";
    this.legend.replaceChildren(...this.series.map(one => {
      const value = (pointed ?? samples.at(-1))?.[one.column] ?? null;
      return element("li", {class: one.look}, one.name + " ", element("b", {}, value === null ? "–" : this.format(value)));
    }));
  }
}

// A line without axes. `points` are as the samples of a chart, but five seconds apart.
export function sparkline(points, column, period, most) {
  const width = 64, height = 28, shown = points.filter(point => point.age <= period);
  const x = age => width - 1 - (width - 2) * age / period, y = value => height - 1 - (height - 3) * value / most;
  const stroke = line(shown, column, x, y, 8000);
  const area = stroke.split("M").filter(run => run.includes("L")).map(run => `M${run}V${height}H${parseFloat(run)}z`).join("");
  return element("svg", {class: "sparkline first", "aria-hidden": true}, element("path", {class: "area", d: area}), element("path", {class: "series", d: stroke}));
}

// One path, so that no seams show between the seconds.
function shading(samples, x, top, bottom) {
  return samples.filter(sample => sample.caveat).map(({age}) => `M${x(age + 500).toFixed(1)} ${top}H${x(age - 500).toFixed(1)}V${bottom}H${x(age + 500).toFixed(1)}z`).join("");
}

// The line breaks where there is no value, and where the node has stood still. A single value is a dot.
function line(samples, column, x, y, gapMs = 3000) {
  const joins = (sample, other) => other !== undefined && other[column] !== null && Math.abs(other.age - sample.age) < gapMs;
  return samples.map((sample, i) => {
    if (sample[column] === null) return "";
    const point = `${x(sample.age).toFixed(1)} ${y(sample[column]).toFixed(1)}`;
    if (joins(sample, samples[i - 1])) return `L${point}`;
    return joins(sample, samples[i + 1]) ? `M${point}` : `M${point}m-0.7 0a0.7 0.7 0 0 0 1.4 0a0.7 0.7 0 0 0 -1.4 0`;
  }).join("");
}
