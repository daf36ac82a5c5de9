// The check of reads across groups, while the index of a search is dropped.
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

TEST(ExplainedRead, AnIndexMayBeDroppedWhileTheReplyIsOnItsWay) {
  const Words read{"ft.search", "index", "*"};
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
  execute({"ft.create", "index", "schema", "n", "numeric"});
  const resp::Value reply = execute(read);
  Moments moments{moment(1)};
  execute({"ft.dropindex", "index"});
  moments.push_back(moment(2));
  EXPECT_EQ(explain_read(moments, encoded(read), &reply, resp::Protocol::resp2, 0), 1u);
  EXPECT_EQ(explain_read(moments, encoded(read), &reply, resp::Protocol::resp2, 2), std::nullopt);
}

}  // namespace
}  // namespace coterie::trial
