// See folder_files.h.
#include "coterie/data/pipe/folder_files.h"

#include <algorithm>
#include <cstring>

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "coterie/base/system_call.h"
#include "coterie/base/text/readable.h"
#include "coterie/data/pipe/json_parts.h"
#include "coterie/data/pipe/record.h"
#include "coterie/os/files.h"

namespace coterie::pipe {

namespace {

constexpr size_t folder_buffer_bytes = size_t{256} << 10;

std::unexpected<Error> disk_error(std::string_view verb, const FolderDisk::Path& path, int number) {
  const std::string text =
      fmt::format("cannot {} {}: {}", verb, readable(path.string(), 1'000), std::strerror(number));
  if (number == ENOSPC || number == EDQUOT || number == EFBIG)
    return fail(Fault::no_space, text + ". Free some space there, and start the pipe again");
  return fail(number == ENOENT ? Fault::not_found : Fault::io, text);
}

Result<os::Descriptor> open_descriptor(const FolderDisk::Path& path, int flags) {
  const int number = system_call([&] { return ::open(path.c_str(), flags | O_CLOEXEC, 0666); });
  if (number < 0) return disk_error((flags & O_CREAT) != 0 ? "create" : "open", path, -number);
  return os::Descriptor(number);
}

std::string encode_series(const Series& series) {
  return fmt::format(R"({{"first":{},"last":{},"last_bytes":{},"pending":{}}})", series.first,
                     series.last, series.last_bytes, series.pending);
}

std::optional<Series> decode_series(std::string_view json) {
  const auto members = members_of(json).value_or(std::vector<JsonMember>());
  const auto number = [&](std::string_view name) {
    return number_of<uint64_t>(member_named(members, name));
  };
  const auto first = number("first"), last = number("last"), bytes = number("last_bytes"),
             pending = number("pending");
  if (!first || !last || !bytes || !pending) return {};
  return Series{*first, *last, *bytes, *pending};
}

}  // namespace

Result<void> FolderDisk::make_folder(const Path& path) const {
  std::error_code ignored;
  if (path.empty() || std::filesystem::is_directory(path, ignored)) return {};
  COTERIE_CHECK(make_folder(path.parent_path()));
  COTERIE_CHECK(may_change());
  if (::mkdir(path.c_str(), 0777) == 0) return sync_folder(path.parent_path());
  const int number = errno;
  if (std::filesystem::is_directory(path, ignored)) return {};
  return disk_error("create the folder", path, number == EEXIST ? ENOTDIR : number);
}

Result<os::Descriptor> FolderDisk::create(const Path& path) const {
  COTERIE_CHECK(may_change());
  return open_descriptor(path, O_WRONLY | O_CREAT | O_TRUNC);
}

Result<void> FolderDisk::write(const os::Descriptor& file, const Path& path,
                               std::string_view bytes) const {
  COTERIE_CHECK(may_change());
  if (const int error = os::write_all(file.fd(), bytes)) return disk_error("write", path, error);
  return {};
}

Result<void> FolderDisk::sync(const os::Descriptor& file, const Path& path) const {
  const int result = system_call([&] { return ::fsync(file.fd()); });
  // Some network file systems cannot sync, and need not.
  if (result < 0 && result != -EINVAL) return disk_error("sync", path, -result);
  return {};
}

Result<void> FolderDisk::sync_folder(const Path& path) const {
  if (const int error = os::sync_folder(path)) return disk_error("sync", path, error);
  return {};
}

Result<void> FolderDisk::rename(const Path& from, const Path& to) const {
  COTERIE_CHECK(may_change());
  if (::rename(from.c_str(), to.c_str()) != 0) return disk_error("rename", from, errno);
  return {};
}

Result<void> FolderDisk::remove(const Path& path) const {
  COTERIE_CHECK(may_change());
  std::error_code error;
  std::filesystem::remove_all(path, error);
  if (error && error.value() != ENOENT) return disk_error("remove", path, error.value());
  return {};
}

Result<void> FolderDisk::read(const Path& path,
                              const std::function<Result<void>(std::string_view)>& take) {
  COTERIE_TRY(file, open_descriptor(path, O_RDONLY));
  std::string piece(folder_buffer_bytes, '\0');
  while (true) {
    const ssize_t size = system_call([&] { return ::read(file.fd(), piece.data(), piece.size()); });
    if (size < 0) return disk_error("read", path, static_cast<int>(-size));
    if (size == 0) return {};
    COTERIE_CHECK(take({piece.data(), static_cast<size_t>(size)}));
  }
}

Result<void> FolderDisk::list(const Path& path,
                              const std::function<Result<void>(const Path&)>& take) {
  std::error_code error;
  for (std::filesystem::directory_iterator at(path, error), end; !error && at != end;
       at.increment(error))
    COTERIE_CHECK(take(at->path()));
  if (error && error.value() != ENOENT) return disk_error("list", path, error.value());
  return {};
}

Result<os::Descriptor> FolderDisk::lock(const Path& path, const std::stop_token& stop) {
  COTERIE_TRY(folder, open_descriptor(path, O_RDONLY | O_DIRECTORY));
  for (int round = 0; round < 3'000 && !stop.stop_requested(); ++round) {
    if (::flock(folder.fd(), LOCK_EX | LOCK_NB) == 0) return folder;
    if (errno != EWOULDBLOCK && errno != EINTR) return disk_error("lock", path, errno);
    ::poll(nullptr, 0, 10);
  }
  return fail(Fault::timed_out,
              fmt::format("another process holds the lock of {}, and may be suspended",
                          readable(path.string(), 1'000)));
}

std::string encode_manifest(const Manifest& manifest) {
  std::string json = fmt::format(R"({{"format":1,"type":"{}","columns":[)", manifest.format);
  for (const std::string& column : manifest.columns)
    append_json_bytes(json += &column == manifest.columns.data() ? "" : ",", column);
  json += fmt::format(R"(],"columns_are_chosen":{},"data":{},"rejected":{},"transaction":"{}")",
                      manifest.columns_are_chosen, encode_series(manifest.data),
                      encode_series(manifest.rejected), manifest.transaction);
  append_json_bytes(json += R"(,"checkpoint":)", manifest.checkpoint);
  return json + "}\n";
}

Result<Manifest> decode_manifest(std::string_view text) {
  const auto members = members_of(text).value_or(std::vector<JsonMember>());
  const auto member = [&](std::string_view name) { return member_named(members, name); };
  if (number_of<uint64_t>(member("format")) > 1u)
    return fail(Fault::corrupt, "is from a later version of coterie: use that version");
  const auto data = decode_series(member("data")), rejected = decode_series(member("rejected"));
  const auto columns = elements_of(member("columns"));
  Manifest manifest{.format = text_of(member("type")),
                    .columns_are_chosen = member("columns_are_chosen") == "true",
                    .transaction = text_of(member("transaction")),
                    .checkpoint = text_of(member("checkpoint"))};
  if (!data || !rejected || !columns || (manifest.format != "jsonl" && manifest.format != "csv") ||
      manifest.checkpoint.empty() ||
      manifest.transaction.find_first_not_of("0123456789abcdef") != text.npos)
    return fail(Fault::corrupt,
                "is damaged, or is not the manifest of a pipe: choose another folder");
  manifest.data = *data;
  manifest.rejected = *rejected;
  manifest.columns.reserve(columns->size());
  for (const std::string_view column : *columns) manifest.columns.push_back(text_of(column));
  return manifest;
}

std::filesystem::path PartNames::visible(uint64_t number) const {
  return folder / fmt::format("part-{:010}.{}", number, extension);
}

std::filesystem::path PartNames::hidden(uint64_t number) const {
  return hidden_prefix.string() + visible(number).filename().string();
}

SeriesWriter::SeriesWriter(const FolderDisk& disk, PartNames names, Series committed,
                           uint64_t part_bytes)
    : disk_(disk), names_(std::move(names)), series_(committed), part_bytes_(part_bytes) {
  series_.pending = series_.last + 1;
}

Result<void> SeriesWriter::append(std::string_view header, std::string_view line) {
  if (!file_.is_open()) COTERIE_CHECK(open_part(header));
  buffer_ += line;
  series_.last_bytes += line.size();
  if (series_.last_bytes >= part_bytes_) {
    series_.last_bytes = 0;
    return close_part();
  }
  return buffer_.size() < folder_buffer_bytes ? Result<void>() : write_buffer();
}

void SeriesWriter::forget() {
  file_ = os::Descriptor();
  buffer_.clear();
  series_ = {series_.last + 1, series_.last, 0, series_.last + 1};
}

Result<Series> SeriesWriter::finish() {
  if (file_.is_open()) COTERIE_CHECK(close_part());
  return series_;
}

// A last part that somebody has moved away or edited is left as it is.
Result<void> SeriesWriter::open_part(std::string_view header) {
  std::error_code missing;
  const bool continues =
      series_.last_bytes > 0 &&
      std::filesystem::file_size(names_.visible(series_.last), missing) == series_.last_bytes;
  if (!continues) {
    ++series_.last;
    buffer_ = header;
    series_.last_bytes = header.size();
  }
  series_.pending = std::min(series_.pending, series_.last);
  const FolderDisk::Path path = names_.hidden(series_.last);
  COTERIE_TRY(file, disk_.create(path));
  file_ = std::move(file);
  if (!continues) return {};
  return FolderDisk::read(names_.visible(series_.last),
                          [&](std::string_view piece) { return disk_.write(file_, path, piece); });
}

Result<void> SeriesWriter::write_buffer() {
  COTERIE_CHECK(disk_.write(file_, names_.hidden(series_.last), buffer_));
  buffer_.clear();
  return {};
}

Result<void> SeriesWriter::close_part() {
  COTERIE_CHECK(write_buffer());
  return disk_.sync(std::exchange(file_, os::Descriptor()), names_.hidden(series_.last));
}

}  // namespace coterie::pipe
