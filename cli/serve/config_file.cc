// See config_file.h.
#include "cli/serve/config_file.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <optional>
#include <sstream>
#include <vector>

#include <fmt/format.h>
#include <toml++/toml.h>

#include "cli/common/files.h"
#include "cli/common/flag_hints.h"
#include "cli/serve/serve_options.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/connection/commands/parameters.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::cli {

namespace {

constexpr size_t file_bytes_max = 1 << 20;
constexpr std::string_view cluster_key = "cluster";

std::optional<std::string> as_text(const toml::node& node) {
  if (const auto* text = node.as_string()) return text->get();
  if (const auto* number = node.as_integer()) return std::to_string(number->get());
  if (const auto* number = node.as_floating_point()) return fmt::format("{}", number->get());
  if (const auto* boolean = node.as_boolean()) return boolean->get() ? "true" : "false";
  return std::nullopt;
}

// What was found, for a message.
std::string described(const toml::node& node) {
  if (node.is_array()) return "a list";
  if (node.is_table()) return "a table";
  return as_text(node).value_or("a date or a time");
}

std::string place_of(const std::string& path, const toml::source_position& at) {
  return fmt::format("{}:{}:{}", path, at.line, at.column);
}

std::vector<std::string> setting_names() {
  std::vector<std::string> names;
  for (const ServeSetting& setting : serve_settings) names.emplace_back(setting.name);
  for (const server::Parameter& parameter : server::parameters()) {
    if (parameter.fixed()) continue;
    names.emplace_back(parameter.name);
    if (!parameter.alias.empty()) names.emplace_back(parameter.alias);
  }
  return names;
}

// For a line such as "port 6379". Its value is not repeated, because it may be a password.
std::string hint_for_redis_conf(std::string_view line) {
  const size_t end = line.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-");
  if (end == 0 || end == std::string_view::npos || (line[end] != ' ' && line[end] != '\t') ||
      without_blanks(line.substr(end)).starts_with('='))
    return "";
  const std::string_view name = line.substr(0, end), other = counterpart_of(name, setting_names());
  return fmt::format(
      " (the file must be TOML, not a redis.conf: write lines such as maxmemory = \"2gb\", with "
      "the names of the flags of coterie serve{}). `coterie stand-in` reads a redis.conf",
      other.empty() ? "" : fmt::format(". There is no '{}'; {}", name, other));
}

// What most mistakes in TOML come from: a line of a redis.conf, or a value without quotes or with
// those of a word processor.
std::string hint_for(std::string_view content, const toml::source_position& at) {
  for (size_t line_number = at.line; line_number > 1 && !content.empty(); --line_number)
    content.remove_prefix(std::min(content.find('\n') + 1, content.size()));
  const std::string_view line = content.substr(0, content.find('\n'));
  if (std::string hint = hint_for_redis_conf(without_blanks(line)); !hint.empty()) return hint;
  const size_t equals = line.find('=');
  if (equals == std::string_view::npos || at.column <= equals) return "";
  const std::string_view value = without_blanks(line.substr(equals + 1));
  const bool quoted = value.empty() || value[0] == '"' || value[0] == '\'';
  return quoted ? "" : " (put strings in straight quotes: listen = \"127.0.0.1:7379\")";
}

Result<void> check_name(std::string_view name, const std::string& place) {
  const std::vector<std::string> names = setting_names();
  if (std::find(names.begin(), names.end(), name) != names.end()) return {};
  const std::string_view other = counterpart_of(name, names);
  return fail(
      Fault::invalid,
      fmt::format(
          "{}: there is no setting '{}'{} (settings have the names of the flags of coterie serve)",
          place, name, other.empty() ? did_you_mean(name, names) : fmt::format("; {}", other)));
}

Result<std::string> as_cluster(const toml::table& table, const std::string& path) {
  std::string all;
  for (const auto& [name, address] : table) {
    const std::string place = place_of(path, name.source().begin);
    if (check_name(name.str(), place)) {
      return fail(Fault::invalid,
                  fmt::format("{}: the setting '{}' is below [cluster], where only nodes are "
                              "expected: move it above that line",
                              place, name.str()));
    }
    const auto* text = address.as_string();
    if (text == nullptr) {
      return fail(Fault::invalid,
                  fmt::format("{}: node {} of [cluster] is {}, expected \"HOST:PORT\"", place,
                              name.str(), described(address)));
    }
    all += fmt::format("{}{}={}", all.empty() ? "" : ",", name.str(), text->get());
  }
  return all;
}

Result<std::string> text_of_setting(std::string_view name, const toml::node& node,
                                    const std::string& path, const std::string& place) {
  if (name == cluster_key && node.is_table()) return as_cluster(*node.as_table(), path);
  if (const toml::array* urls = node.as_array();
      urls != nullptr && (name == "join" || name == "listen" || name == "standby-of") &&
      urls->is_homogeneous<std::string>()) {
    std::string all;
    for (const toml::node& url : *urls) all += url.as_string()->get() + ",";
    return all;
  }
  if (const auto* mode = node.as_integer();
      mode != nullptr && name == "unixsocketperm" && mode->flags() != toml::value_flags::none)
    return fmt::format("{:o}", mode->get());  // as in 0o770
  if (auto text = as_text(node)) return *std::move(text);
  const std::string_view wanted =
      name == cluster_key ? "[cluster] and below it a line 1 = \"HOST:PORT\" for each node"
                          : "one value: a text, a number, true or false";
  return fail(Fault::invalid,
              fmt::format("{}: {} is {}, expected {}", place, name, described(node), wanted));
}

// Columns count characters of UTF-8.
size_t offset_of(std::string_view content, const toml::source_position& at) {
  size_t offset = 0;
  for (size_t line = 1; line < at.line; ++line) offset = content.find('\n', offset) + 1;
  for (size_t column = 1; column < at.column && offset < content.size(); ++column) {
    ++offset;
    while (offset < content.size() && (content[offset] & 0xc0) == 0x80) ++offset;
  }
  return offset;
}

std::string as_toml(const std::string& text) {
  if (state::parse_integer(text)) return text;
  std::ostringstream out;
  out << toml::toml_formatter(toml::value<std::string>(text), toml::format_flags::none);
  return out.str();
}

// REQUIRES: parse_config() takes `content`, which is empty or ends with a line end
void put_value(std::string& content, const server::ParameterValue& value) {
  const toml::table table = toml::parse(content);
  const toml::node* old = table.get(table.contains(value.name) ? value.name : value.alias);
  if (old != nullptr && !text_means(as_text(*old).value_or(""), value)) {
    const size_t begin = offset_of(content, old->source().begin);
    content.replace(begin, offset_of(content, old->source().end) - begin, as_toml(value.text));
  } else if (old == nullptr && !value.is_default) {
    toml::source_index last_line = 0;  // what stands below a [table] would belong to it
    for (const auto& [name, node] : table) {
      if (node.is_value()) last_line = std::max(last_line, node.source().end.line);
    }
    content.insert(offset_of(content, {last_line + 1, 1}),
                   fmt::format("{} = {}\n", value.name, as_toml(value.text)));
  }
}

}  // namespace

Result<Settings> parse_config(std::string_view content, const std::string& path) {
  toml::table table;
  try {
    table = toml::parse(content, path);
  } catch (const toml::parse_error& error) {
    const toml::source_position at = error.source().begin;
    return fail(Fault::invalid, fmt::format("{}: {}{}", place_of(path, at), error.description(),
                                            hint_for(content, at)));
  }
  Settings settings;
  for (const auto& [name, node] : table) {
    const std::string place = place_of(path, name.source().begin);
    COTERIE_CHECK(check_name(name.str(), place));
    COTERIE_TRY(text, text_of_setting(name.str(), node, path, place));
    settings.emplace(name.str(), Setting{text, place});
  }
  return settings;
}

Result<Settings> read_config_file(const std::string& path) {
  COTERIE_TRY(content, read_text_file(path, file_bytes_max));
  return parse_config(content, path);
}

Result<void> check_not_empty(const Settings& settings, const std::string& path) {
  if (settings.empty()) {
    return fail(Fault::invalid,
                fmt::format("{} sets nothing, expected settings such as node = 1: restore the "
                            "file, or leave out --config",
                            path));
  }
  const auto nodes = settings.find(std::string(cluster_key));
  if (nodes == settings.end() || !nodes->second.text.empty()) return {};
  return fail(
      Fault::invalid,
      fmt::format("{}: [cluster] names no node, expected a line 1 = \"HOST:PORT\" for each; "
                  "a single node needs no [cluster]",
                  nodes->second.place));
}

bool text_means(std::string_view text, const server::ParameterValue& value) {
  const server::Parameter& parameter = *server::find_parameter(value.name);
  server::Settings of_node;
  state::SettingValues of_cluster;
  if (parameter.fixed() || !parameter.assign(text, of_node, of_cluster)) return false;
  return value.text ==
         (of_cluster.empty() ? parameter.value_for_file(of_node, {}) : of_cluster.begin()->second);
}

std::string config_text(const Settings& settings) {
  std::string text;
  for (const auto& [name, setting] : settings)
    text += fmt::format("{} = {}\n", name, as_toml(setting.text));
  return text;
}

Result<std::string> with_values(std::string content, const std::string& path,
                                const std::vector<server::ParameterValue>& values) {
  if (!content.empty() && !content.ends_with('\n')) content += '\n';
  COTERIE_CHECK(parse_config(content, path));
  for (const server::ParameterValue& value : values) {
    put_value(content, value);
    COTERIE_CHECK(parse_config(content, path));
  }
  return content;
}

Result<void> rewrite_config_file(const std::string& path,
                                 const std::vector<server::ParameterValue>& values) {
  COTERIE_TRY(content, read_text_file(path, file_bytes_max));
  COTERIE_TRY(rewritten, with_values(content, path, values));
  return rewritten == content ? Result<void>{} : replace_file(path, rewritten);
}

Error with_place(Error error, const Settings& settings) {
  for (const auto& [name, setting] : settings) {
    const std::string flag = "--" + name;
    const size_t end = flag.size();
    if (!error.message.starts_with(flag) || error.message.size() <= end) continue;
    if (error.message[end] == ':' || error.message[end] == ' ')
      return {error.fault, setting.place + ": " + error.message};
  }
  return error;
}

}  // namespace coterie::cli
