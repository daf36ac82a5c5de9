// See users.h.
#include "coterie/operate/import/users.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/acl/rules.h"

namespace coterie::importer {

namespace {

namespace acl = state::acl;

// Rules have no quotes, and no spaces other than those within a selector.
std::vector<std::string_view> words_of_rules(std::string_view text) {
  std::vector<std::string_view> words;
  while (!text.empty()) {
    words.push_back(text.substr(0, text.find(' ')));
    text.remove_prefix(std::min(text.size(), words.back().size() + 1));
  }
  return words;
}

// Of a reply of ACL LIST. None: Coterie lacks one of its rules.
std::map<std::string, std::optional<acl::User>> users_in(const resp::Value& list) {
  std::map<std::string, std::optional<acl::User>> users;
  for (const resp::Value& line : list.elements) {
    const std::vector<std::string_view> words = words_of_rules(line.text);
    if (words.size() < 2) continue;
    std::vector<std::string_view> rules(words.begin() + 2, words.end());
    std::erase(rules, "alldbs");  // Valkey's word for what always holds here
    std::optional<acl::User>& user = users[std::string(words[1])];
    if (const auto parsed = acl::parse_user(fmt::format("{}", fmt::join(rules, " ")))) {
      user = *parsed;
      std::ranges::sort(user->passwords);
    }
  }
  return users;
}

// Empty: there is none.
std::string difference_of_users(std::string_view name, const acl::User& theirs,
                                const acl::User& ours) {
  std::vector<std::string_view> found;
  if (theirs.on != ours.on)
    found.emplace_back(ours.on ? "is off only in the source" : "is off only in the target");
  if (theirs.nopass != ours.nopass) {
    found.emplace_back(ours.nopass ? "needs a password only in the source"
                                   : "needs a password only in the target");
  } else if (theirs.passwords != ours.passwords) {
    found.emplace_back(name == "default" && ours.passwords.empty()
                           ? "may have another password, since --requirepass is not compared"
                           : "has other passwords");
  }
  if (theirs.root != ours.root || theirs.selectors != ours.selectors)
    found.emplace_back("has other rules");
  if (found.empty()) return {};
  return fmt::format("{}. To change it, use ACL SETUSER", fmt::join(found, ", and "));
}

Result<Mismatch> create_user(const std::string& name, const acl::User& user, Target& target) {
  const std::string rules = acl::describe(user);
  std::vector<std::string_view> words = words_of_rules(rules);
  words.insert(words.begin(), {"ACL", "SETUSER", name, "reset"});  // it may be sent twice
  Requests request;
  request.add(words);
  COTERIE_TRY(replies, target.ask(request));
  if (!replies[0].is_error()) return Mismatch{readable(name), "only in the source. Copied", true};
  const std::string& error = replies[0].text;  // it may quote a rule, and a hash begins with #
  return Mismatch{
      readable(name),
      "only in the source. The target refuses it: " + readable(error.substr(0, error.find('#'))),
      false, true};
}

std::vector<Mismatch> users_not_compared(std::string_view why) {
  return {{.name = "", .text = fmt::format("not compared, because ACL LIST fails at the {}", why)}};
}

}  // namespace

Result<std::vector<Mismatch>> compare_users(Primary& source, Target& target, const Options& options,
                                            bool may_write) {
  Requests list;
  list.add({"ACL", "LIST"});
  const Result<std::vector<resp::Value>> of_source = source.ask(list);
  if (!of_source) return users_not_compared("source " + of_source.error().message);
  COTERIE_TRY(of_target, target.ask(list));
  if (of_target[0].is_error()) return users_not_compared("target: " + readable(of_target[0].text));
  const auto existing = users_in(of_target[0]);
  std::vector<Mismatch> found;
  for (const auto& [name, user] : users_in(of_source->front())) {
    std::string text;
    if (!user) {
      text = "has a rule that Coterie lacks. Choose its rules yourself, with ACL SETUSER";
    } else if (const auto ours = existing.find(name); ours != existing.end()) {
      text = difference_of_users(name, *user, ours->second.value_or(acl::User()));
    } else if (user->nopass) {
      text = "only in the source. It has no password, so create it yourself with ACL SETUSER";
    } else if (options.copy_users && may_write) {
      COTERIE_TRY(created, create_user(name, *user, target));
      found.push_back(created);
    } else {
      text = options.copy_users ? "only in the source. It is copied at the end"
                                : "only in the source. --copy-users copies it";
    }
    if (!text.empty()) found.push_back({readable(name), text});
  }
  return found;
}

}  // namespace coterie::importer
