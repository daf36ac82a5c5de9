// Reads scenarios. See scenario.h.
#include <algorithm>
#include <functional>
#include <map>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/tools/trial/plan/mutants.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/trial/scenario.h"

namespace coterie::trial {

namespace {

constexpr size_t text_bytes_max = 1'000'000;
constexpr size_t faults_max = 10'000;
constexpr size_t changes_max = 10'000;
constexpr size_t left_out_max = 100'000;
constexpr size_t held_max = 100'000;

bool parse_ranges(std::string_view text, std::set<uint64_t>& numbers) {
  while (!text.empty()) {
    const size_t end = std::min(text.find(','), text.size());
    const std::string_view range = text.substr(0, end);
    const size_t dash = range.find('-');
    uint64_t first = 0, last = 0;
    if (!parse_number(range.substr(0, dash), first)) return false;
    last = first;
    if (dash != std::string_view::npos && !parse_number(range.substr(dash + 1), last)) return false;
    if (last < first || last - first > left_out_max) return false;
    for (uint64_t number = first; number <= last; ++number) numbers.insert(number);
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return !numbers.empty() && numbers.size() <= left_out_max;
}

// A setting with one value, in lower case. What is read is in the scenario; false: it does not fit.
struct Setting {
  std::string_view name;
  std::string takes;
  std::function<bool(std::string_view value, Scenario& scenario)> read;
};

template <class Number>
bool read_number_to(std::string_view text, uint64_t least, uint64_t most, Number& number) {
  const auto read = read_whole_number(text);
  if (!read || *read < least || *read > most) return false;
  number = static_cast<Number>(*read);
  return true;
}

// In whole units of `unit`.
bool read_time_to(std::string_view text, Duration unit, Duration most, uint64_t& number) {
  const auto read = read_duration(text);
  if (!read || *read > most || read->ns % unit.ns != 0) return false;
  number = static_cast<uint64_t>(read->ns / unit.ns);
  return true;
}

bool read_switch(std::string_view text, bool& on) {
  on = text == "yes" || text == "true" || text == "on";
  return on || text == "no" || text == "false" || text == "off";
}

std::string all_failures() {
  std::string names;
  for (size_t i = 0; i < failures; ++i)
    names += fmt::format("{}{}", i == 0 ? "" : ", ", failure_word(static_cast<Failure>(i)));
  return "one of " + names;
}

bool read_failure(std::string_view word, Scenario& scenario) {
  for (size_t i = 0; i < failures; ++i) {
    if (failure_word(static_cast<Failure>(i)) != word) continue;
    scenario.expected = static_cast<Failure>(i);
    return true;
  }
  return false;
}

Setting number_setting(std::string_view name, uint32_t Plan::*member, uint64_t least,
                       uint64_t most) {
  return {name,
          least == 0 ? fmt::format("a whole number up to {}", most)
                     : fmt::format("a whole number from {} to {}", least, most),
          [=](std::string_view value, Scenario& scenario) {
            return read_number_to(value, least, most, scenario.plan.*member);
          }};
}

Setting switch_setting(std::string_view name, bool Plan::*member) {
  return {name, "yes or no", [=](std::string_view value, Scenario& scenario) {
            return read_switch(value, scenario.plan.*member);
          }};
}

std::vector<Setting> settings_with_values() {
  return {
      {"mutant", "the name of a planted bug",
       [](std::string_view value, Scenario& scenario) {
         scenario.mutant = value;
         return described_mutant(value) != nullptr;
       }},
      {"expect", all_failures(), read_failure},
      {"seed", "a whole number",
       [](std::string_view value, Scenario& scenario) {
         return read_number_to(value, 0, UINT64_MAX, scenario.plan.seed);
       }},
      number_setting("nodes", &Plan::nodes, 1, 9),
      number_setting("spares", &Plan::spares, 0, 8),
      number_setting("shards", &Plan::shards, 0, 16),
      {"duration", "a time from 1ms to 1h, such as 1800ms",
       [](std::string_view value, Scenario& scenario) {
         return parse_ms(value, scenario.plan.duration) &&
                scenario.plan.duration >= milliseconds(1);
       }},
      {"pause", "a time up to 60s, such as 12000us",
       [](std::string_view value, Scenario& scenario) {
         return read_time_to(value, microseconds(1), seconds(60), scenario.plan.pause_us);
       }},
      {"frozen", "a time up to 1h in whole milliseconds, such as 800ms",
       [](std::string_view value, Scenario& scenario) {
         return read_time_to(value, milliseconds(1), seconds(3'600), scenario.plan.frozen_ms);
       }},
      number_setting("keys", &Plan::keys, 1, 1'000),
      number_setting("restricted", &Plan::restricted, 0, 50),
      number_setting("recipes", &Plan::recipes, 0, 50),
      number_setting("feeds", &Plan::feeds, 0, 50),
      number_setting("eventual", &Plan::eventual, 0, 50),
      number_setting("value-bytes", &Plan::value_bytes, 0, 1 << 20),
  };
}

const std::vector<Setting>& scenario_settings() {
  static const std::vector<Setting> all = [] {
    std::vector<Setting> settings = settings_with_values();
    settings.push_back(switch_setting("early", &Plan::early));
    settings.push_back(switch_setting("freeze", &Plan::freeze));
    for (const auto& [name, member] : plan_switches)
      settings.push_back(switch_setting(name, member));
    return settings;
  }();
  return all;
}

std::string all_client_kinds() {
  std::string names;
  for (size_t i = 0; i < workload::kinds; ++i)
    names += fmt::format("{}{}", i == 0 ? "" : ", ", kind_name(static_cast<workload::Kind>(i)));
  return names + ", " + all_shard_clients();
}

// Reads one line after the other into a scenario.
class Reader {
 public:
  // An error without the line's number.
  Result<void> line(std::string_view text) {
    const size_t mark = text.find('#');
    if (mark == 0) {
      std::string_view comment = text.substr(1);
      if (comment.starts_with(' ')) comment.remove_prefix(1);
      scenario.comment += std::string(comment) + "\n";
      return {};
    }
    const std::string plain = in_lower_case(text.substr(0, mark));
    words_ = words_of(plain);
    if (words_.empty()) return {};
    if (words_[0] == "at" && words_.size() > 2 && words_[2] == "client") return held();
    if (words_[0] == "at" && words_.size() > 2 && words_[2] == "member") return change();
    if (words_[0] == "at" && words_.size() > 2 && words_[2] == "shard") return shard_change();
    if (words_[0] == "at") {
      COTERIE_TRY(fault, parse_fault(fmt::format("{}", fmt::join(words_, " "))));
      if (scenario.plan.faults.size() == faults_max) return bad("at most 10000 faults");
      scenario.plan.faults.push_back(fault);
      return {};
    }
    if (words_[0] == "client") return client();
    if (words_[0] == "knob") return knob();
    return setting();
  }

  Result<Scenario> finish() {
    const Plan& plan = scenario.plan;
    if (plan.clients.empty())
      return fail(Fault::invalid, "a scenario needs a client: a line `client 0 strings`");
    for (const PlannedFault& fault : plan.faults) {
      if (fault.node.value > plan.nodes || fault.peer.value > plan.nodes)
        return fail(Fault::invalid, describe(fault) + ": there is no such node");
    }
    COTERIE_CHECK(finish_changes());
    COTERIE_CHECK(finish_shards());
    for (auto& [number, held] : planned_) {
      const auto client = scenario.plan.clients.find(number);
      if (client == scenario.plan.clients.end())
        return fail(Fault::invalid, fmt::format("there is no client {} to hold anything", number));
      if (client->second.conversations_max != UINT64_MAX || !client->second.left_out.empty())
        return fail(Fault::invalid,
                    fmt::format("client {} holds what has its own line, and takes neither "
                                "`at-most` nor `without`",
                                number));
      for (const auto& [conversation, one] : held) {
        if (one.node.value > plan.nodes)
          return fail(Fault::invalid,
                      fmt::format("client {} holds {} at node {}: there is no such node", number,
                                  conversation, one.node));
      }
      client->second.held = std::move(held);
    }
    std::ranges::stable_sort(scenario.plan.faults, {}, &PlannedFault::at);
    return std::move(scenario);
  }

  Scenario scenario;

 private:
  static std::unexpected<Error> bad(std::string why) {
    return fail(Fault::invalid, std::move(why));
  }

  Result<void> client() {
    uint64_t number = 0;
    PlannedClient client;
    if (words_.size() < 3 || !parse_number(words_[1], number) || number >= 100)
      return bad("expected `client NUMBER KIND`, numbers below 100");
    const auto kind = workload::kind_of(words_[2]);
    client.across = shard_client_of(words_[2]);
    if (!kind && !client.across) {
      return bad(fmt::format("there are no clients of kind `{}`; there are: {}", words_[2],
                             all_client_kinds()));
    }
    client.kind = kind.value_or(client.kind);
    if (words_.size() % 2 == 0) return bad("a word has no value");
    for (size_t i = 3; i < words_.size(); i += 2) {
      const std::string_view word = words_[i], value = words_[i + 1];
      const bool read = word == "hurry"     ? parse_number(value, client.hurry_permille)
                        : word == "shares"  ? parse_number(value, client.shares.emplace())
                        : word == "at-most" ? parse_number(value, client.conversations_max)
                        : word == "without" ? parse_ranges(value, client.left_out)
                                            : false;
      if (!read) return bad(fmt::format("`{} {}` is not understood", word, value));
    }
    if (!scenario.plan.clients.emplace(static_cast<uint32_t>(number), client).second)
      return bad("this client is there already");
    return {};
  }

  Result<void> held() {
    uint32_t number = 0;
    uint64_t conversation = 0;
    PlannedConversation one;
    const bool read =
        (words_.size() == 6 || words_.size() == 8) && parse_ms(words_[1], one.at) &&
        parse_number(words_[3], number) && words_[4] == "holds" &&
        parse_number(words_[5], conversation) && conversation > 0 &&
        (words_.size() == 6 || (words_[6] == "node" && parse_number(words_[7], one.node.value)));
    if (!read) return bad("expected `at <n>ms client NUMBER holds CONVERSATION [node NODE]`");
    if (held_count_ == held_max) return bad("at most 100000 conversations");
    ++held_count_;
    if (!planned_[number].emplace(conversation, one).second)
      return bad("the client holds this conversation already");
    return {};
  }

  Result<void> change() {
    COTERIE_TRY(read, parse_change(fmt::format("{}", fmt::join(words_, " "))));
    if (scenario.plan.changes.size() == changes_max) return bad("at most 10000 changes of members");
    scenario.plan.changes.push_back(read);
    return {};
  }

  Result<void> finish_changes() {
    Plan& plan = scenario.plan;
    if (plan.spares >= plan.nodes) return bad("`spares` must be less than `nodes`");
    if (plan.knobs.round_trip_ms > 10'000 || plan.knobs.link_kib > 1u << 30 ||
        plan.knobs.large_kib > 32u << 10)
      return bad(
          "at most 10000 for `round-trip-ms`, 1073741824 for `link-kib` and 32768 for `large-kib`");
    if (std::max({plan.knobs.link_delay_us, plan.knobs.sync_delay_us, plan.knobs.local_delay_us,
                  plan.knobs.distant_us, plan.knobs.cold_keys, plan.knobs.ceiling_kib,
                  plan.knobs.healing_ms, plan.knobs.turn_delay_us, plan.knobs.more_ms}) > 50'000)
      return bad(
          "at most 50000 for `link-delay-us`, `sync-delay-us`, `local-delay-us`, `cold-keys`, "
          "`ceiling-kib`, `healing-ms`, `turn-delay-us` and `more-ms`");
    if (plan.knobs.lone_entries > 100'000) return bad("at most 100000 for `lone-entries`");
    if (plan.knobs.visits > 1'000) return bad("at most 1000 for `visits`");
    if (plan.knobs.bare_rounds > 1'000) return bad("at most 1000 for `bare-rounds`");
    if (plan.witness && (plan.nodes < 3 || plan.changes_members() || plan.zones))
      return bad("`witness` needs three nodes or more, and no zones or changes of members");
    for (const PlannedChange& one : plan.changes) {
      if (std::max(one.node, one.peer).value > plan.nodes)
        return bad(describe(one) + ": there is no such node");
    }
    std::ranges::stable_sort(plan.changes, {}, &PlannedChange::at);
    return {};
  }

  Result<void> shard_change() {
    COTERIE_TRY(read, parse_shard_change(fmt::format("{}", fmt::join(words_, " "))));
    if (scenario.plan.shard_changes.size() == changes_max)
      return bad("at most 10000 changes of shards");
    scenario.plan.shard_changes.push_back(read);
    return {};
  }

  Result<void> finish_shards() {
    Plan& plan = scenario.plan;
    std::ranges::stable_sort(plan.shard_changes, {}, &PlannedShardChange::at);
    for (const auto& [number, client] : plan.clients) {
      if (client.across && plan.shards == 0)
        return bad(fmt::format("client {} needs a sharded cluster: add a line `shards 3`", number));
      if (client.across && has_generated_clients(plan))
        return bad(fmt::format("client {} does not go with generated commands", number));
    }
    if (plan.shards == 0 && !plan.shard_changes.empty())
      return bad("changes of shards need a sharded cluster: add a line `shards 3`");
    if (plan.shards != 0 && plan.early) return bad("`shards` does not go with `early`");
    return {};
  }

  Result<void> knob() {
    if (words_.size() != 3) return bad("expected `knob NAME NUMBER`");
    bool known = false, read = false;
    std::vector<std::string> names;
    for_each_knob(scenario.plan.knobs, [&](std::string_view name, uint64_t& value) {
      names.emplace_back(name);
      if (name != words_[1]) return;
      known = true;
      read = parse_number(words_[2], value);
    });
    if (!known) {
      return bad(fmt::format("there is no knob `{}`{}; there are: {}", words_[1],
                             did_you_mean(words_[1], names), fmt::join(names, ", ")));
    }
    if (!read) return bad(fmt::format("`{}` is no number", words_[2]));
    return {};
  }

  Result<void> setting() {
    const std::string_view name = words_[0];
    const auto setting = std::ranges::find(scenario_settings(), name, &Setting::name);
    if (setting == scenario_settings().end()) {
      std::vector<std::string> names{"client", "knob"};
      for (const Setting& one : scenario_settings()) names.emplace_back(one.name);
      return bad(fmt::format("`{}` is not understood{}", name, did_you_mean(name, names)));
    }
    if (words_.size() != 2) return bad(fmt::format("`{}` takes {}", name, setting->takes));
    const std::string_view value = words_[1];
    if (!setting->read(value, scenario)) {
      if (name == "mutant") return unknown_mutant(value);
      return bad(fmt::format("`{}` takes {}, not `{}`", name, setting->takes, value));
    }
    const auto [before, added] = given_.emplace(name, value);
    if (!added && before->second != value) {
      return bad(
          fmt::format("`{}` is `{}` already: remove one of the two lines", name, before->second));
    }
    return {};
  }

  static std::unexpected<Error> unknown_mutant(std::string_view name) {
    std::vector<std::string> names;
    for (const MutantDescription& mutant : described_mutants()) names.emplace_back(mutant.name);
    return bad(
        fmt::format("there is no planted bug `{}`{} (coterie sim --mutant list, in a build "
                    "that has them)",
                    name, did_you_mean(name, names)));
  }

  std::vector<std::string_view> words_;
  std::map<std::string, std::string, std::less<>> given_;                // settings that there were
  std::map<uint32_t, std::map<uint64_t, PlannedConversation>> planned_;  // by client
  size_t held_count_ = 0;
};

}  // namespace

Result<Scenario> read_scenario(std::string_view text) {
  if (text.size() > text_bytes_max)
    return fail(Fault::invalid, "a scenario has at most a million bytes");
  Reader reader;
  reader.scenario.plan.clients.clear();
  for (size_t number = 1; !text.empty(); ++number) {
    const size_t end = std::min(text.find('\n'), text.size());
    if (auto read = reader.line(text.substr(0, end)); !read)
      return fail(Fault::invalid, fmt::format("line {}: {}", number, read.error().message));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return reader.finish();
}

}  // namespace coterie::trial
