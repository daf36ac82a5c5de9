// See redis_files.h.
#include "cli/common/redis_files.h"

#include <algorithm>
#include <cctype>
#include <fstream>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

// Without the files that Redis has not finished, and without hidden ones.
std::vector<std::string> finished_paths_in(const std::filesystem::path& folder) {
  std::vector<std::string> paths;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(folder, error), last; !error && entry != last;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (!name.starts_with("temp-") && !name.starts_with('.')) paths.push_back(entry->path());
  }
  std::ranges::sort(paths);
  return paths;
}

// With 9 for each digit. Empty: it is no regular file, or cannot be read.
std::string shape_of_beginning(const std::string& path) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return {};
  std::string start(9, ' ');
  std::ifstream(path, std::ios::binary).read(start.data(), std::ssize(start));
  std::ranges::replace_if(
      start, [](unsigned char c) { return std::isdigit(c) != 0; }, '9');
  return start;
}

bool is_redis_manifest(const std::string& path) {
  return path.ends_with(".aof.manifest") ||
         (path.ends_with(".manifest") && shape_of_beginning(path).starts_with("file "));
}

// Redis 7 keeps the name of an older file when it makes that file its base.
bool is_whole_redis_file(const std::string& path) {
  std::error_code error;
  if (path.ends_with(".base.rdb") || path.ends_with(".base.aof") || path.ends_with(".incr.aof") ||
      is_redis_manifest(path) || std::filesystem::is_directory(path, error))
    return false;
  if (!path.ends_with(".rdb") && std::filesystem::exists(path + ".manifest", error)) return false;
  const std::string start = shape_of_beginning(path);
  return path.ends_with(".rdb") || path.ends_with(".aof") || start == "REDIS9999" ||
         start == "VALKEY999" || start.starts_with("VCS\1") || start.starts_with("*9\r\n$9") ||
         start.starts_with("#TS:9");
}

}  // namespace

std::vector<std::string> redis_files_in(const std::filesystem::path& folder) {
  const std::vector<std::string> own = finished_paths_in(folder);
  std::vector<std::string> found;
  for (const std::string& path : own) {
    if (is_redis_manifest(path)) found.push_back(path);
    std::ranges::copy_if(finished_paths_in(path), std::back_inserter(found), is_redis_manifest);
  }
  std::ranges::copy_if(own, std::back_inserter(found), is_whole_redis_file);
  return found;
}

std::string redis_files_text(const std::vector<std::string>& files) {
  return fmt::format("a node neither serves nor updates Redis' data in {}",
                     readable(fmt::format("{}", fmt::join(files, " and ")), 1'000));
}

}  // namespace coterie::cli
