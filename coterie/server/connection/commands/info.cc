// INFO and ROLE. Clients decide by redis_version, role, maxmemory_policy and a few more; the truth
// about the cluster is under # Coterie. What a node says of its role is in topology.h.
//
// Names and meanings are those of Redis. A field that Coterie has no true value for is left out.
#include <algorithm>
#include <set>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/connection/clients/audit.h"
#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/connection/commands/following.h"
#include "coterie/server/connection/commands/hotkeys.h"
#include "coterie/server/connection/commands/limits.h"
#include "coterie/server/connection/commands/modules.h"
#include "coterie/server/connection/commands/node_facts.h"
#include "coterie/server/connection/commands/parameters.h"
#include "coterie/server/connection/commands/saving.h"
#include "coterie/server/connection/commands/zones.h"
#include "coterie/server/connection/pubsub/tracking.h"
#include "coterie/server/connection/services/node_share.h"
#include "coterie/server/connection/services/recorder.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/node/messages/memory_plan.h"
#include "coterie/server/node/messages/shard_health.h"
#include "coterie/server/state/blocking_counts.h"
#include "coterie/server/state/changes/view_figures.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/scripting/script_info.h"

namespace coterie::server {

namespace {

using enum state::CommandFlag;
using enum state::AclCategory;
using enum state::CommandTip;
using state::CommandDefinition;

using Facts = NodeFacts;

// The lines of a section.
struct Fields {
  explicit Fields(std::string_view title) : text(fmt::format("# {}\r\n", title)) {}

  template <class Value>
  void add(std::string_view name, const Value& value) {
    text += fmt::format("{}:{}\r\n", name, value);
  }
  void bytes(std::string_view name, uint64_t value) {
    text += fmt::format("{0}:{1}\r\n{0}_human:{2}\r\n", name, value, human_bytes(value));
  }
  void fraction(std::string_view name, double value, std::string_view unit = {}) {
    text += fmt::format("{}:{:.2f}{}\r\n", name, value, unit);
  }

  std::string text;
};

int64_t whole_seconds(std::optional<Duration> duration) {
  return duration ? duration->ms() / 1'000 : -1;
}

std::string parameter(const Facts& facts, std::string_view name) {
  return find_parameter(name)->value(facts.services.settings(), facts.services.cluster_settings());
}

std::string_view port_of(std::string_view address) {
  const size_t colon = address.rfind(':');
  return colon == std::string_view::npos ? "0" : address.substr(colon + 1);
}

std::string server_section(const Facts& facts) {
  Services& services = facts.services;
  const int64_t uptime = whole_seconds(services.now().monotonic - services.started());
  Fields out("Server");
  out.add("redis_version", services.settings().redis_version);
  out.add("redis_git_sha1", "00000000");  // as in a Redis that was not built from its repository
  out.add("redis_git_dirty", 0);
  out.add("redis_mode", facts.asked_as_sentinel ? "sentinel" : mode_name(services, *facts.asker));
  out.add("coterie_version", services.settings().version);
  if (!services.settings().build.empty()) out.add("coterie_build", services.settings().build);
  out.add("os", facts.process.system);
  out.add("arch_bits", sizeof(void*) * 8);
  out.add("process_id", facts.status.process_id);
  out.add("run_id", facts.status.replica);
  out.add("tcp_port", port_of(services.settings().listen));
  if (facts.asker->info().direct) out.add("at_cluster_port", 1);
  out.add("server_time_usec", services.now().wall.ms * 1'000);
  out.add("uptime_in_seconds", uptime);
  out.add("uptime_in_days", uptime / 86'400);
  out.add("executable", facts.process.executable);
  out.add("config_file", services.settings().config_file);
  out.add("io_threads_active", 0);
  return out.text;
}

// A client is blocked from when its command has its place in the line, not from when it was sent.
std::string clients_section(const Facts& facts) {
  Fields out("Clients");
  out.add("connected_clients", facts.services.clients().all().size());
  out.add("cluster_connections", 0);
  out.add("maxclients", facts.services.limits().clients_max);
  out.add("client_recent_max_input_buffer", facts.largest_input_bytes);
  out.add("client_recent_max_output_buffer", facts.largest_output_bytes);
  out.add("blocked_clients", facts.status.waiting + facts.paused_clients);
  out.add("pubsub_clients", facts.subscribers);
  out.add("watching_clients", facts.watching_clients);
  out.add("tracking_clients", facts.services.tracking().clients());
  const node::StateSnapshot state = facts.services.view().snapshot();
  const auto blocking = state == nullptr ? state::BlockingCounts{}
                                         : state::blocking_counts(*state, facts.services.node());
  out.add("clients_in_timeout_table", blocking.with_timeout);
  out.add("total_watched_keys", facts.services.watched_keys().size());
  out.add("total_blocking_keys", blocking.keys);
  out.add("total_blocking_keys_on_nokey", blocking.keys_of_groups);
  static constexpr std::string_view paused[] = {"none", "write", "all"};
  out.add("paused_actions", paused[static_cast<size_t>(facts.services.scheduler().pause().mode())]);
  return out.text;
}

// Scripts and functions share one interpreter.
void add_scripts(Fields& out, const state::ScriptCounts& counts) {
  out.bytes("used_memory_lua", counts.heap_bytes + counts.compiled_bytes);
  out.bytes("used_memory_vm_total", counts.heap_bytes + counts.compiled_bytes);
  out.add("used_memory_scripts_eval", counts.script_bytes);
  out.add("used_memory_functions", counts.library_bytes);
  out.bytes("used_memory_scripts", counts.script_bytes + counts.library_bytes);
  out.add("number_of_cached_scripts", counts.scripts);
  out.add("number_of_functions", counts.functions);
  out.add("number_of_libraries", counts.libraries);
}

uint64_t tiered_bytes_of_cluster(const Facts& facts) {
  const node::StateSnapshot local = facts.services.view().snapshot();
  if (local == nullptr) return 0;
  uint64_t bytes = state::tiered_bytes(local->data());
  for (size_t i = 1; facts.shards != nullptr && i < facts.shards->groups.size(); ++i)
    bytes += facts.shards->groups[i].status.tiered_bytes;
  return bytes;
}

void add_memory_limits(Fields& out, const Facts& facts) {
  if (const uint64_t limit = facts.services.settings().memory_limit_bytes; limit > 0) {
    out.bytes("memory_limit_of_node", limit);
    out.bytes("memory_ceiling_of_node", node::plan_memory(limit).ceiling);
  }
  out.bytes("memory_ceiling", facts.services.cluster_settings().memory_ceiling);
  constexpr std::string_view levels[] = {"ok", "nearly_full", "full"};
  if (facts.shards != nullptr) {
    out.add("memory_level", levels[std::min<size_t>(facts.shards->memory_level(), 2)]);
  } else if (const node::StateSnapshot state = facts.services.view().snapshot()) {
    out.add("memory_level", levels[static_cast<size_t>(state::memory_level(state->data()))]);
  }
}

void add_views(Fields& out, const state::ViewFigures& views) {
  out.add("views_open", views.open);
  out.add("views_on_node", views.copies);
  out.add("views_lost", views.lost);
  out.bytes("used_memory_views", views.pinned_bytes);
  out.bytes("view_memory_limit", views.limit_bytes);
}

// Monitors compare used_memory with maxmemory, so it is never lower than what decides about writes. In
// a sharded cluster that includes the groups on other nodes, and with tiering the ceiling.
uint64_t used_of_maxmemory(const Facts& facts) {
  const int64_t maxmemory = facts.services.cluster_settings().maxmemory;
  const node::StateSnapshot local = facts.services.view().snapshot();
  if (maxmemory == 0 || local == nullptr) return 0;
  const uint64_t counted = state::counted_bytes(local->data());
  const state::LimitUse own = state::fullest_limit(local->data());
  if (facts.shards == nullptr && !own.is_ceiling) return counted;
  const double share = facts.shards == nullptr ? own.share() : facts.shards->fullest_share();
  const double scaled = share * static_cast<double>(maxmemory);
  return std::max(counted, static_cast<uint64_t>(std::min(scaled, 0x1p62)));
}

std::string memory_section(const Facts& facts) {
  const node::MemoryUse& memory = facts.status.memory;
  const uint64_t used = memory.allocated_bytes;
  const uint64_t shown = std::max(used, used_of_maxmemory(facts));
  const uint64_t peak = std::max(memory.allocated_peak_bytes, shown);
  Fields out("Memory");
  const auto compare = [&](const std::string& name, uint64_t outer, uint64_t inner) {
    out.fraction(name + "_ratio", ratio(outer, inner));
    out.add(name + "_bytes", static_cast<int64_t>(outer - inner));
  };
  out.bytes("used_memory", shown);
  if (memory.resident_bytes > 0) out.bytes("used_memory_rss", memory.resident_bytes);
  out.bytes("used_memory_peak", peak);
  out.fraction("used_memory_peak_perc", 100 * ratio(shown, peak), "%");
  out.add("used_memory_overhead", facts.overhead_bytes());
  out.add("used_memory_startup", facts.process.startup_bytes);
  out.add("used_memory_dataset", facts.dataset_bytes());
  out.fraction("used_memory_dataset_perc", 100 * ratio(facts.dataset_bytes(), facts.grown_bytes()),
               "%");
  if (memory.machine_bytes > 0) out.bytes("total_system_memory", memory.machine_bytes);
  if (const node::StateSnapshot state = facts.services.view().snapshot())
    add_scripts(out, state::script_counts(*state));
  out.bytes("maxmemory", static_cast<uint64_t>(facts.services.cluster_settings().maxmemory));
  out.add("maxmemory_policy", parameter(facts, "maxmemory-policy"));
  add_memory_limits(out, facts);
  if (const ProcessFacts& process = facts.process; process.allocator_active_bytes > 0) {
    out.add("allocator_allocated", used);
    out.add("allocator_active", process.allocator_active_bytes);
    out.add("allocator_resident", process.allocator_resident_bytes);
    compare("allocator_frag", process.allocator_active_bytes, used);
    compare("allocator_rss", process.allocator_resident_bytes, process.allocator_active_bytes);
    compare("rss_overhead", memory.resident_bytes, process.allocator_resident_bytes);
  }
  if (memory.resident_bytes > 0) compare("mem_fragmentation", memory.resident_bytes, used);
  const node::StateSnapshot local = facts.services.view().snapshot();
  uint64_t counted =
      facts.status.data_bytes + (local == nullptr ? 0 : state::counted_table_bytes(local->data()));
  for (size_t i = 1; facts.shards != nullptr && i < facts.shards->groups.size(); ++i)
    counted += facts.shards->groups[i].status.table_bytes;
  if (local != nullptr) add_views(out, state::view_figures(local->data()));
  const uint64_t credit = facts.shards != nullptr ? facts.shards->credit_bytes()
                          : local != nullptr      ? state::credit_bytes(local->data())
                                                  : 0;
  const state::ClusterSettings& settings = facts.services.cluster_settings();
  const uint64_t tiered = tiered_bytes_of_cluster(facts);
  out.add("mem_counted_for_evict",
          excess(counted, std::max(credit, settings.maxmemory > 0 ? 0 : tiered)));
  if (settings.tiering) out.add("mem_counted_for_ceiling", excess(counted, tiered));
  out.add("memory_credit", credit);
  out.add("mem_not_counted_for_evict",
          excess(used, facts.shards != nullptr ? facts.shards->own_bytes : counted));
  out.add("mem_replication_backlog", facts.status.log_bytes);
  out.add("mem_clients_normal", facts.clients_bytes);
  if (!memory.allocator.empty()) out.add("mem_allocator", memory.allocator);
  if (!facts.process.allocator_failed_calls.empty())
    out.add("allocator_failed_calls", facts.process.allocator_failed_calls);
  constexpr std::string_view pressures[] = {"none", "high", "critical"};
  out.add("memory_pressure", pressures[static_cast<size_t>(memory.pressure)]);
  out.add("active_defrag_running", memory.defragmenting ? 1 : 0);
  out.add("active_defrag_passes", memory.defragmentation_passes);
  out.add("lazyfree_pending_objects", state::reclaim_backlog());
  return out.text;
}

// While a node has no data yet it answers LOADING: a client that waits for `loading:0` comes when
// it is served. A snapshot is both a save and a rewrite of the log.
std::string persistence_section(const Facts& facts) {
  const node::SaveStatus saves = save_status(facts.services);
  Fields out("Persistence");
  const bool imports = is_loading_import(facts.services.view().catalog());
  out.add("loading",
          facts.status.role == "starting" || facts.status.loads_snapshot || imports ? 1 : 0);
  out.add("async_loading", 0);
  out.add("rdb_changes_since_last_save", saves.changes);
  out.add("rdb_bgsave_in_progress", saves.running_for ? 1 : 0);
  out.add("rdb_last_save_time", saves.last.ms / 1'000);
  out.add("rdb_last_bgsave_status", saves.failed ? "err" : "ok");
  out.add("rdb_last_bgsave_time_sec", whole_seconds(saves.last_took));
  out.add("rdb_current_bgsave_time_sec", whole_seconds(saves.running_for));
  out.add("rdb_saves", saves.made);
  out.add("aof_enabled", 1);
  out.add("aof_rewrite_in_progress", saves.running_for ? 1 : 0);
  out.add("aof_rewrite_scheduled", 0);  // what is asked for counts as in progress
  out.add("aof_last_rewrite_time_sec", whole_seconds(saves.last_took));
  out.add("aof_current_rewrite_time_sec", whole_seconds(saves.running_for));
  out.add("aof_last_bgrewrite_status", saves.failed ? "err" : "ok");
  out.add("aof_rewrites", saves.made);
  out.add("aof_last_write_status", facts.status.disk_full ? "err" : "ok");
  out.add("damaged_files", facts.status.saves.damaged_files);
  out.add("replaced_files", facts.status.saves.replaced_files);
  out.add("scrub_rounds", facts.status.saves.scrub_passes);
  out.add("aof_current_size", facts.status.log_bytes);
  const node::BackupStatus& backups = facts.status.backups;
  if (backups.last) {
    out.add("backup_last_time", backups.last->ms / 1'000);
    out.add("backup_last_verified_time", backups.last_verified.value_or(WallTime{}).ms / 1'000);
  }
  if (const auto& standby = facts.status.standby) {
    out.add("standby_of", readable(standby->primary));
    out.add("standby_lag_ms", standby->until ? standby->lag_ms(facts.services.now().wall) : -1);
    out.add("standby_consistent", standby->is_consistent ? 1 : 0);
    out.add("standby_fenced", standby->is_fenced ? 1 : 0);
  }
  if (facts.status.copied_until)
    out.add("standby_copied_until", facts.status.copied_until->ms / 1'000);
  for (const node::JobStatus& job : facts.status.jobs) {
    out.add(fmt::format("{}_job_node", job.name), job.node.value);
    out.add(fmt::format("{}_job_problem", job.name), job.problem);
  }
  if (const node::ErasureStatus& erasure = facts.status.erasure; erasure.asked.ms > 0) {
    out.add("erase_in_progress", erasure.unfinished.empty() ? 0 : 1);
    out.add("erase_last_time", erasure.done.ms / 1'000);
    out.add("erase_overdue", erasure.is_overdue ? 1 : 0);
    out.add("erase_unfinished_nodes", fmt::format("{}", fmt::join(erasure.unfinished, " ")));
    out.add("erase_waits_for", erasure.waits_for);
  }
  if (const auto& encryption = facts.status.encryption) {
    out.add("encryption_enabled", encryption->key_id != 0 ? 1 : 0);
    out.add("encryption_key_id",
            encryption->key_id != 0 ? fmt::format("{:016x}", encryption->key_id) : "none");
    out.add("encryption_plaintext_files", encryption->plaintext_files);
    out.add("encryption_old_key_files", encryption->old_key_files);
    out.add("encryption_up_to_date", encryption->up_to_date ? 1 : 0);
  }
  return out.text;
}

std::string stats_section(const Facts& facts) {
  Services& services = facts.services;
  const Counters& counters = services.counters();
  const auto& keys = services.activity().counters;
  const node::RemovedKeys removed =
      services.share().is_shown_to(facts.asker->info())
          ? services.share().removed_keys()
          : node::RemovedKeys{keys.expired, keys.expired_fields, keys.evicted};
  Fields out("Stats");
  out.add("total_connections_received",
          counters.connections_accepted + counters.connections_rejected);
  out.add("total_commands_processed", counters.commands);
  out.add("instantaneous_ops_per_sec",
          fmt::format("{:.0f}", services.traffic().per_second().commands));
  out.add("total_net_input_bytes", counters.input_bytes);
  out.add("total_net_output_bytes", services.traffic().output_bytes());
  out.fraction("instantaneous_input_kbps", services.traffic().per_second().input_bytes / 1'024);
  out.fraction("instantaneous_output_kbps", services.traffic().per_second().output_bytes / 1'024);
  out.add("rejected_connections", counters.connections_rejected);
  out.add("expired_subkeys", removed.expired_fields);
  out.add("expired_keys", removed.expired);
  out.add("evicted_keys", removed.evicted);
  out.add("evicted_clients", counters.clients_evicted);
  out.add("tracking_total_keys", facts.services.tracking().keys());
  out.add("tracking_total_items", facts.services.tracking().items());
  out.add("tracking_total_prefixes", facts.services.tracking().prefixes());
  out.add("keyspace_hits", keys.hits);
  out.add("keyspace_misses", keys.misses);
  out.add("pubsub_channels", services.subscriptions().channels());
  out.add("pubsub_patterns", services.subscriptions().patterns());
  out.add("pubsubshard_channels", services.subscriptions().of(Subscription::shard_channel).size());
  out.add("latest_fork_usec", 0);  // snapshots need no fork
  out.add("total_forks", 0);
  out.add("migrate_cached_sockets", 0);  // there is no MIGRATE
  out.add("total_error_replies", counters.error_replies);
  out.add("acl_access_denied_auth", counters.passwords_refused);
  out.add("acl_access_denied_cmd", counters.commands_denied);
  out.add("acl_access_denied_key", counters.keys_denied);
  out.add("acl_access_denied_channel", counters.channels_denied);
  out.add("client_query_buffer_limit_disconnections", counters.input_limit_closed);
  out.add("client_output_buffer_limit_disconnections", counters.output_limit_closed);
  out.add("protocol_errors", counters.protocol_errors);
  out.add("messages_delivered", counters.messages_delivered);
  out.add("times_overloaded", counters.turns_overloaded);
  out.add("incomplete_requests_bytes", services.clients().input().total_bytes());
  out.add("times_input_full", services.clients().input().times_full());
  if (const Audit* audit = services.settings().audit) {
    out.add("audit_records_written", audit->records_written());
    out.add("audit_records_lost", audit->records_lost());
  }
  return out.text;
}

std::string cpu_section(const Facts& facts) {
  const auto lines = [](std::string_view whose, const ProcessorTime& time) {
    return fmt::format("used_cpu_sys{0}:{1:.6f}\r\nused_cpu_user{0}:{2:.6f}\r\n", whose,
                       time.system.seconds(), time.user.seconds());
  };
  return "# CPU\r\n" + lines("", facts.process.all_threads) +
         lines("_children", facts.process.children) +
         lines("_main_thread", facts.process.main_thread);
}

std::string modules_section(const Facts& /*facts*/) {
  Fields out("Modules");
  for (const std::string_view name : module_names)
    out.add("module", fmt::format("name={},ver={},api=1,filters=0,usedby=[],using=[],options=[]",
                                  name, module_version));
  return out.text;
}

std::string search_section(const Facts& facts) {
  Fields out("Search");
  if (const node::Catalog* local = facts.services.view().catalog())
    out.add("search_number_of_indexes", local->data().keyspace.indexes().size());
  return out.text;
}

std::string commandstats_section(const Facts& facts) {
  Fields out("Commandstats");
  for (const auto& [name, counts] : facts.services.measurements().commands.commands()) {
    const auto ns = static_cast<uint64_t>(counts.spent.ns);
    out.text += fmt::format(
        "cmdstat_{}:calls={},usec={},usec_per_call={:.2f},rejected_calls={},failed_calls={}\r\n",
        name, counts.calls, ns / 1'000, ratio(ns, counts.calls) / 1'000, counts.rejected,
        counts.failed);
  }
  return out.text;
}

std::string errorstats_section(const Facts& facts) {
  Fields out("Errorstats");
  for (const auto& [code, count] : facts.services.measurements().commands.errors())
    out.text += fmt::format("errorstat_{}:count={}\r\n", code, count);
  return out.text;
}

std::string latencystats_section(const Facts& facts) {
  Fields out("Latencystats");
  if (!facts.services.settings().latency_histograms) return out.text;
  for (const auto& [name, counts] : facts.services.measurements().commands.commands()) {
    if (counts.latencies.count() == 0) continue;
    std::string values;
    for (const double percent : facts.services.settings().latency_percentiles) {
      values += fmt::format("{}p{}={:.3f}", values.empty() ? "" : ",", percent,
                            counts.latencies.percentile(percent).seconds() * 1e6);
    }
    out.add(fmt::format("latency_percentiles_usec_{}", name), values);
  }
  return out.text;
}

std::string replication_section(const Facts& facts) {
  return "# Replication\r\n" +
         replication_info(facts.services, *facts.asker, shown_followers(facts.services));
}

std::string cluster_section(const Facts& facts) {
  return fmt::format("# Cluster\r\ncluster_enabled:{:d}\r\n",
                     mode_name(facts.services, *facts.asker) == "cluster");
}

std::string keyspace_section(const Facts& facts) {
  std::string text = "# Keyspace\r\n";
  const NodeShare& share = facts.services.share();
  const auto databases =
      share.is_shown_to(facts.asker->info()) ? share.databases() : facts.status.databases;
  for (size_t db = 0; db < databases.size(); ++db) {
    const node::NodeStatus::Database& one = databases[db];
    if (one.keys == 0) continue;
    text += fmt::format("db{}:keys={},expires={},avg_ttl=0\r\n", db, one.keys, one.expiring);
  }
  return text;
}

std::string coterie_section(const Facts& facts) {
  const node::NodeStatus& status = facts.status;
  std::string text = fmt::format(
      "# "
      "Coterie\r\nnode:{}\r\ncluster:{}\r\nreplica:{}\r\nraft_role:{}\r\nleader:{}\r\nterm:{}"
      "\r\ncommit:{}\r\n"
      "applied:{}\r\nfirst:{}\r\nlast:{}\r\nsnapshot:{}\r\nkeys:{}\r\nlog_bytes:{}\r\nrecent_sync_"
      "ms:{:.3f}\r\n"
      "disk_full:{}\r\nready:{}\r\nnot_ready_reason:{}\r\nmembers:{}\r\n",
      status.node, status.cluster, status.replica, status.role, status.leader, status.term,
      status.commit, status.applied, status.first, status.last, status.snapshot, status.keys,
      status.log_bytes, status.recent_sync_ms, status.disk_full ? 1 : 0, status.ready ? 1 : 0,
      status.not_ready_reason, status.members.size());
  text += fmt::format("fingerprint:{:016x}\r\nagreed_at:{}\r\ndivergence:{}\r\n",
                      status.fingerprint, status.agreed_at, status.divergence);
  const node::FeatureLevelStatus& level = status.feature_level;
  text += fmt::format("feature_level:{}\r\nfeature_level_known:{}\r\nfeature_level_held_at:{}\r\n",
                      level.in_force, level.known, level.held_at);
  const node::EventualStatus& eventual = status.eventual;
  text += fmt::format(
      "eventual_commands:{}\r\neventual_bytes:{}\r\neventual_oldest_ms:{}\r\n"
      "eventual_accepted:{}\r\neventual_failed:{}\r\neventual_waits_for:{}\r\n",
      eventual.commands, eventual.bytes, eventual.oldest ? eventual.oldest->ms : 0,
      eventual.accepted, eventual.failed, eventual.waits_for);
  for (const node::MemberStatus& member : status.members) {
    text += fmt::format("member{}:peer={},resp={},http={},voter={},connected={},match={}\r\n",
                        member.node, member.peer_address, member.resp_address, member.http_address,
                        member.voter ? 1 : 0, member.connected ? 1 : 0, member.match);
  }
  for (const node::MemberStatus& member : status.members) {
    if (member.node == status.node && member.cluster_port != 0)
      text += fmt::format("cluster_port:{}\r\n", member.cluster_port);
  }
  text += zone_info(status);
  return text;
}

// Empty unless the cluster is sharded.
std::string sharding_section(const Facts& facts) {
  if (facts.shards == nullptr) return {};
  return Fields("Sharding").text + node::shard_health_info(*facts.shards);
}

// Empty without TLS.
std::string tls_section(const Facts& facts) {
  const auto& lines = facts.services.settings().tls_info;
  const std::string text = lines ? lines() : std::string();
  return text.empty() ? text : Fields("TLS").text + text;
}

// Empty without tiering.
std::string tiering_section(const Facts& facts) {
  const node::TieringStatus& tiering = facts.status.tiering;
  if (!tiering.is_in_use()) return {};
  Fields out("Tiering");
  out.add("tiering_on", tiering.on ? 1 : 0);
  out.add("tiering_in_force", tiering.in_force ? 1 : 0);
  for (const node::TieringFigure& figure : node::tiering_figures)
    out.add(fmt::format("tiering_{}", figure.name), tiering.*figure.field);
  return out.text;
}

struct Section {
  std::string_view name;
  std::string (*text)(const Facts&);
  bool by_default = true;
};

constexpr Section sections[] = {
    {"server", server_section},
    {"clients", clients_section},
    {"memory", memory_section},
    {"persistence", persistence_section},
    {"stats", stats_section},
    {"replication", replication_section},
    {"cpu", cpu_section},
    {"hotkeys", hotkeys_section, false},
    {"modules", modules_section},
    {"search", search_section, false},
    {"commandstats", commandstats_section, false},
    {"errorstats", errorstats_section},
    {"latencystats", latencystats_section, false},
    {"tls", tls_section},
    {"cluster", cluster_section},
    {"keyspace", keyspace_section},
    {"coterie", coterie_section},
    {"sharding", sharding_section},
    {"tiering", tiering_section},
    {"limits", limits_section, false},
};

Outcome run_info(LocalCall& call) {
  const auto named = [&](std::string_view name) {
    return std::ranges::any_of(call.words.subspan(1),
                               [&](auto word) { return same_word(word, name); });
  };
  const bool all = named("all") || named("everything");
  const bool defaults = call.words.size() == 1 || named("default");
  Facts facts(call.services);
  facts.asker = &call.client;
  facts.asked_as_sentinel = personality_for(call.services, call.client) == Personality::sentinel &&
                            call.client.info().use == ClientInfo::Use::sentinel;
  std::string text;
  for (const Section& section : sections) {
    if (!all && !(defaults && section.by_default) && !named(section.name)) continue;
    const std::string lines = section.text(facts);
    if (!text.empty() && !lines.empty()) text += "\r\n";
    text += lines;
  }
  return call.text(text);
}

Outcome run_role(LocalCall& call) {
  reply_role(call.services, call.client, shown_followers(call.services), call.reply);
  return Outcome::done;
}

constexpr CommandDefinition info_definitions[] = {
    {.number = 1103,
     .name = "info",
     .arity = -1,
     .flags = flag_loading | flag_stale | flag_also_of_sentinel,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .categories = acl_dangerous,
     .tips = tip_nondeterministic_output | tip_request_all_shards | tip_response_special,
     .at_cluster_port = state::AtClusterPort::own_share,
     .summary = "About this node, the cluster and its keys.",
     .arguments = "[section [section ...]]",
     .local = &runs<run_info, local_observes>},
    {.number = 1104,
     .name = "role",
     .arity = 1,
     .flags = flag_fast | flag_noscript | flag_loading | flag_stale | flag_also_of_sentinel,
     .kind = state::CommandClass::cluster,
     .family = state::Family::server,
     .categories = acl_admin | acl_dangerous,
     .audit = state::Audit::never,
     .summary = "The role as Redis clients expect it: by default master on every node.",
     .local = &runs<run_role>},
};

}  // namespace

std::span<const CommandDefinition> info_commands() { return info_definitions; }

}  // namespace coterie::server
