// The pure parts of the key browser: cutting replies, and the commands and answers of its queries.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "coterie/server/monitor/key_contents.h"
#include "coterie/server/monitor/key_listing.h"

namespace coterie::monitor::browse {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

Replies read_in_pieces(std::string_view bytes, Keep keep = {}, size_t piece_bytes = SIZE_MAX) {
  CutReader reader;
  reader.keep(keep);
  for (; !bytes.empty(); bytes.remove_prefix(std::min(piece_bytes, bytes.size())))
    reader.feed(bytes.substr(0, piece_bytes));
  return reader.replies();
}

std::string bulk_of(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

std::string scan_page(const std::string& cursor, const std::vector<std::string>& keys) {
  std::string page = "*2\r\n" + bulk_of(cursor) + "*" + std::to_string(keys.size()) + "\r\n";
  for (const std::string& key : keys) page += bulk_of(key);
  return page;
}

TEST(CutReader, KeepsTheSamePartHoweverTheBytesArrive) {
  const std::string bytes =
      "$8\r\nab\r\ncdef\r\n*4\r\n:1\r\n*3\r\n$5\r\nvwxyz\r\n$-1\r\n:3\r\n*0\r\n:4\r\n-ERR "
      "no\r\n$0\r\n\r\n";
  for (size_t piece_bytes = 1; piece_bytes <= bytes.size(); ++piece_bytes) {
    const Replies replies =
        read_in_pieces(bytes, {.from = 1, .bytes = 4, .elements = 2}, piece_bytes);
    ASSERT_EQ(replies.size(), 4u);
    EXPECT_EQ(replies[0].text, "b\r\nc");
    EXPECT_EQ(replies[0].size(), 8u);
    EXPECT_EQ(replies[1].size(), 4u);
    EXPECT_EQ(replies[1].elements.size(), 2u);
    EXPECT_EQ(replies[1][0].elements.size(), 2u);
    EXPECT_EQ(replies[1][0][0].text, "vwxy");
    EXPECT_EQ(replies[1][0][1].kind, CutReply::Kind::null);
    EXPECT_EQ(replies[1][1].kind, CutReply::Kind::array);
    EXPECT_EQ(replies[2].kind, CutReply::Kind::error);
    EXPECT_EQ(replies[2].text, "ERR no");
    EXPECT_EQ(replies[3].kind, CutReply::Kind::text);
  }
}

TEST(KeyQuery, ATextIsCutBetweenCharacters) {
  EXPECT_EQ(text_members("a\xe2\x82", 9), R"("text":"a","more":8)");
  EXPECT_EQ(text_members("a\xe2\x82", 3), R"("text":"a\\xe2\\x82","more":0)");
}

class KeyQueries : public testing::Test, public Rights {
 protected:
  bool may_read(std::string_view key) const override { return !key.ends_with("secret"); }
  bool may_read_every_key() const override { return false; }
  bool may_run(const Command& command) const override { return command[0] != forbidden_; }

  std::vector<Command> begin(Result<std::unique_ptr<Query>> query) {
    query_ = *std::move(query);
    return answer("");
  }
  std::vector<Command> answer(std::string_view replies) {
    step_ = query_->next(read_in_pieces(replies, step_.keep), *this);
    return step_.commands;
  }
  std::string body() const { return step_.reply.value_or(http::HttpReply()).body; }

  std::string forbidden_;
  std::unique_ptr<Query> query_;
  Step step_;
};

TEST_F(KeyQueries, AListingAddsUpWhatTheUserMayReadAndStillExists) {
  EXPECT_THAT(begin(key_listing({{"prefix", "[a]:"}}, {3})),
              ElementsAre(Command{"SCAN", "0", "MATCH", "\\[a\\]:*", "COUNT", "1000"}));
  const std::string too_long = "[a]:" + std::string(text_bytes_max, 'x') + "secret";
  EXPECT_EQ(
      answer(scan_page("0", {"[a]:b:1", "[a]:secret", "[a]:b:2", too_long, "[a]:gone", "[a]:c"}))
          .size(),
      4u);
  EXPECT_THAT(answer(":10\r\n:20\r\n$-1\r\n:5\r\n"), ElementsAre(Command{"TYPE", "[a]:c"}));
  answer("+hash\r\n");
  EXPECT_THAT(body(),
              HasSubstr(R"("missingGroups":[3],"lacksSizes":false,"longNames":0,)"
                        R"("prefixes":[{"id":"b:","text":"b:","more":0,"keys":2,"bytes":30,)"));
  EXPECT_THAT(body(), HasSubstr(R"("keys":[{"id":"c","text":"c","more":0,"keys":1,"bytes":5,)"
                                R"("type":"hash"}])"));
  EXPECT_THAT(body(), Not(HasSubstr("secret")));
}

TEST_F(KeyQueries, AListingOfLongPrefixesIsBoundedAndLosesNoKey) {
  forbidden_ = "MEMORY";
  begin(key_listing({}, {}));
  std::vector<std::string> keys;
  for (int i = 1'000; i < 2'000; ++i)
    keys.push_back(std::to_string(i) + std::string(4'091, 'x') + ":");
  EXPECT_THAT(answer(scan_page("0", keys)), ElementsAre());
  answer("");
  answer("");
  EXPECT_THAT(body(), HasSubstr(R"("otherPrefixes":{"keys":936,)"));
  EXPECT_LT(body().size(), 300'000u);
}

TEST_F(KeyQueries, APageHasFewerElementsIfTheyAreLarge) {
  for (const auto& [usage, last] : {std::pair{":9000\r\n", "104"}, {":100000000\r\n", "6"}}) {
    begin(key_contents({{"key", "k"}, {"at", "5"}}));
    EXPECT_THAT(answer(std::string("+list\r\n:-1\r\n") + usage), ElementsAre(Command{"LLEN", "k"}));
    EXPECT_THAT(answer(":1000\r\n"), ElementsAre(Command{"LRANGE", "k", "5", last}));
  }
}

TEST_F(KeyQueries, AKeyThatVanishesOrHasAnUnknownTypeEndsTheQuery) {
  forbidden_ = "PTTL";
  EXPECT_EQ(begin(key_contents({{"key", "k"}})).size(), 2u);
  answer("+newer\r\n:70\r\n");
  EXPECT_THAT(body(), HasSubstr(R"("type":"newer","ttlMs":null,"bytes":70,)"));
  begin(key_contents({{"key", "k"}}));
  answer("+zset\r\n:70\r\n");
  answer(":500\r\n");
  answer("*0\r\n");
  EXPECT_THAT(body(), HasSubstr(R"("shown":0,"next":"",)"));
}

}  // namespace
}  // namespace coterie::monitor::browse
