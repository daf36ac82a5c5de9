// See space_time_part.h. Style and script are in coterie/tools/picture/page/.
#include "coterie/tools/picture/space_time_part.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/text/readable.h"
#include "coterie/tools/picture/layout.h"
#include "coterie/tools/picture/page_data.h"
#include "coterie/tools/picture/page_parts.h"

namespace coterie::picture {

namespace {

constexpr size_t sentence_bytes_max = 4'000;
constexpr size_t bare_bytes_max = 1'500;  // of a sentence when nothing else is left
constexpr size_t accused_max = 40;        // operations that are listed above the picture
constexpr int halvings_max = 64;
constexpr size_t event_bytes_least = 12;  // of the shortest row in the data

std::string text_of(std::string_view bytes, size_t bytes_max = sentence_bytes_max) {
  return html_escaped(readable(bytes, bytes_max));
}

// "1234567" -> "1,234,567"
std::string grouped(uint64_t count) {
  std::string digits = std::to_string(count);
  for (size_t i = digits.size(); i > 3; i -= 3) digits.insert(i - 3, ",");
  return digits;
}

// Without a verdict its title is all there is to say of a run.
std::string sentence_of(const Run& run) {
  if (!run.verdict.why.empty()) return text_of(run.verdict.why);
  switch (run.verdict.kind) {
    case Verdict::Kind::holds:
      return "Everything the clients saw is explained.";
    case Verdict::Kind::violated:
      return "What the clients saw cannot be explained.";
    case Verdict::Kind::bound_met:
      return "The checker met a bound before it could decide.";
    case Verdict::Kind::none:
      break;
  }
  return text_of(run.title, 400);
}

std::string node_suffix(const Run& run, uint32_t id) {
  for (const Node& node : run.nodes) {
    if (id != 0 && node.id == id) return ", at " + text_of(name_of(node), 60);
  }
  return "";
}

std::string accused_item(const Run& run, size_t i) {
  const ClientOperation& one = run.operations[i];
  const checker::Operation& operation = one.operation;
  const bool open = operation.outcome == checker::Outcome::unknown;
  return fmt::format(
      "<li><button type=\"button\" data-operation=\"{}\"><b>client {}</b> <span>{} "
      "&rarr; {}</span> <small>{} &ndash; {}{}</small></button></li>\n",
      i, operation.client, text_of(call_text(operation), 120), text_of(result_text(operation), 120),
      time_text(operation.called_ns), open ? "open" : time_text(operation.returned_ns),
      node_suffix(run, one.node));
}

// The violated operations, as a list that works without the script too. Of many only the last are
// seen at once: a checker reports a violation where nothing fits any more, and the picture must
// stay in sight.
std::string accused_list(const Run& run) {
  std::vector<size_t> accused = run.verdict.operations;
  if (accused.empty()) return "";
  std::ranges::stable_sort(accused, {},
                           [&](size_t i) { return run.operations[i].operation.called_ns; });
  const size_t earlier = accused.size() - decisive_operations(run).size();
  const size_t listed = std::min(earlier, accused_max - decisive_operations_max);
  const std::string list = "<ul class=\"accused\" aria-label=\"Violated operations\">\n";
  std::string out;
  if (earlier > 0) {
    out += fmt::format(
        "<details><summary>{} earlier operation{} with which these cannot be "
        "explained{}</summary>{}",
        grouped(earlier), earlier == 1 ? "" : "s",
        listed < earlier ? fmt::format(" (the last {} are listed)", listed) : std::string(), list);
    for (size_t i = earlier - listed; i < earlier; ++i) out += accused_item(run, accused[i]);
    out += "</ul></details>\n";
  }
  out += list;
  for (size_t i = earlier; i < accused.size(); ++i) out += accused_item(run, accused[i]);
  return out + "</ul>\n";
}

std::string omitted_note(const Run& run) {
  std::string missing, on_purpose;
  uint64_t all = 0;
  for (const Omission& omission : run.omissions) {
    std::string& told = omission.count == 0 ? on_purpose : missing;
    told += told.empty() ? "" : ", ";
    if (omission.count > 0) told += grouped(omission.count) + " ";
    told += text_of(omission.what, 200);
    all += omission.count;
  }
  std::string out;
  if (!on_purpose.empty()) out = "<p class=\"omitted\">Drawn without " + on_purpose + ".</p>\n";
  if (missing.empty()) return out;
  out += fmt::format(
      "<details class=\"omitted\"><summary><b>Not everything is drawn:</b> {} "
      "events "
      "are left out</summary><p>Left out: {}.",
      grouped(all), missing);
  if (!run.narrow.empty())
    out += " For a part of the run in full: <code>" + text_of(run.narrow) + "</code>";
  return out + "</p></details>\n";
}

std::string header_of(const Run& run, int heading) {
  std::string out;
  if (run.verdict.kind != Verdict::Kind::none) {
    const char* tone = run.verdict.kind == Verdict::Kind::violated ? "bad"
                       : run.verdict.kind == Verdict::Kind::holds  ? "good"
                                                                   : "open";
    out += fmt::format("<p class=\"title\"><span class=\"badge {}\">{}</span> {}</p>\n", tone,
                       verdict_word(run.verdict.kind), text_of(run.title, 400));
  }
  if (const std::string sentence = sentence_of(run); !sentence.empty())
    out += fmt::format("<h{0} class=\"why\">{1}</h{0}>\n", heading, sentence);
  out += accused_list(run);
  if (!run.command.empty()) {
    out += fmt::format(
        "<p class=\"command\"><span>Replay:</span> <code class=\"command-text\">{}</code> <button "
        "type=\"button\" class=\"copy\">Copy</button></p>\n",
        text_of(run.command));
  }
  out += omitted_note(run);
  return out.empty() ? out : "<header>\n" + out + "</header>\n";
}

std::string section_of(const Run& run, const Span& focus, int heading) {
  std::string out = "<section class=\"space-time\" aria-label=\"Space-time diagram\">\n";
  out += header_of(run, heading);
  out += page_parts().body;
  out += "<script type=\"application/json\" class=\"run\">";
  out += page_data(run, focus);
  return out + "</script>\n</section>\n";
}

// Half as wide, around the middle of the focus.
Span halved(const Span& window, const Span& focus) {
  const int64_t half = (window.end_ns - window.start_ns) / 2;
  const int64_t middle = focus.start_ns + (focus.end_ns - focus.start_ns) / 2;
  const int64_t start = std::clamp(middle - half / 2, window.start_ns, window.end_ns - half);
  return {start, start + half};
}

Span common(const Span& a, const Span& b) {
  const int64_t start_ns = std::clamp(a.start_ns, b.start_ns, b.end_ns);
  return {start_ns, std::clamp(a.end_ns, start_ns, b.end_ns)};
}

// The sentence and how to see more: what is left when not even the violated operations fit.
Run bare(const Run& run, size_t events) {
  Run rest;
  rest.title = run.title.substr(0, 400);
  rest.command = run.command.substr(0, bare_bytes_max);
  rest.narrow = run.narrow.substr(0, bare_bytes_max);
  rest.simulated = run.simulated;
  rest.verdict = {run.verdict.kind, run.verdict.why.substr(0, bare_bytes_max), {}};
  rest.omissions.push_back(
      {"events, all of them: the violated operations alone are too many", events});
  return complete(rest);
}

// The colours of both themes hold below `place`. Paper is light.
std::string colours_of(const std::string& place) {
  const PageParts parts = page_parts();
  return fmt::format(
      "{0} {{\n{1}}}\n@media screen {{\n@media (prefers-color-scheme: dark) {{\n"
      ":root:not([data-theme=light]) {0} {{\n{2}}}\n}}\n:root[data-theme=dark] {0} {{\n{2}}}\n}}\n",
      place, parts.light, parts.dark);
}

}  // namespace

std::string space_time_part(const Run& run, const PartOptions& options) {
  COTERIE_ASSERT(options.bytes_max >= part_bytes_least);
  COTERIE_ASSERT(options.heading >= 1 && options.heading <= 6);
  Run drawn = complete(run);
  if (options.window && options.window->start_ns < options.window->end_ns) {
    const int64_t moved_ns = drawn.origin_ns - run.origin_ns;
    const Span window{options.window->start_ns - moved_ns, options.window->end_ns - moved_ns};
    drawn = narrowed(drawn, common(window, drawn.span));
  }
  const Span focus = focus_of(drawn);
  const auto draw = [&](const Run& what) -> std::optional<std::string> {
    const size_t events = events_of(what);
    if (events > options.events_max || events * event_bytes_least > options.bytes_max)
      return std::nullopt;
    std::string section = section_of(what, common(focus, what.span), options.heading);
    if (section.size() > options.bytes_max) return std::nullopt;
    return section;
  };
  if (auto section = draw(drawn)) return *section;
  COTERIE_COVERAGE_MARK("picture too large: routine left out");
  Run part = thinned(drawn, focus);
  if (auto section = draw(part)) return *section;
  COTERIE_COVERAGE_MARK("picture too large: narrowed around the violation");
  Span window = part.span;
  for (int i = 0; i < halvings_max && window.start_ns < window.end_ns; ++i) {
    window = halved(window, focus);
    part = narrowed(part, window);
    if (auto section = draw(part)) return *section;
  }
  COTERIE_COVERAGE_MARK("picture too large: only the sentence is left");
  const Run rest = bare(run, events_of(drawn));
  return section_of(rest, rest.span, options.heading);
}

std::string space_time_style() {
  std::string style = colours_of(":is(.space-time, .space-time-page)");
  for (const std::string_view rules : page_parts().rules) style += rules;
  return style;
}

std::string space_time_script() {
  std::string script =
      "(() => {\n\"use strict\";\nlet diagrams = 0;\n"
      "window.spaceTime = (section, options = {}) => {\nconst number = ++diagrams;\n";
  for (const std::string_view one : page_parts().scripts) script += one;
  return script + "};\n})();\n";
}

}  // namespace coterie::picture
