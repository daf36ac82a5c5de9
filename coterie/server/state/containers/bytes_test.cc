// Bytes against std::string, with copies and replies that must not change.
#include "coterie/server/state/containers/bytes.h"

#include <string>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {
namespace {

Reply reply_of(const Bytes& bytes) {
  ReplyBuilder reply;
  bytes.write_bulk(reply);
  return reply.take();
}

std::string bulk(const std::string& text) {
  return "$" + std::to_string(text.size()) + "\r\n" + text + "\r\n";
}

TEST(Bytes, HoldShortAndLongOnesAndAppend) {
  for (size_t size : {0u, 1u, 14u, 15u, 16u, 17u, 127u, 128u, 5'000u}) {
    const std::string text(size, 'a');
    Bytes bytes{std::string_view(text)};
    EXPECT_EQ(bytes.view(), text);
    Bytes copy = bytes;
    copy.append("bc");
    EXPECT_EQ(copy.view(), text + "bc");
    EXPECT_EQ(bytes.view(), text) << "a copy is its own";
    copy.append(copy.view());
    EXPECT_EQ(copy.view(), text + "bc" + text + "bc");
    Bytes moved = std::move(copy);
    EXPECT_EQ(moved.size(), 2 * (size + 2));
    if (size > 0) {
      Bytes changed = bytes;
      changed.mutable_data()[0] = 'z';
      EXPECT_EQ(bytes.view(), text);
      EXPECT_EQ(changed.view()[0], 'z');
    }
  }
}

TEST(Bytes, OnlyVeryLongOnesAreTheirOwnReply) {
  for (const size_t size : {Bytes::shared_reply_bytes_least - 1, Bytes::shared_reply_bytes_least}) {
    const Bytes bytes(std::string(size, '$'));
    const Reply reply = reply_of(bytes);
    EXPECT_EQ(reply.view(), bulk(bytes.text()));
    EXPECT_EQ(reply.view().substr(7).data() == bytes.view().data(),
              size == Bytes::shared_reply_bytes_least);
  }
}

// Around the size from which replies are shared, and that from which their first line is longer.
TEST(Bytes, RepliesStayAsTheyWereUnderRandomChanges) {
  Random random(1);
  Bytes bytes;
  Reply earlier;
  std::string model, model_of_earlier;
  for (int step = 0; step < 3'000; ++step) {
    const char letter = "$\r\n0a"[random.below(5)];
    const size_t around = random.chance(0.5) ? Bytes::shared_reply_bytes_least : 10'000;
    const std::string more(random.below(20), letter);
    if (random.chance(0.3)) {
      bytes.assign(model = std::string(around - 10 + more.size(), letter));
    } else if (model.empty() || random.chance(0.5)) {
      bytes.append(more);
      model += more;
    } else {
      bytes.mutable_data()[0] = model[0] = letter;
    }
    ASSERT_EQ(reply_of(bytes).view(), bulk(model));
    ASSERT_EQ(earlier.view(), model_of_earlier);
    if (random.chance(0.3)) earlier = reply_of(bytes), model_of_earlier = bulk(model);
  }
}

TEST(Bytes, GetCopiesNoLongString) {
  SessionDriver log;
  const std::string text(100'000, 'v');
  log.run({"set", "k", text});
  const std::string_view key[] = {"k"};
  const Reply first = log.state.read(*command_table().find("get"), 0, key);
  EXPECT_EQ(log.state.read(*command_table().find("get"), 0, key).data(), first.data());
  log.run({"setrange", "k", "0", "w"});
  EXPECT_EQ(first.view(), bulk(text));
  EXPECT_EQ(log.run({"getdel", "k"}), bulk("w" + text.substr(1)));
}

}  // namespace
}  // namespace coterie::state
