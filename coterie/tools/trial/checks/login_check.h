// Who could log in as a user, and when, as its administrator knows it. Unlike in access_check.h, each
// change builds on the one before: it switches the user on or off, adds or removes passwords, or edits
// commands, categories, keys, channels and selectors. This shares no code with the server's rules.
//
// A version of a user may be in force from the moment when its command is sent, until the command of
// the next version is acknowledged.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/base/time.h"

namespace coterie::trial {

// Every version may run this script. It returns a number that tells what its caller may do.
inline constexpr std::string_view rights_script =
    "local function may(...) return redis.acl_check_cmd(...) and 1 or 0 end "
    "return may('lrange', 'door', '0', '0') + 2 * may('rpush', 'door', 'x') + "
    "4 * may('publish', 'bell', 'x') + 8 * may('lpop', 'door')";
inline constexpr int64_t rights_of_default_user = 15;  // and of no other

class LoginHistory {
 public:
  struct Period {
    Instant from, until;
  };

  explicit LoginHistory(std::string name) : name_(std::move(name)) {}
  const std::string& name() const { return name_; }

  // Draws the next version, which may be a deletion, and returns the command that makes it.
  // REQUIRES: the last one has been acknowledged or withdrawn
  std::vector<std::string> change(Random& random, Instant now);
  void acknowledge(Instant now) { versions_.back().acknowledged = now; }
  void withdraw() { versions_.pop_back(); }  // it is known not to have been executed
  // Most often one that the version before the newest has.
  std::string draw_password(Random& random) const;

  // These two ask whether it holds for a version that may have been in force during the period.
  bool accepts(std::string_view password, Period period) const;
  bool has_rights(int64_t rights, Period period) const;

 private:
  struct Version {
    uint32_t traits = 0;  // 0: the user does not exist
    Instant sent = {};
    std::optional<Instant> acknowledged = {};
  };

  std::vector<uint32_t> traits_during(Period period) const;

  std::string name_;
  std::vector<Version> versions_;
};

}  // namespace coterie::trial
