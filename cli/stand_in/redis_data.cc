// See redis_data.h.
#include "cli/stand_in/redis_data.h"

#include <algorithm>

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/common/files.h"
#include "coterie/base/digest.h"
#include "coterie/os/descriptor.h"

namespace coterie::cli {

namespace {

// A file that cannot be examined counts, so that the load says what is wrong.
bool may_exist(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::symlink_status(path, error).type() !=
         std::filesystem::file_type::not_found;
}

std::filesystem::path in_current_folder(const std::filesystem::path& path) {
  std::error_code error;
  return std::filesystem::absolute(path, error);
}

}  // namespace

FileStamp stamp_of_open_file(int descriptor) {
  constexpr off_t end_bytes = 64 << 10;
  struct stat facts {};
  if (::fstat(descriptor, &facts) != 0 || facts.st_size == 0) return {};
  FileStamp stamp{.content = static_cast<uint64_t>(facts.st_size), .modified = facts.st_mtime};
  std::string bytes(static_cast<size_t>(std::min(facts.st_size, end_bytes)), '\0');
  for (const off_t offset : {off_t{0}, facts.st_size - std::ssize(bytes)}) {
    if (::pread(descriptor, bytes.data(), bytes.size(), offset) < 0) return {};
    stamp.content = hash_of(bytes, stamp.content);
  }
  return stamp;
}

RedisData::RedisData(const Translation& translation)
    : dump(in_current_folder(translation.rdb_file)),
      single_file(in_current_folder(translation.append_file)),
      manifest(in_current_folder(translation.append_folder) /
               (translation.append_file + ".manifest")),
      appends(translation.appends) {}

std::filesystem::path RedisData::append_only() const {
  return may_exist(manifest) ? manifest : may_exist(single_file) ? single_file : "";
}

std::filesystem::path RedisData::source() const {
  if (appends && !append_only().empty()) return append_only();
  return may_exist(dump) ? dump : "";
}

std::vector<std::filesystem::path> RedisData::all() const {
  std::vector<std::filesystem::path> files{dump, append_only()};
  std::erase_if(files, [](const auto& file) { return file.empty() || !may_exist(file); });
  return files;
}

std::vector<std::filesystem::path> RedisData::parts_of(const std::filesystem::path& file) const {
  if (file != manifest) return {file};
  std::vector<std::filesystem::path> parts;
  const std::string text = read_bytes(manifest, 1 << 20).value_or("");
  for (const Directive& line : directives_in_text(text, manifest).value_or(Directives())) {
    if (line.name == "file" && !line.words.empty())
      parts.push_back(manifest.parent_path() / line.words[0]);
  }
  return parts;
}

// An empty file adds nothing, so a manifest with only a base has the stamp of that base.
FileStamp RedisData::stamp_of(const std::filesystem::path& file) const {
  FileStamp all;
  for (const std::filesystem::path& part : parts_of(file)) {
    const FileStamp one =
        stamp_of_open_file(os::Descriptor(::open(part.c_str(), O_RDONLY | O_CLOEXEC)).fd());
    all = {all.content + one.content, std::max(all.modified, one.modified)};
  }
  return all;
}

uintmax_t RedisData::size_of(const std::filesystem::path& file) const {
  uintmax_t bytes = 0;
  for (const std::filesystem::path& part : parts_of(file)) {
    if (struct stat facts{}; ::stat(part.c_str(), &facts) == 0)
      bytes += static_cast<uintmax_t>(facts.st_size);
  }
  return bytes;
}

}  // namespace coterie::cli
