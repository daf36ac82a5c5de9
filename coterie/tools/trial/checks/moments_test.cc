// The check of reads across groups, while the definitions that a read uses change.
#include "coterie/tools/trial/checks/moments.h"

#include <gtest/gtest.h>

#include "coterie/base/entry.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/search/index.h"
#include "coterie/tools/trial/checks/transactions.h"

namespace coterie::trial {
namespace {

using Words = std::vector<std::string_view>;

Payload encoded(const Words& words) {
  const state::CommandDefinition& command = *state::command_table().find(words);
  PayloadBuilder out;
  state::encode_command(out, command.number, 0, std::span(words).subspan(command.name_words));
  return out.take();
}

void expect_explained_before(const Words& definition, const Words& read, const Words& removal) {
  state::StateData control;
  control.feature_level = feature_level_known;
  const auto execute = [&](const Words& words) {
    const resp::Value reply = reply_of_one_server(
        control, state::CommandView::trusted(encoded(words).view()), resp::Protocol::resp2);
    EXPECT_FALSE(reply.is_error()) << reply.text;
    return reply;
  };
  const auto moment = [&](uint64_t position) {
    return std::make_shared<const Moment>(
        Moment{position, {std::make_shared<const state::StateData>(control)}});
  };
  execute(definition);
  const resp::Value reply = execute(read);
  Moments moments{moment(1)};
  execute(removal);
  moments.push_back(moment(2));
  EXPECT_EQ(explain_read(moments, encoded(read), &reply, resp::Protocol::resp2, 0), 1u);
  EXPECT_EQ(explain_read(moments, encoded(read), &reply, resp::Protocol::resp2, 2), std::nullopt);
}

TEST(ExplainedRead, AnIndexMayBeDroppedWhileTheReplyIsOnItsWay) {
  expect_explained_before({"ft.create", "index", "schema", "n", "numeric"},
                          {"ft.search", "index", "*"}, {"ft.dropindex", "index"});
}

TEST(ExplainedRead, SoMayAFunction) {
  const std::string_view library =
      "#!lua name=all\nredis.register_function{function_name='one', flags={'no-writes'}, "
      "callback=function() return 1 end}";
  expect_explained_before({"function", "load", library}, {"fcall_ro", "one", "0"},
                          {"function", "flush"});
}

}  // namespace
}  // namespace coterie::trial
