// SLOWLOG, LATENCY and MONITOR: they show what the Recorder (recorder.h) sees.
#include <algorithm>
#include <map>
#include <string>

#include <fmt/format.h>

#include "coterie/server/connection/clients/errors.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/all_commands.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::CommandTip;
using state::CommandDefinition;

Outcome run_monitor(LocalCall& call) {
  if (call.client.pipeline().waiting()) return Outcome::held;  // no line may overtake a reply
  call.services.recorder().set_monitor(call.client.info(), true);
  return call.ok();
}

Outcome run_slowlog_get(LocalCall& call) {
  if (call.words.size() > 3) return call.refuse(subcommand_syntax_error(call.words));
  const auto wanted = call.words.size() == 3 ? state::parse_integer(call.words[2]) : 10;
  if (!wanted || *wanted < -1)
    return call.refuse("ERR count should be greater than or equal to -1");
  const auto& log = call.services.recorder().slow_log;
  const size_t count =
      *wanted < 0 ? log.size() : std::min(log.size(), static_cast<size_t>(*wanted));
  call.reply.array(count);
  for (size_t i = 0; i < count; ++i) {
    const SlowCommand& slow = log[i];
    call.reply.array(6);
    call.reply.integer(static_cast<int64_t>(slow.id));
    call.reply.integer(slow.at.ms / 1'000);
    call.reply.integer(slow.spent.ns / 1'000);
    call.reply.array(slow.words.size());
    for (const std::string& word : slow.words) call.reply.bulk(word);
    call.reply.bulk(slow.remote);
    call.reply.bulk(slow.client_name);
  }
  return Outcome::done;
}

Outcome run_slowlog_len(LocalCall& call) {
  return call.integer(std::ssize(call.services.recorder().slow_log));
}

Outcome run_slowlog_reset(LocalCall& call) {
  call.services.recorder().slow_log.clear();
  return call.ok();
}

Outcome run_latency_latest(LocalCall& call) {
  const auto& events = call.services.recorder().spikes;
  call.reply.array(events.size());
  for (const auto& [event, spikes] : events) {
    call.reply.array(4);
    call.reply.bulk(event);
    call.reply.integer(spikes.samples.back().second);
    call.reply.integer(spikes.samples.back().ms);
    call.reply.integer(spikes.highest_ms);
  }
  return Outcome::done;
}

const LatencySpikes* named_event(const LocalCall& call) {
  const auto& events = call.services.recorder().spikes;
  const auto found = events.find(call.words[2]);
  return found == events.end() ? nullptr : &found->second;
}

Outcome run_latency_history(LocalCall& call) {
  const LatencySpikes* spikes = named_event(call);
  call.reply.array(spikes == nullptr ? 0 : spikes->samples.size());
  if (spikes == nullptr) return Outcome::done;
  for (const LatencySpikes::Sample& sample : spikes->samples) {
    call.reply.array(2);
    call.reply.integer(sample.second);
    call.reply.integer(sample.ms);
  }
  return Outcome::done;
}

Outcome run_latency_reset(LocalCall& call) {
  auto& events = call.services.recorder().spikes;
  const int64_t before = std::ssize(events);
  if (call.words.size() == 2) events.clear();
  for (const std::string_view event : call.words.subspan(2)) events.erase(event);
  return call.integer(before - std::ssize(events));
}

std::string summary_of(std::string_view event, const LatencySpikes& spikes) {
  const auto [low, high] = std::ranges::minmax(spikes.samples, {}, &LatencySpikes::Sample::ms);
  return fmt::format("{} - high {} ms, low {} ms (all time high {} ms)\n", event, high.ms, low.ms,
                     spikes.highest_ms);
}

Outcome run_latency_graph(LocalCall& call) {
  constexpr int64_t columns = 50;
  const LatencySpikes* spikes = named_event(call);
  if (spikes == nullptr)
    return call.refuse(
        fmt::format("ERR No samples available for event '{}'", call.words[2].substr(0, 128)));
  std::string text = summary_of(call.words[2], *spikes);
  for (const LatencySpikes::Sample& sample : spikes->samples) {
    const int64_t length = std::max<int64_t>(sample.ms * columns / spikes->highest_ms, 1);
    text += fmt::format("{:>7} s ago {:>6} ms {}\n",
                        call.services.now().wall.ms / 1'000 - sample.second, sample.ms,
                        std::string(static_cast<size_t>(length), '#'));
  }
  return call.text(text);
}

Outcome run_latency_doctor(LocalCall& call) {
  const Recorder& recorder = call.services.recorder();
  std::string text;
  if (call.services.settings().spike_ms == 0) {
    text = "Spikes are not recorded: CONFIG SET latency-monitor-threshold <milliseconds>.\n";
  } else if (recorder.spikes.empty()) {
    text = fmt::format("No command has taken {} ms or more.\n", call.services.settings().spike_ms);
  }
  for (const auto& [event, spikes] : recorder.spikes) {
    text += summary_of(event, spikes);
    text += event == "command"
                ? "  SLOWLOG GET names them, on the node whose client sent them.\n"
                : "  These do little work: see whether the machine swaps or lacks processors.\n";
  }
  text +=
      fmt::format("A write also waits for the disks of a majority. Syncs here take {:.1f} ms.\n",
                  call.services.view().status().recent_sync_ms);
  return call.text(text);
}

// Bounds that double from about a microsecond on, each with the calls that took less. Those that
// add no call are left out.
void reply_histogram(ReplyBuilder& reply, const LatencyHistogram& histogram) {
  std::map<int64_t, uint64_t> steps;
  uint64_t seen = 0;
  for (Duration bound = nanoseconds(1'024); seen < histogram.count(); bound = bound * 2) {
    const uint64_t below = histogram.count_below(bound);
    if (below > seen) steps[bound.ns / 1'000] = seen = below;
  }
  reply.map(2);
  reply_field(reply, "calls", histogram.count());
  reply.bulk("histogram_usec");
  reply.map(steps.size());
  for (const auto& [bound, calls] : steps) {
    reply.integer(bound);
    reply.integer(static_cast<int64_t>(calls));
  }
}

Outcome run_latency_histogram(LocalCall& call) {
  std::set<std::string_view> named;
  for (const std::string_view word : call.words.subspan(2)) {
    if (const CommandDefinition* command = find_by_whole_name(word)) named.insert(command->name);
  }
  std::map<std::string_view, const LatencyHistogram*> histograms;
  for (const auto& [name, counts] : call.services.measurements().commands.commands()) {
    const bool wanted = call.words.size() == 2 || named.contains(name) ||
                        named.contains(name.substr(0, name.find('|')));
    if (wanted && counts.latencies.count() > 0) histograms[name] = &counts.latencies;
  }
  call.reply.map(histograms.size());
  for (const auto& [name, histogram] : histograms) {
    call.reply.bulk(name);
    reply_histogram(call.reply, *histogram);
  }
  return Outcome::done;
}

constexpr uint32_t slowlog_flags = flag_admin | flag_loading | flag_stale;
constexpr uint32_t latency_flags = slowlog_flags | flag_noscript;

constexpr CommandDefinition slowlog_subcommands[] = {
    {.name = "slowlog|get",
     .arity = -2,
     .flags = slowlog_flags,
     .tips = tip_nondeterministic_output | tip_request_all_nodes,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "The newest entries: 10 of them, or with -1 all. Each has an id, its time, the\n"
                "microseconds it took, the command, and the client's address and name.",
     .arguments = "[<count>]",
     .local = &runs<run_slowlog_get, local_observes>},
    {.name = "slowlog|len",
     .arity = 2,
     .flags = slowlog_flags,
     .tips = tip_nondeterministic_output | tip_request_all_nodes | tip_response_agg_sum,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "The number of entries.",
     .local = &runs<run_slowlog_len, local_observes>},
    {.name = "slowlog|reset",
     .arity = 2,
     .flags = slowlog_flags,
     .tips = tip_request_all_nodes | tip_response_all_succeeded,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Drop all entries.",
     .local = &runs<run_slowlog_reset, local_observes>},
    state::help_of("slowlog|help"),
};

constexpr CommandDefinition latency_subcommands[] = {
    {.name = "latency|doctor",
     .arity = 2,
     .flags = latency_flags,
     .tips = tip_nondeterministic_output | tip_request_all_nodes | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "A report on the spikes, with advice.",
     .local = &runs<run_latency_doctor, local_observes>},
    {.name = "latency|graph",
     .arity = 3,
     .flags = latency_flags,
     .tips = tip_nondeterministic_output | tip_request_all_nodes | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "The spikes of an event as a bar chart.",
     .arguments = "<event>",
     .local = &runs<run_latency_graph, local_observes>},
    {.name = "latency|histogram",
     .arity = -2,
     .flags = latency_flags,
     .tips = tip_nondeterministic_output | tip_request_all_nodes | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "The cumulative distribution of the times that commands took.",
     .arguments = "[<command> ...]",
     .local = &runs<run_latency_histogram, local_observes>},
    {.name = "latency|history",
     .arity = 3,
     .flags = latency_flags,
     .tips = tip_nondeterministic_output | tip_request_all_nodes | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "Time and milliseconds of the spikes of an event.",
     .arguments = "<event>",
     .local = &runs<run_latency_history, local_observes>},
    {.name = "latency|latest",
     .arity = 2,
     .flags = latency_flags,
     .tips = tip_nondeterministic_output | tip_request_all_nodes | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .audit = state::Audit::never,
     .summary = "The last and the highest spike of each event.",
     .local = &runs<run_latency_latest, local_observes>},
    {.name = "latency|reset",
     .arity = -2,
     .flags = latency_flags,
     .tips = tip_request_all_nodes | tip_response_agg_sum,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Drop the spikes of these events, or of all.",
     .arguments = "[<event> ...]",
     .local = &runs<run_latency_reset, local_observes>},
    state::help_of("latency|help"),
};

constexpr CommandDefinition latency_definitions[] = {
    {.number = 1110,
     .name = "slowlog",
     .arity = -2,
     .family = state::Family::server,
     .summary = "The commands of this node's clients that took long.",
     .arguments = "GET [count] | LEN | RESET",
     .subcommands = slowlog_subcommands},
    {.number = 1111,
     .name = "latency",
     .arity = -2,
     .family = state::Family::server,
     .summary = "Histograms and spikes of the times that commands take on this node.",
     .arguments = "HISTOGRAM [command ...] | LATEST | HISTORY event | DOCTOR | ...",
     .subcommands = latency_subcommands},
    {.number = 1112,
     .name = "monitor",
     .arity = 1,
     .flags = latency_flags | flag_refused_in_multi,
     .family = state::Family::server,
     .summary = "Streams the commands of this node's clients, and the writes of all nodes.",
     .local = &runs<run_monitor>},
};

}  // namespace

std::span<const CommandDefinition> latency_commands() { return latency_definitions; }

}  // namespace coterie::server
