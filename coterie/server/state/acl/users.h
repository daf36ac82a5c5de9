// The users of the cluster: part of the replicated state. Entries change them (user_changes.h), and name
// the user of each command by its id (Caller, format/batch.h).
// docs/decisions/0045-users.md has the reasons.
//
// The table in a state never changes. A change copies it, which copies one reference per user, and
// the accounts that stay as they were remain the same objects.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/acl/user.h"

namespace coterie::state {

inline constexpr std::string_view default_user_name = "default";

// All that the cluster knows of one user. A new field also goes into encoded() and decode().
struct Account {
  // Never given out twice, so a user that is deleted and created again is another user. 0: default.
  uint32_t id = 0;
  // Users::serial() when the user last lost a way to log in: it was switched off, or lost a password
  // or nopass. A login that a node has accepted without knowing of that is void.
  uint32_t locked_at = 0;
  std::string name;
  acl::User rules;

  bool unrestricted() const { return acl::is_unrestricted(rules); }
  std::string encoded() const;
};
using SharedAccount = std::shared_ptr<const Account>;

// What the configurations of the nodes have said of logins, as digests. It tells a configuration that
// was changed from one that is merely out of date (user_changes.h). Empty below feature level 19.
struct ConfiguredLogins {
  static constexpr size_t nodes_max = 256;  // beyond: the one that was changed longest ago goes
  struct OfNode {
    uint64_t node = 0;
    uint64_t file = 0, password = 0;  // 0: none

    bool operator==(const OfNode&) const = default;
  };
  struct Line {
    uint64_t name = 0, rules = 0;
  };

  const OfNode* of(uint64_t node) const;  // nullptr: nothing is known of it

  std::vector<OfNode> nodes;
  // The file and the password that had an effect last.
  std::vector<Line> lines;
  uint64_t password = 0;
};

class Users {
 public:
  static constexpr size_t users_max = 10'000;
  static constexpr uint64_t bytes_max = 8u << 20;  // of all accounts, encoded
  static constexpr size_t resets_kept = 64;

  Users();                        // has the default user, who may do everything
  static const Users& initial();  // the same: what a state without a table stands for

  // The cluster's own jobs (data/jobs.h) may do everything. Their account is found only by its id, which no
  // other can get, so no client can log in to it or change it.
  static const SharedAccount& of_jobs();

  // nullptr: there is no such user.
  const Account* find(uint32_t id) const;
  SharedAccount share(uint32_t id) const;
  SharedAccount named(std::string_view name) const;
  const SharedAccount& default_user() const { return by_id_.front().account; }
  std::span<const SharedAccount> all() const { return by_name_; }  // ordered by name
  // Rises with every user that is created or locked.
  uint32_t serial() const { return serial_; }

  // Adds the user of this name, or replaces it. Sets `id` and `locked_at`. The error is a reply.
  Result<void> put(Account account);
  bool remove(std::string_view name);  // false: there is none. REQUIRES: it is not the default user

  // For a standby: the accounts of `primary`, with their ids. A login here is void if its id now belongs to
  // another name, or its user was locked out. None: the serial numbers are used up.
  std::optional<Users> replaced_by(const Users& primary) const;

  // The labels of --reset-default-user that have had their effect.
  bool was_reset_by(std::string_view label) const;
  void note_reset(std::string_view label);

  const ConfiguredLogins& configured() const { return configured_; }
  ConfiguredLogins& configured() { return configured_; }

  // For snapshots (docs/formats/state-snapshot.md) and digests.
  std::string encode() const;
  static Result<Users> decode(std::string_view bytes);
  // The same, but all states of the thread share one table.
  static Result<std::shared_ptr<const Users>> decode_shared(std::string_view bytes);
  uint64_t digest() const;

 private:
  struct Slot {
    uint32_t id = 0;
    uint64_t bytes = 0, digest = 0;  // of Account::encoded
    SharedAccount account;
  };

  const Slot* slot_of(uint32_t id) const;
  void store(Account account);

  std::vector<Slot> by_id_;
  std::vector<SharedAccount> by_name_;
  uint32_t serial_ = 0;
  uint64_t bytes_ = 0;
  std::vector<std::string> resets_;  // the oldest first
  ConfiguredLogins configured_;
};

// `users`: those of a state, which has none until one is changed.
inline size_t count_users(const std::shared_ptr<const Users>& users) {
  return users != nullptr ? users->all().size() : 1;
}

}  // namespace coterie::state
