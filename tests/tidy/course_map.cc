// See course_map.h.
#include "tests/tidy/course_map.h"

#include <algorithm>
#include <map>
#include <set>
#include <sstream>

#include <fmt/format.h>

namespace coterie::tidy {

namespace {

struct Row {
  size_t line = 0;
  std::string heading;  // not a row, if there is one
  std::string id, text, what, lacks;
  std::vector<std::string> where;
};

std::vector<std::string> split(const std::string& line, char by) {
  std::vector<std::string> parts;
  std::istringstream in(line);
  for (std::string part; std::getline(in, part, by);) parts.push_back(part);
  return parts;
}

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
      if (file.path == "docs/commands.md" && line.starts_with("| `"))
        targets.commands.insert(line.substr(3, line.find_first_of(" `", 3) - 3));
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
      columns.resize(5);
      row.id = columns[0], row.text = columns[1], row.what = columns[2];
      row.where = split(columns[3], ' '), row.lacks = columns[4];
    }
  }
  return rows;
}

}  // namespace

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
    const bool gap = row.where.empty() || !row.lacks.empty();
    if (gap && !row.lacks.starts_with("server: ") && !row.lacks.starts_with("database: "))
      find(row.line, row.id + " has a gap: close it, or name it after 'server: ' or 'database: '");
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
