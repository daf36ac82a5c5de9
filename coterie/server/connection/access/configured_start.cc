// See configured_start.h.
#include "coterie/server/connection/access/configured_start.h"

#include <fmt/format.h>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/admin/user_changes.h"
#include "coterie/server/state/data/standby.h"

namespace coterie::server {

namespace {

constexpr Duration announce_users_interval = seconds(1);

bool are_the_users(const std::vector<std::string>& pairs, const state::Users& users) {
  size_t others = 0;
  for (size_t i = 0; i < pairs.size(); i += 2) {
    const state::SharedAccount account = users.named(pairs[i]);
    if (account == nullptr || state::acl::describe(account->rules) != pairs[i + 1]) return false;
    others += account->id != 0 ? 1 : 0;
  }
  const bool names_default = others < pairs.size() / 2;
  return others + 1 == users.all().size() &&
         (names_default || state::acl::describe(users.default_user()->rules) ==
                               state::acl::describe(state::acl::unrestricted_user()));
}

}  // namespace

ConfiguredStart::ConfiguredStart(const NodeContext& context, const KnownUsers& known_users)
    : context_(context),
      known_users_(known_users),
      password_digest_(state::digest_of_password(context.settings().password)) {
  const AclFile& file = context.settings().acl_file;
  // The node does not get so far with a file that is wrong.
  pairs_ = state::users_in_file(file.text_at_start, file.path, context.commands()).value_or(pairs_);
  file_digest_ =
      state::digest_of_users(std::vector<std::string_view>(pairs_.begin(), pairs_.end()));
  for (size_t i = 0; i < pairs_.size(); i += 2) {
    if (pairs_[i] != state::default_user_name) continue;
    const Result<state::acl::User> user = state::acl::parse_user(pairs_[i + 1]);
    file_guards_default_ = user && !user->nopass;
  }
}

// A witness writes nothing, and a standby has the users of its primary.
bool ConfiguredStart::can_record() const {
  const node::Catalog* state = context_.view().catalog();
  return state != nullptr && state->has(Feature::configured_logins) &&
         !context_.settings().witness && !state::is_standby(state->data());
}

bool ConfiguredStart::is_recorded() const {
  const auto* known = known_users_.all().configured().of(context_.node().value);
  if (known == nullptr) return false;
  return was_answered_ ||
         (known->password == password_digest_ && (!has_file() || known->file == file_digest_));
}

// As in Redis, a file's line for the default user goes before --requirepass.
bool ConfiguredStart::replaces_password() const {
  return password_digest_ != 0 && !file_guards_default_ &&
         !known_users_.all().default_user()->rules.nopass;
}

bool ConfiguredStart::file_is_unknown_and_differs() const {
  return has_file() && known_users_.any() &&
         known_users_.all().configured().of(context_.node().value) == nullptr &&
         !state::is_standby(context_.view().catalog()->data()) &&
         !are_the_users(pairs_, known_users_.all());
}

bool ConfiguredStart::is_in_doubt() const {
  const Settings& settings = context_.settings();
  return settings.acl_file.may_be_edited && !settings.acl_file.replaces_users &&
         !settings.witness && file_is_unknown_and_differs();
}

bool ConfiguredStart::is_awaited() const {
  if (!known_users_.any()) return has_file();
  const auto* known = known_users_.all().configured().of(context_.node().value);
  if (known == nullptr) {
    return context_.settings().acl_file.replaces_users ? file_is_unknown_and_differs()
                                                       : is_in_doubt();
  }
  return can_record() && ((has_file() && known->file != file_digest_) ||
                          (known->password != password_digest_ && replaces_password()));
}

node::Ticket ConfiguredStart::ask(std::vector<std::string_view> args, bool with_users) {
  if (with_users) args.insert(args.end(), pairs_.begin(), pairs_.end());
  ask_at_ = context_.now().monotonic + announce_users_interval;
  return context_.gateway().write({}, *state::command_by_number(state::number::change_users), 0,
                                  args, {});
}

void ConfiguredStart::record(bool whole) {
  using namespace state::start_with;
  const std::string node = std::to_string(context_.node().value);
  const std::string password = std::to_string(password_digest_);
  const auto* known = known_users_.all().configured().of(context_.node().value);
  const bool is_new =
      known != nullptr && known->password != password_digest_ && replaces_password();
  const std::string hash = is_new ? state::password_hash(context_.settings().password) : "";
  if (is_new) context_.warn("requirepass has changed, and replaces the default user's passwords");
  const std::string_view how = !has_file() ? no_file : whole ? whole_file : file;
  recording_ = ask({state::user_change::start, node, how, password, hash}, true);
}

void ConfiguredStart::follow_first_change() {
  if (known_users_.any() || !can_record()) return;
  record(false);
}

void ConfiguredStart::turn(bool starting) {
  const Settings& settings = context_.settings();
  const state::Users& users = known_users_.all();
  if (!recorded_ && is_recorded()) {
    recorded_ = true;
    if (has_file() && !are_the_users(pairs_, users)) {
      context_.warn(fmt::format(
          "the cluster's users differ from {}, because they were changed in another way: send ACL "
          "LOAD to replace them, or ACL SAVE to update the file",
          settings.acl_file.path));
    }
  }
  const std::string& label = settings.reset_default_user;
  const bool resets = !label.empty() && !users.was_reset_by(label);
  done_ = recorded_ && !resets;
  if (context_.now().monotonic < ask_at_) return;
  if (starting && is_in_doubt()) {
    if (!std::exchange(told_doubt_, true)) context_.warn(std::string(doubt_text));
    ask_at_ = context_.now().monotonic + announce_users_interval;
  } else if (!recorded_ && (has_file() || known_users_.any()) && can_record()) {
    record(starting && settings.acl_file.replaces_users);
  } else if (has_file() && !known_users_.any()) {
    ask({state::user_change::seed}, true);
  }
  if (!resets) return;
  context_.warn("--reset-default-user: the default user is reset, and may do everything");
  ask({state::user_change::reset, label}, false);
}

void ConfiguredStart::on_reply(node::Ticket ticket, const Reply& reply) {
  if (ticket != recording_) return;
  was_answered_ = !is_error(reply);
  const std::string_view line = reply.view();
  const std::string error(is_error(reply) ? line.substr(1, line.find('\r') - 1) : "");
  if (std::exchange(refusal_, error) != error && !error.empty())
    context_.warn("the configured users and password are not in force yet: " + error);
}

}  // namespace coterie::server
