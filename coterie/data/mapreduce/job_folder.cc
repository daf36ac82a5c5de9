// See job_folder.h.
#include "coterie/data/mapreduce/job_folder.h"

#include <filesystem>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"

namespace coterie::map_reduce {

namespace {

std::vector<std::filesystem::path> entries_of(const std::string& folder) {
  std::vector<std::filesystem::path> entries;
  std::error_code error;
  for (std::filesystem::directory_iterator at(folder, error), end; !error && at != end;
       at.increment(error))
    entries.push_back(at->path());
  return entries;
}

}  // namespace

std::string output_path(const std::string& given) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(given, error);
  while (!path.has_filename() && path.has_relative_path()) path = path.parent_path();
  const std::filesystem::path parent = std::filesystem::weakly_canonical(path.parent_path(), error);
  return error ? path : parent / path.filename();
}

Result<void> check_output_is_free(const std::string& output) {
  if (!file_exists(output)) return {};
  return fail(Fault::refused,
              fmt::format("the output {} exists already{}: remove it, or name another",
                          readable(output, 1'000),
                          file_exists(output + "/_SUCCESS") ? ", and is complete" : ""));
}

Result<JobFolder> JobFolder::take(const std::string& output, bool has_cluster_lock) {
  const std::filesystem::path whole(output);
  JobFolder folder;
  folder.output_ = output;
  folder.path_ = whole.parent_path() / ("." + whole.filename().string() + ".mapreduce");
  folder.run_ = fmt::format("{}/run-{:016x}", folder.path_, client::random_bits());
  std::error_code error;
  std::filesystem::create_directories(folder.path_, error);
  if (error) {
    Error failure = file_error("create", folder.path_, error.value()).error();
    if (failure.fault == Fault::not_found) failure.fault = Fault::io;  // no input is missing
    return std::unexpected(failure);
  }
  COTERIE_CHECK(folder.lock(has_cluster_lock));
  COTERIE_CHECK(folder.adopt_run());
  COTERIE_CHECK(folder.make_subfolders());
  return folder;
}

Result<void> JobFolder::lock(bool is_shared) {
  const std::string path = path_ + "/lock";
  lock_ = os::Descriptor(::open(path.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0666));
  if (!lock_.is_open()) return file_error("create", path, errno);
  // Other errors mean that the file system has no locks. Renaming the run still keeps the output right.
  if (::flock(lock_.fd(), (is_shared ? LOCK_SH : LOCK_EX) | LOCK_NB) == 0 || errno != EWOULDBLOCK)
    return {};
  return fail(Fault::timed_out,
              fmt::format("TAKEN another driver is making {}", readable(output_, 1'000)));
}

Result<void> JobFolder::adopt_run() const {
  for (const std::filesystem::path& entry : entries_of(path_)) {
    if (!entry.filename().string().starts_with("run-")) continue;
    if (file_exists(run_) || !rename_file(entry, run_)) remove_tree(entry);
  }
  COTERIE_CHECK(make_folder(run_));
  remove_tree(run_ + "/attempts");
  remove_tree(run_ + "/engine");
  remove_tree(run_ + "/alive");
  return {};
}

Result<void> JobFolder::make_subfolders() const {
  for (const char* name : {"/attempts", "/maps", "/output"})
    COTERIE_CHECK(make_folder(run_ + name));
  return {};
}

Result<void> JobFolder::clear() const {
  for (const std::filesystem::path& entry : entries_of(run_)) {
    remove_tree(entry);
    if (file_exists(entry))
      return fail(Fault::io, "cannot remove " + readable(entry.native(), 1'000));
  }
  return make_subfolders();
}

Result<void> JobFolder::commit() const {
  const std::string made = run_ + "/output";
  if (!file_exists(made + "/_SUCCESS")) COTERIE_CHECK(create_small_file(made + "/_SUCCESS", ""));
  COTERIE_CHECK(sync_folder(made));
  // Should one appear after this check, rename() replaces nothing but an empty folder.
  COTERIE_CHECK(check_output_is_free(output_));
  COTERIE_CHECK(rename_file(made, output_));
  return sync_folder(std::filesystem::path(output_).parent_path());
}

void JobFolder::remove() {
  remove_tree(run_);
  if (entries_of(path_).size() > 1) return;
  ::unlink((path_ + "/lock").c_str());
  lock_.reset();  // NFS keeps a removed file in its folder for as long as it is open
  ::rmdir(path_.c_str());
}

}  // namespace coterie::map_reduce
