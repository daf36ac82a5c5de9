// See snapshot.h. Written: pieces are cut into blocks without a copy; blocks go out in writes of up
// to the window, the next when the one before has completed.
#include "coterie/server/log/snapshot.h"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/crc32c.h"
#include "coterie/base/mutant.h"
#include "coterie/server/log/snapshot_format.h"

namespace coterie::store {

namespace {
// The log's syncs wait behind whatever the disk is given at once.
constexpr uint64_t unsynced_bytes_max = 1u << 20;

SnapshotFile with_new_key(SnapshotFile about, const Keyring* keys) {
  about.key = keys == nullptr ? DataKey() : keys->make_key(snapshot_identity(about));
  return about;
}
}  // namespace

std::vector<const SnapshotFile*> SnapshotFile::files() const {
  std::vector<const SnapshotFile*> all;
  for (const SnapshotFile* file = this; file != nullptr; file = file->base.get())
    all.push_back(file);
  return all;
}

bool SnapshotFile::has_file(Index of) const {
  return index == of || (base != nullptr && base->has_file(of));
}

uint64_t SnapshotFile::total_bytes() const {
  return body_bytes + (base != nullptr ? base->total_bytes() : 0);
}

struct SnapshotWriter::Impl : std::enable_shared_from_this<SnapshotWriter::Impl> {
  Impl(world::Disk& disk_arg, const SnapshotFile& about_arg, uint64_t body_bytes_max_arg)
      : disk(disk_arg),
        body_bytes_max(body_bytes_max_arg),
        about(about_arg),
        name(unfinished_snapshot_name(about_arg.index)),
        header_crc(snapshot_header_crc(about_arg)) {
    about.body_bytes = 0;
  }

  void begin();
  void append(Payload piece);
  void end_block();
  void submit();
  void fail_with(Error reason);
  void conclude();
  void seal();
  void publish();

  // A callback that does nothing once the writer is gone.
  world::Disk::Done when_done(void (Impl::*next)()) {
    return [weak = weak_from_this(), next](Result<void> result) {
      const auto self = weak.lock();
      if (!self || self->error) return;
      if (result) {
        (self.get()->*next)();
      } else {
        self->fail_with(std::move(result).error());
      }
    };
  }

  void made() {
    created = true;
    submit();
  }
  void written() {
    if (offset - synced_offset >= unsynced_bytes_max) {
      synced_offset = offset;
      return disk.sync(name, when_done(&Impl::written));
    }
    in_flight_bytes = 0;
    submit();
  }

  world::Disk& disk;
  const uint64_t body_bytes_max;
  SnapshotFile about;  // body_bytes: of the blocks that are complete
  const std::string name;
  const uint32_t header_crc;
  uint64_t blocks = 0;
  uint32_t blocks_crc = 0;
  std::vector<Payload> block;  // the one that is being filled
  uint32_t block_bytes = 0;
  std::deque<Payload> waiting;  // complete blocks, in parts
  uint64_t waiting_bytes = 0;
  uint64_t in_flight_bytes = 0;
  uint64_t offset = 0;  // where in the file the next part goes
  uint64_t synced_offset = 0;
  bool created = false;
  bool finishing = false;
  bool sealing = false;
  std::optional<Error> error;
  std::function<void(Result<SnapshotFile>)> done;
};

void SnapshotWriter::Impl::begin() {
  // What an earlier writer of this index has left; usually nothing.
  disk.remove(name, [](Result<void>) {});
  disk.create(name, 0, when_done(&Impl::made));
  Payload header = encode_snapshot_header(about);
  waiting_bytes += header.size();
  waiting.push_back(std::move(header));
}

void SnapshotWriter::Impl::append(Payload piece) {
  COTERIE_ASSERT(!finishing);
  if (error) return;
  if (piece.size() > body_bytes_max - about.body_bytes - block_bytes) {
    return fail_with({Fault::refused, fmt::format("the state is too large for a snapshot, which "
                                                  "may have {} bytes: delete keys",
                                                  body_bytes_max)});
  }
  while (!piece.empty()) {
    const size_t count = std::min<size_t>(piece.size(), snapshot_block_bytes - block_bytes);
    block.push_back(piece.slice(0, count));
    block_bytes += static_cast<uint32_t>(count);
    piece = piece.slice(count, piece.size() - count);
    if (block_bytes == snapshot_block_bytes) end_block();
  }
  submit();
}

void SnapshotWriter::Impl::end_block() {
  char header[snapshot_block_header_bytes];
  if (about.key) block.assign(1, encrypt_snapshot_block(about.key, blocks, block));
  const auto stored_bytes = static_cast<uint32_t>(block_bytes + (about.key ? seal_bytes : 0));
  store_le(header, stored_bytes);
  uint32_t crc = crc32c({header, 4}, snapshot_block_seed(header_crc, blocks));
  for (const Payload& part : block) crc = crc32c(part.view(), crc);
  store_le(header + 4, crc);
  blocks_crc = crc32c({header + 4, 4}, blocks_crc);
  waiting.push_back(Payload::copy_of({header, sizeof header}));
  for (Payload& part : block) waiting.push_back(std::move(part));
  waiting_bytes += sizeof header + stored_bytes;
  about.body_bytes += block_bytes;
  ++blocks;
  block.clear();
  block_bytes = 0;
}

void SnapshotWriter::Impl::submit() {
  if (error || !created || in_flight_bytes > 0 || sealing) return;
  if (waiting.empty()) {
    if (finishing) seal();
    return;
  }
  std::vector<Payload> parts;
  while (!waiting.empty() &&
         (parts.empty() || in_flight_bytes + waiting.front().size() <= snapshot_window_bytes)) {
    in_flight_bytes += waiting.front().size();
    parts.push_back(std::move(waiting.front()));
    waiting.pop_front();
  }
  waiting_bytes -= in_flight_bytes;
  const uint64_t at = std::exchange(offset, offset + in_flight_bytes);
  disk.write(name, at, std::move(parts), world::Sync::no, when_done(&Impl::written));
}

// All is written: sync it, then give it the name under which it counts.
void SnapshotWriter::Impl::seal() {
  sealing = true;
  if (COTERIE_MUTANT("snapshot-not-synced")) return publish();
  disk.sync(name, when_done(&Impl::publish));
}

void SnapshotWriter::Impl::publish() {
  disk.rename(name, snapshot_name(about.index), when_done(&Impl::conclude));
}

void SnapshotWriter::Impl::conclude() {
  // The callback may end the writer.
  const auto call = std::exchange(done, nullptr);
  if (error) {
    call(std::unexpected(*error));
  } else {
    call(about);
  }
}

void SnapshotWriter::Impl::fail_with(Error reason) {
  if (error) return;
  COTERIE_COVERAGE_MARK("snapshot could not be written");
  error = std::move(reason);
  waiting.clear();
  block.clear();
  disk.remove(name, [weak = weak_from_this()](Result<void>) {
    const auto self = weak.lock();
    if (self && self->done) self->conclude();
  });
}

SnapshotWriter::SnapshotWriter(world::Disk& disk, const SnapshotFile& about,
                               uint64_t body_bytes_max, const Keyring* keys)
    : impl_(std::make_shared<Impl>(disk, with_new_key(about, keys), body_bytes_max)) {
  impl_->begin();
}
SnapshotWriter::~SnapshotWriter() = default;
SnapshotWriter::SnapshotWriter(SnapshotWriter&&) noexcept = default;
SnapshotWriter& SnapshotWriter::operator=(SnapshotWriter&&) noexcept = default;

bool SnapshotWriter::ready() const {
  return impl_->error || impl_->in_flight_bytes + impl_->waiting_bytes < snapshot_window_bytes;
}

void SnapshotWriter::append(Payload piece) { impl_->append(std::move(piece)); }

void SnapshotWriter::build_on(const SnapshotFile& base) {
  impl_->about.base = std::make_shared<const SnapshotFile>(base);
}

void SnapshotWriter::finish(std::function<void(Result<SnapshotFile>)> done) {
  COTERIE_ASSERT(!impl_->finishing);
  impl_->finishing = true;
  impl_->done = std::move(done);
  if (impl_->error) {
    // Told from a completion, as always.
    impl_->disk.remove(impl_->name, [weak = std::weak_ptr(impl_)](Result<void>) {
      const auto self = weak.lock();
      if (self && self->done) self->conclude();
    });
    return;
  }
  if (impl_->block_bytes > 0) impl_->end_block();
  Payload footer =
      encode_snapshot_footer(impl_->header_crc, impl_->about.body_bytes, impl_->blocks_crc,
                             impl_->about.base != nullptr ? impl_->about.base->index : Index());
  impl_->waiting_bytes += footer.size();
  impl_->waiting.push_back(std::move(footer));
  impl_->submit();
}

void SnapshotWriter::give_up(Error reason) {
  COTERIE_ASSERT(!impl_->finishing);
  impl_->fail_with(std::move(reason));
}

bool SnapshotWriter::failed() const { return impl_->error.has_value(); }

uint64_t SnapshotWriter::body_bytes() const { return impl_->about.body_bytes + impl_->block_bytes; }

KeyId SnapshotWriter::master_key() const { return impl_->about.key.master(); }

// Whole blocks are read and checked; what was asked for is copied out of them.

namespace {

// Takes consecutive blocks of one file from the front of some bytes.
class BlockReader {
 public:
  explicit BlockReader(const SnapshotFile& file)
      : key_(file.key), header_crc_(snapshot_header_crc(file)) {}

  // The block's piece of the body, valid until the next call.
  Result<std::string_view> take(std::string_view& bytes, uint64_t block, uint32_t size_bytes) {
    const auto stored_bytes = static_cast<uint32_t>(size_bytes + (key_ ? seal_bytes : 0));
    COTERIE_TRY(stored, check_snapshot_block(bytes, header_crc_, block, stored_bytes));
    bytes.remove_prefix(snapshot_block_header_bytes + stored_bytes);
    if (!key_) return stored;
    COTERIE_CHECK(decrypt_snapshot_block(key_, block, stored, plaintext_));
    return std::string_view(plaintext_);
  }

 private:
  const DataKey& key_;
  uint32_t header_crc_;
  std::string plaintext_;
};

// What was asked for, in terms of blocks.
struct Piece {
  SnapshotFile file;
  uint64_t offset = 0;  // in the body
  uint64_t end = 0;

  uint64_t block_first() const { return offset / snapshot_block_bytes; }
  uint64_t block_end() const { return (end + snapshot_block_bytes - 1) / snapshot_block_bytes; }
  uint64_t file_offset() const { return snapshot_block_offset(file, block_first()); }
  uint64_t file_bytes() const {
    const uint64_t body_end = std::min(block_end() * snapshot_block_bytes, file.body_bytes);
    return snapshot_blocks_bytes(body_end - block_first() * snapshot_block_bytes, bool{file.key});
  }
};

Result<Payload> extract(const Piece& piece, std::string_view blocks) {
  if (blocks.size() != piece.file_bytes()) {
    return fail(Fault::corrupt, "snapshot is shorter than it was");
  }
  BlockReader reader(piece.file);
  PayloadBuilder out(piece.end - piece.offset);
  for (uint64_t block = piece.block_first(); block < piece.block_end(); ++block) {
    const uint64_t start = block * snapshot_block_bytes;
    const auto size_bytes = static_cast<uint32_t>(
        std::min<uint64_t>(snapshot_block_bytes, piece.file.body_bytes - start));
    COTERIE_TRY(body, reader.take(blocks, block, size_bytes));
    const uint64_t from = std::max(piece.offset, start) - start;
    const uint64_t to = std::min<uint64_t>(piece.end - start, size_bytes);
    out.append(body.substr(from, to - from));
  }
  return out.take();
}

}  // namespace

void read_snapshot(world::Disk& disk, const SnapshotFile& file, uint64_t offset_bytes,
                   uint32_t size_bytes_max, std::function<void(Result<Payload>)> done) {
  if (file.base != nullptr && offset_bytes >= file.body_bytes)
    return read_snapshot(disk, *file.base, offset_bytes - file.body_bytes, size_bytes_max,
                         std::move(done));
  Piece piece{file, std::min(offset_bytes, file.body_bytes), 0};
  piece.end = piece.offset + std::min<uint64_t>(size_bytes_max, file.body_bytes - piece.offset);
  if (piece.offset == piece.end) {
    // Nothing is wanted; the header's first byte is read, so that `done` comes from a completion.
    piece.end = piece.offset;
    disk.read(snapshot_name(file.index), 0, 1, [done = std::move(done)](Result<Payload> result) {
      done(result ? Result<Payload>(Payload()) : std::move(result));
    });
    return;
  }
  const uint64_t from = piece.file_offset();
  const uint64_t bytes = piece.file_bytes();
  disk.read(snapshot_name(file.index), from, bytes,
            [piece = std::move(piece), done = std::move(done)](Result<Payload> result) {
              if (!result) return done(std::move(result));
              auto extracted = extract(piece, result->view());
              if (!extracted) COTERIE_COVERAGE_MARK("damage found while a snapshot is read");
              done(std::move(extracted));
            });
}

FileCheck snapshot_check(const SnapshotFile& file) {
  const uint64_t body_at = snapshot_block_offset(file, 0);
  const uint64_t footer_at = body_at + snapshot_blocks_bytes(file.body_bytes, bool{file.key});
  const auto take = [footer_at, piece = Piece{file}](
                        uint64_t offset, const Payload& bytes) mutable -> Result<FileRange> {
    if (offset == footer_at) {
      COTERIE_CHECK(decode_snapshot_footer(bytes.view(), snapshot_header_crc(piece.file)));
      return FileRange();
    }
    if (offset > 0) {
      COTERIE_CHECK(extract(piece, bytes.view()));
    } else if (bytes.view() != encode_snapshot_header(piece.file).view()) {
      return fail(Fault::corrupt, "its header is bad");
    }
    if (piece.end == piece.file.body_bytes) return FileRange{footer_at, snapshot_footer_bytes};
    piece.offset = piece.end;
    piece.end = std::min(piece.end + checked_piece_bytes, piece.file.body_bytes);
    return FileRange{piece.file_offset(), piece.file_bytes()};
  };
  return {snapshot_name(file.index), {0, body_at}, take};
}

void remove_old_snapshots(world::Disk& disk, const std::optional<SnapshotFile>& before,
                          const SnapshotFile& newest) {
  if (!before) return;
  for (const SnapshotFile* file : before->files()) {
    if (!newest.has_file(file->index) || COTERIE_MUTANT("increment-loses-its-base"))
      disk.remove(snapshot_name(file->index), [](Result<void>) {});
  }
}

// A snapshot file read front to back: header, footer, then the blocks, some at a
// time.

namespace {

constexpr uint64_t blocks_a_window =
    snapshot_window_bytes / (snapshot_block_bytes + snapshot_block_header_bytes);

Result<SnapshotFooter> load_footer(uint64_t file_bytes, const PieceReader& read,
                                   const SnapshotFile& about) {
  const uint64_t body_at = snapshot_block_offset(about, 0);
  if (file_bytes - body_at < snapshot_footer_bytes) {
    return fail(Fault::corrupt, "snapshot without a footer");
  }
  const uint64_t blocks_bytes = file_bytes - body_at - snapshot_footer_bytes;
  COTERIE_TRY(bytes, read(file_bytes - snapshot_footer_bytes, snapshot_footer_bytes));
  COTERIE_TRY(footer, decode_snapshot_footer(bytes.view(), snapshot_header_crc(about)));
  if (footer.body_bytes > blocks_bytes ||
      snapshot_blocks_bytes(footer.body_bytes, bool{about.key}) != blocks_bytes) {
    return fail(Fault::corrupt, "snapshot of a wrong size");
  }
  return footer;
}

// What the taker says of a file that is good so far.
Result<void> verdict(Result<void> taken) {
  if (taken) return {};
  if (taken.error().fault == Fault::invalid) {
    return fail(Fault::invalid, taken.error().message + ": use the program that wrote it");
  }
  return fail(Fault::refused, taken.error().message);
}

Result<void> load_blocks(const PieceReader& read, const SnapshotFile& about, uint32_t blocks_crc,
                         SnapshotTaker* taker) {
  BlockReader reader(about);
  uint32_t crc = 0;
  uint64_t left = about.body_bytes;
  for (uint64_t block = 0; left > 0;) {
    const uint64_t window_bytes =
        std::min<uint64_t>(left, blocks_a_window * uint64_t{snapshot_block_bytes});
    COTERIE_TRY(window, read(snapshot_block_offset(about, block),
                             snapshot_blocks_bytes(window_bytes, bool{about.key})));
    std::string_view bytes = window.view();
    for (const uint64_t left_after = left - window_bytes; left > left_after; ++block) {
      const auto size_bytes = static_cast<uint32_t>(std::min<uint64_t>(left, snapshot_block_bytes));
      const std::string_view stored = bytes;
      COTERIE_TRY(body, reader.take(bytes, block, size_bytes));
      crc = crc32c(stored.substr(4, 4), crc);
      if (taker != nullptr) COTERIE_CHECK(verdict(taker->take(body)));
      left -= size_bytes;
    }
  }
  if (crc != blocks_crc) return fail(Fault::corrupt, "snapshot fails its total CRC");
  return {};
}

}  // namespace

Result<SnapshotFile> load_snapshot_header(uint64_t file_bytes, const PieceReader& read) {
  if (file_bytes < snapshot_header_bytes) return fail(Fault::corrupt, "no snapshot header");
  COTERIE_TRY(fixed, read(0, snapshot_header_bytes));
  COTERIE_TRY(opaque_bytes, snapshot_opaque_bytes(fixed.view()));
  if (opaque_bytes > file_bytes - snapshot_header_bytes) {
    return fail(Fault::corrupt, "snapshot header of an impossible size");
  }
  COTERIE_TRY(header, read(0, snapshot_header_bytes + opaque_bytes));
  return decode_snapshot_header(header.view());
}

Result<SnapshotFile> load_snapshot(uint64_t file_bytes, const PieceReader& read,
                                   std::optional<Index> expected, SnapshotTaker* taker,
                                   const Keyring* keys, bool is_base) {
  COTERIE_TRY(about, load_snapshot_header(file_bytes, read));
  if (about.key) {
    COTERIE_TRY(key, Keyring::unwrap(keys, about.key.wrapped, snapshot_identity(about)));
    about.key = std::move(key);
  }
  if (expected && about.index != *expected) {
    return fail(Fault::corrupt, "its name is not its own");
  }
  COTERIE_TRY(footer, load_footer(file_bytes, read, about));
  about.body_bytes = footer.body_bytes;
  if (footer.base && footer.base >= about.index)
    return fail(Fault::corrupt, "its base is not older");
  if (footer.base)
    about.base = std::make_shared<const SnapshotFile>(SnapshotFile{footer.base, {}, {}});
  if (taker != nullptr && !is_base) taker->begin(about);
  COTERIE_CHECK(load_blocks(read, about, footer.blocks_crc, taker));
  if (taker != nullptr && !footer.base) COTERIE_CHECK(verdict(taker->finish()));
  return about;
}

Result<SnapshotFile> check_snapshot(std::string_view file, const Keyring* keys) {
  const auto read = [&](uint64_t offset, uint64_t size_bytes) -> Result<Payload> {
    return Payload::copy_of(file.substr(offset, size_bytes));
  };
  return load_snapshot(file.size(), read, std::nullopt, nullptr, keys);
}

}  // namespace coterie::store
