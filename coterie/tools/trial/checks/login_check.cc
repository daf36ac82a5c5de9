// See login_check.h.
#include "coterie/tools/trial/checks/login_check.h"

#include <algorithm>
#include <iterator>

namespace coterie::trial {

namespace {

namespace trait {
constexpr uint32_t exists = 1 << 0, on = 1 << 1, nopass = 1 << 2, red = 1 << 3, blue = 1 << 4;
constexpr uint32_t lrange = 1 << 5, rpush = 1 << 6, publish = 1 << 7;
constexpr uint32_t reads = 1 << 8, writes = 1 << 9, channel = 1 << 10;
constexpr uint32_t selector_reads = 1 << 11, selector_publishes = 1 << 12;

struct Rule {
  std::string_view text;
  uint32_t gives, takes;
};

// The hashes are those of "red" and "blue".
constexpr Rule of_logins[] = {
    {"on", on, 0},
    {"off", 0, on},
    {">red", red, nopass},
    {"#16477688c0e00699c6cfa4497a3612d7e83c532062b64b250fed8908128ed548", blue, nopass},
    {"!b1f51a511f1da0cd348b8f8598db32e61cb963e5fc69e2b41485bf99590ed75a", 0, red},
    {"<blue", 0, blue},
    {"nopass", nopass, red | blue},
    {"resetpass", 0, nopass | red | blue},
    {"reset", 0, ~exists}};

constexpr Rule of_rights[] = {{"allcommands", lrange | rpush | publish, 0},
                              {"nocommands", 0, lrange | rpush | publish},
                              {"+@list", lrange | rpush, 0},
                              {"+@read", lrange, 0},
                              {"-@write", 0, rpush},
                              {"-@pubsub", 0, publish},
                              {"+publish", publish, 0},
                              {"-lrange", 0, lrange},
                              {"allkeys", reads | writes, 0},
                              {"resetkeys", 0, reads | writes},
                              {"~d?or", reads | writes, 0},
                              {"%R~door", reads, 0},
                              {"%W~door", writes, 0},
                              {"~window", 0, 0},
                              {"allchannels", channel, 0},
                              {"resetchannels", 0, channel},
                              {"&b*", channel, 0},
                              {"(+lrange ~door)", selector_reads, 0},
                              {"(+publish &bell)", selector_publishes, 0},
                              {"(+rpush %R~door)", 0, 0},
                              {"clearselectors", 0, selector_reads | selector_publishes}};

// What rights_script returns.
int64_t rights_from(uint32_t traits) {
  const auto has = [&](uint32_t all) { return (traits & all) == all; };
  return (has(lrange | reads) || has(selector_reads) ? 1 : 0) + (has(rpush | writes) ? 2 : 0) +
         (has(publish | channel) || has(selector_publishes) ? 4 : 0);
}

bool lets_in(uint32_t traits, uint32_t passwords) {
  return (traits & on) != 0 && (traits & (nopass | passwords)) != 0;
}
}  // namespace trait

}  // namespace

std::vector<std::string> LoginHistory::change(Random& random, Instant now) {
  const uint32_t before = versions_.empty() ? 0 : versions_.back().traits;
  uint32_t& traits = versions_.emplace_back(Version{0, now}).traits;
  if (before != 0 && random.chance(0.05)) return {"ACL", "DELUSER", name_};
  traits = before | trait::exists;
  std::vector<std::string> words = {"ACL", "SETUSER", name_};
  const auto add = [&](const trait::Rule& rule) {
    traits = (traits & ~rule.takes) | rule.gives;
    words.emplace_back(rule.text);
  };
  // A user that is locked is opened again, so that the next change can lock somebody out.
  const auto is_open = [](uint32_t of) { return trait::lets_in(of, trait::red | trait::blue); };
  while (traits == before || (!is_open(before) && !is_open(traits))) {
    const trait::Rule& rule = trait::of_logins[random.below(std::size(trait::of_logins))];
    if ((rule.gives & ~traits) != 0 || (is_open(before) && (rule.takes & traits) != 0)) add(rule);
  }
  for (int64_t left = random.between(0, 4); left > 0; --left)
    add(trait::of_rights[random.below(std::size(trait::of_rights))]);
  words.insert(words.end(), {"+eval", "+eval_ro", "-lpop"});
  return words;
}

std::string LoginHistory::draw_password(Random& random) const {
  const uint32_t before = versions_.size() < 2 ? 0 : versions_[versions_.size() - 2].traits;
  const bool red = (before & trait::red) != 0, blue = (before & trait::blue) != 0;
  return random.chance(red == blue ? 0.5 : red ? 0.9 : 0.1) ? "red" : "blue";
}

std::vector<uint32_t> LoginHistory::traits_during(Period period) const {
  std::vector<uint32_t> all;
  for (size_t i = 0; i < versions_.size() && versions_[i].sent <= period.until; ++i) {
    const auto replaced = i + 1 < versions_.size() ? versions_[i + 1].acknowledged : std::nullopt;
    if (!replaced || *replaced >= period.from) all.push_back(versions_[i].traits);
  }
  return all;
}

bool LoginHistory::accepts(std::string_view password, Period period) const {
  return std::ranges::any_of(traits_during(period), [&](uint32_t traits) {
    return trait::lets_in(traits, password == "red" ? trait::red : trait::blue);
  });
}

bool LoginHistory::has_rights(int64_t rights, Period period) const {
  return std::ranges::any_of(traits_during(period), [&](uint32_t traits) {
    return traits != 0 && trait::rights_from(traits) == rights;
  });
}

}  // namespace coterie::trial
