// See redis_files.h.
#include "cli/common/redis_files.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/os/shell_word.h"

namespace coterie::cli {

namespace {

std::vector<std::string> paths_ending_with(std::string_view end,
                                           const std::filesystem::path& folder) {
  std::vector<std::string> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), last; !error && entry != last;
       entry.increment(error)) {
    if (entry->path().string().ends_with(end)) paths.push_back(entry->path());
  }
  std::ranges::sort(paths);
  return paths;
}

}  // namespace

std::vector<std::string> redis_files_in(const std::filesystem::path& folder) {
  std::vector<std::string> found = paths_ending_with("", folder);
  std::erase_if(found, [](const std::string& path) {
    return paths_ending_with(".aof.manifest", path).empty();
  });
  for (const char* end : {".aof", ".rdb"})
    std::ranges::move(paths_ending_with(end, folder), std::back_inserter(found));
  return found;
}

std::string redis_files_text(const std::vector<std::string>& files) {
  return fmt::format("a node neither serves nor updates Redis' data in {}",
                     readable(fmt::format("{}", fmt::join(files, " and ")), 1'000));
}

std::string redis_files_advice(const std::vector<std::string>& files) {
  return fmt::format(
      "Load them into the running node with `coterie import --from {}`, and then move them away",
      os::shell_word(readable(files.front(), 4'096)));
}

}  // namespace coterie::cli
