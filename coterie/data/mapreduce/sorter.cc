// See sorter.h.
#include "coterie/data/mapreduce/sorter.h"

#include <array>

#include <unistd.h>

namespace coterie::map_reduce {

namespace {

std::unexpected<Error> no_memory_to_sort() {
  return fail(Fault::io, "cannot get the memory for sorting: lower --memory or --max-line");
}

}  // namespace

Sorter::Sorter(Workspace& workspace, uint32_t partitions, std::string who)
    : workspace_(workspace), partitions_(partitions), who_(std::move(who)) {
  table_.emplace(workspace.memory_bytes, workspace.line_bytes_max);
}

Result<void> Sorter::take(std::string_view piece) {
  const uint64_t most = workspace_.line_bytes_max;
  std::array<std::string_view, 256> lines;
  size_t count = 0;
  for (size_t end = piece.find('\n'); end != piece.npos; end = piece.find('\n')) {
    if (partial_.size() + end > most) return line_too_long(who_, most);
    if (partial_.empty()) {
      lines[count++] = {piece.data(), end};
    } else {
      const std::string_view whole = partial_.append(piece.data(), end);
      COTERIE_CHECK(add({&whole, 1}));
      partial_.clear();
    }
    piece.remove_prefix(end + 1);
    if (count == lines.size()) COTERIE_CHECK(add({lines.data(), std::exchange(count, 0)}));
  }
  if (partial_.size() + piece.size() > most) return line_too_long(who_, most);
  partial_.append(piece);
  return add({lines.data(), count});
}

Result<void> Sorter::add(std::span<const std::string_view> lines) {
  if (!table_->is_usable()) return no_memory_to_sort();
  lines_ += lines.size();
  while (true) {
    lines = lines.subspan(table_->add(lines));
    if (lines.empty()) return {};
    COTERIE_CHECK(spill());
  }
}

Result<void> Sorter::spill() {
  spills_.push_back(workspace_.new_path());
  COTERIE_TRY(writer, RunWriter::create(spills_.back(), partitions_, *workspace_.activity));
  COTERIE_CHECK(table_->write(writer, partitions_, *workspace_.activity));
  return writer.finish();
}

Result<void> Sorter::finish(const std::string& path) {
  COTERIE_CHECK(take(partial_.empty() ? "" : "\n"));
  COTERIE_CHECK(spill());
  table_.reset();
  if (spills_.size() == 1) return rename_file(spills_.front(), path);
  COTERIE_TRY(writer, RunWriter::create(path, partitions_, *workspace_.activity));
  for (uint32_t partition = 0; partition < partitions_; ++partition) {
    Merge merge(workspace_, spills_, partition, partitions_);
    COTERIE_CHECK(merge.open());
    COTERIE_CHECK(merge.copy_to(writer, partition));
  }
  for (const std::string& spilled : spills_) ::unlink(spilled.c_str());
  return writer.finish();
}

}  // namespace coterie::map_reduce
