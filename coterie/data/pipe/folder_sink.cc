// See folder_sink.h.
#include "coterie/data/pipe/folder_sink.h"

#include <optional>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/data/pipe/csv_out.h"
#include "coterie/data/pipe/folder_files.h"

namespace coterie::pipe {

namespace {

// The folders _pending and _rejected may have been there before the pipe, with the user's files.
bool is_pending_file(const FolderDisk::Path& path) {
  const std::string name = path.filename();
  return name.find_first_not_of("0123456789abcdef") == 16 && name[16] == '-';
}

bool is_rejected_part(const FolderDisk::Path& path) {
  const std::string name = path.filename();
  return name.starts_with("part-") && name.find_first_not_of("0123456789", 5) == 15 &&
         name.substr(15) == ".jsonl";
}

class FolderSink final : public Sink {
 public:
  using Path = FolderDisk::Path;

  FolderSink(FolderOptions folder, SinkOptions options)
      : folder_(std::move(folder)), stop_(std::move(options.stop)), disk_(folder_.before_change) {}
  ~FolderSink() override { abandon(); }

  bool is_mirror() const override { return false; }
  std::string advice_for_second_pipe() const override { return "choose another folder"; }

  Result<std::string> load() override {
    abandon();
    manifest_ = {};
    const Result<os::Descriptor> lock = FolderDisk::lock(root_, stop_);
    if (!lock && lock.error().fault == Fault::not_found) return "";
    if (!lock) return std::unexpected(lock.error());
    COTERIE_TRY(manifest, read_manifest());
    manifest_ = std::move(manifest);
    COTERIE_CHECK(reveal_parts());
    is_tidy_ = false;
    return manifest_.checkpoint;
  }

  Result<void> begin(const std::string& checkpoint) override {
    if (checkpoint != manifest_.checkpoint) return std::unexpected(checkpoint_changed());
    COTERIE_TRY(next, next_manifest());
    if (folder_.keeps_formulas && next.format != "csv" && folder_.say &&
        !std::exchange(has_told_of_formulas_, true))
      folder_.say("--keep-formulas has no effect, because the folder has JSON lines");
    COTERIE_CHECK(disk_.make_folder(hidden_));
    next.transaction = fmt::format("{:016x}", client::random_bits());
    SeriesWriter data(disk_, data_names(next), next.data, folder_.part_bytes);
    SeriesWriter rejected(disk_, rejected_names(next), next.rejected, folder_.part_bytes);
    open_.emplace(Transaction{std::move(next), std::move(data), std::move(rejected)});
    return {};
  }

  Result<std::vector<Refusal>> write(std::span<const Record> records) override {
    Manifest& next = open_->manifest;
    std::vector<Refusal> refusals;
    std::string header, line;
    FormulaGuard guard{.is_on = !folder_.keeps_formulas};
    if (!unfilled_)
      unfilled_.emplace(next.columns_are_chosen ? next.columns : std::vector<std::string>());
    for (size_t i = 0; i < records.size(); ++i) {
      if (next.format == "jsonl") {
        line.clear();
        append_json(line, records[i]);
        COTERIE_CHECK(open_->data.append("", line += '\n'));
        continue;
      }
      if (next.columns.empty()) next.columns = csv_columns_of(records[i], *folder_.shape);
      const Result<std::string> cells =
          csv_line(records[i], next.columns, next.columns_are_chosen, guard, *unfilled_);
      if (!cells) {
        refusals.push_back({i, cells.error().message});
        continue;
      }
      if (header.empty()) header = csv_header(next.columns, guard);
      COTERIE_CHECK(open_->data.append(header, *cells));
    }
    unfilled_->tell(folder_.say);
    if (guard.was_needed && folder_.say && !std::exchange(has_told_of_formulas_, true))
      folder_.say(
          "text that a spreadsheet would compute gets an apostrophe in front (see "
          "--keep-formulas)");
    return refusals;
  }

  Result<void> set_aside(std::span<const Rejected> rejected) override {
    COTERIE_CHECK(disk_.make_folder(rejected_));
    for (const Rejected& one : rejected) {
      std::string line;
      append_json(line, one);
      COTERIE_CHECK(open_->rejected.append("", line + '\n'));
    }
    return {};
  }

  Result<void> forget_rejected() override {
    open_->rejected.forget();
    return {};
  }

  Result<void> commit(const std::string& checkpoint) override {
    Manifest next = open_->manifest;
    COTERIE_TRY(data, open_->data.finish());
    COTERIE_TRY(rejected, open_->rejected.finish());
    next.data = data;
    next.rejected = rejected;
    next.checkpoint = checkpoint;
    const Path draft = hidden_ / (next.transaction + "-manifest");
    COTERIE_TRY(file, disk_.create(draft));
    COTERIE_CHECK(disk_.write(file, draft, encode_manifest(next)));
    COTERIE_CHECK(disk_.sync(file, draft));
    COTERIE_CHECK(disk_.sync_folder(hidden_));

    COTERIE_TRY(lock, FolderDisk::lock(root_, stop_));
    COTERIE_TRY(present, read_manifest());
    if (present.checkpoint != manifest_.checkpoint) return std::unexpected(checkpoint_changed());
    open_.reset();  // the manifest may name its parts from here on, so abandon() must leave them
    COTERIE_CHECK(disk_.rename(draft, root_ / manifest_name));
    COTERIE_CHECK(disk_.sync_folder(root_));
    manifest_ = std::move(next);
    COTERIE_CHECK(reveal_parts());
    return std::exchange(is_tidy_, true) ? Result<void>() : remove_leftovers();
  }

  Result<void> list_rejected(const std::function<void(const Rejected&)>& take) override {
    for (uint64_t number = manifest_.rejected.first; number <= manifest_.rejected.last; ++number) {
      std::string rest;
      const auto take_piece = [&](std::string_view piece) -> Result<void> {
        for (size_t end = piece.find('\n'); end != piece.npos; end = piece.find('\n')) {
          if (const auto rejected = parse_rejected(rest.append(piece, 0, end))) take(*rejected);
          rest.clear();
          piece.remove_prefix(end + 1);
        }
        rest += piece;
        return {};
      };
      const Result<void> read =
          FolderDisk::read(rejected_names(manifest_).visible(number), take_piece);
      if (!read && read.error().fault != Fault::not_found) return read;
    }
    return {};
  }

  Result<void> remove() override {
    COTERIE_TRY(lock, FolderDisk::lock(root_, stop_));
    COTERIE_TRY(manifest, read_manifest());
    manifest_ = std::move(manifest);
    COTERIE_CHECK(reveal_parts());
    COTERIE_CHECK(remove_files(rejected_, is_rejected_part));
    COTERIE_CHECK(remove_files(hidden_, is_pending_file));
    for (const Path& path : {rejected_, hidden_}) {
      std::error_code missing;
      if (std::filesystem::is_empty(path, missing)) COTERIE_CHECK(disk_.remove(path));
    }
    COTERIE_CHECK(disk_.remove(root_ / manifest_name));
    return disk_.sync_folder(root_);
  }

 private:
  // Spark, Dask and Hadoop pass over names that begin with an underscore.
  static constexpr const char* manifest_name = "_manifest.json";

  struct Transaction {
    Manifest manifest;
    SeriesWriter data, rejected;
  };

  std::string shown_path() const { return readable(folder_.path, 1'000); }

  PartNames data_names(const Manifest& manifest) const {
    return {root_, hidden_ / (manifest.transaction + "-"), manifest.format};
  }

  PartNames rejected_names(const Manifest& manifest) const {
    return {rejected_, hidden_ / (manifest.transaction + "-rejected-"), "jsonl"};
  }

  Result<Manifest> read_manifest() const {
    std::string text;
    const Result<void> read = FolderDisk::read(root_ / manifest_name, [&](std::string_view piece) {
      if (text.size() < record_bytes_max) text += piece;
      return Result<void>();
    });
    if (!read && read.error().fault == Fault::not_found) return Manifest();
    if (!read) return std::unexpected(read.error());
    Result<Manifest> manifest = decode_manifest(text);
    if (manifest) return manifest;
    return fail(Fault::corrupt,
                fmt::format("{}/{} {}", shown_path(), manifest_name, manifest.error().message));
  }

  Result<Manifest> next_manifest() const {
    if (manifest_.checkpoint.empty()) {
      COTERIE_CHECK(FolderDisk::list(root_, [&](const Path& path) -> Result<void> {
        if (!path.filename().string().starts_with("part-")) return {};
        COTERIE_TRY(present, read_manifest());
        if (!present.checkpoint.empty()) return std::unexpected(checkpoint_changed());
        return fail(Fault::refused,
                    fmt::format("{} has parts that belong to no pipe: move them away, or "
                                "choose another folder",
                                shown_path()));
      }));
    }
    Manifest next = manifest_;
    if (next.data.last == 0 && (next.format.empty() || !folder_.format.empty())) {
      next.format = folder_.format.empty() ? "jsonl" : folder_.format;
      COTERIE_CHECK(check_chosen_columns(folder_.columns, *folder_.shape));
      next.columns = folder_.columns;
      next.columns_are_chosen = !folder_.columns.empty();
    }
    if (!folder_.format.empty() && folder_.format != next.format)
      return fail(Fault::refused, fmt::format("{} has the format {}: choose another folder",
                                              shown_path(), next.format));
    if (!folder_.columns.empty() && folder_.columns != next.columns)
      return fail(Fault::refused,
                  fmt::format("{} has other columns: choose another folder", shown_path()));
    return next;
  }

  // The renames are durable before another manifest can forget the hidden names. REQUIRES: the lock
  Result<void> reveal_parts() const {
    for (const auto& [series, names] : {std::pair(manifest_.data, data_names(manifest_)),
                                        std::pair(manifest_.rejected, rejected_names(manifest_))}) {
      for (uint64_t number = series.pending; number <= series.last; ++number) {
        std::error_code unknown;
        if (std::filesystem::exists(names.hidden(number), unknown) || unknown)
          COTERIE_CHECK(disk_.rename(names.hidden(number), names.visible(number)));
      }
      if (series.pending > series.last) continue;
      const Result<void> synced = disk_.sync_folder(names.folder);
      if (!synced && synced.error().fault != Fault::not_found) return synced;
    }
    return {};
  }

  // Every other transaction has begun before our commit, and can only fail. REQUIRES: the lock
  Result<void> remove_leftovers() const {
    COTERIE_CHECK(remove_files(hidden_, is_pending_file));
    const Path first = rejected_names(manifest_).visible(manifest_.rejected.first);
    return remove_files(rejected_,
                        [&](const Path& path) { return is_rejected_part(path) && path < first; });
  }

  Result<void> remove_files(const Path& folder,
                            const std::function<bool(const Path&)>& is_chosen) const {
    return FolderDisk::list(folder, [&](const Path& path) {
      return is_chosen(path) ? disk_.remove(path) : Result<void>();
    });
  }

  void abandon() {
    if (!open_) return;
    const std::string prefix = open_->manifest.transaction;
    open_.reset();
    static_cast<void>(FolderDisk::list(hidden_, [&](const Path& path) {
      return path.filename().string().starts_with(prefix) ? disk_.remove(path) : Result<void>();
    }));
  }

  const FolderOptions folder_;
  const std::stop_token stop_;
  const FolderDisk disk_;
  const Path root_ = folder_.path, hidden_ = root_ / "_pending", rejected_ = root_ / "_rejected";
  Manifest manifest_;  // as it was last read or committed
  std::optional<Transaction> open_;
  std::optional<UnfilledColumns> unfilled_;
  bool is_tidy_ = false;
  bool has_told_of_formulas_ = false;
};

}  // namespace

std::unique_ptr<Sink> make_folder_sink(FolderOptions folder, SinkOptions options) {
  return std::make_unique<FolderSink>(std::move(folder), std::move(options));
}

}  // namespace coterie::pipe
