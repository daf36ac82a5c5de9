// MEMORY: what this node's memory is used for. MEMORY USAGE is in server/state/commands/memory.h.
#include "coterie/server/state/commands/memory.h"

#include <string>

#include <fmt/format.h>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/node_facts.h"
#include "coterie/server/connection/services/node_share.h"
#include "coterie/server/connection/services/services.h"

namespace coterie::server {

namespace {

using enum state::CommandTip;
using state::CommandDefinition;

Outcome run_memory_stats(LocalCall& call) {
  const NodeFacts facts(call.services);
  const node::NodeStatus& status = facts.status;
  const node::MemoryUse& memory = status.memory;
  uint64_t keys = status.keys;
  if (const NodeShare& share = call.services.share(); share.is_shown_to(call.client.info())) {
    keys = 0;
    for (const node::NodeStatus::Database& one : share.databases()) keys += one.keys;
  }
  const std::pair<std::string_view, uint64_t> counts[] = {
      {"peak.allocated", memory.allocated_peak_bytes},
      {"total.allocated", memory.allocated_bytes},
      {"startup.allocated", facts.process.startup_bytes},
      {"replication.backlog", status.log_bytes},
      {"clients.normal", facts.clients_bytes},
      {"overhead.total", facts.overhead_bytes()},
      {"keys.count", keys},
      {"keys.bytes-per-key", status.keys == 0 ? 0 : facts.grown_bytes() / status.keys},
      {"dataset.bytes", facts.dataset_bytes()},
      {"allocator.allocated", memory.allocated_bytes},
      {"allocator.active", facts.process.allocator_active_bytes},
      {"allocator.resident", facts.process.allocator_resident_bytes},
      {"fragmentation.bytes", excess(memory.resident_bytes, memory.allocated_bytes)},
  };
  const std::pair<std::string_view, double> ratios[] = {
      {"dataset.percentage", 100 * ratio(facts.dataset_bytes(), facts.grown_bytes())},
      {"peak.percentage", 100 * ratio(memory.allocated_bytes, memory.allocated_peak_bytes)},
      {"allocator-fragmentation.ratio",
       ratio(facts.process.allocator_active_bytes, memory.allocated_bytes)},
      {"fragmentation", ratio(memory.resident_bytes, memory.allocated_bytes)},
  };
  call.reply.map(std::size(counts) + std::size(ratios));
  for (const auto& [name, value] : counts) reply_field(call.reply, name, value);
  for (const auto& [name, value] : ratios) {
    call.reply.bulk(name);
    call.reply.real(value);
  }
  return Outcome::done;
}

Outcome run_memory_doctor(LocalCall& call) {
  const NodeFacts facts(call.services);
  const node::MemoryUse& memory = facts.status.memory;
  const uint64_t notable = std::max<uint64_t>(memory.allocated_bytes / 3, 128u << 20);
  std::string advice;
  if (excess(memory.resident_bytes, memory.allocated_bytes) > notable)
    advice += "Much more is resident than allocated: MEMORY PURGE returns unused pages.\n";
  if (facts.clients_bytes > notable)
    advice += "Clients hold much: tot-mem in CLIENT LIST shows which.\n";
  if (facts.status.log_bytes > notable)
    advice += "The log is long: see in INFO persistence whether snapshots fail.\n";
  return call.text(fmt::format(
      "{} allocated, {} resident. Keys and values take about {}, the log {}, clients {}.\n{}",
      human_bytes(memory.allocated_bytes), human_bytes(memory.resident_bytes),
      human_bytes(facts.dataset_bytes()), human_bytes(facts.status.log_bytes),
      human_bytes(facts.clients_bytes), advice.empty() ? "Nothing stands out.\n" : advice));
}

Outcome run_memory_malloc_stats(LocalCall& call) {
  const std::string report = call.services.process().allocator_report();
  return call.text(report.empty() ? "Stats not supported for the current allocator" : report);
}

Outcome run_memory_purge(LocalCall& call) {
  call.services.process().return_unused_memory();
  return call.ok();
}

constexpr CommandDefinition memory_subcommands[] = {
    {.name = "memory|doctor",
     .arity = 2,
     .tips = tip_nondeterministic_output | tip_request_all_shards | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "A short report, with advice.",
     .local = &runs<run_memory_doctor, local_observes>},
    {.name = "memory|malloc-stats",
     .arity = 2,
     .tips = tip_nondeterministic_output | tip_request_all_shards | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "The allocator's own report.",
     .local = &runs<run_memory_malloc_stats, local_observes>},
    {.name = "memory|purge",
     .arity = 2,
     .tips = tip_request_all_shards | tip_response_all_succeeded,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "Return unused pages to the system.",
     .local = &runs<run_memory_purge, local_observes>},
    {.name = "memory|stats",
     .arity = 2,
     .tips = tip_nondeterministic_output | tip_request_all_shards | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "What the memory of this node is used for.",
     .local = &runs<run_memory_stats, local_observes>},
    state::memory_usage_definition,
    state::help_of("memory|help"),
};

constexpr CommandDefinition memory_definitions[] = {
    {.number = 1108,
     .name = "memory",
     .arity = -2,
     .family = state::Family::server,
     .summary = "The memory that a key takes, or this node.",
     .arguments = "USAGE key | STATS | DOCTOR | MALLOC-STATS | PURGE",
     .subcommands = memory_subcommands},
};

}  // namespace

std::span<const CommandDefinition> memory_commands() { return memory_definitions; }

}  // namespace coterie::server
