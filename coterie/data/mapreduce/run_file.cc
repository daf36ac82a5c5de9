// See run_file.h.
#include "coterie/data/mapreduce/run_file.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/text/readable.h"

namespace coterie::map_reduce {

namespace {

constexpr size_t checksum_bytes = 4;
constexpr size_t index_entry_bytes = 24;
constexpr size_t run_buffer_bytes = 256u << 10;

char* put_number(char* place, uint64_t number) {
  for (; number >= 0x80; number >>= 7) *place++ = static_cast<char>(number | 0x80);
  *place++ = static_cast<char>(number);
  return place;
}

// The seed is a block's offset or an entry's partition, so bytes in the wrong place are noticed too.
uint32_t checksum_at(uint64_t place, std::string_view bytes) {
  return crc32c(bytes, static_cast<uint32_t>(place));
}

std::unexpected<Error> damaged_run(const File& file) {
  return fail(Fault::corrupt, readable(file.path(), 1'000) + " is damaged");
}

}  // namespace

RunWriter::RunWriter(File file, uint32_t partitions, Activity& activity)
    : file_(std::move(file)), activity_(&activity), segments_(partitions) {
  buffer_.reserve(run_buffer_bytes + run_block_bytes);
}

Result<RunWriter> RunWriter::create(const std::string& path, uint32_t partitions,
                                    Activity& activity) {
  COTERIE_TRY(file, File::create(path));
  return RunWriter(std::move(file), partitions, activity);
}

Result<void> RunWriter::add(uint32_t partition, std::string_view line, uint64_t count) {
  if (partition != partition_) {
    COTERIE_CHECK(end_block());
    partition_ = partition;
    segments_[partition].offset = written_ + buffer_.size();
    previous_.clear();
  }
  uint32_t& longest = segments_[partition].longest_line;
  longest = std::max(longest, static_cast<uint32_t>(line.size()));
  const auto shared = static_cast<size_t>(
      std::mismatch(line.begin(), line.end(), previous_.begin(), previous_.end()).first -
      line.begin());
  line.remove_prefix(shared);
  previous_.resize(shared);
  previous_.append(line);
  char numbers[30];
  const char* end = put_number(put_number(put_number(numbers, shared), line.size()), count);
  COTERIE_CHECK(append({numbers, static_cast<size_t>(end - numbers)}));
  return append(line);
}

Result<void> RunWriter::append(std::string_view bytes) {
  while (true) {
    const size_t room = run_block_bytes - checksum_bytes - (buffer_.size() - block_at_);
    buffer_.append(bytes.substr(0, room));
    if (bytes.size() < room) return {};
    bytes.remove_prefix(room);
    COTERIE_CHECK(end_block());
  }
}

Result<void> RunWriter::end_block() {
  if (buffer_.size() == block_at_) return {};
  char checksum[checksum_bytes];
  store_le(checksum,
           checksum_at(written_ + block_at_, std::string_view(buffer_).substr(block_at_)));
  buffer_.append(checksum, checksum_bytes);
  segments_[partition_].bytes += buffer_.size() - block_at_;
  if (buffer_.size() >= run_buffer_bytes) {
    COTERIE_CHECK(file_.write(buffer_));
    written_ += buffer_.size();
    buffer_.clear();
  }
  block_at_ = buffer_.size();
  ++*activity_;
  return {};
}

Result<void> RunWriter::finish() {
  COTERIE_CHECK(end_block());
  for (size_t partition = 0; partition < segments_.size(); ++partition) {
    const Segment& segment = segments_[partition];
    char entry[index_entry_bytes];
    store_le(entry, segment.offset);
    store_le(entry + 8, segment.bytes);
    store_le(entry + 16, segment.longest_line);
    store_le(entry + 20, checksum_at(partition, {entry, 20}));
    buffer_.append(entry, index_entry_bytes);
  }
  COTERIE_CHECK(file_.write(buffer_));
  return file_.close();
}

Result<Segment> find_segment(const File& run, uint32_t partition, uint32_t partitions) {
  COTERIE_TRY(status, run.status());
  const auto size = static_cast<uint64_t>(status.st_size);
  if (size < uint64_t{partitions} * index_entry_bytes) return damaged_run(run);
  const uint64_t offset = size - uint64_t{partitions - partition} * index_entry_bytes;
  char entry[index_entry_bytes] = {};
  COTERIE_CHECK(run.read_at(offset, entry, index_entry_bytes));
  if (load_le<uint32_t>(entry + 20) != checksum_at(partition, {entry, 20})) return damaged_run(run);
  const Segment segment{load_le<uint64_t>(entry), load_le<uint64_t>(entry + 8),
                        load_le<uint32_t>(entry + 16)};
  if (segment.offset > size || segment.bytes > size - segment.offset) return damaged_run(run);
  return segment;
}

SegmentReader::SegmentReader(File run, const Segment& segment)
    : file_(std::move(run)), rest_(segment) {}

Result<bool> SegmentReader::advance() {
  if (at_ == block_.size() && rest_.bytes == 0) return false;
  if (read_record()) return true;
  if (error_.message.empty()) return damaged_run(file_);
  return std::unexpected(error_);
}

bool SegmentReader::read_block() {
  const size_t size = std::min<uint64_t>(rest_.bytes, run_block_bytes);
  if (size <= checksum_bytes) return false;
  block_.resize(size);
  const Result<size_t> count = file_.read_at(rest_.offset, block_.data(), size);
  if (!count) error_ = count.error();
  if (!count || *count != size) return false;
  const auto checksum = load_le<uint32_t>(&block_[size - checksum_bytes]);
  block_.resize(size - checksum_bytes);
  if (checksum != checksum_at(rest_.offset, block_)) return false;
  rest_.offset += size;
  rest_.bytes -= size;
  at_ = 0;
  return true;
}

bool SegmentReader::read_number(uint64_t& number) {
  number = 0;
  for (int shift = 0; shift < 64; shift += 7) {
    if (at_ == block_.size() && !read_block()) return false;
    const auto byte = static_cast<unsigned char>(block_[at_++]);
    number |= uint64_t{byte & 0x7fu} << shift;
    if (byte < 0x80) return true;
  }
  return false;
}

bool SegmentReader::read_record() {
  uint64_t shared = 0, missing = 0;
  if (!read_number(shared) || !read_number(missing) || !read_number(count_)) return false;
  if (shared > line_.size() || missing > rest_.longest_line - shared || count_ == 0) return false;
  line_.resize(shared);
  while (missing > 0) {
    if (at_ == block_.size() && !read_block()) return false;
    const size_t count = std::min<uint64_t>(missing, block_.size() - at_);
    line_.append(block_.data() + at_, count);
    at_ += count;
    missing -= count;
  }
  if (shared <= key_size_) key_size_ = Line::of(line_).key_size;
  return true;
}

}  // namespace coterie::map_reduce
