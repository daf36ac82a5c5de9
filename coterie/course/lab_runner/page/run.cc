// See run.h.
#include "coterie/course/lab_runner/page/run.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/page/axes.h"
#include "coterie/course/lab_runner/page/rows.h"
#include "coterie/course/lab_runner/verdict.h"
#include "coterie/tools/picture/plot/content.h"
#include "coterie/tools/picture/plot/svg.h"
#include "coterie/tools/picture/space_time_part.h"

namespace coterie::lab {

namespace {

using picture::Plot;

constexpr size_t events_shown = 40;
// Beside a story a plot is flat, so that both are seen together.
constexpr picture::PlotSize wide_strip{760, 250}, narrow_strip{340, 230};

std::string strip_figure(const Plot& plot) {
  return "<figure class=\"plots\">\n" + picture::plot_svg(plot, wide_strip) +
         picture::plot_svg(plot, narrow_strip) + "</figure>\n";
}

std::string events_html(const std::vector<Event>& events) {
  if (events.empty()) return "";
  std::string out = "<ol class=\"events\">\n";
  for (size_t i = 0; i < std::min(events.size(), events_shown); ++i) {
    const Event& event = events[i];
    out += fmt::format("<li data-at=\"{}\"><time>{:.3f}\u00a0s</time> {}{}</li>\n", event.at_s,
                       event.at_s,
                       event.node == 0 ? "" : fmt::format("<b>node\u00a0{}</b> ", event.node),
                       html_text(event.text));
  }
  out += "</ol>\n";
  if (events.size() > events_shown) {
    out += fmt::format("<p class=\"note\">{} later events are not listed.</p>\n",
                       events.size() - events_shown);
  }
  return out;
}

bool beside_story(const Plot& plot, const Outcome& outcome) {
  return plot.x.time && outcome.story.has_value();
}

// What belongs to the story of a run: plots over its time, and its moments.
std::string timed_html(const Outcome& outcome, const std::vector<Plot>& plots) {
  if (!outcome.story) return "";
  std::string out;
  for (size_t i = 1; i < plots.size(); ++i) {
    if (beside_story(plots[i], outcome)) out += strip_figure(plots[i]);
  }
  return out + events_html(outcome.events);
}

// Many stories are a small example that is the same wherever the slider stands.
bool story_follows_slider(const PageInput& input) {
  if (input.runs.size() < 2) return false;
  const auto& first = input.runs.front().outcome.story;
  const auto& last = input.runs.back().outcome.story;
  return !first || !last || picture::space_time_part(*first) != picture::space_time_part(*last);
}

// No line ends between a number and a short unit.
std::string finding_html(const std::string& finding) {
  std::string html = html_text(finding);
  for (size_t at = html.find(' ', 1); at != std::string::npos; at = html.find(' ', at + 1)) {
    const std::string word = html.substr(at + 1, html.find_first_of(" ,.;:)", at + 1) - at - 1);
    const bool unit = word == "%" || word == "s" || word == "ms" || word == "min";
    if (unit && html[at - 1] >= '0' && html[at - 1] <= '9') html.replace(at, 1, "\u00a0");
  }
  return html;
}

RunParts parts_of_run(const PageInput& input, const PageRun& run, const std::vector<Plot>& plots) {
  const Outcome& outcome = run.outcome;
  RunParts parts;
  parts.finding = finding_html(outcome.finding);
  if (is_break_unnoticed(input.setup, outcome)) {
    parts.finding += " <span class=\"broken\">" +
                     html_text(verdict_text(input.lab, input.setup, outcome)) + "</span>";
  }
  parts.command = html_text(command_at(input, run.stop));
  parts.rows = claims_html(input.setup, outcome) + rows_html(outcome.rows);
  if (!plots.empty()) parts.lead = picture::plot_figure(plots.front());
  for (size_t i = 1; i < plots.size(); ++i) {
    if (!beside_story(plots[i], outcome)) parts.more += picture::plot_figure(plots[i]);
  }
  for (const picture::Network& network : outcome.networks)
    parts.more += picture::network_figure(network);
  for (const Table& table : outcome.tables) parts.more += table_html(table);
  parts.more += examples_html(outcome.rows);
  if (!outcome.story) parts.more += events_html(outcome.events);
  parts.timed = timed_html(outcome, plots);
  return parts;
}

}  // namespace

const Parameter& parameter_of(const Lab& lab, std::string_view name) {
  const auto found = std::find_if(lab.parameters.begin(), lab.parameters.end(),
                                  [&](const Parameter& one) { return one.name == name; });
  COTERIE_ASSERT(found != lab.parameters.end());
  return *found;
}

const Parameter& key_of(const Lab& lab) { return parameter_of(lab, lab.key); }

std::string number_of(const Lab& lab) {
  const std::string digits = lab.folder.substr(0, lab.folder.find('-'));
  return digits.substr(std::min(digits.find_first_not_of('0'), digits.size() - 1));
}

std::string command_at(const PageInput& input, const std::string& stop) {
  Setup setup = input.setup;
  const bool taken = setup.settings.set(input.lab.key, stop).has_value();
  COTERIE_ASSERT(taken);
  return command_of(input.lab, setup);
}

std::string value_html(const Parameter& key, const std::string& stop) {
  std::string text = html_text(spoken(key, stop));
  for (size_t at = text.find(' '); at != std::string::npos; at = text.find(' ', at)) {
    text.replace(at, 1, "\u00a0");
  }
  return text;
}

Sketch sketch_of(const Plot& plot) {
  Sketch sketch;
  const picture::PlotContent content = picture::plot_content(plot, Alphabet::unicode);
  sketch.possible = plot.x.names.empty();
  size_t others = 0;
  for (const picture::Entry& entry : content.entries) {
    if (entry.colour != picture::Entry::Colour::series) continue;
    if (entry.series == 0) sketch.curve = entry.name;
    sketch.begins = sketch.possible;
    others += entry.series == 0 ? 0 : 1;
  }
  if (others == 0 || !sketch.possible) sketch.curve.clear();
  return sketch;
}

std::vector<RunParts> parts_of(const PageInput& input) {
  const auto plots = plots_alike(input.runs, input.standard);
  std::vector<RunParts> parts;
  parts.reserve(input.runs.size());
  const Parameter& key = key_of(input.lab);
  const bool follows = story_follows_slider(input);
  for (size_t i = 0; i < input.runs.size(); ++i) {
    parts.push_back(parts_of_run(input, input.runs[i], plots[i]));
    if (!follows || !input.runs[i].outcome.story) continue;
    parts[i].timed.insert(0, fmt::format("<p class=\"note\">This is the run with {} {}.</p>\n",
                                         html_text(key.name), value_html(key, input.runs[i].stop)));
  }
  return parts;
}

std::vector<SceneParts> scenes_of(const PageInput& input) {
  std::vector<SceneParts> scenes;
  scenes.reserve(input.scenes.size());
  for (const PageRun& run : input.scenes)
    scenes.push_back({run.stop, timed_html(run.outcome, run.outcome.plots), {}});
  return scenes;
}

}  // namespace coterie::lab
