// The space-time diagram of a run as a part of somebody's page. What is zoomed, moved, played and
// chosen in it, and how it looks, is the same as in the page of its own (space_time_html.h): that
// is nothing but this part. A page has the style and the script once, and any number of parts:
//
//   page += "<style>" + space_time_style() + "</style>";
//   page += space_time_part(run);  // a <section class="space-time">
//   page += "<script>" + space_time_script() + "</script>";
//
// The script defines one function, which starts a section:
//
//   const view = spaceTime(section, { routine: "gathered" });
//   view.state()                   // "t=0-5000&e=m3": what is shown and chosen, and where the
//                                  // player stands. It holds = and &: encode it as one value.
//   view.restore(text)             // shows that again; "" is how it began
//   view.onState = () => {}        // the state is another; when it plays, that is told at the end
//   view.cursor(seconds)           // shows the cursor of a plot beside it; null takes it away
//   view.onCursor = seconds => {}  // pointer or player moved the cursor; null: there is none
//   view.go(seconds)               // the player stands there, and the picture with it
//
// Seconds are those of the axis. `routine` says what becomes of routine messages (heartbeats) at
// first: "gathered", the usual, gathers them before others when there are too many to be told
// apart; "hidden" leaves them out until the reader asks for them. Colours follow the reader's
// choice of light or dark, and an attribute data-theme="light" or "dark" at the root.
#pragma once

#include <cstddef>
#include <optional>
#include <string>

#include "coterie/tools/picture/run.h"

namespace coterie::picture {

struct PartOptions {
  std::optional<Span> window = {};  // draw this part only; none: all of it
  size_t bytes_max = 400'000;       // of the section alone. REQUIRES: >= part_bytes_least
  size_t events_max = 100'000;      // messages, disk work and operations together
  int heading = 3;                  // level of the section's heading, 1 to 6
};
inline constexpr size_t part_bytes_least = 60'000;

// What does not fit into the bounds is left out by rule, counted and said, as in space_time_html().
// Headings, lists and buttons appear only for what the run has: without a verdict there is none.
std::string space_time_part(const Run& run, const PartOptions& options = {});

std::string space_time_style();  // its rules hold below .space-time alone
std::string space_time_script();

}  // namespace coterie::picture
