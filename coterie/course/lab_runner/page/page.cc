// See page.h. The parts that depend on the run are made in run.h; this is the page around them.
#include "coterie/course/lab_runner/page/page.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/page/course.h"
#include "coterie/course/lab_runner/page/frame.h"
#include "coterie/course/lab_runner/page/guess.h"
#include "coterie/course/lab_runner/page/own_values.h"
#include "coterie/course/lab_runner/page/parts.h"
#include "coterie/course/lab_runner/page/rows.h"
#include "coterie/course/lab_runner/page/run.h"
#include "coterie/course/lab_runner/texts.h"
#include "coterie/tools/picture/plot/text_width.h"
#include "coterie/tools/picture/space_time_part.h"

namespace coterie::lab {

namespace {

// Of the places below the slider; they are as wide as the narrowest column that it stands in.
constexpr double stop_text_px = 12, stop_gap_px = 6, stops_px = 244, stops_inset_px = 10;

std::string place(const RunParts& parts, std::string_view name, std::string_view tag = "div") {
  const auto found = std::find_if(part_places.begin(), part_places.end(),
                                  [&](const PartPlace& one) { return one.name == name; });
  return fmt::format("<{0} class=\"{1}\" data-part=\"{1}\">{2}</{0}>\n", tag, name,
                     parts.*(found->part));
}

// Which lab it is, with the way back.
std::string where_html(const PageInput& input) {
  std::string out = "<nav class=\"where\" aria-label=\"Course\">";
  const CoursePlace& course = input.course;
  if (course.documents != nullptr) out += course_links(*course.documents);
  out += "<span>Lab " + html_text(number_of(input.lab));
  if (!course.chapter.empty()) out += " \u00b7 " + html_text(course.chapter);
  return out + "</span><span>" + lesson_html(course.lesson) + "</span></nav>\n";
}

std::string broken_html(const PageInput& input) {
  for (const Break& one : input.lab.breaks) {
    if (!input.setup.breaks(one.name)) continue;
    return "<p class=\"broken\"><b>Broken on purpose.</b> " + html_text(one.mistake) + "</p>\n";
  }
  return "";
}

std::string origin_html(const PageInput& input, const RunParts& parts) {
  return fmt::format(
      "<div class=\"origin\"><b class=\"badge\">{}</b> <span>seed {}, {} runs</span>\n{}"
      "<button type=\"button\" class=\"copy\">Copy</button></div>\n",
      input.setup.real ? "SIMULATED AND MEASURED" : "SIMULATED", input.setup.seed,
      number_text(static_cast<double>(input.setup.runs)), place(parts, "command", "code"));
}

// For svg, and for who has no scripts: what the slider would say.
std::string every_html(const PageInput& input) {
  if (input.runs.size() < 2) return "";
  const Parameter& key = key_of(input.lab);
  std::string out = "<table class=\"every\"><caption>Other values of " + html_text(key.name) +
                    "</caption><tbody>\n";
  for (const PageRun& run : input.runs) {
    out += fmt::format("<tr><th scope=\"row\">{}</th><td>{}</td></tr>\n", value_html(key, run.stop),
                       html_text(run.outcome.finding));
  }
  return out + "</tbody></table>\n";
}

// The first plot, and what stands in the place of its title while it is veiled.
std::string view_html(const PageInput& input, const RunParts& parts) {
  if (input.lab.questions.empty()) return place(parts, "lead");
  const Sketch sketch = sketch_of(input.runs[input.standard].outcome.plots.front());
  std::string hint = "What do you expect?";
  if (sketch.begins) hint = "How does this curve continue?";
  if (!sketch.curve.empty()) {
    hint = "<b>" + html_text(sketch.curve) + "</b><span>: how does it continue?</span>";
  }
  std::string out =
      sketch.possible ? "<div class=\"view\" data-sketch>\n" : "<div class=\"view\">\n";
  out += "<p class=\"hint\">" + hint;
  if (sketch.possible) out += "<span class=\"how\"> Draw your guess below.</span>";
  out += "</p>\n" + place(parts, "lead");
  if (sketch.possible) out += "<p class=\"sketch-note note\">The dotted line is your guess.</p>\n";
  return out + "</div>\n";
}

// What stands below the slider; the unit of a number is said once, beside the chosen one.
std::string mark_text(const Parameter& key, const std::string& stop) {
  Parameter bare = key;
  bare.unit.clear();
  return spoken(bare, stop);
}

// Every how many stops a label is shown, so that none touches the next. A label is centred on its
// stop, except that the first and the last are flush with the ends of the slider (style.css).
size_t label_stride(const PageInput& input) {
  const size_t last = input.runs.size() - 1;
  const auto edges = [&](size_t i) -> std::pair<double, double> {
    const double width =
        picture::width_of(mark_text(key_of(input.lab), input.runs[i].stop), {stop_text_px});
    if (i == 0) return {0, width};
    if (i == last) return {stops_px - width, stops_px};
    const double middle = stops_inset_px + (stops_px - 2 * stops_inset_px) *
                                               static_cast<double>(i) / static_cast<double>(last);
    return {middle - width / 2, middle + width / 2};
  };
  for (size_t stride = 1;; ++stride) {
    bool apart = true;
    for (size_t i = stride; i <= last; i += stride)
      apart = apart && edges(i - stride).second + stop_gap_px <= edges(i).first;
    if (apart) return stride;
  }
}

std::string dial_html(const PageInput& input) {
  const Parameter& key = key_of(input.lab);
  if (input.runs.size() < 2) {
    return fmt::format(
        "<p class=\"note\">This page has no room for other values of {}. Use the command line for "
        "them: "
        "<code>{}</code></p>\n",
        html_text(key.name), html_text(command_at(input, input.lab.stops.back())));
  }
  const size_t every = label_stride(input);
  std::string stops;
  for (size_t i = 0; i < input.runs.size(); ++i) {
    const std::string& stop = input.runs[i].stop;
    stops += fmt::format("<span data-stop=\"{}\" data-told=\"{}\"{}>{}</span>", html_text(stop),
                         value_html(key, stop), i % every == 0 ? "" : " class=\"between\"",
                         html_text(mark_text(key, stop)));
  }
  return fmt::format(
      "<div class=\"dial\" id=\"dial\">\n<label for=\"key\">{}</label> <output "
      "for=\"key\">{}</output>\n"
      "<input type=\"range\" id=\"key\" min=\"0\" max=\"{}\" value=\"{}\">\n"
      "<div class=\"stops\" aria-hidden=\"true\">{}</div>\n</div>\n",
      html_text(key.meaning), value_html(key, input.runs[input.standard].stop),
      input.runs.size() - 1, input.standard, stops);
}

// "split vote" for "split-vote", in the lab's order; the one that is shown first is pressed.
std::string scene_buttons(const PageInput& input) {
  const Parameter& scene = parameter_of(input.lab, input.lab.scene);
  std::string out = fmt::format("<div class=\"scenes\" role=\"group\" aria-label=\"{}\">",
                                html_text(scene.meaning));
  for (const std::string& choice : scene.choices) {
    std::string words = choice;
    std::replace(words.begin(), words.end(), '-', ' ');
    out += fmt::format("<button type=\"button\" data-scene=\"{}\" aria-pressed=\"{}\">{}</button>",
                       html_text(choice), input.setup.settings.is(scene.name, choice),
                       html_text(words));
  }
  return out + "</div>\n";
}

std::string story_html(const PageInput& input, const RunParts& parts,
                       const std::vector<SceneParts>& scenes) {
  std::string out =
      "<section class=\"told-story\" id=\"story\">\n<h2>One run, message by message</h2>\n";
  if (!scenes.empty()) out += scene_buttons(input);
  out += place(parts, "timed") + place(parts, "story");
  for (const SceneParts& one : scenes) {
    out += fmt::format(
        "<template data-scene=\"{}\"><div data-part=\"timed\">{}</div>\n"
        "<div data-part=\"story\">{}</div></template>\n",
        html_text(one.scene), one.timed, one.story);
  }
  return out + "</section>\n";
}

ReadmeHtml words_html(const PageInput& input) {
  const MarkdownPlace place{"coterie/course/labs/" + input.lab.folder, input.course.documents};
  // The page has the solutions itself, below the exercises.
  std::string readme = input.readme;
  constexpr std::string_view link = "[Solutions](solutions.md)";
  if (const size_t at = readme.find(link); at != std::string::npos && !input.solutions.empty())
    readme.erase(at, link.size());
  ReadmeHtml words = readme_html(readme, place);
  if (words.why.empty()) return {};
  if (!input.solutions.empty()) {
    const size_t at = std::min(words.rest.find("<h2>Do it for real"), words.rest.size());
    words.rest.insert(at, "<details class=\"solutions\"><summary>Solutions</summary>\n" +
                              solutions_html(input.solutions, place) + "</details>\n");
  }
  return {"<section class=\"words why\">\n" + words.why + "</section>\n",
          "<article class=\"words\">\n" + words.rest + "</article>\n"};
}

// "The course" is said on many pages; here is what it is.
std::string course_note(const PageInput& input) {
  const std::string named = texts_named(input.lab.texts);
  if (named.empty()) return "";
  return "<p class=\"note\">\"Course text\" refers to the introductory texts that this lab "
         "follows: " +
         html_text(input.lab.texts) + ". " + html_text(named) + "</p>\n";
}

// The claims are folded behind their count, unless one fails. The slider leaves the fold as it is.
std::string found_html(const PageInput& input, const RunParts& parts) {
  return fmt::format(
      "<section class=\"found\">\n<h2>Measurements compared with theory</h2>\n{}"
      "<details class=\"claims\" data-part=\"rows\"{}>{}</details>\n{}{}</section>\n",
      course_note(input), input.runs[input.standard].outcome.ok() ? "" : " open", parts.rows,
      place(parts, "more"), every_html(input));
}

std::string next_html(const PageLink& next) {
  if (next.address.empty()) return "";
  return fmt::format(
      "<nav class=\"next\" aria-label=\"Next lab\"><a href=\"{}\"><small>Next</small> "
      "{}</a></nav>\n",
      html_text(next.address), html_text(next.text));
}

// What differs from the run that the page opens with.
std::string other_run_html(const RunParts& parts, const RunParts& standard, size_t i) {
  std::string out = fmt::format("<template data-run=\"{}\">\n", i);
  for (const auto& [name, part] : part_places) {
    if (parts.*part == standard.*part) continue;
    out += fmt::format("<div data-part=\"{}\">{}</div>\n", name, parts.*part);
  }
  return out + "</template>\n";
}

std::string page_of(const PageInput& input, const std::vector<RunParts>& parts,
                    const std::vector<SceneParts>& scenes, bool story) {
  const RunParts& first = parts[input.standard];
  const std::string guess =
      guess_html(input.lab.questions, input.runs[input.standard].outcome.answers);
  std::string out = page_head({input.lab.question, story, !guess.empty(), input.own_values});
  out += "<header>\n" + where_html(input) + "<h1>" + html_text(input.lab.question) + "</h1>\n" +
         broken_html(input) + "</header>\n<main>\n<div class=\"bench\">\n<div class=\"first\">\n";
  out += view_html(input, first);
  out += place(first, "finding", "p") + origin_html(input, first);
  if (input.own_values) out += own_values_form(input.lab, input.setup);
  out += "</div>\n";
  out += "<aside>\n" + dial_html(input) + guess + "</aside>\n";
  if (story) out += story_html(input, first, scenes);
  const ReadmeHtml words = words_html(input);
  out += words.why + found_html(input, first) + "</div>\n";
  out += words.rest + "</main>\n" + next_html(input.next);
  for (size_t i = 0; i < parts.size(); ++i) {
    if (i != input.standard) out += other_run_html(parts[i], first, i);
  }
  return out + page_end(story);
}

constexpr size_t story_frame_bytes = 1'000;  // around a story, at most

std::string left_out(const RunParts& parts) {
  return "<p class=\"note\">This page has no room for the further plots and tables of this run. "
         "This command prints them: <code>" +
         parts.command + "</code></p>\n";
}

std::string story_of(const PageRun& run, size_t bytes_max) {
  if (!run.outcome.story) return "";
  return picture::space_time_part(*run.outcome.story, {.bytes_max = bytes_max});
}

// The story of one run for all of them. What stands beside a story belongs to it.
void share_story(std::vector<RunParts>& parts, size_t standard, std::string story) {
  for (RunParts& one : parts) {
    one.story = story;
    one.timed = parts[standard].timed;
  }
}

// Those of all runs if there is room for them as they are; else that of the first alone.
void add_stories(const PageInput& input, std::vector<RunParts>& parts, size_t room) {
  std::vector<std::string> stories(parts.size());
  size_t bytes = 0;
  for (size_t i = 0; i < parts.size() && bytes <= room; ++i) {
    stories[i] = story_of(input.runs[i], page_bytes_max);
    bytes += stories[i].size() + story_frame_bytes;
  }
  if (bytes <= room) {
    for (size_t i = 0; i < parts.size(); ++i) parts[i].story = std::move(stories[i]);
    return;
  }
  COTERIE_COVERAGE_MARK("page too large: one story for all runs");
  share_story(parts, input.standard,
              story_of(input.runs[input.standard], room - story_frame_bytes));
}

// Each scene may take its share of the room, and what those before it have left. They are the same
// for all runs.
void add_scenes(const PageInput& input, std::vector<RunParts>& parts,
                std::vector<SceneParts>& scenes, size_t room) {
  size_t left = scenes.size() + 1;
  const auto next = [&](const PageRun& run) {
    std::string story = story_of(run, room / left - story_frame_bytes);
    room -= story.size() + story_frame_bytes;
    left -= 1;
    return story;
  };
  share_story(parts, input.standard, next(input.runs[input.standard]));
  for (size_t i = 0; i < scenes.size(); ++i) scenes[i].story = next(input.scenes[i]);
}

PageInput without_scenes(PageInput input) {
  input.scenes.clear();
  return input;
}

}  // namespace

std::string lab_page(const PageInput& input) {
  COTERIE_ASSERT(input.standard < input.runs.size());
  std::vector<RunParts> parts = parts_of(input);
  std::vector<SceneParts> scenes = scenes_of(input);
  const bool story = input.runs[input.standard].outcome.story.has_value();
  const size_t least =
      story ? (picture::part_bytes_least + story_frame_bytes) * (scenes.size() + 1) : 0;
  size_t size = page_of(input, parts, scenes, story).size();
  if (size + least > page_bytes_max && !scenes.empty()) {
    COTERIE_COVERAGE_MARK("page too large: one scene");
    return lab_page(without_scenes(input));
  }
  if (size + least > page_bytes_max && input.runs.size() > 1) {
    COTERIE_COVERAGE_MARK("page too large: further plots of the first run alone");
    for (size_t i = 0; i < parts.size(); ++i) {
      if (i != input.standard && !parts[i].more.empty()) parts[i].more = left_out(parts[i]);
    }
    size = page_of(input, parts, scenes, story).size();
  }
  if (size + least > page_bytes_max && input.runs.size() > 1) {
    COTERIE_COVERAGE_MARK("page too large: the first run alone");
    PageInput alone = without_scenes(input);
    alone.runs = {input.runs[input.standard]};
    alone.standard = 0;
    return lab_page(alone);
  }
  if (size + least > page_bytes_max) {
    COTERIE_COVERAGE_MARK("page too large: only the first plot");
    parts[0].more = left_out(parts[0]);
    size = page_of(input, parts, scenes, story).size();
    COTERIE_ASSERT(size + least <= page_bytes_max);
  }
  if (story && scenes.empty()) add_stories(input, parts, page_bytes_max - size);
  if (!scenes.empty()) add_scenes(input, parts, scenes, page_bytes_max - size);
  return page_of(input, parts, scenes, story);
}

}  // namespace coterie::lab
