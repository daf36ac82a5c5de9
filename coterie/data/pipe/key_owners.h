// Finds out whose keys a mirror in Coterie is about to change, from the lists that all mirrors keep
// (docs/formats/pipe.md). The mirror's own list changes only together with its checkpoint, so what is read
// of it here still holds if the commit succeeds.
#pragma once

#include <optional>
#include <stop_token>
#include <string>
#include <unordered_map>
#include <unordered_set>
#include <utility>
#include <vector>

#include "coterie/client/client.h"

namespace coterie::pipe {

class KeyOwners {
 public:
  struct Rules {
    bool merges = false;       // the mirror may replace keys that no mirror owns
    bool heeds_others = true;  // it looks for the lists of other mirrors
  };

  // `list`: the key of the mirror's own list.
  KeyOwners(client::Client client, std::string list, std::stop_token stop, Rules rules)
      : client_(std::move(client)), list_(std::move(list)), stop_(std::move(stop)), rules_(rules) {}

  // Forgets all keys, for a new transaction.
  void clear();
  // Asks about the keys of some puts and deletes. Errors as Client::read(), and Fault::refused if the user may not
  // ask, unless the mirror merges.
  Result<void> look_up(std::vector<std::string> put, const std::vector<std::string>& removed);

  // These are for keys that were looked up.
  bool is_ours(const std::string& key) const { return ours_.contains(key); }
  bool is_theirs(const std::string& key) const { return theirs_.contains(key); }
  // Fault::invalid names the other pipe that owns the key.
  Result<void> check_is_free(const std::string& key) const;
  // The open transaction writes the key.
  void take(const std::string& key) { ours_.insert(key); }

 private:
  // The reply is an error only if the user lacks a permission.
  Result<resp::Value> ask(client::Command command, const std::vector<std::string>& keys = {}) const;
  Result<void> find_ours(const std::vector<std::string>& keys);
  Result<void> find_other_lists();
  Result<void> find_theirs(const std::vector<std::string>& keys);
  Result<void> check_may_ask(std::string_view command, const resp::Value& reply) const;

  client::Client client_;
  std::string list_;
  std::stop_token stop_;
  Rules rules_;
  std::unordered_set<std::string> ours_;
  std::unordered_map<std::string, std::string> theirs_;  // the name of the pipe, by the key
  std::vector<std::string> other_lists_;
  std::optional<Instant> next_search_;  // for those lists
};

}  // namespace coterie::pipe
