// See own_values.h.
#include "coterie/course/lab_runner/page/own_values.h"

#include <fmt/format.h>

#include "coterie/base/text/written_number.h"
#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/page/rows.h"
#include "coterie/course/lab_runner/page/run.h"
#include "coterie/tools/picture/space_time_part.h"

namespace coterie::lab {

namespace {

std::string field_html(std::string_view name, const std::string& control, std::string_view help) {
  return fmt::format("<label><b>{}</b> {} <small>{}</small></label>\n", html_text(name), control,
                     html_text(help));
}

// The names of fields are flags of `coterie lab run` or parameters, so that they cannot collide.
std::string input_html(std::string_view name, std::string_view value) {
  return fmt::format("<input name=\"{}\" value=\"{}\" maxlength=\"200\" required>", html_text(name),
                     html_text(value));
}

std::string parameter_html(const Parameter& parameter, const std::string& value) {
  if (parameter.kind != Parameter::Kind::choice) {
    return field_html(parameter.name, input_html(parameter.name, value),
                      parameter.meaning + "; " + parameter.range());
  }
  std::string select = fmt::format("<select name=\"{}\">", html_text(parameter.name));
  for (const std::string& choice : parameter.choices) {
    select +=
        fmt::format("<option{}>{}</option>", choice == value ? " selected" : "", html_text(choice));
  }
  return field_html(parameter.name, select + "</select>", parameter.meaning);
}

std::string breaks_html(const Lab& lab, const Setup& setup) {
  std::string select = "<select name=\"--break\"><option value=\"\">none</option>";
  for (const Break& one : lab.breaks) {
    select += fmt::format("<option data-mistake=\"{}\"{}>{}</option>", html_text(one.mistake),
                          setup.breaks(one.name) ? " selected" : "", html_text(one.name));
  }
  return field_html("break", select + "</select>", "a mistake to make on purpose");
}

Result<uint64_t> whole_field(std::string_view name, std::string_view text) {
  Result<uint64_t> number = read_whole_number(text);
  if (!number) return fail(Fault::invalid, fmt::format("{}: {}", name, number.error().message));
  return number;
}

}  // namespace

std::string own_values_form(const Lab& lab, const Setup& setup) {
  std::string out = fmt::format(
      "<details class=\"own\"><summary>Run it with your own values</summary>\n"
      "<form id=\"own\" data-lab=\"{}\" data-key=\"{}\" data-program=\"{}\" autocomplete=\"off\" "
      "autocapitalize=\"none\" spellcheck=\"false\">\n<div class=\"fields\">\n",
      html_text(lab.name), html_text(lab.key), wasm_script_name);
  for (const Parameter& parameter : lab.parameters)
    out += parameter_html(parameter, setup.settings.text(parameter.name));
  out += breaks_html(lab, setup);
  out += field_html("seed", input_html("--seed", std::to_string(setup.seed)),
                    "the same seed gives the same numbers");
  out += field_html("runs", input_html("--runs", std::to_string(setup.runs)),
                    fmt::format("repetitions; {} to {}", lab.runs_least, lab.runs_most));
  return out +
         "</div>\n<p><button>Run</button> <button type=\"button\" id=\"own-stop\" hidden>Stop"
         "</button> <button type=\"reset\">Reset</button> <output id=\"own-status\"></output></p>\n"
         "</form></details>\n";
}

Result<std::string> own_run_html(const Lab& lab, const OwnValues& values) {
  COTERIE_TRY(seed, whole_field("seed", values.seed));
  COTERIE_TRY(runs, whole_field("runs", values.runs));
  COTERIE_TRY(setup, make_setup(lab, {values.settings, seed, runs, values.broken}));
  PageInput input{lab, setup, {}, 0, {}, {}, {}, {}, {}};
  input.runs.push_back({setup.settings.text(lab.key), execute(lab, setup)});
  RunParts parts = parts_of(input).front();
  if (const auto& story = input.runs.front().outcome.story)
    parts.story = picture::space_time_part(*story);
  std::string out;
  for (const auto& [name, part] : part_places)
    out += fmt::format("<div data-part=\"{}\">{}</div>\n", name, parts.*part);
  return out;
}

}  // namespace coterie::lab
