#include "coterie/operate/backup/part.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/operate/backup/chains.h"
#include "coterie/operate/backup/memory_store_for_test.h"
#include "coterie/server/encryption/cryptography.h"

namespace coterie::backup::testing {
namespace {

const std::string secret_text = std::string(300, 'a') + "secret";

std::string written_part(const store::Keyring* keys) {
  MemoryStore store;
  const auto out = *store.create("part");
  PartWriter writer(*out, {.chain = "chain"}, keys);
  EXPECT_TRUE(writer.add(FrameKind::data, secret_text));
  EXPECT_TRUE(writer.add(FrameKind::digests, "secret"));
  EXPECT_TRUE(writer.finish(7));
  return store.objects["part"];
}

Result<std::string> data_of_part(const std::string& bytes, const store::Keyring* keys) {
  MemoryStore store;
  store.objects["part"] = bytes;
  const auto in = *store.open("part");
  PartReader reader(*in);
  COTERIE_CHECK(reader.open(keys));
  std::string data;
  while (true) {
    COTERIE_TRY(frame, reader.next());
    if (!frame) return data + std::to_string(reader.digest());
    data += frame->bytes;
  }
}

// Damage is never taken for a wrong key or a newer format.
TEST(Parts, WithAnyByteChangedOrCutOffAreDamaged) {
  const store::Keyring keyring(encryption::openssl_cryptography(), store::KeyBytes{1}, {});
  for (const store::Keyring* keys : {static_cast<const store::Keyring*>(nullptr), &keyring}) {
    const std::string whole = written_part(keys);
    ASSERT_EQ(*data_of_part(whole, keys), secret_text + "secret7");
    EXPECT_EQ(whole.find("secret") == std::string::npos, keys != nullptr);
    std::vector<std::string> damaged{whole + "x"};
    for (size_t i = 0; i < whole.size(); ++i) {
      damaged.push_back(whole.substr(0, i));
      damaged.emplace_back(whole)[i] ^= 0x10;
    }
    for (const std::string& bytes : damaged) {
      const auto data = data_of_part(bytes, keys);
      ASSERT_FALSE(data);
      EXPECT_EQ(data.error().fault, Fault::corrupt) << data.error().message;
    }
  }
}

TEST(Parts, OfANewerFormatAreRefused) {
  MemoryStore store;
  ASSERT_TRUE(write_header_part(store, {.version = 2, .kind = PartKind::head, .chain = "c"}));
  EXPECT_EQ(read_header_part(store, "c", PartKind::head).error().fault, Fault::invalid);
}

TEST(Parts, AreAsTheirPageShows) {
  MemoryStore store;
  PartHeader head{
      .kind = PartKind::head, .chain = "c", .position = {Index(9), Term(3), 5, 77}, .until_ms = 80};
  head.cluster.low = 2;
  ASSERT_TRUE(write_header_part(store, head));
  std::string hex;
  const std::string& bytes = store.objects["c/head"];
  for (size_t i = 0; i < bytes.size(); ++i)
    hex += fmt::format("{}{:02x}", i % 24 == 0 ? "\n    " : " ", static_cast<uint8_t>(bytes[i]));
  EXPECT_NE(file_text(source_path("docs/formats/backup.md")).find(hex), std::string::npos) << hex;
}

TEST(Moments, AreReadAsPeopleWriteThem) {
  constexpr int64_t noon_ms = 1'798'286'400'000;
  EXPECT_EQ(time_text(noon_ms + 7), "2026-12-26T12:00:00.007Z");
  for (const char* text :
       {"2026-12-26T12:00:00Z", "2026-12-26t12:00:00.000999z", "2026-12-26 13:00:00+01:00",
        "2026-12-26 06:30 -0530", "2026-12-27T00:00:00+12", "2026-12-26 12:00:00 UTC",
        " 1798286400000\r\n", "2026-12-26T12:00:00,000000000+00:00"})
    EXPECT_EQ(read_moment(text).value_or(Moment()).time_ms, noon_ms) << text;
  EXPECT_EQ(read_moment("2026-12-26T12:00:00.25Z")->time_ms, noon_ms + 250);
  EXPECT_EQ(read_moment("index:57")->index, Index(57));
  for (const char* text : {"", "57", "1798286400", "2026-12-26", "2026-12-26T12:00:00", "yesterday",
                           "2026-02-30T12:00:00Z", "2026-12-26T24:00:00Z", "2026-12-26T12:00:00.Z",
                           "2026-12-26T12:00:00+1", "2026-12-26T12:00:00Z1", "index:", "index:-1"})
    EXPECT_FALSE(read_moment(text)) << text;
}

}  // namespace
}  // namespace coterie::backup::testing
