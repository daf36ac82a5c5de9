// See merge.h.
#include "coterie/data/mapreduce/merge.h"

#include <algorithm>

#include <sys/resource.h>
#include <unistd.h>

namespace coterie::map_reduce {

namespace {

size_t fan_in(uint64_t memory_bytes, uint64_t longest_line) {
  constexpr uint64_t fan_in_max = 128, other_files = 24;
  rlimit files = {};
  ::getrlimit(RLIMIT_NOFILE, &files);
  const uint64_t by_files = files.rlim_cur - std::min<uint64_t>(files.rlim_cur, other_files);
  const uint64_t by_memory = memory_bytes / (run_block_bytes + longest_line);
  return std::clamp<uint64_t>(std::min(by_files, by_memory), 2, fan_in_max);
}

}  // namespace

Merge::Merge(Workspace& workspace, std::vector<std::string> runs, uint32_t partition,
             uint32_t partitions)
    : workspace_(workspace),
      paths_(std::move(runs)),
      given_(paths_.size()),
      partition_(partition),
      partitions_(partitions) {}

Merge::~Merge() {
  for (size_t run = given_; run < paths_.size(); ++run) ::unlink(paths_[run].c_str());
}

std::unexpected<Error> Merge::blame(uint32_t run, const Error& error) {
  if (run < given_ && (error.fault == Fault::not_found || error.fault == Fault::corrupt))
    lost_.push_back(run);
  return std::unexpected(error);
}

// Looks at all runs even after an error, so that those that are lost can be made again together.
Result<std::vector<Merge::Input>> Merge::find_inputs() {
  Result<std::vector<Input>> inputs;
  for (uint32_t run = 0; run < given_; ++run) {
    const Result<File> file = File::open(paths_[run]);
    const Result<Segment> segment =
        file ? find_segment(*file, partition_, partitions_) : std::unexpected(file.error());
    if (!segment) inputs = blame(run, segment.error());
    if (inputs && segment->bytes > 0) inputs->push_back({run, *segment});
    ++*workspace_.activity;
  }
  return inputs;
}

Result<void> Merge::open() {
  COTERIE_TRY(inputs, find_inputs());
  uint32_t longest = 0;
  for (const Input& input : inputs) longest = std::max(longest, input.segment.longest_line);
  const size_t most = fan_in(workspace_.memory_bytes, longest);
  while (inputs.size() > most) {
    // The oldest first, and no more than needed: few lines are then written more than once.
    const auto end =
        inputs.begin() + static_cast<ptrdiff_t>(std::min(most, inputs.size() - most + 1));
    COTERIE_TRY(merged, merge_to_file({inputs.begin(), end}));
    inputs.erase(inputs.begin(), end);
    inputs.push_back(merged);
  }
  return start(std::move(inputs));
}

Result<Merge::Input> Merge::merge_to_file(std::vector<Input> inputs) {
  COTERIE_CHECK(start(std::move(inputs)));
  paths_.push_back(workspace_.new_path());
  COTERIE_TRY(writer, RunWriter::create(paths_.back(), 1, *workspace_.activity));
  COTERIE_CHECK(copy_to(writer, 0));
  COTERIE_CHECK(writer.finish());
  readers_.clear();
  for (const Input& input : inputs_) {
    if (input.run >= given_) ::unlink(paths_[input.run].c_str());
  }
  COTERIE_TRY(file, File::open(paths_.back()));
  COTERIE_TRY(segment, find_segment(file, 0, 1));
  return Input{static_cast<uint32_t>(paths_.size() - 1), segment};
}

Result<void> Merge::start(std::vector<Input> inputs) {
  inputs_ = std::move(inputs);
  readers_.reserve(inputs_.size());
  has_line_ = false;
  for (const Input& input : inputs_) {
    Result<File> file = File::open(paths_[input.run]);
    if (!file) return blame(input.run, file.error());
    const Result<bool> found = readers_.emplace_back(*std::move(file), input.segment).advance();
    if (!found) return blame(input.run, found.error());
    heap_.push_back(static_cast<uint32_t>(readers_.size() - 1));
  }
  std::sort(heap_.begin(), heap_.end(), [this](uint32_t a, uint32_t b) { return is_before(a, b); });
  return {};
}

bool Merge::is_before(uint32_t a, uint32_t b) const {
  return compare_lines(readers_[a].line(), readers_[b].line()) < 0;
}

Result<bool> Merge::advance() {
  if (heap_.empty()) return false;
  if (!std::exchange(has_line_, true)) return true;
  const Result<bool> found = readers_[heap_.front()].advance();
  if (!found) return blame(inputs_[heap_.front()].run, found.error());
  if (!*found) {
    heap_.front() = heap_.back();
    heap_.pop_back();
  }
  for (size_t at = 0, child = 1; child < heap_.size(); at = child, child = 2 * at + 1) {
    if (child + 1 < heap_.size() && is_before(heap_[child + 1], heap_[child])) ++child;
    if (!is_before(heap_[child], heap_[at])) break;
    std::swap(heap_[child], heap_[at]);
  }
  return !heap_.empty();
}

Result<void> Merge::copy_to(RunWriter& writer, uint32_t partition) {
  std::string last;
  uint64_t last_count = 0;
  while (true) {
    COTERIE_TRY(found, advance());
    if (last_count > 0 && (!found || line() != last))
      COTERIE_CHECK(writer.add(partition, last, std::exchange(last_count, 0)));
    if (!found) return {};
    if (last_count == 0) last = line();
    last_count += count();
  }
}

Result<std::string_view> MergedText::next() {
  constexpr size_t piece_bytes = 128u << 10;
  text_.clear();
  while (text_.size() < piece_bytes) {
    if (repeats_left_ == 0) {
      COTERIE_TRY(found, merge_.advance());
      if (!found) break;
      repeats_left_ = merge_.count();
    }
    const size_t begin = text_.size();
    text_.append(merge_.line()).push_back('\n');
    const size_t size = text_.size() - begin;
    uint64_t repeats = 1;
    while (repeats < repeats_left_ && text_.size() < piece_bytes) {  // doubles the copies
      const uint64_t more = std::min(repeats, repeats_left_ - repeats);
      text_.append(text_, begin, more * size);
      repeats += more;
    }
    repeats_left_ -= repeats;
    lines_ += repeats;
  }
  return std::string_view(text_);
}

}  // namespace coterie::map_reduce
