// ACL SETUSER, DELUSER, LOAD and SAVE. The first three become one command in the log
// (server/state/commands/admin/user_changes.h), in which passwords are replaced by their hashes.
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/connection/access/logins.h"
#include "coterie/server/connection/commands/acl_commands.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

using ChangeWords = std::vector<std::string>;

constexpr std::string_view no_acl_file_error =
    "ERR This Redis instance is not configured to use an ACL file. Start the node with --aclfile. "
    "The cluster stores its users without one, too.";

const state::CommandDefinition& change_users_command() {
  return *state::command_by_number(state::number::change_users);
}

bool remembers_files(const NodeContext& context) {
  const node::Catalog* state = context.view().catalog();
  return state != nullptr && state->has(Feature::configured_logins);
}

void put_before(ChangeWords& pairs, std::string_view how, const NodeContext& context) {
  pairs.insert(pairs.begin(), {std::string(how), std::to_string(context.node().value)});
}

Result<ChangeWords> setuser_words(const NodeContext& context, Words args) {
  COTERIE_CHECK(state::acl::check_user_name(args[0]));
  COTERIE_TRY(words, state::acl::prepare_rules(args.subspan(1),
                                               state::rule_preparation(context.commands())));
  words.insert(words.begin(), {std::string(state::user_change::set), std::string(args[0])});
  return words;
}

Result<ChangeWords> load_words(const NodeContext& context) {
  const AclFile& file = context.settings().acl_file;
  if (!file.is_own_file()) return fail(Fault::invalid, std::string(no_acl_file_error));
  const Result<std::string> text = file.read();
  if (!text) return fail(Fault::invalid, "ERR Error loading ACLs: " + text.error().message);
  Result<ChangeWords> words = state::users_in_file(*text, file.path, context.commands());
  if (!words) {
    return fail(Fault::invalid,
                fmt::format("ERR {} WARNING: ACL errors detected, no change to the previously "
                            "active ACL rules was performed",
                            words.error().message));
  }
  if (remembers_files(context)) {
    put_before(*words, state::user_change::load_at, context);
  } else {
    words->emplace(words->begin(), state::user_change::load);
  }
  return words;
}

// The arguments of the command in the log, or the reply.
Result<ChangeWords> change_words(const Services& services, Words request) {
  const Words args = request.subspan(2);
  if (same_word(request[1], "setuser")) return setuser_words(services, args);
  if (same_word(request[1], "load")) return load_words(services);
  ChangeWords words{std::string(state::user_change::remove)};
  words.insert(words.end(), args.begin(), args.end());
  return words;
}

}  // namespace

bool waits_for_users(LocalCall& call) {
  return !call.in_transaction && call.services.logins().awaits_refresh(call.client);
}

// The refresh confirms this node's logins, so none of them is void after a change that follows them.
Outcome run_acl_change(LocalCall& call) {
  Pipeline& pipeline = call.client.pipeline();
  if (!call.in_transaction && (pipeline.reads_under_way() || waits_for_users(call)))
    return Outcome::held;
  const Result<ChangeWords> words = change_words(call.services, call.words);
  if (!words) return call.refuse(words.error().message);
  if (call.in_transaction)  // queue_acl_change() had a reason not to queue it for the log
    return call.refuse("TRYAGAIN this change of users could not be made when it was queued");
  const std::vector<std::string_view> args(words->begin(), words->end());
  pipeline.ask_log(change_users_command(), 0, args);
  pipeline.hold_what_follows();
  call.services.logins().configured().follow_first_change();
  return Outcome::done;
}

void queue_acl_change(Services& services, Transaction& transaction, Words words) {
  const Result<ChangeWords> change = change_words(services, words);
  if (!change) return transaction.queue_local(words);
  const std::vector<std::string_view> args(change->begin(), change->end());
  transaction.queue_state(change_users_command(), args);
}

Outcome set_requirepass(LocalCall& call, std::string_view password) {
  const auto keep = [&services = call.services, password = std::string(password)](Reply answer) {
    Settings settings = services.settings();
    if (!is_error(answer)) settings.password = password;
    services.change_settings(std::move(settings));
    return answer;
  };
  Pipeline& pipeline = call.client.pipeline();
  if (!call.in_transaction && pipeline.waiting()) return Outcome::held;
  if (call.services.logins().users().default_user()->rules.nopass) {
    keep(reply_ok());
    return call.ok();
  }
  if (call.in_transaction) return call.refuse("ERR set requirepass outside of MULTI");
  const std::string rule = password.empty() ? "nopass" : "#" + state::password_hash(password);
  const std::string_view args[] = {state::user_change::set, state::default_user_name, "resetpass",
                                   rule};
  pipeline.ask_log(change_users_command(), 0, args,
                   std::make_unique<ReplyPlan>(FunctionPlan{keep}));
  pipeline.hold_what_follows();
  return Outcome::done;
}

Outcome run_acl_save(LocalCall& call) {
  const AclFile& file = call.services.settings().acl_file;
  return file.is_own_file() ? save_users(call, file.write) : call.refuse(no_acl_file_error);
}

Outcome save_users(LocalCall& call, const std::function<Result<void>(std::string_view)>& write) {
  const Settings& settings = call.services.settings();
  Pipeline& pipeline = call.client.pipeline();
  if ((!call.in_transaction && pipeline.reads_under_way()) || waits_for_users(call))
    return Outcome::held;
  std::string text, text_for_file;
  for (const state::SharedAccount& account : call.services.logins().users().all()) {
    std::string line =
        fmt::format("user {} {}\n", account->name, state::acl::describe(account->rules));
    text += line;
    // Redis may start from a stand-in's file, and there `nopass` would override requirepass.
    if (settings.stand_in != StandIn::no && account->id == 0 && account->rules.nopass &&
        !settings.password.empty()) {
      constexpr std::string_view nopass = "nopass";
      line.replace(line.find(nopass), nopass.size(), "#" + state::password_hash(settings.password));
    }
    text_for_file += line;
  }
  // The node would not start with a file that it cannot load.
  Result<ChangeWords> loadable =
      state::users_in_file(text, settings.acl_file.path, call.services.commands());
  if (!loadable) return call.refuse("ERR The ACLs were not saved: " + loadable.error().message);
  if (const Result<void> written = write(text_for_file); !written)
    return call.refuse("ERR There was an error trying to save the ACLs: " +
                       written.error().message);
  // The next start must see what is taken out of this file. Without a majority it is saved all the same.
  if (!remembers_files(call.services)) return call.ok();
  put_before(*loadable, state::user_change::saved, call.services);
  const std::vector<std::string_view> args(loadable->begin(), loadable->end());
  if (call.in_transaction || call.services.failovers().majority_lost()) {
    call.services.gateway().write({}, change_users_command(), 0, args, {});
    return call.ok();
  }
  const auto to_ok = [](const Reply& /*answer*/) { return reply_ok(); };
  pipeline.ask_log(change_users_command(), 0, args,
                   std::make_unique<ReplyPlan>(FunctionPlan{to_ok}));
  return Outcome::done;
}

}  // namespace coterie::server
