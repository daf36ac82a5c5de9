// See value_files.h.
#include "coterie/server/node/tiering/value_files.h"

#include <algorithm>
#include <utility>

#include "coterie/base/mutant.h"

namespace coterie::node {

namespace {
constexpr uint32_t value_buffer_bytes = 256u << 10;
constexpr uint64_t unsynced_value_bytes_max = 32u << 20;
constexpr uint64_t value_file_bytes_max = 1u << 30;  // far more than is ever written
constexpr int value_read_tries = 3;
constexpr char compressed_value_mark = '\xff';  // where a content has its type
constexpr size_t compressed_value_bytes_least = 200, value_content_bytes_max = 256u << 20;
}  // namespace

Result<void> ValueFiles::open(std::span<const world::FileInfo> directory) {
  for (const world::FileInfo& found : directory) {
    const std::optional<uint32_t> number = store::value_file_number(found.name);
    if (!number) continue;
    last_number_ = std::max(last_number_, *number);
    ValueFile& file = files_[*number];
    file.format.number = *number;
    file.size = file.synced_size =
        static_cast<uint32_t>(std::min(found.size_bytes, value_file_bytes_max));
    const Payload header = read_now({*number, 0, store::value_header_bytes}).value_or(Payload());
    Result<store::ValueFormat> format = store::ValueFormat::decode_header(header.view(), *number);
    if (format && format->key) {
      const auto key = store::Keyring::unwrap(io_.keys(), format->key.wrapped, file.name());
      if (key) format->key = *key;
      if (!key) format = std::unexpected(key.error());
    }
    if (!format && format.error().fault == Fault::invalid)
      return fail(Fault::invalid, io_.file_prefix + found.name + ": " + format.error().message);
    if (format) file.format = *format;
    file.is_damaged = !format;
  }
  return {};
}

std::vector<store::IndexEntry> ValueFiles::entries_of(ValueFile& file) {
  using store::value_trailer_bytes;
  if (!file.entries.empty() || file.size < store::value_header_bytes) return file.entries;
  const uint32_t number = file.format.number;
  const Result<Payload> trailer =
      read_now({number, file.size - value_trailer_bytes, value_trailer_bytes});
  const uint32_t offset = trailer ? store::ValueFormat::index_offset(trailer->view()) : 0;
  if (offset != 0 && offset < file.size) {
    const Payload index = read_now({number, offset, file.size - offset}).value_or(Payload());
    if (auto entries = file.format.decode_index(index, offset)) {
      file.index_offset = offset;
      file.record_bytes = 0;
      for (const store::IndexEntry& entry : *entries) *file.record_bytes += entry.bytes;
      return *std::move(entries);
    }
  }
  scan(file);
  return file.entries;
}

void ValueFiles::scan(ValueFile& file) {
  constexpr uint32_t sector_bytes = 512;
  PayloadBuilder whole(file.size);
  for (uint32_t at = 0, in_sectors_until = 0; at < file.size;) {
    const uint32_t size =
        std::min(at < in_sectors_until ? sector_bytes : value_buffer_bytes, file.size - at);
    const Result<Payload> piece = read_now({file.format.number, at, size});
    if (!piece && size > sector_bytes) {
      in_sectors_until = at + size;
      continue;
    }
    file.is_damaged |= !piece;
    if (piece) {
      whole.append(piece->view());
    } else {
      whole.append(std::string(size, '\0'));
    }
    at += size;
  }
  const Payload bytes = whole.take();
  bool has_fragment = false;
  for (uint32_t at = store::value_header_bytes; at < file.size;) {
    const uint32_t size = store::ValueFormat::record_bytes(bytes.view().substr(at), at);
    const auto record = size > 0 ? file.format.decode(bytes.slice(at, size), at) : std::nullopt;
    if (record) file.entries.push_back({record->name, at, size});
    // An entry without a name shows later processes that the file holds more than its values.
    if (!record && bytes.view()[at] != '\0' && !std::exchange(has_fragment, true))
      file.entries.push_back({{}, at, 1});
    at += record ? size : 1;
  }
  // If the last process was killed, they may be only in the page cache.
  file.index_offset = file.synced_size = 0;
  ++appended_;
}

// The content itself, unless compressing saves an eighth. Data that do not compress are tried less and less often.
std::string_view ValueFiles::compressed(std::string_view content, std::string& room) {
  constexpr unsigned skipped_max = 7;
  if (!compresses_ || io_.codec == nullptr || content.size() < compressed_value_bytes_least)
    return content;
  if (skipped_tries_++ < vain_tries_ / 8) return content;
  skipped_tries_ = 0;
  room.assign(1, compressed_value_mark);
  const bool pays = io_.codec->compress(content, room) && room.size() <= content.size() / 8 * 7;
  vain_tries_ = pays ? 0 : std::min(vain_tries_ + 1, 8 * skipped_max);
  return pays ? room : content;
}

std::optional<state::FilePlace> ValueFiles::append(const state::ValueName& name,
                                                   std::string_view content,
                                                   uint64_t free_bytes_least) {
  if (is_full_ && !flush()) return std::nullopt;
  const uint32_t buffer_bytes = std::min(value_buffer_bytes, file_bytes_);
  if ((buffer_.size() == 0 || content.size() > buffer_bytes) &&
      io_.disk.free_bytes().value_or(UINT64_MAX) <
          free_bytes_least + content.size() + uint64_t{2} * buffer_bytes)
    return std::nullopt;
  if (open_ == nullptr) {
    open_ = &files_[++last_number_];
    open_->format = {.number = last_number_, .seed = static_cast<uint32_t>(io_.entropy())};
    if (const store::Keyring* keys = io_.keys(); keys != nullptr)
      open_->format.key = keys->make_key(open_->name());
    buffer_.append(open_->format.header());
  }
  const auto offset = static_cast<uint32_t>(open_->size + buffer_.size());
  std::string room;
  const store::IndexEntry entry =
      open_->format.encode(buffer_, offset, {name.high, name.low}, compressed(content, room));
  open_->entries.push_back(entry);
  open_->record_bytes = open_->record_bytes.value_or(0) + entry.bytes;
  appended_ += entry.bytes;
  const state::FilePlace place{open_->format.number, offset, entry.bytes};
  if (buffer_.size() >= buffer_bytes) flush();
  if (offset + entry.bytes >= file_bytes_) close_file();
  return place;
}

bool ValueFiles::write(ValueFile& file, std::string_view bytes) {
  const Result<void> written = io_.disk.write_now(file.name(), file.size, bytes);
  if (written) {
    file.size += static_cast<uint32_t>(bytes.size());
  } else if (written.error().fault != Fault::no_space) {
    io_.stop("values cannot be written: " + written.error().message);
  }
  return written.has_value();
}

bool ValueFiles::flush() {
  is_full_ = buffer_.size() > 0 && !write(*open_, buffer_.view());
  if (is_full_) return false;
  if (buffer_.size() > size_t{2} * value_buffer_bytes) buffer_.take();
  buffer_.clear();
  return true;
}

bool ValueFiles::flush_whole_sectors() {
  if (open_ != nullptr && io_.wide_sectors && !COTERIE_MUTANT("disk-values-share-sectors")) {
    const size_t padding = world::rest_of_sector(open_->size + buffer_.size());
    if (padding > 0) std::fill_n(buffer_.extend(padding), padding, '\0');
  }
  return flush();
}

bool ValueFiles::cannot_get_index(const ValueFile& file) const {
  return io_.wide_sectors && file.index_offset == 0 && !is_open(file) &&
         world::rest_of_sector(file.size) != 0;
}

void ValueFiles::close_file() {
  if (open_ == nullptr || !flush_whole_sectors()) return;
  std::exchange(open_, nullptr)->synced_size = 0;  // its index follows the next sync
  ++appended_;
}

void ValueFiles::outdate_those_with_unused_records() {
  for (auto& [number, file] : files_) file.is_outdated |= file.record_bytes != file.live_bytes;
}

bool ValueFiles::has_outdated() const {
  return std::ranges::any_of(files_, [](const auto& one) { return one.second.is_outdated; });
}

bool ValueFiles::is_behind() const { return appended_ - durable_ > unsynced_value_bytes_max; }

bool ValueFiles::sync() {
  if (syncs_ > 0 || durable_ == appended_) return true;
  if (!flush_whole_sectors()) return false;
  for (const auto& each : files_) {
    const ValueFile& file = each.second;
    if (file.synced_size == file.size || file.is_being_removed) continue;
    ++syncs_;
    io_.disk.sync_apart(file.name(),
                        [this, alive = std::weak_ptr(alive_), number = each.first, size = file.size,
                         mark = appended_](const Result<void>& synced) {
                          if (alive.expired()) return;
                          if (!synced)
                            return io_.stop("values cannot be written: " + synced.error().message);
                          on_synced(number, size);
                          if (--syncs_ == 0) durable_ = mark;
                        });
  }
  if (syncs_ == 0) durable_ = appended_;
  return true;
}

void ValueFiles::on_synced(uint32_t number, uint32_t size) {
  ValueFile& file = files_.at(number);
  file.synced_size = size;
  // An index would hide for good what could not be read.
  if (is_open(file) || file.size != size || file.index_offset != 0 || file.is_damaged) return;
  if (cannot_get_index(file)) return;
  const Payload index = file.format.encode_index(file.entries, size);
  if (!write(file, index.view())) return;  // the next start scans the file instead
  file.index_offset = size;
  std::vector<store::IndexEntry>().swap(file.entries);
  appended_ += index.size();
}

bool ValueFiles::is_in_buffer(const state::FilePlace& range) const {
  return open_ != nullptr && open_->format.number == range.file && range.offset >= open_->size;
}

void ValueFiles::read(const state::FilePlace& range, const world::Disk::ReadDone& done) {
  if (range.file == 0 || is_in_buffer(range)) return done(read_now(range));
  io_.disk.read_apart(store::value_file_name(range.file), range.offset, range.bytes,
                      [alive = std::weak_ptr(alive_), done](Result<Payload> bytes) {
                        if (!alive.expired()) done(std::move(bytes));
                      });
}

Result<Payload> ValueFiles::read_now(const state::FilePlace& range) {
  if (range.file == 0) return fail(Fault::not_found, "no value file has it");
  if (is_in_buffer(range))
    return Payload::copy_of(buffer_.view().substr(range.offset - open_->size, range.bytes));
  for (int tries = 1;; ++tries) {
    Result<Payload> bytes =
        io_.disk.read_now(store::value_file_name(range.file), range.offset, range.bytes);
    if (bytes || tries == value_read_tries) return bytes;
  }
}

std::optional<Payload> ValueFiles::content_of(const Result<Payload>& record,
                                              const state::FilePlace& place,
                                              const state::ValueName& name) const {
  const auto file = files_.find(place.file);
  if (!record || file == files_.end()) return std::nullopt;
  std::optional<store::ValueRecord> decoded = file->second.format.decode(*record, place.offset);
  if (!decoded || decoded->name != std::array{name.high, name.low}) return std::nullopt;
  const std::string_view content = decoded->content.view();
  if (!content.starts_with(compressed_value_mark)) return std::move(decoded->content);
  std::string plain;
  if (io_.codec == nullptr ||
      !io_.codec->decompress(content.substr(1), value_content_bytes_max, plain))
    return std::nullopt;
  return Payload::copy_of(plain);
}

void ValueFiles::remove(ValueFile& file) {
  const bool may_be_syncing = syncs_ > 0 && file.synced_size != file.size;
  if (is_open(file) || may_be_syncing || std::exchange(file.is_being_removed, true)) return;
  io_.disk.remove(file.name(),
                  [this, alive = std::weak_ptr(alive_), &file](const Result<void>& gone) {
                    if (alive.expired()) return;
                    file.is_being_removed = false;
                    if (gone || gone.error().fault == Fault::not_found)
                      files_.erase(uint32_t{file.format.number});
                  });
}

}  // namespace coterie::node
