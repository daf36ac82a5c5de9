// See hotkeys.h. The node of the client puts the same words to the other nodes, and then does its own part.
#include "coterie/server/connection/commands/hotkeys.h"

#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/node_facts.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/connection/topology/topology.h"
#include "coterie/server/node/messages/shards.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::CommandTip;
using state::CommandDefinition;

Result<uint64_t> hot_key_number(std::string_view text, int64_t least, int64_t most,
                                std::string error) {
  const int64_t number = state::parse_integer(text).value_or(-1);
  if (number < least || number > most) return fail(Fault::invalid, std::move(error));
  return static_cast<uint64_t>(number);
}

// These two take a count and so many words, and return the count.
Result<size_t> parse_hot_key_metrics(Words words, HotKeyOptions& options) {
  COTERIE_TRY(count, hot_key_number(words[0], 1, 2, "METRICS count must be > 0 and <= 2"));
  if (count >= words.size())
    return fail(Fault::invalid, "METRICS count does not match number of metric types provided");
  for (const std::string_view word : words.subspan(1, count)) {
    if (same_word(word, "cpu") && std::exchange(options.cpu, true))
      return fail(Fault::invalid, "METRICS CPU defined more than once!");
    if (same_word(word, "net") && std::exchange(options.net, true))
      return fail(Fault::invalid, "METRICS NET defined more than once!");
  }
  if (options.cpu || options.net) return count;
  return fail(Fault::invalid, "METRICS no valid metrics passed. Supported: CPU|NET");
}

Result<size_t> parse_hot_key_slots(Words words, HotKeyOptions& options) {
  if (!options.slots.empty()) return fail(Fault::invalid, "SLOTS parameter already specified");
  COTERIE_TRY(count,
              hot_key_number(words[0], 1, state::slots, "SLOTS count must be between 1 and 16384"));
  if (count >= words.size()) return fail(Fault::invalid, "not enough slot numbers provided");
  state::SlotSet chosen;
  for (const std::string_view word : words.subspan(1, count)) {
    COTERIE_TRY(slot, hot_key_number(word, 0, state::slots - 1, "Invalid or out of range slot"));
    if (chosen[slot]) return fail(Fault::invalid, "duplicate slot number");
    chosen[slot] = true;
  }
  options.slots = state::ranges_of(chosen);
  return count;
}

bool tracks_hot_keys(Services& services) {
  HotKeySession* session = services.recorder().hot_keys.get();
  return session != nullptr && session->is_active(services.now().monotonic);
}

// None: they are being asked. EXEC cannot wait for them.
std::optional<std::vector<std::string>> ask_about_hot_keys(LocalCall& call) {
  if (call.is_asked_by_node() || call.in_transaction || call.client.info().direct ||
      call.services.nodes() == 1)
    return std::vector<std::string>();
  return call.services.other_nodes().inquire(call.client, {call.words.begin(), call.words.end()});
}

// Another node's START replaces a session whose STOP has not arrived.
Outcome run_hotkeys_start(LocalCall& call) {
  Services& services = call.services;
  if (tracks_hot_keys(services) && !call.is_asked_by_node())
    return call.refuse("ERR hotkey tracking session already in progress");
  const node::Shards* shards = services.administration().shards();
  const bool has_slots = call.is_asked_by_node() ||
                         (shards != nullptr && shards->map() != nullptr) ||
                         personality_for(services, call.client) == Personality::cluster;
  Result<HotKeyOptions> options = parse_hot_key_options(call.words.subspan(2), has_slots);
  if (!options) return call.refuse("ERR " + options.error().message);
  if (!ask_about_hot_keys(call)) return Outcome::held;
  services.recorder().hot_keys =
      std::make_unique<HotKeySession>(*std::move(options), services.process(), services.now());
  return call.ok();
}

Outcome run_hotkeys_stop(LocalCall& call) {
  if (!ask_about_hot_keys(call)) return Outcome::held;
  if (!tracks_hot_keys(call.services)) return call.null();
  call.services.recorder().hot_keys->stop(call.services.now().monotonic);
  return call.ok();
}

Outcome run_hotkeys_reset(LocalCall& call) {
  if (tracks_hot_keys(call.services))
    return call.refuse("ERR hotkey tracking session in progress, stop tracking first");
  if (!ask_about_hot_keys(call)) return Outcome::held;
  call.services.recorder().hot_keys.reset();
  return call.ok();
}

std::vector<std::pair<std::string_view, uint64_t>> hot_key_totals(const HotKeySession& session,
                                                                  const HotKeyFigures& figures,
                                                                  Instant now) {
  const HotKeyOptions& options = session.options;
  const bool selects = !options.slots.empty(), samples = selects && options.sample > 1;
  const HotKeyFigures::Metric &cpu = figures.cpu_ns, &net = figures.net_bytes;
  std::vector<std::pair<std::string_view, uint64_t>> totals;
  if (samples) totals.emplace_back("sampled-commands-selected-slots-us", cpu.sampled / 1'000);
  if (selects) totals.emplace_back("all-commands-selected-slots-us", cpu.selected / 1'000);
  totals.emplace_back("all-commands-all-slots-us", cpu.all / 1'000);
  if (samples) totals.emplace_back("net-bytes-sampled-commands-selected-slots", net.sampled);
  if (selects) totals.emplace_back("net-bytes-all-commands-selected-slots", net.selected);
  totals.emplace_back("net-bytes-all-commands-all-slots", net.all);
  totals.emplace_back("collection-start-time-unix-ms", session.began.wall.ms);
  totals.emplace_back("collection-duration-ms", session.elapsed(now).ms());
  if (options.cpu) totals.emplace_back("total-cpu-time-user-ms", figures.processor.user.ms());
  if (options.cpu) totals.emplace_back("total-cpu-time-sys-ms", figures.processor.system.ms());
  if (options.net) totals.emplace_back("total-net-bytes", net.sampled);
  return totals;
}

void reply_hot_keys(HotKeySession& session, const HotKeyFigures& figures, Instant now,
                    ReplyBuilder& reply) {
  const HotKeyOptions& options = session.options;
  const auto list = [&](std::string_view name, std::span<const WeighedKey> keys, uint64_t unit) {
    keys = keys.first(std::min<size_t>(keys.size(), options.count));
    reply.bulk(name);
    reply.array(keys.size() * 2);
    for (const WeighedKey& one : keys) reply_field(reply, one.key, one.weight / unit);
  };
  const auto totals = hot_key_totals(session, figures, now);
  reply.array(1);
  reply.map(3 + totals.size() + (options.cpu ? 1 : 0) + (options.net ? 1 : 0));
  reply_field(reply, "tracking-active", session.is_active(now) ? 1 : 0);
  reply_field(reply, "sample-ratio", options.sample);
  const auto ranges =
      options.slots.empty() ? state::SlotRanges{{0, state::slots - 1}} : options.slots;
  reply.bulk("selected-slots");
  reply.array(ranges.size());
  for (const auto& [first, last] : ranges) {
    reply.array(first == last ? 1 : 2);
    reply.integer(first);
    if (first != last) reply.integer(last);
  }
  for (const auto& [name, value] : totals) reply_field(reply, name, value);
  if (options.cpu) list("by-cpu-time-us", figures.cpu_ns.keys, 1'000);
  if (options.net) list("by-net-bytes", figures.net_bytes.keys, 1);
}

Outcome run_hotkeys_get(LocalCall& call) {
  const auto answers = ask_about_hot_keys(call);
  if (!answers) return Outcome::held;
  HotKeySession* session = call.services.recorder().hot_keys.get();
  if (session == nullptr) return call.null();
  HotKeyFigures figures = session->figures();
  if (call.is_asked_by_node()) return call.bulk(to_wire(figures).view());
  for (const std::string& answer : *answers) {
    if (const auto other = from_wire<HotKeyFigures>(Payload::copy_of(answer))) figures.add(*other);
  }
  reply_hot_keys(*session, figures, call.services.now().monotonic, call.reply);
  return Outcome::done;
}

template <LocalCommand::Run function>
constexpr LocalCommand asks_all_nodes =
    LocalCommand(function, local_observes).merged_by(merge_rules::inquiries);

constexpr CommandDefinition hotkeys_subcommands[] = {
    {.name = "hotkeys|start",
     .arity = -2,
     .flags = flag_admin | flag_noscript,
     .tips = tip_request_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Begin to track the keys that take the most processor time or traffic.",
     .arguments =
         "METRICS <count> [CPU] [NET] [COUNT <keys>] [DURATION <seconds>] [SAMPLE <ratio>] "
         "[SLOTS <count> <slot> ...]",
     .local = &asks_all_nodes<run_hotkeys_start>},
    {.name = "hotkeys|stop",
     .arity = 2,
     .flags = flag_admin | flag_noscript,
     .tips = tip_request_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Stop tracking, and keep the results.",
     .local = &asks_all_nodes<run_hotkeys_stop>},
    {.name = "hotkeys|get",
     .arity = 2,
     .flags = flag_admin | flag_noscript,
     .tips = tip_nondeterministic_output | tip_request_special | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "The results so far.",
     .local = &asks_all_nodes<run_hotkeys_get>},
    {.name = "hotkeys|reset",
     .arity = 2,
     .flags = flag_admin | flag_noscript,
     .tips = tip_request_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Drop the results.",
     .local = &asks_all_nodes<run_hotkeys_reset>},
    state::help_of("hotkeys|help"),
};

constexpr CommandDefinition hotkeys_definitions[] = {
    {.number = 1866,
     .name = "hotkeys",
     .arity = -2,
     .family = state::Family::server,
     .summary = "Finds the keys that take the most processor time or traffic.",
     .arguments = "START METRICS count [CPU] [NET] ... | GET | STOP | RESET",
     .subcommands = hotkeys_subcommands},
};

}  // namespace

Result<HotKeyOptions> parse_hot_key_options(Words words, bool has_slots) {
  if (words.size() < 2 || !same_word(words[0], "metrics"))
    return fail(Fault::invalid, "METRICS parameter is required");
  HotKeyOptions options;
  COTERIE_TRY(metrics, parse_hot_key_metrics(words.subspan(1), options));
  for (size_t at = 2 + metrics; at < words.size(); at += 2) {
    if (at + 1 == words.size()) return fail(Fault::invalid, "syntax error");
    const std::string_view name = words[at], value = words[at + 1];
    if (same_word(name, "count")) {
      COTERIE_TRY(count, hot_key_number(value, 1, 64, "COUNT must be between 1 and 64"));
      options.count = count;
    } else if (same_word(name, "duration")) {
      COTERIE_TRY(time,
                  hot_key_number(value, 1, 1'000'000, "DURATION must be between 1 and 1000000"));
      options.duration = seconds(static_cast<int64_t>(time));
    } else if (same_word(name, "sample")) {
      COTERIE_TRY(ratio, hot_key_number(value, 1, INT32_MAX, "SAMPLE ratio must be positive"));
      options.sample = ratio;
    } else if (same_word(name, "slots")) {
      if (!has_slots)
        return fail(Fault::invalid, "SLOTS parameter cannot be used in non-cluster mode");
      COTERIE_TRY(slots, parse_hot_key_slots(words.subspan(at + 1), options));
      at += slots;
    } else {
      return fail(Fault::invalid, "syntax error");
    }
  }
  return options;
}

std::string hotkeys_section(const NodeFacts& facts) {
  const HotKeySession* session = facts.services.recorder().hot_keys.get();
  if (session == nullptr) return "# Hotkeys\r\n";
  return fmt::format("# Hotkeys\r\nhotkeys-tracking-active:{:d}\r\nhotkeys-cmd-cpu-time:{}\r\n",
                     tracks_hot_keys(facts.services), session->overhead.ms());
}

std::span<const CommandDefinition> hotkeys_commands() { return hotkeys_definitions; }

}  // namespace coterie::server
