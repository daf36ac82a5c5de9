// The style of plots: see svg.h. Every colour of a series has a contrast of 4.5:1 with the
// ground, so that it can be that of its name too, and differs from its neighbours for readers who
// do not see red, green or blue. Classes begin with p-, so that a page's own rules do not meet
// them.
#include <fmt/format.h>

#include "coterie/tools/picture/plot/svg.h"

namespace coterie::picture {

namespace {

constexpr std::string_view light =
    "--bg:#ffffff;--ink:#1a1d21;--soft:#535b66;--line:#8b93a0;--grid:#e4e8ed;"
    "--theory:#30363f;--course:#bf4408;"
    "--s0:#1463c8;--s1:#0d7f57;--s2:#b31c84;--s3:#56480f;--s4:#5c22c9";
constexpr std::string_view dark =
    "--bg:#12161c;--ink:#e8ebf0;--soft:#aab3c0;--line:#75808f;--grid:#262d38;"
    "--theory:#d5dae2;--course:#e07a3c;"
    "--s0:#5f9cf8;--s1:#4be3a3;--s2:#ec5fb0;--s3:#f3dc55;--s4:#cdb2fb";

constexpr std::string_view rules = R"(
.plots { margin: 16px 0; container-type: inline-size; }
.plots > .narrow { display: none; }
@container (max-width: 600px) { .plots > .narrow { display: block; } .plots > .wide { display: none; } }
.plot { display: block; width: 100%; height: auto; font: 12px system-ui, "DejaVu Sans", sans-serif; }
.plot.wide { max-width: 860px; }
.plot.narrow { max-width: 420px; }
.plot text { font-size: 12px; fill: var(--ink); font-variant-numeric: tabular-nums; }
.plot .p-title { font-size: 16px; font-weight: 700; }
.plot .p-small { font-size: 15px; }
.plot .p-soft { fill: var(--soft); }
.plot .p-halo { paint-order: stroke; stroke: var(--bg); stroke-width: 4px; stroke-linejoin: round; }
.plot .p-grid { stroke: var(--grid); }
.plot .p-base { stroke: var(--line); }
.plot .p-mark { stroke: var(--soft); stroke-dasharray: 2 3; }
.plot .p-theory { --own: var(--theory); }
.plot .p-course { --own: var(--course); }
.plot .p-s0 { --own: var(--s0); }
.plot .p-s1 { --own: var(--s1); }
.plot .p-s2 { --own: var(--s2); }
.plot .p-s3 { --own: var(--s3); }
.plot .p-s4 { --own: var(--s4); }
.plot g > * { fill: var(--own); stroke: var(--bg); stroke-width: 1; }
.plot g > text { stroke: none; }
.plot g > .p-line { fill: none; stroke: var(--own); stroke-width: 2; stroke-linejoin: round; }
.plot g > .p-fine { stroke-width: 1.3; }
.plot g > .p-dashed { stroke-dasharray: 6 4; }
.plot g > .p-joined { fill: none; stroke: var(--own); stroke-opacity: .45; }
.plot g > .p-leader { fill: none; stroke: var(--own); stroke-opacity: .45; }
.plot g > .p-error { fill: none; stroke: var(--own); stroke-width: 1.6; }
.plot .p-open > * { fill: var(--bg); stroke: var(--own); stroke-width: 1.6; }
.plot g > .p-on-bar { stroke: var(--ink); }
.plot g > .p-band { stroke: none; fill-opacity: .2; }
.plot g > .p-bar { stroke: none; }
.plot g > .p-hollow { fill: none; stroke: var(--own); stroke-width: 1.5; }
/* Bars have no signs, and the colours are all of one grey. */
@media print, (monochrome) {
  .plot g > .p-bar { stroke: var(--own); }
  .plot .p-s1 > .p-bar { fill-opacity: .45; }
  .plot .p-s2 > .p-bar { fill-opacity: .12; }
  .plot .p-s3 > .p-bar { fill-opacity: .65; }
  .plot .p-s4 > .p-bar { fill-opacity: .28; }
}
)";

}  // namespace

std::string_view plot_style() {
  // Paper is light.
  static const std::string style = fmt::format(
      ".plot{{{0}}}\n@media screen{{\n@media (prefers-color-scheme: dark){{"
      ":root:not([data-theme=light]) .plot{{{1}}}}}\n:root[data-theme=dark] .plot{{{1}}}}}{2}",
      light, dark, rules);
  return style;
}

}  // namespace coterie::picture
