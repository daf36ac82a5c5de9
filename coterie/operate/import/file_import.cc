// The import of files (import.h): a snapshot in the RDB format, the commands of append-only files, or
// one after the other. An offset counts through all files, as if they were one.
#include <algorithm>
#include <functional>
#include <optional>
#include <sstream>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/operate/import/aof_reader.h"
#include "coterie/operate/import/compare.h"
#include "coterie/operate/import/full_copy.h"
#include "coterie/operate/import/import.h"
#include "coterie/operate/import/source_files.h"

namespace coterie::importer {

namespace {

class FileImport {
 public:
  FileImport(SourceFiles source, const Options& options)
      : source_(std::move(source)), options_(options), target_(options_) {
    for (const SourceFile& file : source_.files) bytes_ += file.content.bytes().size();
  }

  Result<Report> run();

 private:
  uint64_t snapshot_bytes() const { return source_.files[0].snapshot_bytes; }
  std::string name() const;
  std::string position() const;
  Result<void> survey_snapshot();
  Result<void> survey_commands(bool among_others);
  // False: nothing may be written.
  Result<bool> begin(const TargetStatus& status, const std::string& source);
  Result<void> write_snapshot();
  Result<void> write_commands();
  Result<void> replay(std::string_view verb, const Replay::Sink& sink, Report& report);

  const SourceFiles source_;
  Options options_;
  Target target_;
  Report report_;
  uint64_t bytes_ = 0;
  FullCopy snapshot_;
  uint64_t offset_ = 0, db_ = 0;  // how far the target has got, until there is a replay
  std::optional<Replay> replay_;
};

Result<Report> FileImport::run() {
  report_.method = source_.is_append_only ? "aof" : "file";
  report_.torn_bytes = source_.torn_bytes;
  for (const SourceFile& file : source_.files) report_.files.push_back(file.path);
  COTERIE_CHECK(target_.connect());
  COTERIE_TRY(status, target_.status());
  COTERIE_CHECK(survey_snapshot());
  const std::string source = name();
  inherit_merge(status, source, options_);
  const bool has_only_this_import = can_resume(status, source, options_) && !status.shared;
  COTERIE_CHECK(survey_commands(status.keys + status.libraries > 0 && !has_only_this_import));
  if (source_.torn_bytes > 0 && !options_.force && !options_.accepts_torn_end) {
    report_.refusals.emplace_back(
        "the last file has a torn end. If it is a copy, copy it again. If Redis has crashed, add "
        "--accept-torn-end");
  }
  COTERIE_TRY(begun, begin(status, source));
  if (!begun) return std::move(report_);
  target_.position = [this] { return position(); };
  COTERIE_CHECK(write_snapshot());
  COTERIE_CHECK(write_commands());
  COTERIE_CHECK(finish_import(target_, report_));
  return std::move(report_);
}

// By content, so that files can be moved before an import is resumed, but not changed.
std::string FileImport::name() const {
  if (!source_.is_append_only)
    return fmt::format("a file of {} bytes, {:016x}", bytes_, snapshot_.survey.checksum);
  Digest digest;
  digest.add(snapshot_.survey.checksum);
  for (const SourceFile& file : source_.files)
    digest.add(file.content.bytes().substr(file.snapshot_bytes));
  return fmt::format("append-only files of {} bytes, {:016x}", bytes_, digest.value());
}

std::string FileImport::position() const {
  if (replay_) return fmt::format("{} {}", replay_->offset(), replay_->db());
  return std::to_string(offset_);
}

Result<void> FileImport::survey_snapshot() {
  if (snapshot_bytes() == 0) return {};
  const SourceFile& file = source_.files[0];
  snapshot_.file = file.content.first(snapshot_bytes());
  // A later command may have read an expired key, or given it more time.
  const int64_t expired_ms = bytes_ > snapshot_bytes() ? 0 : target_.now_ms();
  Result<Survey> survey = survey_rdb(snapshot_.file.bytes(), expired_ms, false, options_);
  if (!survey) return file.failure(survey.error());
  snapshot_.survey = *std::move(survey);
  add_to_report({&snapshot_, 1}, report_);
  return {};
}

Result<void> FileImport::survey_commands(bool among_others) {
  bool removes_everything = false;
  const Replay::Sink look = [&](uint64_t /*db*/, Words words, bool /*joined*/) {
    removes_everything |= removal_by(words) == Removal::everything;
    return Result<void>();
  };
  COTERIE_CHECK(replay("checked", look, report_));
  replay_.reset();
  if (report_.commands == 0) return {};
  if (options_.dry_run)
    report_.notes.emplace_back("the memory that the commands need is not known in advance");
  if (options_.existing != Options::Existing::merge || !among_others) return {};
  if (removes_everything) {
    report_.refusals.emplace_back(
        "the files flush or swap whole databases or functions, which would also hit the target's "
        "own. To merge, let Redis load them, and import from that server");
  } else if (!options_.force) {
    report_.refusals.emplace_back(
        "the files' commands would add to keys of the same names in the target, instead of "
        "replacing them. If the two sides share no names, add --accept-loss. Otherwise let Redis "
        "load "
        "the files, and import from that server");
  }
  return {};
}

Result<bool> FileImport::begin(const TargetStatus& status, const std::string& source) {
  if (!report_.refusals.empty()) return false;
  if (can_resume(status, source, options_)) {
    COTERIE_TRY(taken_over, target_.begin(source, true));
    report_.resumed = can_resume(taken_over, source, options_);
    if (report_.resumed) {
      std::istringstream(taken_over.position) >> offset_ >> db_;
      options_.say("resuming an import that was interrupted at " + mebibytes(offset_));
      return true;
    }
  }
  const Origin origin{.name = source, .may_replace = replace_is_new(status, source, options_)};
  return begin_full_copy(origin, target_, options_, report_);
}

Result<void> FileImport::write_snapshot() {
  if (offset_ >= snapshot_bytes()) return {};
  COTERIE_CHECK(write_full_copy(snapshot_, offset_, target_, options_));
  if (options_.compare == Options::Compare::never) return {};
  COTERIE_TRY(comparison,
              compare_with_file(snapshot_.file.bytes(), snapshot_.survey, target_, options_));
  report_.comparison = std::move(comparison);
  return {};
}

Result<void> FileImport::write_commands() {
  if (bytes_ == snapshot_bytes()) return {};
  if (options_.existing != Options::Existing::merge) target_.spare_others();
  Report counted_before;
  COTERIE_CHECK(replay("replayed", std::bind_front(&Target::add, &target_), counted_before));
  COTERIE_TRY(status, target_.status());
  report_.notes.push_back(fmt::format("the target now has {} keys", status.keys));
  return {};
}

Result<void> FileImport::replay(std::string_view verb, const Replay::Sink& sink, Report& report) {
  uint64_t end = 0;
  for (const SourceFile& file : source_.files) {
    const uint64_t first = std::exchange(end, end + file.content.bytes().size());
    if (end < offset_) continue;
    const uint64_t from = std::max(offset_, first + file.snapshot_bytes);
    const uint64_t db = offset_ > first ? db_ : 0;  // each file begins in database 0
    replay_.emplace(static_cast<int64_t>(from), db,
                    Replay::Role{.of_files = true, .renamed_commands = options_.renamed_commands},
                    sink, report);
    AofReader reader(file.content.bytes(), from - first);
    const std::function<std::string()> progress = [&] {
      return fmt::format("{} {} of {}", verb, mebibytes(first + reader.offset()),
                         mebibytes(bytes_));
    };
    while (true) {
      const Result<Words> words = reader.next();
      if (!words) return file.failure(words.error());
      if (words->empty()) break;
      COTERIE_CHECK(replay_->take(*words, static_cast<int64_t>(first + reader.offset())));
      options_.progress(progress);
    }
  }
  return {};
}

}  // namespace

Result<Report> import_file(const std::string& path, const Options& options) {
  COTERIE_TRY(source, open_source_files(path, options));
  return FileImport(std::move(source), options).run();
}

}  // namespace coterie::importer
