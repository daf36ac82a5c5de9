// JSON documents in an import. tests/e2e/commands/test_documents.py has real servers.
#include "coterie/operate/import/documents.h"

#include <string>

#include <gtest/gtest.h>

#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/testing/command_runner.h"
#include "coterie/server/state/testing/random_json.h"

namespace coterie::importer {
namespace {

TEST(ImportedDocuments, ArriveWholeFromPartsOfAnySize) {
  Random random(1);
  for (int round = 0; round < 200; ++round) {
    state::json::Node root = state::json::random_node(random, 4);
    if (round == 0) {
      root = state::json::Node::object();
      root.set(state::Bytes(std::string(70'000, 'n')), state::json::Node::array());
    }
    state::CommandRunner target;
    const CommandSink sink = [&](Words words) {
      const std::string reply = target.run({words.begin(), words.end()});
      EXPECT_FALSE(reply.starts_with('-')) << words[0] << " " << words[2] << ": " << reply;
      return Result<void>();
    };
    ASSERT_TRUE(write_document("k", root, 1 + random.below(600), sink));
    ASSERT_EQ(target.ask({"JSON.GET", "k"}), "$" + state::json::print(root));
  }
}

TEST(ImportedDocuments, InABinaryEncodingAreNamed) {
  const auto obstacle_of = [](uint64_t module_id) {
    state::rdb::Writer out;
    out.length(module_id), out.length(5), out.string("[1]"), out.length(0);
    const std::string bytes = out.take();
    RdbItem item;
    item.value = {.version = 12, .encoding = 7, .bytes = bytes};
    return examine_key(item).obstacle;
  };
  EXPECT_EQ(obstacle_of(state::module_id_of_documents), "");
  EXPECT_EQ(obstacle_of(state::module_id_of_documents + 1),
            "JSON documents in version 4 of their encoding, which only JSON.GET can read");
}

}  // namespace
}  // namespace coterie::importer
