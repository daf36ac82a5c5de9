// See report.h.
#include "coterie/course/lab_runner/report.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/course/lab_runner/execute.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/texts.h"
#include "coterie/course/lab_runner/verdict.h"
#include "coterie/tools/picture/plot/text.h"

namespace coterie::lab {

namespace {

constexpr size_t events_told = 12;

std::string heading(const Lab& lab, const Setup& setup, const ReportOptions& options) {
  std::string out = wrapped(lab.question, options.width);
  std::string settings;
  for (const Parameter& parameter : setup.settings.parameters())
    settings += fmt::format("{}={}, ", parameter.name, setup.settings.text(parameter.name));
  settings +=
      fmt::format("{} runs, seed {}", number_text(static_cast<double>(setup.runs)), setup.seed);
  out += wrapped(settings, options.width);
  for (const Break& broken : lab.breaks) {
    if (setup.breaks(broken.name))
      out += "\n" + wrapped("BROKEN ON PURPOSE: " + broken.mistake, options.width);
  }
  return out;
}

std::string verdict_word(const Row& row) {
  if (row.claim == Row::Claim::none) return "";
  return row.ok() ? "ok" : "NO";
}

std::string course_text(const Row& row) { return row.course ? number_text(*row.course) : ""; }

// The column is left out where it would be empty.
std::string without_empty(std::vector<std::vector<std::string>> lines, size_t column) {
  const bool empty = std::all_of(lines.begin() + 1, lines.end(),
                                 [&](const auto& line) { return line[column].empty(); });
  if (empty) {
    for (auto& line : lines) line.erase(line.begin() + static_cast<long>(column));
  }
  return columns_text(lines);
}

// `against` heads the column of the predictions. Empty: the group has no rows.
std::string rows_table(const Outcome& outcome, Row::Group group, const char* against) {
  std::vector<std::vector<std::string>> lines = {
      {"", "", "measured", against, "error", "course", "basis"}};
  for (const Row& row : rows_apart(outcome.rows, group)) {
    std::string theory = predicted_text(row);
    if (row.kind == Row::Kind::closed_form)
      theory = fmt::format("{}, known {}", measured_text(row), theory);
    else if (row.claim != Row::Claim::none && row.claim != Row::Claim::equal)
      theory = fmt::format("{} {}", claim_sign(row.claim), theory);
    lines.push_back(
        {verdict_word(row), row.name, row.kind == Row::Kind::closed_form ? "" : measured_text(row),
         theory, row.standard_error > 0 ? number_text(row.standard_error, row.standard_error) : "",
         course_text(row), row.reference});
  }
  return lines.size() == 1 ? "" : without_empty(std::move(lines), 5);
}

std::string fitted_table(const Outcome& outcome) {
  const std::string table = rows_table(outcome, Row::Group::fitted, "expected");
  return table.empty() ? "" : fmt::format("\n{}\n{}", fitted_heading, table);
}

// Some of them are computed, so that nothing here is called measured.
std::string examples_table(const Outcome& outcome) {
  std::vector<std::vector<std::string>> lines = {{"", "", "here", "expected", "course", "basis"}};
  for (const Row& row : rows_apart(outcome.rows, Row::Group::examples)) {
    lines.push_back({row.ok() ? "" : "NO", row.name, measured_text(row), predicted_text(row),
                     course_text(row), row.reference});
  }
  if (lines.size() == 1) return "";
  return fmt::format("\n{}\n{}", examples_heading, without_empty(std::move(lines), 4));
}

// A command at the end of the verdict gets a line of its own, so that it can be copied.
std::string verdict_lines(std::string_view verdict, size_t width) {
  const size_t command = verdict.find(" coterie lab run ");
  if (command == std::string_view::npos) return wrapped(verdict, width);
  return fmt::format("{} {}\n", wrapped(verdict.substr(0, command), width),
                     verdict.substr(command));
}

std::string guesses_text(const Lab& lab, const Outcome& outcome, const ReportOptions& options) {
  if (options.guesses.empty()) return "";
  std::string out;
  for (size_t i = 0; i < lab.questions.size(); ++i) {
    const Question& question = lab.questions[i];
    const Answer& answer = outcome.answers[i];
    out += "\n" + wrapped(question.text, options.width);
    const auto line = [&](std::string_view who, const std::string& what) {
      if (!what.empty()) out += fmt::format("  {:<10}{}\n", who, what);
    };
    line("you", options.guesses[i]);
    line("course", question.course);
    line("theory", answer.theory);
    line("measured", answer.choice ? question.choices[*answer.choice] +
                                         (answer.measured.empty() ? "" : ": " + answer.measured)
                                   : answer.measured);
  }
  return out;
}

std::string events_text(const Outcome& outcome) {
  if (outcome.events.empty()) return "";
  std::vector<std::vector<std::string>> lines;
  for (size_t i = 0; i < std::min(outcome.events.size(), events_told); ++i) {
    const Event& event = outcome.events[i];
    lines.push_back({fmt::format("{:.3f} s", event.at_s),
                     event.node == 0 ? "" : fmt::format("node {}", event.node), event.text});
  }
  std::string out = "\nWhat happened\n" + columns_text(lines);
  if (outcome.events.size() > events_told)
    out += fmt::format("  ... and {} more (--json prints all of them)\n",
                       outcome.events.size() - events_told);
  return out;
}

}  // namespace

std::string columns_text(const std::vector<std::vector<std::string>>& lines, bool right) {
  // Characters, not bytes: "250 µs" has a letter of two.
  const auto width_of = [](const std::string& text) {
    return static_cast<size_t>(
        std::count_if(text.begin(), text.end(), [](char byte) { return (byte & 0xc0) != 0x80; }));
  };
  std::vector<size_t> widths;
  for (const auto& line : lines) {
    widths.resize(std::max(widths.size(), line.size()));
    for (size_t i = 0; i < line.size(); ++i) widths[i] = std::max(widths[i], width_of(line[i]));
  }
  std::string out;
  for (const auto& line : lines) {
    std::string text = " ";
    for (size_t i = 0; i < line.size(); ++i) {
      if (widths[i] == 0) continue;
      const std::string room(widths[i] - width_of(line[i]), ' ');
      text += ' ' + (right && i > 0 ? room + line[i] : line[i] + room);
      if (i + 1 < line.size()) text += ' ';
    }
    text.erase(text.find_last_not_of(' ') + 1);
    out += text + "\n";
  }
  return out;
}

std::string report_text(const Lab& lab, const Setup& setup, const Outcome& outcome,
                        const ReportOptions& options) {
  std::string out = heading(lab, setup, options);
  out += "\n" + wrapped(outcome.finding, options.width, "  ");
  for (const picture::Plot& plot : outcome.plots)
    out += "\n" + picture::plot_text(plot, options.width);
  for (const picture::Network& network : outcome.networks)
    out += "\n" + picture::network_text(network, options.width);
  for (const Table& table : outcome.tables) {
    std::vector<std::vector<std::string>> lines = {table.head};
    lines.insert(lines.end(), table.lines.begin(), table.lines.end());
    out += fmt::format("\n{}\n{}", table.title, columns_text(lines, true));
  }
  out += events_text(outcome);
  out += "\n" + rows_table(outcome, Row::Group::claims, "theory") + fitted_table(outcome);
  out += "\n" + verdict_lines(verdict_text(lab, setup, outcome), options.width) +
         examples_table(outcome);
  const bool course = std::any_of(outcome.rows.begin(), outcome.rows.end(),
                                  [](const Row& row) { return row.course.has_value(); });
  if (course)
    out += "\n" + wrapped("The column \"course\" gives the figure of the course texts (" +
                              lab.texts + "). For their full titles, run coterie lab list.",
                          options.width);
  return out + guesses_text(lab, outcome, options);
}

namespace {

// The first picture of each, side by side where there is room, else one below the other.
std::string pictures_text(const std::vector<Compared>& all, size_t width) {
  constexpr size_t gap = 3;
  const size_t each = (width + gap) / all.size() - gap;
  const bool beside = (width + gap) / all.size() >= picture::plot_columns_least + gap;
  std::string out;
  std::vector<std::string> lines;
  for (const Compared& one : all) {
    const std::string drawn = picture::plot_text(one.outcome.plots.front(), beside ? each : width);
    if (!beside) {
      out += "\n" + drawn;
      continue;
    }
    const size_t left = (each + gap) * static_cast<size_t>(&one - all.data());
    size_t row = 0;
    for (const std::string_view line : split_at(drawn, '\n')) {
      if (row == lines.size()) lines.emplace_back();
      lines[row].resize(std::max(lines[row].size(), left), ' ');
      lines[row++] += line;
    }
  }
  for (const std::string& line : lines) out += (&line == lines.data() ? "\n" : "") + line + "\n";
  return out;
}

}  // namespace

namespace {

// One thing that was asked of all runs, as each of them has it; null: that one has none.
struct ComparedRow {
  std::string name;
  std::vector<const Row*> rows;
};

// What two names have in common: "3 copies, writable" and "4 copies, writable" are both
// "... copies, writable". Empty: neither how they begin nor how they end.
std::string common_name(const std::string& one, const std::string& other) {
  if (one == other) return one;
  const std::vector<std::string_view> a = split_at(one, ' '), b = split_at(other, ' ');
  const size_t shorter = std::min(a.size(), b.size());
  size_t first = 0, last = 0;
  while (first < shorter && a[first] == b[first]) first += 1;
  while (last < shorter - first && a[a.size() - 1 - last] == b[b.size() - 1 - last]) last += 1;
  if (first + last == 0) return "";
  std::string name;
  for (size_t i = 0; i < first; ++i) name.append(a[i]).append(" ");
  name += "...";
  for (size_t i = a.size() - last; i < a.size(); ++i) name.append(" ").append(a[i]);
  return name;
}

// Puts the rows of one more run beside those of the runs before it.
class Beside {
 public:
  Beside(std::vector<ComparedRow> lines, const std::vector<Row>& rows, size_t runs)
      : lines_(std::move(lines)), rows_(rows), runs_(runs) {}

  // Rows stand in the same order in all runs of a lab. Equal names belong together; between them
  // so do those that differ only in what was set.
  std::vector<ComparedRow> join() {
    for (size_t next = 0; next < rows_.size(); ++next) {
      for (size_t line = line_; line < lines_.size(); ++line) {
        if (lines_[line].name != rows_[next].name) continue;
        join_up_to(line, next);
        join_up_to(line + 1, next + 1);
        break;
      }
    }
    join_up_to(lines_.size(), rows_.size());
    return std::move(joined_);
  }

 private:
  void join_up_to(size_t line_end, size_t row_end) {
    for (; line_ < line_end; ++line_) {
      ComparedRow& line = lines_[line_];
      size_t like = row_;
      while (like < row_end && common_name(line.name, rows_[like].name).empty()) like += 1;
      const Row* row = nullptr;
      if (like < row_end) {
        add_alone(like);
        row = &rows_[row_++];
        line.name = common_name(line.name, row->name);
      }
      line.rows.push_back(row);
      joined_.push_back(std::move(line));
    }
    add_alone(row_end);
  }
  void add_alone(size_t row_end) {
    for (; row_ < row_end; ++row_) {
      joined_.push_back({rows_[row_].name, std::vector<const Row*>(runs_)});
      joined_.back().rows.push_back(&rows_[row_]);
    }
  }

  std::vector<ComparedRow> lines_, joined_;
  const std::vector<Row>& rows_;
  size_t runs_;  // that are joined already
  size_t line_ = 0, row_ = 0;
};

std::vector<ComparedRow> rows_beside(const std::vector<Compared>& all) {
  std::vector<ComparedRow> lines;
  for (size_t run = 0; run < all.size(); ++run)
    lines = Beside(std::move(lines), all[run].outcome.rows, run).join();
  return lines;
}

}  // namespace

std::string comparison_text(const Lab& lab, const Setup& setup, const std::vector<Compared>& all,
                            const ReportOptions& options) {
  std::string out = heading(lab, setup, options) + "\n";
  std::vector<std::vector<std::string>> lines = {{""}};
  for (const Compared& one : all) {
    out += fmt::format("{}:\n{}", one.name, wrapped(one.outcome.finding, options.width, "  "));
    lines[0].push_back(one.name);
    lines[0].emplace_back("expected");
  }
  for (const ComparedRow& compared : rows_beside(all)) {
    lines.push_back({compared.name});
    for (const Row* row : compared.rows) {
      // The verdict stands before the number: numbers stand below each other.
      lines.back().push_back(row == nullptr ? "-" : (row->ok() ? "" : "NO ") + measured_text(*row));
      lines.back().push_back(row == nullptr ? "" : predicted_text(*row));
    }
  }
  out += pictures_text(all, options.width) + "\n" + columns_text(lines, true);
  for (const Compared& one : all) {
    if (!is_break_unnoticed(setup, one.outcome)) continue;
    out += "\n" +
           verdict_lines(one.name + ": " + verdict_text(lab, setup, one.outcome), options.width);
  }
  return out;
}

std::string description_text(const Lab& lab) {
  std::string out = fmt::format("{}\n{}\nCourse texts: {}\n", lab.question, lab.summary, lab.texts);
  out += wrapped(texts_named(lab.texts));
  out += "\nParameters (--set NAME=VALUE)\n";
  std::vector<std::vector<std::string>> lines;
  for (const Parameter& one : lab.parameters) {
    const std::string unit = one.unit.empty() ? "" : " " + one.unit;
    lines.push_back({one.name, one.standard + unit, one.range() + unit, one.meaning});
  }
  out += columns_text(lines);
  out += "\nMistakes to make on purpose (--break NAME)\n";
  lines.clear();
  for (const Break& one : lab.breaks) lines.push_back({one.name, one.mistake});
  out += columns_text(lines);
  out += fmt::format("\n{} runs by default; four times as many runs halve the standard errors.\n",
                     number_text(static_cast<double>(lab.runs)));
  return lab.real ? out + "--real also takes measurements on this machine.\n" : out;
}

}  // namespace coterie::lab
