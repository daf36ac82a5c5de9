// For tests: a state whose users each have the keys with their own name as a prefix.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/testing/log_driver.h"

namespace coterie::state {

class TenantDriver : public SessionDriver {
 public:
  explicit TenantDriver(uint16_t level = feature_level_known) : SessionDriver(level) {
    acknowledge_all = true;
    shop = set_user("shop", {"on", "nopass", "+@all", "~shop:*", "~feeds:*"});
    blog = set_user("blog", {"on", "nopass", "+@all", "~blog:*", "~feeds:*"});
  }

  Caller set_user(const std::string& name, Words rules) {
    rules.insert(rules.begin(), {"#13", "set", name});
    EXPECT_EQ(ask(admin, rules), "+OK\r\n");
    return {state.users()->named(name)->id, Caller::confirmed};
  }
  std::string ask(Caller caller, const Words& words, uint8_t db = 0) {
    return run_as(caller, words, db);
  }
  // Sends ONCE under so many new names, a thousand to an entry. Returns how many were refused.
  uint64_t use_new_names(Caller caller, uint64_t count) {
    uint64_t refused = 0;
    while (count > 0) {
      std::vector<std::string> commands;
      for (; count > 0 && commands.size() < 1'000; --count)
        commands.push_back(
            encoded({"once", std::to_string(++names_), "1", "del", "feeds:none"}, 0, caller));
      refused += run_together(commands);
    }
    return refused;
  }

  Caller admin, shop, blog;

 private:
  uint64_t names_ = 0;
};

// Whether `blog` can read a value of `shop` in a feed whose key it may use.
inline bool reads_feed_of_other_user(TenantDriver& log) {
  log.ask(log.shop, {"feed", "create", "feeds:shop", "prefix", "shop:"});
  log.ask(log.shop, {"set", "shop:1", "secret"});
  return log.ask(log.blog, {"xrange", "feeds:shop", "-", "+"}).find("secret") != std::string::npos;
}

// Whether a stored reply of `blog` outlasts large replies of `shop` that fill their room.
inline bool keeps_reply_beside_large_ones(TenantDriver& log) {
  log.ask(log.admin, {"#8", "once-memory", "4mb"});
  log.ask(log.blog, {"once", "client", "1", "incr", "blog:n"});
  log.ask(log.shop, {"set", "shop:large", std::string(100'000, 'v')});
  for (int i = 0; i < 60; ++i) {
    if (i == 30) log.reload();
    log.ask(log.shop, {"once", std::to_string(i), "1", "getex", "shop:large"});
  }
  return log.ask(log.blog, {"once", "client", "1", "incr", "blog:n"}) == ":1\r\n";
}

}  // namespace coterie::state
