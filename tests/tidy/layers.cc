// See layers.h.
#include "tests/tidy/layers.h"

#include <algorithm>
#include <sstream>

#include <fmt/format.h>

namespace coterie::tidy {

namespace {

constexpr std::string_view everything = "*";

// Levels by relaxation; empty when the dependencies form a circle.
std::map<std::string, int> levels_of(const Layers& layers) {
  std::map<std::string, int> level;
  for (size_t round = 0; round <= layers.order.size(); ++round) {
    bool changed = false;
    for (const auto& [module, used] : layers.uses) {
      int least = 0;
      for (const std::string& other : used) {
        if (other != everything && other != module) least = std::max(least, level[other] + 1);
      }
      changed |= level[module] != least;
      level[module] = least;
    }
    if (!changed) return level;
  }
  return {};
}

// The modules that `from` uses, directly or through others.
std::set<std::string> reached_from(const Layers& layers, const std::string& from) {
  std::set<std::string> reached;
  for (std::vector<std::string> open{from}; !open.empty();) {
    const auto used = layers.uses.find(open.back());
    open.pop_back();
    if (used == layers.uses.end()) continue;
    for (const std::string& next : used->second) {
      if (reached.insert(next).second) open.push_back(next);
    }
  }
  return reached;
}

// The modules that a word stands for. "a/*" is a and those below it that are listed so far.
std::set<std::string> named_by(const std::string& word, const Layers& layers) {
  if (!word.ends_with("/*")) return {word};
  const std::string folder = word.substr(0, word.size() - 1);
  std::set<std::string> modules{word.substr(0, word.size() - 2)};
  for (const std::string& module : layers.order) {
    if (module.starts_with(folder) && !module.ends_with("/testing")) modules.insert(module);
  }
  return modules;
}

// The place of a module's first folder among the parts; past the end for all other folders.
ptrdiff_t part_of(std::string_view module) {
  constexpr std::string_view parts[] = {"base",    "os",   "server", "client",
                                        "operate", "data", "tools",  "course"};
  return std::ranges::find(parts, module.substr(0, module.find('/'))) - parts;
}

// A dependency on a later part; empty when there is none.
std::string check_parts(const Layers& layers) {
  for (const auto& [module, used] : layers.uses) {
    for (const std::string& other : used) {
      if (other != everything && part_of(other) > part_of(module))
        return fmt::format("{} uses {}, which belongs to a later part", module, other);
    }
  }
  return "";
}

}  // namespace

std::string Layers::module_of(std::string_view path) const {
  constexpr std::string_view project = "coterie/";
  const std::string_view inside = path.starts_with(project) ? path.substr(project.size()) : path;
  std::string innermost;
  for (const std::string& module : order) {
    if (inside.starts_with(module + "/") && module.size() > innermost.size()) innermost = module;
  }
  return innermost;
}

bool Layers::allows(const std::string& from, const std::string& to) const {
  if (from == to) return true;
  const auto used = uses.find(from);
  return used != uses.end() &&
         (used->second.contains(to) || used->second.contains(std::string(everything)));
}

std::map<std::string, int> Layers::levels() const { return levels_of(*this); }

std::map<std::string, std::set<std::string>> Layers::dependencies_to_draw() const {
  std::map<std::string, std::set<std::string>> dependencies;
  for (const auto& [module, used] : uses) {
    std::set<std::string> implied;
    for (const std::string& other : used) implied.merge(reached_from(*this, other));
    for (const std::string& target : used) {
      if (!implied.contains(target) && target != everything) dependencies[module].insert(target);
    }
  }
  return dependencies;
}

Result<Layers> parse_layers(std::string_view content) {
  Layers layers;
  std::istringstream lines{std::string(content)};
  for (std::string line; std::getline(lines, line);) {
    std::istringstream words(line.substr(0, line.find('#')));
    std::string module, dependency;
    if (!(words >> module)) continue;
    if (!(words >> dependency) || dependency != "<-") {
      return fail(Fault::invalid,
                  fmt::format("LAYERS: expected `module <- modules`, got `{}`", line));
    }
    std::set<std::string> used;
    for (std::string word; words >> word;) used.merge(named_by(word, layers));
    if (module == "*_test") {
      layers.tests_use = used;
      continue;
    }
    if (!layers.uses.emplace(module, used).second) {
      return fail(Fault::invalid, fmt::format("LAYERS: {} is listed twice", module));
    }
    layers.order.push_back(module);
  }
  for (const auto& [module, used] : layers.uses) {
    for (const std::string& other : used) {
      if (other != everything && !layers.uses.contains(other)) {
        return fail(Fault::invalid,
                    fmt::format("LAYERS: {} uses {}, which is not listed", module, other));
      }
    }
  }
  if (levels_of(layers).empty() && !layers.order.empty()) {
    return fail(Fault::invalid, "LAYERS: the dependencies form a circle");
  }
  if (const std::string wrong = check_parts(layers); !wrong.empty())
    return fail(Fault::invalid, "LAYERS: " + wrong);
  return layers;
}

std::vector<Finding> check_includes(const Layers& layers, const std::vector<SourceFile>& tree) {
  std::vector<Finding> findings;
  const std::set<std::string> tests = test_code(tree);
  for (const SourceFile& file : tree) {
    if (!file.is_cpp()) continue;
    const std::string module = layers.module_of(file.path);
    if (module.empty()) {
      findings.push_back(
          {file.path, 0, "lies in no module of coterie/LAYERS: list it there, or move it"});
      continue;
    }
    const bool test = tests.contains(file.path);
    for (size_t i = 0; i < file.code.size(); ++i) {
      const std::string_view included = quoted_include(file.code[i]);
      if (included.empty()) continue;
      const std::string target = layers.module_of(included);
      if (target.empty()) {
        findings.push_back(
            {file.path, i + 1, fmt::format("includes {}, which lies in no module", included)});
      } else if (!layers.allows(module, target) && !(test && layers.tests_use.contains(target))) {
        findings.push_back({file.path, i + 1,
                            fmt::format("includes {}: no dependency {} <- {} in coterie/LAYERS",
                                        included, module, target)});
      }
    }
  }
  return findings;
}

}  // namespace coterie::tidy
