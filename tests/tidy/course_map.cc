// See course_map.h.
#include "tests/tidy/course_map.h"

#include <algorithm>
#include <array>
#include <filesystem>
#include <map>
#include <set>

#include <fmt/format.h>

namespace coterie::tidy {

namespace {

struct Row {
  size_t line = 0;
  std::string heading;  // not a row, if there is one
  std::string id, text, what, status, lacks;
  std::vector<std::string> where;
};

struct Status {
  std::string_view name, meaning;
};
constexpr std::array<Status, 5> statuses{{
    {"usable", "You can use it with real data: in the server, its client, a tool or a recipe."},
    {"through another engine",
     "You can use it with real data, but PostgreSQL, Spark or SeaweedFS does the work."},
    {"lesson",
     "A lab or a page teaches it. Its algorithm, if it has one, is meant for study, and runs in "
     "the simulator or, where listed, under `coterie algorithm`."},
    {"model only",
     "The subject is something to use, but it exists only as a simulation or a toy example."},
    {"missing", "Nothing covers the subject itself, though a related feature may be listed."},
}};

// What can be referred to.
struct Targets {
  struct Lab {
    std::string folder;
    std::set<std::string> rows;
  };
  std::map<std::string, Lab> labs;  // by name
  std::set<std::string> paths, commands, subcommands;
};

// The words in quotes from `lab.rows = {` to the next brace, which may stand some lines later.
void read_lab_rows(const SourceFile& file, std::set<std::string>& rows) {
  std::string all;
  for (const std::string& line : file.lines) all += line;
  const size_t begin = all.find("lab.rows = {");
  if (begin == std::string::npos) return;
  const std::vector<std::string> parts =
      split(all.substr(begin, all.find('}', begin) - begin), '"');
  for (size_t i = 1; i < parts.size(); i += 2) rows.insert(parts[i]);
}

Targets targets_in(const std::vector<SourceFile>& tree) {
  Targets targets;
  for (const SourceFile& file : tree) {
    for (size_t end = file.path.size(); end != std::string::npos;
         end = file.path.rfind('/', end - 1))
      targets.paths.insert(file.path.substr(0, end));
    const std::vector<std::string> folders = split(file.path, '/');
    if (file.path.starts_with("coterie/course/labs/") && folders.size() > 4 &&
        folders[3].size() > 3) {
      Targets::Lab& lab = targets.labs[folders[3].substr(3)];  // without "03-"
      lab.folder = "coterie/course/labs/" + folders[3];
      if (file.is_cpp()) read_lab_rows(file, lab.rows);
    }
    for (const std::string& line : file.lines) {
      if (file.path == "docs/reference/commands.md") {
        const std::vector<std::string> parts = split(line, '`');  // every second one is code
        for (size_t i = 1; i < parts.size(); i += 2)
          targets.commands.insert(parts[i].substr(0, parts[i].find(' ')));
      }
      if (file.path == "cli/dispatch.cc" && line.starts_with("    {\""))
        targets.subcommands.insert(line.substr(6, line.find('"', 6) - 6));
    }
  }
  return targets;
}

bool leads_somewhere(const Targets& targets, const std::string& reference) {
  const std::string name = reference.substr(reference.find(':') + 1);
  if (reference == "lab:" + name) return targets.labs.contains(name);
  if (reference == "command:" + name) return targets.commands.contains(name);
  if (reference == "cli:" + name) return targets.subcommands.contains(name);
  return targets.paths.contains(reference);
}

// The lines below the first, which names the columns.
std::vector<Row> rows_in(const std::vector<SourceFile>& tree) {
  std::vector<Row> rows;
  for (const SourceFile& file : tree) {
    if (file.path != course_data) continue;
    for (size_t line = 1; line < file.lines.size(); ++line) {
      Row& row = rows.emplace_back();
      row.line = line + 1;
      if (file.lines[line].starts_with("# ")) {
        row.heading = file.lines[line].substr(2);
        continue;
      }
      std::vector<std::string> columns = split(file.lines[line], '\t');
      columns.resize(6);
      row.id = columns[0], row.text = columns[1], row.what = columns[2];
      row.status = columns[3], row.where = split(columns[4], ' '), row.lacks = columns[5];
    }
  }
  return rows;
}

// What is outside the course can be used: the server, its client, the tools, and recipes for them.
bool is_product(std::string_view reference) {
  if (reference.starts_with("examples/")) return reference.ends_with(".py");
  return !reference.starts_with("lab:") && !reference.starts_with("coterie/course/");
}

// Why the row cannot have its status; empty: it can.
std::string_view status_fault(const Row& row) {
  if (!std::ranges::contains(statuses, row.status, &Status::name))
    return "has no status: write usable, through another engine, lesson, model only or missing";
  if (row.where.empty() && row.status != "missing") return "is covered nowhere, so it is missing";
  const bool usable = row.status == "usable" || row.status == "through another engine";
  if (usable && std::none_of(row.where.begin(), row.where.end(), is_product))
    return "is called usable, but refers only to the course";
  if (row.status == "lesson" && !row.lacks.empty()) return "lacks a feature, so it is no lesson";
  if (row.lacks.empty() && (usable || row.status == "lesson")) return "";
  for (const char* part : {"server: ", "client: ", "database: "})
    if (row.lacks.starts_with(part)) return "";
  return "has a gap: close it, or name it after 'server: ', 'client: ' or 'database: '";
}

std::string reference_markdown(const Targets& targets, const std::string& reference) {
  const std::string name = reference.substr(reference.find(':') + 1);
  if (reference.starts_with("command:")) return fmt::format("`{}`", name);
  if (reference.starts_with("cli:")) return fmt::format("`coterie {}`", name);
  const auto lab = targets.labs.find(name);
  if (!reference.starts_with("lab:") || lab == targets.labs.end())
    return fmt::format("`{}`", reference);
  return fmt::format("[{}]({}/README.md)", name,
                     std::filesystem::path(lab->second.folder).filename().string());
}

std::string summary_markdown(const std::vector<Row>& rows) {
  std::string out = "| status | subjects | of these, with a gap | meaning |\n|---|---|---|---|\n";
  for (const Status& status : statuses) {
    size_t all = 0, with_gap = 0;
    for (const Row& row : rows) {
      if (row.status != status.name) continue;
      all += 1;
      with_gap += row.lacks.empty() ? 0 : 1;
    }
    out += fmt::format("| {} | {} | {} | {} |\n", status.name, all, with_gap, status.meaning);
  }
  return out;
}

}  // namespace

std::string draw_course_map(const std::vector<SourceFile>& tree) {
  const Targets targets = targets_in(tree);
  const std::vector<Row> rows = rows_in(tree);
  std::string out =
      "# Course map\n\nEach subject of [the course texts](README.md#the-course-texts), with what "
      "covers it in this "
      "project and what is still missing. `tidy_test`\ngenerates this page from "
      "[course-map.tsv](course-map.tsv), which also names the texts and sections of each "
      "subject.\n\n" +
      summary_markdown(rows);
  for (const Row& row : rows) {
    if (!row.heading.empty()) {
      out += fmt::format(
          "\n## {}\n\n| row | subject | status | where | gap |\n|---|---|---|---|---|\n",
          row.heading);
      continue;
    }
    std::string where;
    for (const std::string& reference : row.where)
      where += (where.empty() ? "" : ", ") + reference_markdown(targets, reference);
    out +=
        fmt::format("| {} | {} | {} | {} | {} |\n", row.id, row.what, row.status, where, row.lacks);
  }
  return out;
}

std::vector<Finding> check_course_map(const std::vector<SourceFile>& tree, size_t rows) {
  Targets targets = targets_in(tree);
  std::vector<Finding> findings;
  const auto find = [&](size_t line, std::string message) {
    findings.push_back({std::string(course_data), line, std::move(message)});
  };
  size_t count = 0;
  for (const Row& row : rows_in(tree)) {
    if (!row.heading.empty()) continue;
    const std::string expected = fmt::format("R{}", ++count);
    if (row.id != expected) find(row.line, fmt::format("{} where {} belongs", row.id, expected));
    if (row.text.empty() || row.what.empty()) find(row.line, "a row without its text or subject");
    if (const std::string_view fault = status_fault(row); !fault.empty())
      find(row.line, fmt::format("{} {}", row.id, fault));
    for (const std::string& reference : row.where) {
      if (!leads_somewhere(targets, reference)) {
        find(row.line, "there is no " + reference);
      } else if (reference.starts_with("lab:")) {
        Targets::Lab& lab = targets.labs[reference.substr(4)];
        if (lab.rows.erase(row.id) == 0)
          find(row.line, fmt::format("{} does not name {} in lab.rows", lab.folder, row.id));
      }
    }
  }
  if (count != rows) find(0, fmt::format("{} rows of {}", count, rows));
  for (const auto& [name, lab] : targets.labs) {  // the rows that are left
    for (const std::string& row : lab.rows)
      find(0, fmt::format("{} names {}, where there is no lab:{}", lab.folder, row, name));
  }
  return findings;
}

}  // namespace coterie::tidy
