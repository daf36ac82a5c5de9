// Random rules and requests, for Coterie's access control and for a real Redis: the errors of ACL
// SETUSER, the fields of ACL GETUSER and the verdicts of ACL DRYRUN must be the same.
#include <map>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/commands/traits.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/permission.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/testing/redis_server.h"
#include "coterie/server/state/testing/reply_value.h"
#include "coterie/server/state/testing/words.h"

namespace coterie::server {
namespace {

namespace acl = state::acl;
using state::CommandDefinition;
using state::ReplyValue;

class AclComparison : public ::testing::Test {
 protected:
  using Texts = std::vector<std::string>;

  void SetUp() override {
    if (!state::RedisServer::installed()) GTEST_SKIP() << "redis-server is not installed";
    server_ = state::RedisServer::start();
    ASSERT_NE(server_, nullptr);
    redis_ = server_->connect();
    for (const CommandDefinition* command : commands_and_subcommands()) {
      const ReplyValue row = ask({"COMMAND", "INFO", std::string(command->name)}).elements.at(0);
      if (!row.elements.empty() && row.elements.at(1).text == std::to_string(command->arity))
        shared_.push_back(command);
    }
    ASSERT_GT(shared_.size(), 300u);
    ask({"ACL", "SETUSER", "u"});
  }

  ReplyValue ask(const Texts& words) { return ReplyValue::parse(redis_->ask(words)); }
  std::string one_of(const Texts& choices) { return choices[random_.below(choices.size())]; }
  const CommandDefinition& some_command() { return *shared_[random_.below(shared_.size())]; }
  std::string some_name() { return one_of({"a", "ab", "b", "b:1", "c", "a*", "*", "0"}); }

  std::string selector_rule() {
    const std::string sign = one_of({"+", "+", "-"});
    const std::string pattern = one_of({"a*", "a", "b*", "?", "[ab]*", "*1", "[^a]", "a\\*", "*"});
    switch (random_.below(8)) {
      case 0:
      case 1:  // Redis 7 lacks the last three, from @json on
        return sign + "@" +
               std::string(acl::category_names[random_.below(std::size(acl::category_names) - 3)]);
      case 2:
        return sign + std::string(some_command().name);
      case 3:
      case 4:
        return one_of({"~", "%R~", "%W~", "%RW~", "%wr~"}) + pattern;
      case 5:
        return "&" + pattern;
      case 6:
        return one_of({"+@all", "+@ALL", "allcommands", "+select|0", "+get|a", "-GET", "+@Read"});
      default:
        return one_of({"allkeys", "resetkeys", "resetkeys", "allchannels", "resetchannels",
                       "ResetChannels", "nocommands", "-@all"});
    }
  }

  void add_rule(Texts& rules) {
    if (random_.chance(0.7)) return rules.push_back(selector_rule());
    if (random_.chance(0.25)) {
      const Texts parts = {"(" + selector_rule(), selector_rule(), "+@all", selector_rule() + ")"};
      if (random_.chance(0.5)) return rules.push_back(fmt::format("{}", fmt::join(parts, " ")));
      rules.insert(rules.end(), parts.begin(), parts.end());
    } else if (random_.chance(0.3)) {
      rules.push_back(one_of({"#", "#", "!"}) + std::string(64, random_.chance(0.5) ? 'a' : '1'));
    } else if (random_.chance(0.7)) {
      rules.push_back(one_of({"on", "OFF", "nopass", "resetpass", "reset", "clearselectors", "",
                              "sanitize-payload", "skip-sanitize-payload", "()"}));
    } else {
      rules.push_back(one_of({"+nosuch", "-@nosuch", "+config|nosuch", "+config|get|x", "+get|",
                              "-get|a", "+get|a|b", "+", "#abc", "!" + std::string(64, 'A'), "~a b",
                              "%X~a", "%RR~a", "bogus", ")", "(on)", " () ", "&a b", "(+nosuch)"}));
    }
  }

  // Changes the user here and in Redis.
  void change_user() {
    Texts rules;
    for (uint64_t n = random_.chance(0.5) ? 1 : 4; n > 0; --n) add_rule(rules);
    if (random_.chance(0.02)) rules.push_back("(~unmatched");
    if (user_.selectors.size() > 3) rules = {"clearselectors"};
    Texts words = {"ACL", "SETUSER", "u"};
    words.insert(words.end(), rules.begin(), rules.end());
    SCOPED_TRACE(fmt::format("{}, for {}", words, acl::describe(user_)));
    const ReplyValue theirs = ask(words);
    const auto prepared = acl::prepare_rules(
        std::vector<std::string_view>(rules.begin(), rules.end()),
        {.shape_of = [](std::string_view name) { return command_shape(command_table(), name); },
         .hash = {}});
    if (!prepared) {
      ASSERT_EQ(theirs.type, '-') << prepared.error().message;
      // Of several mistakes, one that would be a mistake for every user is reported first.
      if (rules.size() > 1 || theirs.text.find("after the * pattern") != std::string::npos) return;
      ASSERT_EQ(prepared.error().message, theirs.text);
      return;
    }
    const auto changed =
        acl::apply_rules(user_, std::vector<std::string_view>(prepared->begin(), prepared->end()));
    ASSERT_EQ(changed ? "OK" : changed.error().message, theirs.text);
    if (changed) user_ = *changed;
  }

  // Redis 7.0 derives the text of the commands from its table. It must derive the same from ours.
  void compare_description() {
    SCOPED_TRACE(acl::describe(user_));
    const ReplyValue theirs = ask({"ACL", "GETUSER", "u"});
    const auto texts_of = [&](size_t field) {
      Texts texts;
      for (const ReplyValue& one : theirs.elements.at(field).elements) texts.push_back(one.text);
      return texts;
    };
    const auto flags = acl::flags_of(user_);
    ASSERT_EQ(Texts(flags.begin(), flags.end()), texts_of(1));
    ASSERT_EQ(user_.passwords, texts_of(3));
    ASSERT_EQ(acl::keys_text(user_.root), theirs.elements.at(7).text);
    ASSERT_EQ(acl::channels_text(user_.root), theirs.elements.at(9).text);
    ask({"ACL", "DELUSER", "copy"});
    ASSERT_EQ(ask(filled("ACL SETUSER copy " + acl::describe(user_))).text, "OK");
    ASSERT_EQ(ask({"ACL", "GETUSER", "copy"}).shown(), theirs.shown());
  }

  // Each KEY becomes some name.
  Texts filled(const std::string& form) {
    Texts words;
    for (const std::string& word : state::words_of(form))
      words.push_back(word == "KEY" ? some_name() : word);
    return words;
  }

  // Where keywords tell the keys, Redis 7.0 is right only for the usual forms. The others are in
  // server/state/execution/permission_test.cc.
  Texts some_request() {
    static const std::map<std::string_view, Texts> forms = {
        {"sort", {"KEY", "KEY LIMIT 0 1 STORE KEY", "KEY BY a* GET STORE ALPHA STORE KEY"}},
        {"georadius", {"KEY 0 0 1 m", "KEY 0 0 1 m STORE KEY", "KEY 0 0 1 m ASC STOREDIST KEY"}},
        {"georadiusbymember", {"KEY STORE 1 m", "KEY x 1 m COUNT 1 STORE KEY"}},
        {"xread", {"STREAMS KEY 0", "COUNT 1 BLOCK 1 STREAMS KEY KEY 0 0"}},
        {"xreadgroup",
         {"GROUP KEY KEY STREAMS KEY >", "GROUP STREAMS c NOACK STREAMS KEY KEY > >"}},
        {"migrate", {"host 1 KEY 0 0", "host 1 KEY 0 0 AUTH KEYS COPY", "host 1 KEY 0 0 KEYS KEY"}},
        {"bitfield", {"KEY", "KEY GET u8 0", "KEY OVERFLOW SAT GET u8", "KEY GET u8 0 SET u8 0 1"}},
        {"set", {"KEY GET", "KEY v get", "KEY v EX 1 GET", "KEY v NX"}},
        {"pfmerge", {"KEY KEY", "KEY KEY KEY"}},
        {"publish", {"KEY KEY"}},
        {"psubscribe", {"KEY", "KEY KEY"}},
        {"select", {"0", "1"}},
        {"get", {"KEY"}}};
    const CommandDefinition& command =
        random_.chance(0.2)
            ? *command_table().find(std::next(forms.begin(), random_.between(0, 12))->first)
            : some_command();
    std::string name(command.name);
    if (const auto form = forms.find(name); form != forms.end())
      return filled(name + " " + one_of(form->second));
    if (!command.subcommands.empty()) return command.arity == -1 ? Texts{name} : some_request();
    std::ranges::replace(name, '|', ' ');
    Texts words = filled(name);
    const uint64_t more = command.arity < 0 ? random_.below(4) : 0;
    while (words.size() < static_cast<size_t>(std::abs(command.arity)) + more)
      words.push_back(random_.chance(0.3) ? one_of({"1", "2", "-1", "9"}) : some_name());
    return words;
  }

  void compare_verdicts() {
    std::vector<Texts> requests(40, {"ACL", "DRYRUN", "u"});
    for (Texts& request : requests) std::ranges::move(some_request(), std::back_inserter(request));
    const Texts replies = redis_->ask_all(requests);
    for (size_t i = 0; i < requests.size(); ++i) {
      const std::vector<std::string_view> words(requests[i].begin() + 3, requests[i].end());
      const CommandDefinition& command = *command_table().find(words);
      const state::Permission permission = check_permission(
          user_, command_table(), command, std::span(words).subspan(command.name_words));
      const std::string ours = dry_run_text(permission);
      ASSERT_EQ(ours.empty() ? "OK" : ours, ReplyValue::parse(replies[i]).text)
          << fmt::format("{}, for {}", words, acl::describe(user_));
      ++verdicts_[permission.denial];
    }
  }

  Random random_{1};
  std::unique_ptr<state::RedisServer> server_;
  std::unique_ptr<state::RedisConnection> redis_;
  std::vector<const CommandDefinition*> shared_;  // the commands that both have
  acl::User user_;
  std::map<state::Denial, size_t> verdicts_;
};

TEST_F(AclComparison, RandomRulesAndRequestsGiveTheVerdictsOfRedis) {
  for (int round = 0; round < 1'000; ++round) {
    ASSERT_NO_FATAL_FAILURE(change_user());
    ASSERT_NO_FATAL_FAILURE(compare_verdicts());
    if (round % 5 != 0) continue;
    ASSERT_NO_FATAL_FAILURE(compare_description());
  }
  using enum state::Denial;
  for (const state::Denial denial : {none, command, key, channel})
    EXPECT_GT(verdicts_[denial], 300u);
}

// In Redis a category that includes a command includes its subcommands. Here each has its own.
TEST(AclCategories, ASubcommandHasThoseOfItsCommand) {
  for (const CommandDefinition* command : commands_and_subcommands()) {
    const uint32_t outer = command_table().categories_of(command_table().outer_of(*command));
    EXPECT_EQ(command_table().categories_of(*command) & outer, outer) << command->name;
  }
}

// A connection and the state machine must come to the same verdict.
TEST(AclCategories, AreTheSameInBothTables) {
  for (const CommandDefinition* command : commands_and_subcommands()) {
    const CommandDefinition* of_state = state::command_by_number(command->number);
    if (of_state == nullptr) continue;
    if (of_state->kind == state::CommandClass::connection &&
        of_state->family == state::Family::none)
      continue;
    EXPECT_EQ(command_table().categories_of(*command),
              state::command_table().categories_of(*of_state))
        << command->name;
  }
}

// A command whose keys only its own grammar tells must be known to keys_of_request, which asserts it.
TEST(AclKeys, AreFoundForEveryCommand) {
  const std::vector<std::string_view> args(10, "2");
  for (const CommandDefinition* command : commands_and_subcommands()) {
    const bool has_keys =
        !command->keys.empty() && (command->keys[0].flags & state::key_not_key) == 0;
    const bool found = keys_of_request(*command, args).keys[0].count > 0;
    if (command->name.starts_with("xread") || command->name == "fence") continue;
    EXPECT_EQ(found, has_keys) << command->name;
  }
}

}  // namespace
}  // namespace coterie::server
