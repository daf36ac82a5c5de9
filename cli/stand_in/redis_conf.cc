// See redis_conf.h.
#include "cli/stand_in/redis_conf.h"

#include <algorithm>
#include <cstdlib>
#include <deque>
#include <iostream>

#include <fmt/format.h>
#include <glob.h>

#include "cli/common/files.h"
#include "cli/common/in_context.h"
#include "cli/serve/serve_options.h"
#include "cli/stand_in/image_variables.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/base/text/written_text.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::cli {

namespace {

constexpr size_t conf_bytes_max = 16 << 20, include_depth_max = 16;

Result<Directive> directive_in_line(std::string_view line, const std::string& place) {
  std::vector<std::string_view> words;
  std::deque<std::string> unescaped;
  if (!resp::split_words(line, words, unescaped))
    return fail(Fault::invalid, place + ": a quote is not closed, or no space follows it");
  if (words.empty()) return fail(Fault::invalid, place + ": the name of a directive is missing");
  return Directive{in_lower_case(words[0]), {words.begin() + 1, words.end()}, place};
}

// What a flag means if no value follows. nullptr: it needs one, which may begin with dashes.
const char* implied_value(const std::string& name) {
  if (name == "save") return "";
  const auto is_switch = [&](const ServeSetting& one) {
    return name == one.name && *one.value == '\0';
  };
  return name == "sentinel" || std::ranges::any_of(serve_settings, is_switch) ? "yes" : nullptr;
}

// In alphabetical order. A pattern may match nothing.
std::vector<std::string> included_paths(const std::filesystem::path& dir, const std::string& word) {
  if (word.find_first_of("*?[") == std::string::npos) return {dir / word};
  std::string escaped_dir;
  for (const char c : dir.string()) escaped_dir += c == '/' ? "/" : std::string{'\\', c};
  glob_t found{};
  ::glob((std::filesystem::path(escaped_dir) / word).c_str(), 0, nullptr, &found);
  std::vector<std::string> paths(found.gl_pathv, found.gl_pathv + found.gl_pathc);
  ::globfree(&found);
  return paths;
}

Result<Directives> directives_in_file(const std::string& path) {
  COTERIE_TRY(text, read_lines_of_bytes(path, conf_bytes_max));
  return directives_in_text(text, path);
}

// Not through /dev/stdin, which cannot be opened if it is a socket or another user's pipe.
Result<Directives> directives_in_input() {
  std::string bytes;
  for (char c = 0; bytes.size() <= conf_bytes_max && std::cin.get(c);) bytes += c;
  if (bytes.size() > conf_bytes_max)
    return fail(Fault::invalid, "standard input has more than 16 MiB");
  COTERIE_TRY(text, in_context("standard input", decode_text(bytes, {.passes_utf8 = true})));
  return directives_in_text(text, "standard input");
}

Result<void> add_directives(const Result<Directives>& read, size_t depth, RedisConf& conf) {
  if (!read) return std::unexpected(read.error());
  for (const Directive& one : *read) {
    if (one.name != "include" && one.name != "dir") {
      conf.directives.push_back(one);
    } else if (one.words.size() != 1 || one.words[0].empty()) {
      return one.wrong("takes one path; put it in quotes if it has spaces");
    } else if (one.name == "dir") {
      conf.dir /= one.words[0];
    } else if (depth == include_depth_max) {
      return one.wrong(fmt::format("is nested {} times: does a file include itself?", depth));
    } else {
      for (const std::string& path : included_paths(conf.dir, one.words[0]))
        COTERIE_CHECK(add_directives(directives_in_file(path), depth + 1, conf));
    }
  }
  return {};
}

}  // namespace

std::string Directive::value() const { return fmt::format("{}", fmt::join(words, " ")); }

std::unexpected<Error> Directive::wrong(std::string_view why) const {
  // In "requirepass=secret", the name has the value. So it has after a space that is not ASCII.
  size_t end = name.find_first_of("=:,;");
  const auto foreign = std::ranges::find_if(name, [](unsigned char c) { return c > 127; });
  if (foreign != name.end()) end = std::min(end, static_cast<size_t>(foreign - name.begin()));
  return fail(Fault::invalid, fmt::format("{}: '{}{}' {}", place, readable(name.substr(0, end)),
                                          end == std::string::npos ? "" : "...", why));
}

Result<Directives> directives_in_text(std::string_view text, const std::string& path) {
  if (text.contains('\0'))
    return fail(Fault::invalid, readable(path) + " has zero bytes: save the file as UTF-8");
  Directives all;
  for (size_t number = 1; !text.empty(); ++number) {
    // Files that were put one behind the other bring their marks along.
    if (text.starts_with("\xEF\xBB\xBF")) text.remove_prefix(3);
    const size_t end = std::min(text.find('\n'), text.size());
    const std::string_view line = without_blanks(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
    if (line.find_first_not_of(" \t\r\f\v") == line.npos || line.starts_with('#')) continue;
    COTERIE_TRY(one, directive_in_line(line, fmt::format("{}:{}", readable(path), number)));
    all.push_back(std::move(one));
  }
  return all;
}

Result<Directives> directives_in_flags(Arguments arguments, const std::string& place) {
  Directives all;
  for (const std::string& word : arguments) {
    const bool needs_value =
        !all.empty() && all.back().words.empty() && implied_value(all.back().name) == nullptr;
    if (word.starts_with("--") && !needs_value) {
      COTERIE_TRY(one, directive_in_line(std::string_view(word).substr(2), place));
      all.push_back(std::move(one));
    } else if (all.empty()) {
      return fail(
          Fault::invalid,
          "give at most one file, and then flags with two dashes, as in redis.conf --port 7000");
    } else {
      all.back().words.push_back(word);
    }
  }
  for (Directive& one : all) {
    if (const char* value = implied_value(one.name); value != nullptr && one.words.empty())
      one.words.emplace_back(value);
  }
  return all;
}

Result<RedisConf> read_redis_conf(Arguments arguments) {
  COTERIE_TRY(of_image, directives_in_environment([](const std::string& name) {
                const char* text = std::getenv(name.c_str());
                return std::string(text != nullptr ? text : "");
              }));
  RedisConf conf;
  COTERIE_CHECK(add_directives(of_image.first, 0, conf));
  if (!arguments.empty() && !arguments.front().starts_with('-')) {
    std::error_code error;
    conf.file = std::filesystem::absolute(arguments.front(), error);
    COTERIE_CHECK(add_directives(directives_in_file(arguments.front()), 0, conf));
    arguments = arguments.subspan(1);
  }
  if (!arguments.empty() && (arguments.front() == "-" || arguments.back() == "-")) {
    arguments = arguments.subspan(arguments.front() == "-" ? 1 : 0, arguments.size() - 1);
    COTERIE_CHECK(add_directives(directives_in_input(), 0, conf));
  }
  COTERIE_CHECK(add_directives(of_image.overrides, 0, conf));
  COTERIE_CHECK(add_directives(directives_in_flags(arguments), 0, conf));
  COTERIE_CHECK(add_directives(of_image.last, 0, conf));
  return conf;
}

}  // namespace coterie::cli
