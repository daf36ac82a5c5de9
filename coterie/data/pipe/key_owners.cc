// See key_owners.h.
#include "coterie/data/pipe/key_owners.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::pipe {

namespace {

constexpr std::string_view bookkeeping_prefix = "coterie:pipe:{";

std::string pipe_of_bookkeeping(const std::string& key) {
  return key.substr(bookkeeping_prefix.size(), key.rfind('}') - bookkeeping_prefix.size());
}

}  // namespace

void KeyOwners::clear() {
  ours_.clear();
  theirs_.clear();
}

Result<void> KeyOwners::look_up(std::vector<std::string> put,
                                const std::vector<std::string>& removed) {
  COTERIE_CHECK(find_ours(put));
  COTERIE_CHECK(find_ours(removed));
  std::erase_if(put, [&](const std::string& key) { return is_ours(key); });
  if (put.empty()) return {};
  COTERIE_TRY(existing, ask({"EXISTS"}, put));
  COTERIE_CHECK(check_may_ask("EXISTS", existing));
  return existing.integer > 0 && rules_.heeds_others ? find_theirs(put) : Result<void>();
}

Result<void> KeyOwners::check_is_free(const std::string& key) const {
  const auto found = theirs_.find(key);
  if (found == theirs_.end()) return {};
  return fail(
      Fault::invalid,
      fmt::format(
          "the key belongs to the pipe '{}': choose another --to-prefix, or --remove that pipe",
          readable(found->second)));
}

Result<resp::Value> KeyOwners::ask(client::Command command,
                                   const std::vector<std::string>& keys) const {
  command.insert(command.end(), keys.begin(), keys.end());
  COTERIE_TRY(reply,
              client_.read(command, {.deadline = client::after(seconds(30)), .stop = stop_}));
  if (!reply.is_error() || client::is_error_with(reply, "NOPERM")) return reply;
  return fail(Fault::refused, "the sink has answered: " + readable(reply.text, 500));
}

Result<void> KeyOwners::find_ours(const std::vector<std::string>& keys) {
  if (keys.empty()) return {};
  COTERIE_TRY(scores, ask({"ZMSCORE", list_}, keys));
  COTERIE_CHECK(check_may_ask("ZMSCORE", scores));
  for (size_t i = 0; i < keys.size(); ++i) {
    if (i >= scores.elements.size() || !scores.elements[i].is_null()) take(keys[i]);
  }
  return {};
}

// This visits all keys, so it takes at most a hundredth of the pipe's time after the first search.
Result<void> KeyOwners::find_other_lists() {
  const Instant began = client::now();
  if (next_search_ && began < *next_search_) return {};
  other_lists_.clear();
  std::string cursor = "0";
  do {
    COTERIE_TRY(page, ask({"SCAN", cursor, "MATCH", std::string(bookkeeping_prefix) + "*}:keys",
                           "COUNT", "10000", "TYPE", "zset"}));
    if (page.elements.size() != 2) break;
    cursor = page.elements[0].text;
    for (const resp::Value& key : page.elements[1].elements) {
      if (key.text != list_) other_lists_.push_back(key.text);
    }
  } while (cursor != "0");
  next_search_ = began + (client::now() - began) * 100;
  return {};
}

Result<void> KeyOwners::find_theirs(const std::vector<std::string>& keys) {
  COTERIE_CHECK(find_other_lists());
  for (const std::string& list : other_lists_) {
    COTERIE_TRY(scores, ask({"ZMSCORE", list}, keys));
    for (size_t i = 0; i < keys.size() && i < scores.elements.size(); ++i) {
      if (!scores.elements[i].is_null()) theirs_[keys[i]] = pipe_of_bookkeeping(list);
    }
  }
  for (const std::string& key : keys) {
    if (!key.starts_with(bookkeeping_prefix)) continue;
    COTERIE_TRY(existing, ask({"EXISTS", key}));
    if (existing.integer > 0) theirs_[key] = pipe_of_bookkeeping(key);
  }
  return {};
}

Result<void> KeyOwners::check_may_ask(std::string_view command, const resp::Value& reply) const {
  if (!reply.is_error() || rules_.merges) return {};
  return fail(
      Fault::refused,
      fmt::format("without {}, the pipe cannot tell its keys from those of others: allow the "
                  "command, or add --merge to replace any key that the source names ({})",
                  command, readable(reply.text, 500)));
}

}  // namespace coterie::pipe
