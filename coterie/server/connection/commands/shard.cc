// See shard.h.
#include "coterie/server/connection/commands/shard.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/commands/shard_list.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/data/drains.h"
#include "coterie/server/state/data/setting_syntax.h"
#include "coterie/server/state/keyspace/prefix_rules.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using ShardAction = node::ShardChange::Kind;

struct ShardForm {
  std::string_view name;
  ShardAction action;
  size_t operands;  // that it must have
};
constexpr ShardForm shard_forms[] = {
    {"add", ShardAction::add, 0},     {"remove", ShardAction::remove, 1},
    {"move", ShardAction::move, 2},   {"rebalance", ShardAction::rebalance, 0},
    {"set", ShardAction::set, 1},     {"pin", ShardAction::pin, 2},
    {"unpin", ShardAction::unpin, 1}, {"prefix", ShardAction::add_prefix, 2}};

constexpr std::string_view not_in_cluster = "LOADING not executed: this node is in no cluster yet";
constexpr int64_t move_rate_min = 1'024;
constexpr int64_t replace_after_seconds_max = 365 * 86'400;

Result<uint64_t> shard_number(std::string_view what, std::string_view text, uint64_t least,
                              uint64_t most) {
  const int64_t number = state::parse_integer(text).value_or(-1);
  const auto value = static_cast<uint64_t>(number);
  if (number >= 0 && value >= least && value <= most) return value;
  return fail(Fault::invalid, fmt::format("{} is a number from {} to {}, not '{}'", what, least,
                                          most, readable(text, 40)));
}

Result<state::SlotRange> parse_slot_range(std::string_view text) {
  const size_t dash = text.find('-', 1);
  COTERIE_TRY(first, shard_number("a slot", text.substr(0, dash), 0, state::slots - 1));
  COTERIE_TRY(last, shard_number("the last slot", text.substr(dash == text.npos ? 0 : dash + 1),
                                 first, state::slots - 1));
  return state::SlotRange{static_cast<uint16_t>(first), static_cast<uint16_t>(last)};
}

Result<std::string> parse_hash_tag(std::string_view text) {
  if (text.starts_with('{') && text.ends_with('}')) text = text.substr(1, text.size() - 2);
  if (!text.empty() && text.size() <= node::pinned_tag_bytes_max && text.find('}') == text.npos)
    return std::string(text);
  return fail(
      Fault::invalid,
      fmt::format("a hash tag is what stands between the braces of a key, as billing does in "
                  "{{billing}}:17. It has 1 to {} bytes, and no closing brace",
                  node::pinned_tag_bytes_max));
}

Result<std::vector<std::string>> parse_zone_rule(std::string_view text) {
  std::vector<std::string> zones;
  for (size_t at = 0; text != "*" && at <= text.size();) {
    const std::string_view zone = text.substr(at, text.find(',', at) - at);
    COTERIE_CHECK(state::check_zone_name(zone));
    if (std::ranges::count(zones, zone) == 0) zones.emplace_back(zone);
    if (zones.size() > node::group_zones_max)
      return fail(Fault::invalid,
                  fmt::format("a group has {} zones at most", node::group_zones_max));
    at += zone.size() + 1;
  }
  std::ranges::sort(zones);
  return zones;
}

Result<size_t> parse_prefix_rule(Words words, node::ShardChange& change) {
  if (!same_word(words[0], "add") && !same_word(words[0], "drop"))
    return fail(Fault::invalid,
                fmt::format("prefix takes add or drop, not '{}'", readable(words[0], 40)));
  if (!state::is_valid_prefix(words[1]))
    return fail(Fault::invalid,
                fmt::format("a prefix has 1 to {} bytes, and no braces", state::prefix_bytes_max));
  if (words[1].ends_with('*'))
    return fail(Fault::invalid, "a prefix is not a pattern: leave out the *");
  if (words.size() > 2 && (words.size() > 3 || !same_word(words[2], "dryrun")))
    return fail(Fault::invalid, "a prefix rule takes no option but a dry run");
  if (same_word(words[0], "drop")) change.kind = ShardAction::drop_prefix;
  change.tag = words[1];
  return size_t{2};
}

// Returns how many of the words it has taken. REQUIRES: there are as many as the form needs
Result<size_t> parse_shard_operands(Words words, node::ShardChange& change) {
  const auto take_group = [&](size_t at) -> Result<size_t> {
    COTERIE_TRY(id, shard_number("a group", words[at], 1, UINT32_MAX));
    change.group = GroupId(id);
    return at + 1;
  };
  if (change.kind == ShardAction::rebalance || words.empty()) return size_t{0};
  if (change.kind == ShardAction::remove) return take_group(0);
  if (change.kind == ShardAction::add_prefix) return parse_prefix_rule(words, change);
  if (change.kind == ShardAction::move) {
    COTERIE_TRY(slots, parse_slot_range(words[0]));
    change.slots = slots;
    return take_group(1);
  }
  if (change.kind == ShardAction::pin || change.kind == ShardAction::unpin) {
    COTERIE_TRY(tag, parse_hash_tag(words[0]));
    change.tag = std::move(tag);
    return change.kind == ShardAction::pin ? take_group(1) : size_t{1};
  }
  change.in_total =
      change.kind == ShardAction::add && words.size() > 1 && same_word(words[0], "total");
  if (!change.in_total && !state::parse_integer(words[0])) return size_t{0};
  if (change.kind == ShardAction::set) return take_group(0);
  const size_t at = change.in_total ? 1 : 0;
  COTERIE_TRY(count, shard_number("the count of groups", words[at], 1, node::groups_max));
  change.count = count;
  return at + 1;
}

Result<void> parse_shard_option(std::string_view name, std::string_view value,
                                node::ShardChange& change) {
  const bool has_rules =
      change.kind == ShardAction::add || (change.kind == ShardAction::set && change.group);
  if (same_word(name, "rate")) {
    const Result<int64_t> rate = state::syntax::bytes().parse(value);
    if (!rate || (*rate != 0 && *rate < move_rate_min))
      return fail(Fault::invalid, "the rate is in bytes a second, from 1kb on, or 0 for no limit");
    change.move_bytes_per_second = static_cast<uint64_t>(*rate);
  } else if (same_word(name, "replaceafter") && !change.group) {
    COTERIE_TRY(time, shard_number("the time in seconds", value, 0, replace_after_seconds_max));
    change.replace_after_seconds = static_cast<uint32_t>(time);
  } else if (same_word(name, "copies") && has_rules) {
    COTERIE_TRY(copies, shard_number("the count of copies", value, 1, node::copies_max));
    change.copies = static_cast<uint8_t>(copies);
  } else if (same_word(name, "zones") && has_rules) {
    COTERIE_TRY(zones, parse_zone_rule(value));
    change.zones = std::move(zones);
  } else if (same_word(name, "pinnedonly") && has_rules &&
             (same_word(value, "yes") || same_word(value, "no"))) {
    change.pinned_only = same_word(value, "yes");
  } else {
    return fail(Fault::invalid, fmt::format("syntax error at '{}'", readable(name, 40)));
  }
  return {};
}

}  // namespace

Result<node::ShardChange> parse_shard_change(Words words) {
  const auto form = std::ranges::find_if(shard_forms, [&](const ShardForm& one) {
    return !words.empty() && same_word(words[0], one.name);
  });
  if (form == std::end(shard_forms))
    return fail(
        Fault::invalid,
        "COTERIE SHARD takes LIST, ADD, REMOVE, REBALANCE, MOVE, SET, PIN, UNPIN or PREFIX");
  if (words.size() <= form->operands)
    return fail(Fault::invalid, "wrong number of arguments for 'coterie|shard' command");
  node::ShardChange change{.kind = form->action};
  COTERIE_TRY(operands, parse_shard_operands(words.subspan(1), change));
  for (size_t at = operands + 1; at < words.size(); ++at) {
    if (same_word(words[at], "dryrun")) {
      change.dry_run = true;
      continue;
    }
    if (same_word(words[at], "acceptloss") && change.kind == ShardAction::remove) {
      change.accepts_loss = true;
      continue;
    }
    if (++at == words.size())
      return fail(Fault::invalid, fmt::format("syntax error at '{}'", readable(words.back(), 40)));
    COTERIE_CHECK(parse_shard_option(words[at - 1], words[at], change));
  }
  if (change.kind == ShardAction::set && !change.copies && !change.zones && !change.pinned_only &&
      !change.move_bytes_per_second && !change.replace_after_seconds)
    return fail(Fault::invalid, "nothing to set: name a rule of a group, a rate or a time");
  change.words = form->name;
  for (const std::string_view word : words.subspan(1, operands))
    change.words += " " + readable(word);
  if (change.copies) change.words += fmt::format(" copies {}", *change.copies);
  if (change.zones) change.words += fmt::format(" zones {}", fmt::join(*change.zones, ","));
  if (change.pinned_only.value_or(false)) change.words += " pinnedonly";
  return change;
}

Outcome run_coterie_shard(LocalCall& call) {
  node::Shards* shards = call.services.administration().shards();
  const bool lists = same_word(call.words[2], "list");
  if (lists && call.words.size() != 3) return call.refuse(syntax_error);
  const auto change = parse_shard_change(call.words.subspan(2));
  if (!lists && !change) return call.refuse("ERR " + change.error().message);
  if (shards == nullptr) return call.refuse("ERR this server cannot be sharded");
  if (call.client.pipeline().waiting()) return Outcome::held;
  if (call.services.view().catalog() == nullptr) return call.refuse(not_in_cluster);
  if (lists) {
    return call.bulk(shards_json(*shards, call.services.view().status(),
                                 call.services.view().snapshot()->data()));
  }
  const node::Ticket ticket = shards->change(*change);
  if (ticket == 0) return call.refuse(not_in_cluster);
  call.client.pipeline().answer_later(ticket);
  call.client.pipeline().hold_what_follows();
  return Outcome::done;
}

Outcome run_coterie_prefixes(LocalCall& call) {
  Services& services = call.services;
  std::vector<PrefixCounts> counts{services.prefix_finder().counts(services.now().monotonic)};
  if (call.is_asked_by_node()) return call.bulk(to_wire(counts[0]).view());
  if (services.view().catalog() == nullptr) return call.refuse(not_in_cluster);
  const auto answers = services.other_nodes().inquire(call.client, {"coterie", "prefixes"});
  if (!answers) return Outcome::held;
  for (const std::string& answer : *answers) {
    if (auto other = from_wire<PrefixCounts>(Payload::copy_of(answer)))
      counts.push_back(*std::move(other));
  }
  const std::vector<std::string> rules = state::wanted_prefixes(services.view().snapshot()->data());
  std::vector<std::string> listed;
  for (const ProposedPrefix& one : propose_prefixes(counts, rules)) {
    listed.push_back(fmt::format(R"({{"prefix":{},"transactions":{},"share":{:.3f}}})",
                                 json_quoted(one.prefix), one.transactions, one.share));
  }
  call.reply.bulk(fmt::format("[{}]", fmt::join(listed, ",")));
  return Outcome::done;
}

}  // namespace coterie::server
