// The log and the snapshots under the real cipher: what they hide, what they refuse, and how a start
// classifies changes to them.

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/base/text/escaping.h"
#include "coterie/server/encryption/cryptography.h"
#include "coterie/server/log/log_test_util.h"
#include "coterie/server/log/recover_files.h"

namespace coterie::store::testing {
namespace {

using ::testing::HasSubstr;

const std::string user_data = "a value that nobody may read from the disk";
const std::string first_segment = "0000000001.log";
// Where the batches of EncryptedLog begin.
constexpr size_t batches[] = {4096, 4608, 5120};

KeyBytes key_of(char byte) {
  KeyBytes key;
  key.fill(byte);
  return key;
}

std::shared_ptr<const Keyring> keyring_of(char current,
                                          const std::vector<KeyBytes>& previous = {}) {
  return std::make_shared<const Keyring>(encryption::openssl_cryptography(), key_of(current),
                                         previous);
}

LogOptions options_with(std::shared_ptr<const Keyring> keys) {
  return {.segment_bytes = 8192, .keys = std::move(keys)};
}

// Adds the polynomial of CRC32C: no checksum notices that, over the ciphertext or the plaintext.
void forge(std::string& bytes, size_t offset) {
  for (const char byte : {'\xf1', '\x76', '\xec', '\x05', '\x01'}) bytes[offset++] ^= byte;
}

// Test case 14 of McGrew and Viega, "The Galois/Counter Mode of Operation", 2005.
TEST(Cipher, IsAes256Gcm) {
  const auto cipher = encryption::openssl_cryptography().cipher(key_of(0));
  std::string text(16, '\0'), tag(tag_bytes, '\0');
  cipher->encrypt({}, {}, text, tag.data());
  EXPECT_EQ(in_hex(text), "cea7403d4d606b6e074ec5d3baf39d18");
  EXPECT_EQ(in_hex(tag), "d0d1c8a799996bf0265b98b5d48ab919");
  std::string copy = text;
  EXPECT_FALSE(cipher->decrypt({}, "other", copy, tag.data()));
  EXPECT_TRUE(cipher->decrypt({}, {}, text, tag.data()));
  EXPECT_EQ(text, std::string(16, '\0'));
}

// Three batches of one entry each, after a process that was killed.
class EncryptedLog : public ::testing::Test {
 protected:
  static void fill(sim::SimDisk& on, std::shared_ptr<const Keyring> under) {
    OpenedLog log(on, options_with(std::move(under)));
    log.found(identity_of(1));
    log.write(HardState{Term(1), {}, false}, {});
    log.run_until_idle();
    log.fill(std::size(batches), user_data, 1);
  }
  void SetUp() override {
    fill(disk, keys);
    files = files_on(disk);
  }
  Recovery recovered() const {
    auto directory = recover(files, keys.get());
    EXPECT_TRUE(directory) << directory.error().message;
    return directory ? std::move(directory->recovery) : Recovery();
  }

  std::shared_ptr<const Keyring> keys = keyring_of('a');
  sim::SimDisk disk{1};
  Files files;
};

TEST_F(EncryptedLog, HidesItsEntriesAndGivesThemBack) {
  for (const auto& [name, bytes] : files)
    EXPECT_EQ(bytes.find("nobody"), std::string::npos) << name;
  EXPECT_EQ(bodies(recovered().entries), std::vector(3, user_data));
  EXPECT_TRUE(recovered().notes.empty());
}

TEST_F(EncryptedLog, AWrongOrMissingKeyIsRefusedBeforeAnythingIsWritten) {
  const uint64_t submitted = disk.counters().submitted;
  for (const auto& given : {keyring_of('b'), std::shared_ptr<const Keyring>()}) {
    const OpenedLog log(disk, options_with(given));
    ASSERT_FALSE(log.recovery);
    EXPECT_EQ(log.recovery.error().fault, Fault::invalid);
    EXPECT_THAT(log.recovery.error().message, HasSubstr(given ? "wrong encryption key" : "no key"));
    EXPECT_THAT(log.recovery.error().message, HasSubstr(key_id_text(keys->current())));
  }
  EXPECT_EQ(disk.counters().submitted, submitted);
  EXPECT_TRUE(recover(files, keyring_of('b', {key_of('a')}).get()));
}

TEST_F(EncryptedLog, ABadTagBeforeAGoodBatchIsDamage) {
  forge(files[first_segment], batches[1] + 110);
  EXPECT_TRUE(recovered().hard_state.damaged);
  EXPECT_EQ(recovered().entries.size(), 1u);
}

TEST_F(EncryptedLog, ABadTagInTheLastBatchIsAnUnfinishedWrite) {
  forge(files[first_segment], batches[2] + 110);
  EXPECT_FALSE(recovered().hard_state.damaged);
  EXPECT_EQ(recovered().entries.size(), 2u);
  EXPECT_THAT(recovered().notes, ::testing::ElementsAre(HasSubstr("unfinished last write")));
}

TEST_F(EncryptedLog, ADamagedHeaderLosesNothingAndIsNoWrongKey) {
  for (size_t offset = 0; offset < 64 + wrapped_key_bytes; ++offset) {
    files[first_segment][offset] ^= 1;
    EXPECT_EQ(recovered().entries.size(), 3u) << offset;
    EXPECT_FALSE(recovered().hard_state.damaged) << offset;
    files[first_segment][offset] ^= 1;
  }
}

TEST_F(EncryptedLog, TwoDamagedCopiesOfTheKeyAreDamage) {
  files[first_segment][64] ^= 1;
  files[first_segment][batches[0] + record_header_bytes + record_ciphertext_at + 16] ^= 1;
  EXPECT_TRUE(recovered().hard_state.damaged);
}

TEST_F(EncryptedLog, ARecordInClearIsNotAccepted) {
  BatchBuilder batch(1, replica_of(1), batches[2]);
  batch.add(RecordKind::entry, entry_of(3, 1, "planted").bytes);
  const std::string bytes = joined(batch.take());
  files[first_segment].replace(batches[2], bytes.size(), bytes);
  EXPECT_EQ(bodies(recovered().entries), std::vector(2, user_data));
}

TEST_F(EncryptedLog, ARecordIsBoundToItsPlaceAndAKeyToItsFile) {
  const std::string wrapped = decode_segment_header(files[first_segment])->wrapped_key;
  const auto key = Keyring::unwrap(keys.get(), wrapped, segment_identity(1, replica_of(1)));
  ASSERT_TRUE(key);
  const std::string record = files[first_segment].substr(batches[1], 512);
  EXPECT_TRUE(decrypt_record(record, *key));
  for (const size_t field : {4u, 12u, 14u, 16u, 20u}) {
    std::string changed = record;
    changed[field] ^= 2;
    EXPECT_FALSE(decrypt_record(changed, *key)) << field;
  }
  for (const auto& other : {segment_identity(2, replica_of(1)), segment_identity(1, replica_of(2))})
    EXPECT_EQ(Keyring::unwrap(keys.get(), wrapped, other).error().fault, Fault::corrupt);
}

// As two copies of a directory, or of a running machine, would.
TEST_F(EncryptedLog, TheSameWriteAtTheSamePlaceGetsAnotherNonce) {
  const DataKey key = keys->make_key("file");
  const auto salt_of_a_write = [&] {
    BatchBuilder batch(1, replica_of(1), batches[1], &key);
    batch.add(RecordKind::entry, entry_of(1, 1, user_data).bytes);
    return batch.take()[0].text().substr(record_header_bytes + record_seal_at, sizeof(Salt));
  };
  EXPECT_NE(salt_of_a_write(), salt_of_a_write());
}

TEST_F(EncryptedLog, NothingIsWrittenInClearOnceThereIsAKey) {
  sim::SimDisk other(2);
  fill(other, nullptr);
  OpenedLog log(other, options_with(keys));
  log.append(1, "written with a key");
  log.run_until_idle();
  files = files_on(other);
  for (const auto& [name, bytes] : files) EXPECT_EQ(bytes.find("with a key"), std::string::npos);
  EXPECT_EQ(recovered().entries.size(), 4u);
  EXPECT_EQ(log.log().old_segments().in_clear, 1u);
  EXPECT_EQ(log.log().old_segments().keep_from, Index(4));
}

class EncryptedSnapshot : public ::testing::Test {
 protected:
  void SetUp() override {
    while (body.size() < 2 * size_t{snapshot_block_bytes}) body += user_data;
    SnapshotWriter writer(disk, {Index(7), Term(3), "m", 0}, snapshot_body_bytes_max, keys.get());
    writer.append(Payload::copy_of(body.substr(0, 100)));
    writer.append(Payload::copy_of(body.substr(100)));
    writer.finish([&](Result<SnapshotFile> written) { file = written.value(); });
    disk.run_completions();
    bytes = disk.content(snapshot_name(Index(7)));
  }

  std::shared_ptr<const Keyring> keys = keyring_of('a');
  sim::SimDisk disk{1};
  std::string body, bytes;
  SnapshotFile file;
};

TEST_F(EncryptedSnapshot, AnyPieceIsReadInClearForAPeer) {
  EXPECT_EQ(bytes.find("nobody"), std::string::npos);
  for (const size_t offset : {size_t{0}, size_t{65'000}, body.size() - 5}) {
    std::string piece;
    read_snapshot(disk, file, offset, 1'000, [&](Result<Payload> read) { piece = read->text(); });
    disk.run_completions();
    EXPECT_EQ(piece, body.substr(offset, 1'000));
  }
}

TEST_F(EncryptedSnapshot, TellsAWrongKeyFromDamage) {
  EXPECT_EQ(check_snapshot(bytes, keys.get())->body_bytes, body.size());
  EXPECT_EQ(check_snapshot(bytes, keyring_of('b').get()).error().fault, Fault::invalid);
  EXPECT_EQ(check_snapshot(bytes).error().fault, Fault::invalid);
  for (size_t offset = 0; offset < snapshot_block_offset(file, 0); ++offset) {
    bytes[offset] ^= 1;
    EXPECT_EQ(check_snapshot(bytes, keys.get()).error().fault, Fault::corrupt) << offset;
    bytes[offset] ^= 1;
  }
}

TEST_F(EncryptedSnapshot, AForgedHeaderOrBlockIsDamage) {
  for (const size_t offset : {size_t{24}, size_t{70'000}}) {
    forge(bytes, offset);
    const Error error = check_snapshot(bytes, keys.get()).error();
    EXPECT_EQ(error.fault, Fault::corrupt);
    EXPECT_THAT(error.message, HasSubstr("fails authentication"));
    forge(bytes, offset);
  }
  const std::string block =
      bytes.substr(snapshot_block_offset(file, 1) + 8, seal_bytes + snapshot_block_bytes);
  std::string plaintext;
  EXPECT_TRUE(decrypt_snapshot_block(file.key, 1, block, plaintext));
  EXPECT_FALSE(decrypt_snapshot_block(file.key, 0, block, plaintext));
}

// The real ciphers with the "random" bytes 0, 1, 2 and so on, as in the examples of docs/formats.
class CountingCryptography final : public Cryptography {
 public:
  std::unique_ptr<Cipher> cipher(const KeyBytes& key) override { return real_.cipher(key); }
  KeyId key_id(const KeyBytes& key) override { return real_.key_id(key); }
  void fill_random(std::span<char> bytes) override {
    for (char& byte : bytes) byte = static_cast<char>(next_++);
  }

 private:
  Cryptography& real_ = encryption::openssl_cryptography();
  uint8_t next_ = 0;
};

TEST(EncryptedFormat, SegmentsAreAsDocumented) {
  CountingCryptography cryptography;
  const ReplicaId replica{{0, 10}};
  const DataKey key = Keyring(cryptography, key_of('a'), {}).make_key(segment_identity(2, replica));
  const Payload header = encode_segment_header({2, {{0, 12}}, replica, 8192, key.wrapped});
  expect_written("encrypted-files", "segment header", without_zeros(header.view()));
  BatchBuilder batch(2, replica, 4096, &key);
  batch.add(RecordKind::opening, encode_opening({1, 8192}));
  batch.add(RecordKind::reset, encode_reset(Index(101)));
  expect_written("encrypted-files", "batch", without_zeros(batch.take()[0].view()));
}

TEST(EncryptedFormat, SnapshotsAreAsDocumented) {
  CountingCryptography cryptography;
  const Keyring keys(cryptography, key_of('a'), {});
  sim::SimDisk disk(1);
  SnapshotWriter writer(disk, {Index(7), Term(3), "m", 0}, snapshot_body_bytes_max, &keys);
  writer.append(Payload::copy_of("hello"));
  writer.finish([](const Result<SnapshotFile>&) {});
  disk.run_completions();
  expect_written("encrypted-files", "snapshot", disk.content(snapshot_name(Index(7))));
}

}  // namespace
}  // namespace coterie::store::testing
