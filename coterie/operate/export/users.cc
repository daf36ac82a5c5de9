// See users.h.
#include "coterie/operate/export/users.h"

#include <algorithm>
#include <ranges>
#include <string_view>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/export/known_commands.h"
#include "coterie/server/state/acl/rules.h"

namespace coterie::exporter {

namespace {

namespace acl = state::acl;
using enum state::rdb::Remark::Kind;

constexpr std::string_view notification_prefix = "__key";  // of __keyspace@ and __keyevent@

class UserTranslator {
 public:
  UserTranslator(const ClusterUsers& users, state::rdb::Target target,
                 state::rdb::Manifest& manifest)
      : users_(users),
        known_(commands_known_to(target)),
        manifest_(manifest),
        checks_lone_pfmerge_(target.file_version() == state::rdb::version_of_redis_8_8),
        has_feeds_(std::ranges::any_of(manifest.remarks, [](const state::rdb::Remark& one) {
          return one.what.starts_with("feeds");
        })) {}

  acl::User translate(const std::string& name, const acl::User& user) {
    const auto remark = [&](auto kind, std::string_view what) { manifest_.name(kind, what, name); };
    const bool reads_all_keys = acl::allows_every_key(user, acl::Access::read);
    const bool reads_all = reads_all_keys && acl::allows_channel(user, "*", true);
    // In Redis, each of these shows more than the user's patterns allow.
    std::vector<std::string_view> withheld;
    if (!reads_all || !may_run(user, "coterie|backup")) withheld = {"sync", "psync"};
    if (!reads_all && may_run(user, "monitor")) {
      withheld.emplace_back("monitor");
      remark(changed, "users that lose MONITOR, which would show them all commands");
    }
    if (!reads_all_keys && may_run(user, "client|tracking") && !may_run(user, "scan") &&
        !may_run(user, "keys")) {
      withheld.emplace_back("client|tracking");
      remark(changed, "users that lose CLIENT TRACKING, which would show them all keys' names");
    }
    const auto merges_some_keys = [&](const acl::Selector& one) {
      return allows(one, "pfmerge") && !acl::allows_every_key(one, acl::Access::read_write);
    };
    if (!checks_lone_pfmerge_ &&
        (merges_some_keys(user.root) || std::ranges::any_of(user.selectors, merges_some_keys))) {
      withheld.emplace_back("pfmerge");
      remark(changed, "users that lose PFMERGE, with which they could create any key");
    }

    acl::User result = user;
    result.sanitize = acl::User::Sanitize::unset;  // Coterie always checks a payload
    bool loses_channels = false;
    const auto translate_selector = [&](acl::Selector& selector) {
      name_commands(selector, withheld);
      if (users_.notifies && !reads_all_keys) loses_channels |= drop_notifications(selector);
    };
    translate_selector(result.root);
    std::ranges::for_each(result.selectors, translate_selector);
    if (loses_channels)
      remark(changed, "users that lose channels, which would notify them of all keys");
    if (result.on && users_.with_allow_lists.contains(name)) {
      result.on = false;
      remark(changed, "users that are switched off, because the target has no FROM lists");
    }
    if (result.on && has_feeds_ && !reads_all_keys)
      remark(changed, "users that can read any feed whose name their key patterns match");
    if (result.on && !result.nopass && result.passwords.empty())
      remark(note, "users without a password in the file, as with --requirepass or tokens");
    return result;
  }

 private:
  // `name` is a command, a subcommand, or a command with its first argument.
  bool allows(const acl::Selector& selector, std::string_view name) const {
    auto command = users_.categories.find(name);
    if (command == users_.categories.end())
      command = users_.categories.find(name.substr(0, name.find('|')));
    const uint32_t categories = command != users_.categories.end() ? command->second : 0;
    for (const acl::CommandRule& rule : std::views::reverse(selector.commands)) {
      if ((rule.category & categories) != 0 || rule.name == name ||
          name.starts_with(rule.name + '|'))
        return rule.allows;
    }
    return selector.all_commands;
  }

  bool may_run(const acl::User& user, std::string_view name) const {
    return allows(user.root, name) ||
           std::ranges::any_of(user.selectors, [&](const auto& one) { return allows(one, name); });
  }

  auto subcommands_of(std::string_view name) const {
    return std::ranges::subrange(known_.lower_bound(std::string(name) + '|'),
                                 known_.lower_bound(std::string(name) + '}'));
  }

  void name_commands(acl::Selector& selector, const std::vector<std::string_view>& withheld) const {
    std::vector<acl::CommandRule> rules;
    if (selector.all_commands && selector.commands.empty()) {
      for (const std::string_view name : withheld) rules.push_back({false, 0, std::string(name)});
      selector.commands = std::move(rules);
      return;
    }
    const auto is_allowed = [&](std::string_view name) { return allows(selector, name); };
    const auto is_portable = [&](std::string_view name) {
      return known_.contains(name) && users_.categories.contains(name) &&
             !std::ranges::contains(withheld, name);
    };
    for (const std::string_view name : known_) {
      // The name of a container would allow all its subcommands. Only COMMAND runs without one.
      const bool is_fit =
          subcommands_of(name).empty() ||
          (name == "command" && std::ranges::all_of(subcommands_of(name), is_allowed));
      if (is_fit && is_portable(name) && is_allowed(name))
        rules.push_back({true, 0, std::string(name)});
    }
    for (const acl::CommandRule& rule : selector.commands) {  // with first arguments
      const std::string_view command = std::string_view(rule.name).substr(0, rule.name.find('|'));
      if (command != rule.name && is_portable(command) && subcommands_of(command).empty() &&
          !is_allowed(command) && is_allowed(rule.name))
        rules.push_back(rule);
    }
    selector.all_commands = false;
    selector.commands = std::move(rules);
  }

  // Returns whether it has taken a channel away.
  static bool drop_notifications(acl::Selector& selector) {
    if (std::exchange(selector.all_channels, false)) {
      for (size_t i = 0; i < notification_prefix.size(); ++i) {
        selector.channels.emplace_back(
            fmt::format("{}[^{}]*", notification_prefix.substr(0, i), notification_prefix[i]));
      }
      return true;
    }
    return std::erase_if(selector.channels, [](const acl::Pattern& pattern) {
             const std::string_view text = pattern.text();
             const std::string_view literal = text.substr(0, text.find_first_of("*?[\\"));
             return literal.starts_with(notification_prefix) ||
                    (literal != text && notification_prefix.starts_with(literal));
           }) > 0;
  }

  const ClusterUsers& users_;
  const std::set<std::string_view> known_;
  state::rdb::Manifest& manifest_;
  const bool checks_lone_pfmerge_;  // others let PFMERGE without a source create any key
  const bool has_feeds_;
};

std::unexpected<Error> users_not_readable(const importer::Connection& node, std::string_view why) {
  const Fault fault = importer::is_temporary(why)                              ? Fault::io
                      : why.starts_with("NOPERM") || why.starts_with("NOAUTH") ? Fault::refused
                                                                               : Fault::invalid;
  return fail(fault, fmt::format("{}: {}. An export of users needs +acl|list +acl|cat "
                                 "+coterie|limits +config|get, and Coterie as the server",
                                 node.address(), readable(why, 300)));
}

}  // namespace

Result<ClusterUsers> fetch_users(importer::Connection& node) {
  importer::Requests requests;
  requests.add({"ACL", "LIST"});
  requests.add({"COTERIE", "LIMITS"});
  requests.add({"CONFIG", "GET", "notify-keyspace-events"});
  const size_t first_category = requests.count;
  for (const std::string_view category : acl::category_names)
    requests.add({"ACL", "CAT", category});
  COTERIE_TRY(replies, node.ask(requests));
  for (const resp::Value& reply : replies) {
    if (reply.is_error()) return users_not_readable(node, reply.text);
  }
  ClusterUsers users;
  for (const resp::Value& line : replies[0].elements) {
    constexpr size_t name_at = std::string_view("user ").size();
    const size_t name_end = std::min(line.text.find(' ', name_at), line.text.size());
    const auto user = acl::parse_user(std::string_view(line.text).substr(name_end));
    // The error could quote a password's hash.
    if (name_end <= name_at || !user)
      return users_not_readable(node, "a user has a rule of a later version than this program's");
    users.by_name[line.text.substr(name_at, name_end - name_at)] = *user;
  }
  for (const resp::Value& limits : replies[1].elements) {
    const resp::Value *user = limits.find("user"), *from = limits.find("from");
    if (user != nullptr && from != nullptr && !from->text.empty())
      users.with_allow_lists.insert(user->text);
  }
  const resp::Value* events = replies[2].find("notify-keyspace-events");
  users.notifies = events == nullptr || !events->text.empty();
  for (size_t i = first_category; i < replies.size(); ++i) {
    for (const resp::Value& command : replies[i].elements)
      users.categories[command.text] |= acl::category_bit(acl::category_names[i - first_category]);
  }
  return users;
}

std::string acl_file_for(const ClusterUsers& users, state::rdb::Target target,
                         state::rdb::Manifest& manifest) {
  UserTranslator translator(users, target, manifest);
  std::string text;
  for (const auto& [name, user] : users.by_name)
    text += fmt::format("user {} {}\n", name, acl::describe(translator.translate(name, user)));
  return text;
}

}  // namespace coterie::exporter
