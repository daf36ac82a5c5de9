// See growth_rules.h.
#include "tests/costs/growth_rules.h"

#include <algorithm>
#include <regex>

namespace coterie::costs {

namespace {

// A pattern for requests need only match their first words.
bool covers(const Shortfall& rule, std::string_view family, const std::string& request) {
  return std::regex_match(std::string(family), std::regex(rule.families)) &&
         std::regex_match(request, std::regex("(" + std::string(rule.requests) + ")( .*)?"));
}

constexpr Shortfall linear_in_redis[] = {
    {"", ".*", "del|unlink|copy|sort|sort_ro|keys|flushdb|flushall"},
    {"", "string", "bitcount|bitpos|bitop|digest|lcs|delex @key IFD.*|set @key 1 IFD.*"},
    {"", "list", "lindex|linsert|lpos|lrem|lset|ltrim @key 1 1"},
    {"", "set", "sunion(store)?|sdiff @key|sdiffstore"},
    {"", "sorted set", "zunion(store)?|zdiff 2 @key|zdiffstore"},
    {"", "places", "georadius.* STORE(DIST)? @key"},  // it replaces the large key
    {"", "stream", "xgroup destroy"},
    {"", "document", "json.(del|forget|clear) @key$"},
    {"", ".*", "ft.create|ft.alter|ft.dropindex"},
};

constexpr Shortfall known[] = {
    {"plain", "vector set", "vsim"},
    {"sharded", ".*", "rename|renamenx"},
    {"under_a_feed", "list", "ltrim @key 1 -2"},
    {"tiered", "string|document|vector set|filter", ".*"},
    {"tiered", "sorted set", "zremrangebylex"},  // with unequal scores, a binary search in blocks
};

}  // namespace

bool grows_in_redis(std::string_view family, const std::string& request) {
  return std::ranges::any_of(linear_in_redis,
                             [&](const Shortfall& rule) { return covers(rule, family, request); });
}

std::span<const Shortfall> shortfalls() { return known; }

const Shortfall* known_shortfall(std::string_view setting, std::string_view family,
                                 const std::string& request) {
  const auto* found = std::ranges::find_if(known, [&](const Shortfall& rule) {
    return (rule.setting == setting || rule.setting == "plain") && covers(rule, family, request);
  });
  return found == std::end(known) ? nullptr : found;
}

std::string_view must_succeed_in(std::string_view command) {
  // They need a dump, a digest, a library, a transaction, an open view or a feed's position.
  static const std::regex left_out(
      "restore.*|evalsha.*|fcall.*|onerror|script.(kill|load|show)|function.(delete|kill|load|"
      "restore)|"
      "feed.read|view.(scan|get|renew|info)");
  if (std::regex_match(std::string(command), left_out)) return "";
  return command.starts_with("ft.")     ? "indexed"
         : command.starts_with("feed|") ? "under_a_feed"
                                        : "plain";
}

}  // namespace coterie::costs
