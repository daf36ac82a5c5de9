// coterie shard: lists and changes the groups of a running cluster. The cluster does the work by itself, and
// this command only watches, so it can be interrupted and run again.
#include "coterie/server/connection/commands/shard.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <map>
#include <thread>

#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/in_context.h"
#include "cli/operate/cluster_flags.h"
#include "cli/operate/diagnosis.h"
#include "cli/operate/progress.h"
#include "cli/operate/shard_link.h"
#include "cli/operate/shard_prefixes.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/server/state/keyspace/prefix_rules.h"

namespace coterie::cli {

namespace {

constexpr const char* shard_command = "coterie shard";
constexpr auto shard_poll_interval = std::chrono::milliseconds(100);
constexpr auto shard_silence_max = std::chrono::seconds(60);
constexpr size_t shown_ranges_bytes_max = 40;

constexpr const char* shard_actions = R"(Actions:
  list                   the groups, with their slots, nodes, sizes and loads; the prefix rules; the work that is left
  add [COUNT]            add groups, and give them their share of the slots; the first add shards the cluster
  remove GROUP           give its slots to the other groups, and drop it
  rebalance              spread data, load, replicas and leaders evenly, as after adding nodes
  move FIRST-LAST GROUP  move these slots to that group
  set [GROUP]            change the rules of a group; without one, only --rate and --replace-after
  pin TAG GROUP          keep the keys with this hash tag or prefix in that group
  unpin TAG              let them move again
  prefix add PREFIX      keep the keys with this prefix in one slot, as if it were their hash tag
  prefix drop PREFIX     spread them again
The work goes on if this command is interrupted. Run it again to go on watching.
Exit code 1: the cluster has refused, and nothing was changed; or a later change has replaced this one.
75: the work is not done yet.)";

struct ShardOrder {
  std::string action;
  std::vector<std::string> operands{"", ""};
  std::string copies, zones, rate, replace_after, timeout;
  std::string prefixes = "propose";
  bool pinned_only = false, all_keys = false, total = false, dry_run = false, no_wait = false;
  bool accept_loss = false;
  // What follows from those.
  std::vector<std::string> options;
  std::optional<Duration> patience;
};

Result<node::ShardChange> parsed_shard_words(const std::vector<std::string>& words) {
  const std::vector<std::string_view> views(words.begin(), words.end());
  return server::parse_shard_change(views);
}

std::vector<std::string> shard_words(const ShardOrder& order, std::vector<std::string> operands) {
  operands.insert(operands.begin(), order.action);
  operands.insert(operands.end(), order.options.begin(), order.options.end());
  return operands;
}

Result<void> take_shard_options(ShardOrder& order) {
  const auto wrong = [](std::string why) { return fail(Fault::invalid, std::move(why)); };
  const auto add = [&](std::string name, std::string value) {
    if (!value.empty())
      order.options.insert(order.options.end(), {std::move(name), std::move(value)});
  };
  const bool sets_group = order.action == "set" && !order.operands.empty();
  add("COPIES", order.copies);
  add("ZONES", order.zones);
  add("PINNEDONLY", order.pinned_only ? "YES" : order.all_keys ? "NO" : "");
  if (!order.options.empty() && order.action != "add" && !sets_group)
    return wrong("--copies, --zones, --pinned-only and --all-keys are for add, and for set GROUP");
  if (order.pinned_only && order.all_keys)
    return wrong("give --pinned-only or --all-keys, not both");
  if (order.total && order.action != "add") return wrong("--total is only for add");
  if (order.accept_loss && order.action != "remove")
    return wrong("--accept-loss is only for remove");
  if (order.accept_loss) order.options.emplace_back("ACCEPTLOSS");
  add("RATE", order.rate);
  if (!order.replace_after.empty()) {
    if (order.action != "set" || sets_group)
      return wrong(
          "--replace-after holds for all groups: write coterie shard set --replace-after TIME");
    const std::string text = order.replace_after == "0" ? "0s" : order.replace_after;
    COTERIE_TRY(time, in_context("--replace-after", read_duration(text)));
    add("REPLACEAFTER", std::to_string((time.ms() + 999) / 1'000));
  }
  if (order.dry_run) order.options.emplace_back("DRYRUN");
  if (order.timeout.empty()) return {};
  COTERIE_TRY(patience, in_context("--timeout", read_duration(order.timeout)));
  order.patience = patience;
  return {};
}

// A shell variable that is not set must not drop a rule or a limit without a word.
Result<void> check_no_rule_is_empty(const Flags& flags) {
  for (const char* flag : {"--copies", "--zones", "--rate", "--replace-after"}) {
    if (flags.given(flag) && flags.value(flag).empty())
      return fail(Fault::invalid, fmt::format("{} is empty: give a value, or leave it out", flag));
  }
  return {};
}

Result<void> check_shard_order(ShardOrder& order, const Flags& flags) {
  static const std::map<std::string, std::vector<std::string_view>> forms{
      {"list", {}},
      {"add", {"[COUNT]"}},
      {"remove", {"GROUP"}},
      {"rebalance", {}},
      {"move", {"FIRST-LAST", "GROUP"}},
      {"set", {"[GROUP]"}},
      {"pin", {"TAG", "GROUP"}},
      {"unpin", {"TAG"}},
      {"prefix", {"add|drop", "PREFIX"}}};
  const auto form = forms.find(order.action);
  if (form == forms.end()) {
    return fail(
        Fault::invalid,
        fmt::format(
            "'{}' is not one of list, add, remove, rebalance, move, set, pin, unpin and prefix",
            readable(order.action)));
  }
  if (flags.given("FIRST") && order.operands[0].empty())
    return fail(Fault::invalid,
                fmt::format("the word after {} is empty: give a value", order.action));
  std::erase(order.operands, "");
  const bool is_optional = !form->second.empty() && form->second[0].starts_with('[');
  const bool fits = order.operands.empty()
                        ? is_optional || form->second.empty()
                        : order.operands.size() == form->second.size() &&
                              (!is_optional || read_whole_number(order.operands[0]));
  if (!fits) {
    return fail(Fault::invalid, fmt::format("write: coterie shard {} {}", order.action,
                                            fmt::join(form->second, " ")));
  }
  COTERIE_CHECK(check_no_rule_is_empty(flags));
  COTERIE_CHECK(take_shard_options(order));
  if (flags.given("--prefixes") && order.action != "add")
    return fail(Fault::invalid, "--prefixes is only for add");
  if (order.action == "list")
    return order.options.empty() ? Result<void>() : fail(Fault::invalid, "list changes nothing");
  if (order.action == "set" && order.operands.empty() && order.options.empty())
    return fail(Fault::invalid,
                "nothing to set: name a group and its rules, --rate or --replace-after");
  COTERIE_CHECK(parsed_shard_words(shard_words(order, order.operands)));
  return {};
}

std::string prefix_lines(const ShardList& list) {
  std::string text;
  for (const ListedPrefix& rule : list.prefixes) {
    if (rule.state == "waiting")
      text += fmt::format("The prefix '{}' will have slot {}.\n", rule.prefix, rule.slot);
    if (rule.state == "active")
      text += fmt::format("The prefix '{}' has slot {}, in group {}.\n", rule.prefix, rule.slot,
                          rule.group);
  }
  return text;
}

std::string load_lines(const ShardList& list) {
  constexpr size_t shown_slots_max = 5;
  std::string text;
  for (const ListedGroup& group : list.groups) {
    if (group.load == 0) continue;
    text += fmt::format("Group {} has a load of {} a second", group.id, group.load);
    for (size_t i = 0; i < std::min(group.busy_slots.size(), shown_slots_max); ++i) {
      const auto [slot, load] = group.busy_slots[i];
      text +=
          fmt::format("{} {} ({}%)", i == 0 ? ". Busy slots:" : ",", slot, load * 100 / group.load);
    }
    text += ".\n";
  }
  return text;
}

std::string shard_table(const ShardList& list) {
  if (!list.sharded)
    return "The cluster is not sharded: `coterie shard add` shards it.\n" + prefix_lines(list);
  std::vector<std::vector<std::string>> rows{
      {"group", "slots", "keys", "data", "leader", "nodes", "copies", "zones", "ranges"}};
  for (const ListedGroup& group : list.groups) {
    std::string ranges = group.slots;
    if (ranges.size() > shown_ranges_bytes_max)
      ranges = ranges.substr(0, ranges.rfind(',', shown_ranges_bytes_max)) + ",...";
    rows.push_back(
        {std::to_string(group.id), std::to_string(group.slot_count), std::to_string(group.keys),
         size_in_words(group.bytes), group.leader == 0 ? "" : std::to_string(group.leader),
         fmt::format("{}{}", fmt::join(group.members, ","),
                     group.witness != 0 ? fmt::format(" (witness {})", group.witness) : ""),
         std::to_string(group.copies),
         group.zones.empty() ? "any" : fmt::format("{}", fmt::join(group.zones, ",")),
         (ranges.empty() ? "-" : ranges) + (group.pinned_only ? " (pinned only)" : "")});
  }
  std::vector<size_t> widths(rows[0].size());
  for (const auto& row : rows) {
    for (size_t i = 0; i + 1 < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size() + 2);
  }
  std::string text;
  for (const auto& row : rows) {
    for (size_t i = 0; i < row.size(); ++i)
      text += fmt::format("{:<{}}", row[i].empty() ? "-" : row[i], widths[i]);
    text += '\n';
  }
  text += load_lines(list) + prefix_lines(list);
  for (const auto& [tag, group] : list.pins)
    text += fmt::format("{{{}}} is pinned to group {}.\n", tag, group);
  if (list.rate != 0)
    text +=
        fmt::format("Each group sends slots at {} a second at most.\n", size_in_words(list.rate));
  for (const std::string& line : list.pending) text += fmt::format("Under way: {}.\n", line);
  for (const std::string& line : list.problems) text += fmt::format("Problem: {}.\n", line);
  return text;
}

// A node lists what it knows, which is old if it lags or is cut off. A change, even a dry run, is
// planned from the newest map.
Result<ShardList> newest_shard_list(const ShardLink& link) {
  const Result<ShardPlan> plan = link.change({"set", "RATE", "0", "DRYRUN"});
  const bool is_unsharded = !plan && plan.error().fault == Fault::invalid;
  if (!plan && !is_unsharded) return std::unexpected(plan.error());
  const uint64_t version = plan ? plan->version : 0;
  COTERIE_TRY(list, link.list(version));
  if (list.version >= version) return list;
  return fail(Fault::timed_out, "no node that answers knows the newest shard map: try again");
}

// The map records only the total of an add. But each new group gets its share of the slots, so the
// size of the plan shows if that add was for fewer groups.
bool is_add_under_way(const ShardOrder& order, uint64_t count, const ShardList& list) {
  const uint64_t present = list.count(order.pinned_only);
  const auto earlier = parsed_shard_words(shard_words(order, {"total", std::to_string(present)}));
  if (!earlier || earlier->words != list.cause || count > present) return false;
  const uint64_t share = (state::slots - list.pins.size()) / present;
  return order.pinned_only || list.slots_planned + share / 2 >= count * share;
}

// ADD is sent as a total, so that it adds nothing if it is repeated after a lost reply.
Result<std::vector<std::string>> repeatable_shard_words(const ShardLink& link,
                                                        const ShardOrder& order, bool quiet) {
  if (order.action != "add") return shard_words(order, order.operands);
  COTERIE_TRY(wanted, parsed_shard_words(shard_words(order, order.operands)));
  uint64_t total = wanted.count;
  if (!order.total) {
    COTERIE_TRY(list, newest_shard_list(link));
    const bool is_repeated = is_add_under_way(order, wanted.count, list);
    if (is_repeated && !quiet)
      fmt::print("an earlier add is still under way, so no further group is added\n");
    total = list.count(order.pinned_only) + (is_repeated ? 0 : wanted.count);
  }
  return shard_words(order, {"total", std::to_string(total)});
}

bool has_even_slots(const ShardList& list, uint64_t pins) {
  uint64_t least = state::slots, most = 0;
  for (const ListedGroup& group : list.groups) {
    if (group.pinned_only) continue;
    least = std::min(least, group.slot_count);
    most = std::max(most, group.slot_count);
  }
  return most <= least + 1 + pins;
}

bool has_planned_slots(const ShardList& list, const ShardPlan& plan, uint64_t pins) {
  return has_even_slots(list, pins) ||
         std::ranges::all_of(list.groups, [&](const ListedGroup& group) {
           return std::ranges::count(plan.planned, std::pair(group.id, group.slot_count)) > 0;
         });
}

// A later change replaces the plan, so a map that is settled may not be the one that was asked for.
bool is_as_asked(const node::ShardChange& change, const ShardPlan& plan, const ShardList& before,
                 const ShardList& after) {
  using enum node::ShardChange::Kind;
  const auto group = std::ranges::find(after.groups, change.group.value, &ListedGroup::id);
  const bool has_group = group != after.groups.end();
  const auto pinned = std::ranges::find_if(
      after.pins, [&](const auto& one) { return one.first == readable(change.tag); });
  switch (change.kind) {
    case add:
      return after.count(change.pinned_only.value_or(false)) >= change.count;
    case rebalance:
      return has_planned_slots(after, plan, before.pins.size() + after.pins.size());
    case move:
      return has_group && group->has_slots(change.slots.first, change.slots.last);
    case set:
      return !change.group || (has_group && (!change.copies || *change.copies == group->copies) &&
                               (!change.zones || *change.zones == group->zones) &&
                               (!change.pinned_only || *change.pinned_only == group->pinned_only));
    case pin:
      return pinned != after.pins.end() && pinned->second == change.group.value;
    case unpin:
      return pinned == after.pins.end();
    case add_prefix:
    case drop_prefix:
      // Without a map there is no version to wait for, so the list may be older than the change.
      return !after.sharded ||
             std::ranges::count(after.prefixes, readable(change.tag, 4 * state::prefix_bytes_max),
                                &ListedPrefix::prefix) == (change.kind == add_prefix ? 1 : 0);
    default:
      return true;  // a removal cannot be cancelled
  }
}

Result<ShardList> await_settled_shards(const ShardLink& link, const ShardOrder& order,
                                       uint64_t version) {
  using Clock = std::chrono::steady_clock;
  const Clock::time_point began = Clock::now();
  Progress progress{shard_command};
  for (Clock::time_point answered = began;; std::this_thread::sleep_for(shard_poll_interval)) {
    Result<ShardList> list = link.list(version);
    if (list && list->settled && list->version >= version) return list;
    if (list) answered = Clock::now();
    const std::string where = list ? list->waits_for() : list.error().message;
    if (Clock::now() - answered >= shard_silence_max ||
        (order.patience && Clock::now() - began >= std::chrono::nanoseconds(order.patience->ns)))
      return fail(Fault::timed_out, where + ". The work goes on: `coterie shard list` shows it");
    progress.show(where);
  }
}

Result<void> carry_out_shard_order(const ShardLink& link, const ShardOrder& order,
                                   const ShardList& before, bool json) {
  COTERIE_TRY(words, repeatable_shard_words(link, order, json));
  COTERIE_TRY(change, parsed_shard_words(words));
  std::optional<OfferedPrefixes> offered;
  if (order.action == "add") {
    COTERIE_TRY(result, offer_prefix_rules(link, {order.prefixes, order.dry_run, json}, words));
    offered = std::move(result);
  }
  COTERIE_TRY(plan, link.change(words));
  if (change.accepts_loss && plan.changed) {
    plan.steps.insert(plan.steps.begin(),
                      fmt::format("drop group {} and all its keys", change.group.value));
  }
  if (order.action == "prefix" && plan.changed) {
    plan.steps.push_back(prefix_step(change.tag, change.kind == node::ShardChange::Kind::add_prefix,
                                     before.sharded));
  }
  const bool waits = !order.dry_run && !order.no_wait;
  if (!json) {
    for (const std::string& step : plan.steps)
      fmt::print("{}{}\n", order.dry_run ? "would " : "", step);
    if (plan.steps.empty())
      fmt::print("{}\n", plan.changed ? "nothing has to move" : "the cluster is already as asked");
    for (const std::string& reason : plan.reasons) fmt::print("  {}\n", reason);
    std::fflush(stdout);
  }
  if (waits) {
    COTERIE_TRY(after, await_settled_shards(link, order, plan.version));
    if (!is_as_asked(change, plan, before, after)) {
      return fail(Fault::refused,
                  "a later change has replaced this one: `coterie shard list` shows the result");
    }
    if (!json && !plan.steps.empty()) fmt::print("done\n");
  }
  if (json) fmt::print("{}\n", offered ? offered->added_to(plan.json) : plan.json);
  return {};
}

}  // namespace

int manage_shards(Arguments arguments) {
  ShardOrder order;
  Flags flags(shard_command,
              "Spreads the keys of a cluster over several groups of nodes, while it serves.");
  flags.argument("ACTION", order.action,
                 "list, add, remove, rebalance, move, set, pin, unpin or prefix", true);
  flags.argument("FIRST", order.operands[0], "see the actions below", false);
  flags.argument("SECOND", order.operands[1], "likewise", false);
  ClusterFlags cluster(flags, ClusterFlags::Use::administration);
  flags.text("--copies", "N", order.copies,
             "add, set: how many nodes hold the group [as for the other groups, or 3]");
  flags.text("--zones", "A,B", order.zones,
             "add, set: the zones that may hold the group; '*': any");
  flags.on("--pinned-only", order.pinned_only,
           "add, set: the group holds only the tags pinned to it");
  flags.on("--all-keys", order.all_keys, "set: the group takes its share of all slots again");
  flags.on("--total", order.total,
           "add: only as many as are missing from COUNT; for deployment tools");
  flags.choice("--prefixes", {"propose", "add", "ignore"}, order.prefixes,
               "add: what to do about the prefix rules for keys that are used together");
  flags.on("--accept-loss", order.accept_loss,
           "remove: the group has no copy left; its keys are lost, and its slots begin empty");
  flags.text("--rate", "BYTES", order.rate,
             "from now on each group sends data at this rate a second at most, such as 20mb; 0: "
             "no limit");
  flags.text("--replace-after", "TIME", order.replace_after,
             "set: a node that is down for so long loses its replicas to others; 0: never [5m]");
  flags.on("--dry-run", order.dry_run, "show the plan, and change nothing");
  flags.on("--no-wait", order.no_wait, "return as soon as the work has begun");
  flags.text("--timeout", "TIME", order.timeout,
             "how long to wait for the work [until it is done]");
  flags.epilogue(shard_actions);
  if (const auto code = flags.parse(arguments)) return *code;
  const bool json = cluster.json();
  if (const Result<void> valid = check_shard_order(order, flags); !valid)
    return report_failure(shard_command, valid.error(), json, exit_usage);
  if (order.no_wait) flags.warn_unused({"--timeout"}, "with --no-wait");
  cluster.set_harmful(order.action != "list" && !order.dry_run);
  const Result<std::vector<client::RedisUrl>> urls = cluster.urls();
  const Result<client::Client> client =
      urls ? cluster.client(*urls) : std::unexpected(urls.error());
  if (!client)
    return report_failure(shard_command, client.error(), json, exit_code_for_login(client.error()));
  const ShardLink link(*client);
  const Result<ShardList> before = link.list();
  if (!before) return report_failure(shard_command, before.error(), json, exit_unavailable);
  if (order.action == "list") {
    fmt::print("{}", json ? before->json + "\n" : shard_table(*before));
    return exit_done;
  }
  if (const Result<void> one = check_one_cluster(*urls); !one)
    return report_failure(shard_command, one.error(), json);
  const Result<void> done = carry_out_shard_order(link, order, *before, json);
  if (done) return exit_done;
  const bool refused = done.error().fault == Fault::invalid || done.error().fault == Fault::refused;
  return report_failure(shard_command, done.error(), json, refused ? exit_no : exit_try_later);
}

}  // namespace coterie::cli
