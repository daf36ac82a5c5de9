// See scratch_values.h.
#include "coterie/operate/backup/scratch_values.h"

#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <string>

#include <fcntl.h>
#include <sysexits.h>
#include <unistd.h>

#include "coterie/os/descriptor.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/server/log/value_format.h"

namespace coterie::backup {

namespace {

// A place has the upper half of the offset, plus one, as its file.
class ScratchFile final : public state::ValueStorage {
 public:
  bool write(state::StoredValue& value, std::string_view content) override {
    if (!file_.is_open()) create();
    PayloadBuilder record;
    const store::IndexEntry entry =
        format_.encode(record, static_cast<uint32_t>(size_), {}, content);
    value.place = {static_cast<uint32_t>(size_ >> 32) + 1, entry.offset, entry.bytes};
    value.is_missing = false;
    for (std::string_view rest = record.view(); !rest.empty();) {
      const ssize_t written = ::write(file_.fd(), rest.data(), rest.size());
      if (written <= 0) give_up(errno);
      rest.remove_prefix(static_cast<size_t>(written));
    }
    size_ += entry.bytes;
    return true;
  }

  bool try_load(state::StoredValue& value) override {
    const state::FilePlace& place = value.place;
    const auto offset = static_cast<off_t>(uint64_t{place.file - 1} << 32 | place.offset);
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
  uint64_t size_ = 0;
};

}  // namespace

std::shared_ptr<state::StoredValues> scratch_values() {
  thread_local std::weak_ptr<state::StoredValues> shared;  // the keys of groups may be merged
  if (!shared.expired()) return shared.lock();
  auto values = std::make_shared<state::StoredValues>(std::make_unique<ScratchFile>());
  shared = values;
  values->limits = {.cache_bytes = 8u << 20,
                    .cache_bytes_max = 16u << 20,
                    .unstored_bytes_max = 8u << 20,
                    .changing_bytes_max = 64u << 20};
  return values;
}

}  // namespace coterie::backup
