// See fingerprint.h.
#include "coterie/data/mapreduce/fingerprint.h"

#include <filesystem>

#include <fmt/format.h>
#include <sys/stat.h>

#include "coterie/base/digest.h"
#include "coterie/data/mapreduce/file.h"

namespace coterie::map_reduce {

namespace {

// The words of a shell command, without their quotes, and except those that output is redirected to.
// Nothing is expanded.
std::vector<std::string> words_of_command(std::string_view command) {
  std::vector<std::string> words(1);
  char quote = 0;
  bool is_target = false;
  for (size_t at = 0; at < command.size(); ++at) {
    const char c = command[at];
    if (c == '\\' && quote != '\'' && at + 1 < command.size()) {
      words.back() += command[++at];
    } else if (quote == 0 ? c == '\'' || c == '"' : c == quote) {
      quote = quote == 0 ? c : '\0';
    } else if (quote != 0 || std::string_view(" \t\n|&;<>()=").find(c) == std::string_view::npos) {
      words.back() += c;
    } else {
      if (!words.back().empty() && std::exchange(is_target, false)) words.back().clear();
      if (!words.back().empty()) words.emplace_back();
      is_target = is_target || c == '>';
    }
  }
  if (is_target) words.pop_back();
  return words;
}

void add_named_files(Digest& digest, const std::string& command) {
  for (const std::string& word : words_of_command(command)) {
    std::error_code error;
    // Those in /proc, and /dev/stderr when it is redirected, only look like files.
    if (word.starts_with("/dev/") || word.starts_with("/proc/")) continue;
    if (std::filesystem::is_regular_file(word, error))
      digest.add(checksum_of_file(word).value_or(0));
  }
}

}  // namespace

std::string fingerprint_of_programs(const Job& job) {
  Digest digest;
  for (const std::string* command : {&job.mapper, &job.combiner, &job.reducer}) {
    digest.add(*command);
    add_named_files(digest, *command);
  }
  digest.add(job.reducers);
  digest.add(job.directory);
  for (const std::string& variable : job.environment) digest.add(variable);
  return fmt::format("{:016x}", digest.value());
}

std::string fingerprint_of_input(std::span<const Split> splits,
                                 std::span<const std::string> source) {
  Digest digest;
  for (const std::string& name : source) digest.add(name);
  for (const Split& split : splits) {
    digest.add(split.path);
    // Unlike the time of modification, this one cannot be set back.
    if (struct stat status{};
        split.path.starts_with('/') && ::stat(split.path.c_str(), &status) == 0)
      digest.add(
          static_cast<uint64_t>(status.st_ctim.tv_sec * 1'000'000'000 + status.st_ctim.tv_nsec));
    for (const uint64_t number : {split.end, static_cast<uint64_t>(split.form), split.file_bytes,
                                  static_cast<uint64_t>(split.modified_ns), split.sample})
      digest.add(number);
    if (!split.encoding.empty()) digest.add(split.encoding);
  }
  return fmt::format("{:016x}", digest.value());
}

}  // namespace coterie::map_reduce
