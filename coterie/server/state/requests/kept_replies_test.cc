// KeptReplies against a tree of single replies, whose digest is the released one.
#include "coterie/server/state/requests/kept_replies.h"

#include <string_view>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/containers/cow_tree.h"

namespace coterie::state {
namespace {

struct ModelTraits {
  using Element = Reply;
  static constexpr bool ordered = false;
  static constexpr unsigned leaf_max = 64;
  static uint64_t digest(const Reply& reply) { return hash_of(reply.view()); }
};

TEST(KeptReplies, RunsDoNotShow) {
  const std::string_view texts[] = {"+OK\r\n", ":10\r\n", "", "-ERR too long to be compared\r\n"};
  Random random(1);
  KeptReplies kept;
  CowTree<ModelTraits> model;
  for (int step = 0; step < 500; ++step) {
    const std::string_view text = texts[random.below(std::size(texts))];
    for (uint64_t count = random.below(8); count > 0; --count) {
      ASSERT_EQ(kept.push_back(Payload::copy_of(text)).view(), text);
      model.push_back(Payload::copy_of(text));
    }
    const uint64_t dropped = random.chance(0.2) ? random.below(model.size() + 1) : 0;
    uint64_t bytes = 0;
    for (uint64_t i = 0; i < dropped; ++i) bytes += model.erase_at(0).size();
    ASSERT_EQ(kept.drop_front(dropped), bytes);
    ASSERT_EQ(kept.digest(), model.digest());
    uint64_t rank = random.below(model.size() + 1);
    kept.visit(rank, [&](const Reply& reply) {
      EXPECT_EQ(reply.view(), model.at(rank++)->view());
      return true;
    });
    ASSERT_EQ(rank, model.size());
  }
}

}  // namespace
}  // namespace coterie::state
