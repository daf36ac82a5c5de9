// See scratch_values.h.
#include "coterie/operate/backup/scratch_values.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include <fcntl.h>
#include <sysexits.h>
#include <unistd.h>

#include "coterie/os/descriptor.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/server/log/value_format.h"

namespace coterie::backup {

namespace {

// At most an eighth more than `bytes`, so that a record often fits where an older one was.
uint64_t room_for_record(uint32_t bytes) {
  const uint64_t unit = std::max<uint64_t>(std::bit_floor(bytes) / 8, 1);
  return (bytes + unit - 1) / unit * unit;
}

// A place has the upper half of the offset, plus one, as its file. Places are used again, because the follower
// of a standby keeps its file for months.
class ScratchFile final : public state::ValueStorage {
 public:
  bool write(state::StoredValue& value, std::string_view content) override {
    if (!value.is_missing) return true;
    if (!file_.is_open()) create();
    const auto bytes = static_cast<uint32_t>(overhead_bytes_ + content.size());
    uint64_t offset = take_room(room_for_record(bytes));
    PayloadBuilder record;
    const store::IndexEntry entry =
        format_.encode(record, static_cast<uint32_t>(offset), {}, content);
    value.place = {static_cast<uint32_t>(offset >> 32) + 1, entry.offset, entry.bytes};
    value.is_missing = false;
    for (std::string_view rest = record.view(); !rest.empty();) {
      const ssize_t written =
          ::pwrite(file_.fd(), rest.data(), rest.size(), static_cast<off_t>(offset));
      if (written <= 0) give_up(errno);
      rest.remove_prefix(static_cast<size_t>(written));
      offset += static_cast<size_t>(written);
    }
    return true;
  }

  void forget(const state::StoredValue& value) override {
    if (value.is_missing || value.place.file == 0) return;
    free_[room_for_record(value.place.bytes)].push_back(offset_of(value.place));
  }

  bool try_load(state::StoredValue& value) override {
    const state::FilePlace& place = value.place;
    const auto offset = static_cast<off_t>(offset_of(place));
    PayloadBuilder bytes(place.bytes);
    if (::pread(file_.fd(), bytes.extend(place.bytes), place.bytes, offset) != place.bytes)
      return false;
    const auto record = format_.decode(bytes.take(), place.offset);
    return record && value.table->fill(value, record->content.view());
  }

  void load(state::StoredValue& value) override {
    if (!try_load(value)) give_up(EIO);
  }

 private:
  static uint64_t offset_of(const state::FilePlace& place) {
    return uint64_t{place.file - 1} << 32 | place.offset;
  }

  uint64_t take_room(uint64_t bytes) {
    std::vector<uint64_t>& unused = free_[bytes];
    if (unused.empty()) return std::exchange(size_, size_ + bytes);
    const uint64_t offset = unused.back();
    unused.pop_back();
    return offset;
  }

  void create() {
    if (const char* given = std::getenv("TMPDIR"); given != nullptr && *given != 0)
      directory_ = given;
    std::string path = directory_ + "/coterie-values-XXXXXX";
    file_ = os::Descriptor(::mkostemp(path.data(), O_CLOEXEC));
    if (!file_.is_open()) give_up(errno);
    ::unlink(path.c_str());
    store::Cryptography& cryptography = encryption::openssl_cryptography();
    store::KeyBytes master;
    cryptography.fill_random(master);
    format_.key = store::Keyring(cryptography, master, {}).make_key(path);
    PayloadBuilder empty;
    overhead_bytes_ = format_.encode(empty, 0, {}, {}).bytes;
  }

  [[noreturn]] void give_up(int error) const {
    std::fprintf(
        stderr,
        "coterie: cannot keep the values of the backup in %s: %s. Set TMPDIR to a directory "
        "with room for all data\n",
        directory_.c_str(), std::strerror(error));
    std::_Exit(EX_IOERR);
  }

  std::string directory_ = "/var/tmp";
  os::Descriptor file_;
  store::ValueFormat format_;
  uint64_t size_ = 0, overhead_bytes_ = 0;          // of the file, and of each record
  std::map<uint64_t, std::vector<uint64_t>> free_;  // offsets, by room_for_record()
};

constinit bool stores_all_values = false;

}  // namespace

void keep_all_values_in_scratch_file() { stores_all_values = true; }

std::shared_ptr<state::StoredValues> scratch_values() {
  thread_local std::weak_ptr<state::StoredValues> shared;  // the keys of groups may be merged
  if (!shared.expired()) return shared.lock();
  auto values = std::make_shared<state::StoredValues>(std::make_unique<ScratchFile>());
  shared = values;
  values->limits = {.cache_bytes = 8u << 20,
                    .cache_bytes_max = 16u << 20,
                    .unstored_bytes_max = (stores_all_values ? 32u : 8u) << 20,
                    .changing_bytes_max = 64u << 20};
  values->ignores_tiering = stores_all_values;
  return values;
}

}  // namespace coterie::backup
