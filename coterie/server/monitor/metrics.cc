// See metrics.h. Names follow "Metric and label naming" in the manual of Prometheus.
#include "coterie/server/monitor/metrics.h"

#include <algorithm>
#include <limits>
#include <map>
#include <utility>
#include <vector>

#include <prometheus/text_serializer.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/data/jobs.h"

namespace coterie::monitor {

namespace {

using Labels = std::vector<prometheus::ClientMetric::Label>;
using prometheus::MetricType;

// Each call adds a series to the metric of that name, which is given without the common prefix.
class Families {
 public:
  template <class Number>
  void gauge(std::string_view name, std::string_view help, Number value, Labels labels = {}) {
    add(name, help, MetricType::Gauge, std::move(labels)).gauge.value = static_cast<double>(value);
  }
  template <class Number>
  void counter(std::string_view name, std::string_view help, Number value, Labels labels = {}) {
    add(name, help, MetricType::Counter, std::move(labels)).counter.value =
        static_cast<double>(value);
  }
  void histogram(std::string_view name, std::string_view help, const DurationHistogram& times,
                 Labels labels = {}) {
    auto& out = add(name, help, MetricType::Histogram, std::move(labels)).histogram;
    out.sample_sum = times.sum_ns / 1e9;
    out.bucket.reserve(times.counts.size());
    for (size_t i = 0; i < times.counts.size(); ++i) {
      out.sample_count += times.counts[i];
      out.bucket.push_back({out.sample_count, i < DurationHistogram::bounds.size()
                                                  ? DurationHistogram::bounds[i].seconds()
                                                  : std::numeric_limits<double>::infinity()});
    }
  }

  std::string text() const { return prometheus::TextSerializer().Serialize(families_); }

 private:
  prometheus::ClientMetric& add(std::string_view name, std::string_view help, MetricType type,
                                Labels labels) {
    const auto [place, is_new] = places_.try_emplace(std::string(name), families_.size());
    if (is_new) families_.push_back({"coterie_" + std::string(name), std::string(help), type, {}});
    prometheus::ClientMetric& series = families_[place->second].metric.emplace_back();
    series.label = std::move(labels);
    return series;
  }

  std::map<std::string, size_t> places_;
  std::vector<prometheus::MetricFamily> families_;
};

int64_t timestamp_of(WallTime time) { return time.ms / 1'000; }

void add_node(Families& out, const MetricSources& sources) {
  const Reading& reading = sources.reading;
  const node::NodeStatus& status = reading.status;
  out.gauge("node_info", "Always 1; the labels describe this node.", 1,
            {{"node", std::to_string(status.node.value)},
             {"cluster_id", status.cluster},
             {"zone", readable(status.zone)},
             {"version", reading.version}});
  out.gauge("start_timestamp_seconds", "When this node started.", timestamp_of(reading.started));
  out.gauge("ready", "1 if this node can serve linearizable reads.", status.ready);
  out.gauge("draining", "1 while this node is drained for maintenance.", status.draining);
  out.gauge("feature_level", "The feature level that is in force.", status.feature_level.in_force);
  out.gauge("feature_level_known", "The highest feature level that this program supports.",
            status.feature_level.known);
  out.gauge("feature_level_held", "The level at which the cluster is held back, or 0.",
            status.feature_level.held_at);
  out.gauge("log_time_ahead_seconds", "How far log time is ahead of this node's clock, or 0.",
            static_cast<double>(log_time_ahead_ms(reading)) / 1e3);
  out.gauge("safeguards_lacking", "Safeguards that another node has, and this one lacks.",
            server::protection_gaps(reading.protections)[status.node].size());
  out.counter("cpu_seconds_total", "Processor time of all threads.",
              reading.processor_time.seconds());
}

void add_raft(Families& out, const MetricSources& sources) {
  const node::NodeStatus& status = sources.reading.status;
  const bool leads = status.role == "leader";
  out.gauge("is_leader", "1 if this node is the leader.", leads);
  out.gauge("has_leader", "1 if this node knows a leader.", static_cast<bool>(status.leader));
  out.gauge("term", "The current term of Raft.", status.term.value);
  out.counter("elections_total", "Elections that this node has seen won.",
              sources.reading.elections);
  out.counter("leased_read_batches_total",
              "Batches of reads that a lease has spared their round trip.",
              sources.reading.leased_read_batches);
  out.gauge("commit_index", "The last entry that this node knows to be committed.",
            status.commit.value);
  out.gauge("applied_index", "The last entry that this node has applied.", status.applied.value);
  const Voters voters = count_voters(status);
  out.gauge("voters", "Members that vote.", voters.all);
  out.gauge("voters_reachable", "Voters that this node can reach, counting itself.",
            voters.reachable);
  out.gauge("divergence", "1 if replicas are known to differ in their data or their builds.",
            !status.divergence.empty());
  for (const node::MemberStatus& member : status.members) {
    const Labels labels{{"member", std::to_string(member.node.value)}};
    out.gauge("member_reachable", "1 if this node can reach the member.", is_reachable(member),
              labels);
    out.gauge("member_round_trip_seconds", "The round trip to the member, or 0 if it is not known.",
              member.round_trip.seconds(), labels);
    out.gauge("member_slow", "1 if the member's links or disk are much slower than the others'.",
              member.slow, labels);
    if (!leads) continue;
    const Lag lag = sources.history.lag_of(member, sources.reading).value_or(Lag{});
    out.gauge("member_lag_entries", "Committed entries that the member lacks.", lag.entries,
              labels);
    out.gauge("member_lag_seconds", "The age of the oldest committed entry that the member lacks.",
              lag.time.seconds(), labels);
  }
}

// Scripts can invent codes, and put anything into them.
void add_errors(Families& out, const server::CommandStatistics& commands) {
  std::map<std::string_view, uint64_t> counts;
  for (const char* code :
       {"BACKLOGFULL", "CLUSTERDOWN", "DISKFULL", "ERR", "EXECABORT", "LOADING", "MOVED", "NOAUTH",
        "NOPERM", "NOSCRIPT", "OOM", "STALE", "STALETOKEN", "UNKNOWN", "WRONGPASS", "WRONGTYPE"})
    counts[code] = 0;
  for (const auto& [code, count] : commands.errors())
    counts.at(counts.contains(code) ? std::string_view(code) : "ERR") += count;
  for (const auto& [code, count] : counts)
    out.counter("errors_total", "Error replies.", count, {{"code", std::string(code)}});
}

void add_requests(Families& out, const MetricSources& sources) {
  static constexpr const char* kinds[server::request_kinds] = {"read", "write", "blocking",
                                                               "other"};
  for (const auto& [series, times] : sources.response_times) {
    const auto& [name, kind] = series;
    out.histogram("request_duration_seconds",
                  "The time from reading a request until its reply is ready to be sent.", times,
                  {{"command", std::string(name)}, {"kind", kinds[static_cast<size_t>(kind)]}});
  }
  for (const auto& [name, counts] : sources.commands.commands()) {
    out.counter("command_execution_seconds_total", "The time spent executing the command.",
                counts.spent.seconds(), {{"command", std::string(name)}});
  }
  add_errors(out, sources.commands);
}

void add_clients(Families& out, const Reading& reading) {
  const server::Counters& counters = reading.counters;
  out.gauge("clients", "Open connections of clients.", reading.clients);
  out.gauge("clients_max", "The limit on them.", reading.clients_max);
  out.gauge("clients_blocked", "Clients that wait in a blocking command.", reading.status.waiting);
  out.counter("connections_accepted_total", "Connections that were accepted.",
              counters.connections_accepted);
  out.counter("connections_rejected_total", "Connections that were refused.",
              counters.connections_rejected);
  out.counter("logins_failed_total", "Passwords that were refused.", counters.passwords_refused);
  out.counter("client_received_bytes_total", "Bytes received from clients.", counters.input_bytes);
  out.counter("client_sent_bytes_total", "Bytes sent to clients.", counters.output_bytes);
  out.counter("overloads_total", "Times that reading from clients was paused for the log.",
              counters.turns_overloaded);
}

void add_tiering(Families& out, const node::TieringStatus& tiering) {
  out.gauge("tiering_in_force", "1 if the data may outgrow memory.", tiering.in_force ? 1 : 0);
  for (const node::TieringFigure& figure : node::tiering_figures) {
    const std::string name = "tiering_" + std::string(figure.name);
    if (figure.is_counter) {
      out.counter(name + "_total", figure.help, tiering.*figure.field);
    } else {
      out.gauge(name, figure.help, tiering.*figure.field);
    }
  }
}

void add_memory(Families& out, const Reading& reading) {
  const node::NodeStatus& status = reading.status;
  out.gauge("keys", "Keys in all databases.", status.keys);
  out.counter("key_hits_total", "Reads that found their key.", reading.hits);
  out.counter("key_misses_total", "Reads that did not find their key.", reading.misses);
  out.counter("keys_expired_total", "Keys that have expired.", reading.expired);
  out.counter("keys_evicted_total", "Keys that were evicted.", reading.evicted);
  out.gauge("memory_data_bytes", "The size of the data, as it counts towards their limit.",
            reading.counted_bytes);
  out.gauge("memory_data_limit_bytes", "The limit of the data: maxmemory, or else the ceiling.",
            reading.data_limit_bytes);
  out.gauge("memory_credit_bytes", "What the data take without counting, because of memory-credit.",
            reading.credit_bytes);
  out.gauge("memory_ceiling_bytes", "The memory ceiling of the cluster.", reading.ceiling_bytes);
  out.gauge("memory_level", "0: there is room; 1: nearly full; 2: writes are refused.",
            static_cast<int>(reading.memory_level));
  out.gauge("memory_pressure", "How short of memory the process is. 0: not; 1: high; 2: critical.",
            static_cast<int>(status.memory.pressure));
  out.counter("defragmentation_passes_total", "Passes of defragmentation over all data.",
              status.memory.defragmentation_passes);
  add_tiering(out, status.tiering);
  out.gauge("views_open", "Views whose lease is running.", reading.views.open);
  out.gauge("views_pinned_bytes", "Memory that only this node's copies of views keep in use.",
            reading.views.pinned_bytes);
  out.gauge("views_pinned_limit_bytes", "The limit of that: view-memory.",
            reading.views.limit_bytes);
  out.counter("views_lost_total", "Copies of views that this node has dropped at that limit.",
              reading.views.lost);
  out.gauge("memory_allocated_bytes", "Memory that the process has allocated.",
            status.memory.allocated_bytes);
  out.gauge("memory_resident_bytes", "The resident size of the process.",
            status.memory.resident_bytes);
  out.gauge("memory_process_limit_bytes", "The memory that the process may use.",
            reading.process_limit_bytes);
}

void add_storage(Families& out, const MetricSources& sources) {
  const node::NodeStatus& status = sources.reading.status;
  out.histogram("sync_duration_seconds", "The time that syncs of the log take.", status.sync_times);
  out.gauge("disk_full", "1 while the log cannot be written for lack of space.", status.disk_full);
  out.gauge("damaged_files", "Files that a start needs, and that are damaged.",
            status.saves.damaged_files);
  out.counter("replaced_files_total", "Damaged files that were replaced from memory.",
              status.saves.replaced_files);
  if (sources.reading.disk_bytes > 0) {
    out.gauge("disk_size_bytes", "The size of the data directory's file system.",
              sources.reading.disk_bytes);
    out.gauge("disk_free_bytes", "The space on it that the node can still use.",
              sources.reading.disk_free_bytes);
  }
  out.counter("snapshots_total", "Snapshots that this node has written.", status.saves.made);
  out.gauge("snapshot_failed", "1 if the last snapshot could not be written.", status.saves.failed);
  out.gauge("last_backup_timestamp_seconds", "The time up to which there is a backup, or 0.",
            timestamp_of(status.backups.last.value_or(WallTime{})));
  out.gauge("last_verified_backup_timestamp_seconds",
            "The time up to which a backup has been verified, or 0.",
            timestamp_of(status.backups.last_verified.value_or(WallTime{})));
  const node::StandbyStatus standby =
      status.standby.value_or(node::StandbyStatus{.is_consistent = true});
  out.gauge("standby_lag_seconds", "How far a standby cluster is behind its primary. Otherwise 0.",
            static_cast<double>(standby.lag_ms(sources.reading.now.wall)) / 1'000);
  out.gauge("standby_consistent",
            "0 while a standby cluster is within its first copy or a large round.",
            standby.is_consistent);
  out.gauge("standby_copied_timestamp_seconds",
            "At a primary, the time up to which its standby has all writes, or 0.",
            timestamp_of(status.copied_until.value_or(WallTime{})));
  for (const state::JobKind& kind : state::job_kinds) {
    const auto job = std::ranges::find(status.jobs, kind.name, &node::JobStatus::name);
    const bool exists = job != status.jobs.end();
    const Labels labels{{"kind", std::string(kind.name)}};
    out.gauge("job_node", "The node that runs a job of the cluster. 0: there is no such job.",
              exists ? job->node.value : 0, labels);
    out.gauge("job_failing", "1 if that job has a problem, which `coterie status` shows.",
              exists && !job->problem.empty(), labels);
  }
  out.gauge("last_erasure_timestamp_seconds",
            "Data that were deleted before this time are on no node's disk. 0: not known.",
            timestamp_of(status.erasure.done));
}

void add_eventual(Families& out, const Reading& reading) {
  const node::EventualStatus& eventual = reading.status.eventual;
  const WallTime now = reading.now.wall;
  out.gauge("eventual_backlog_commands", "Writes of EVENTUAL that wait on this node.",
            eventual.commands);
  out.gauge("eventual_backlog_bytes", "The size of those writes.", eventual.bytes);
  out.gauge(
      "eventual_backlog_age_seconds", "How long the oldest of them has waited.",
      milliseconds(std::max<int64_t>(now.ms - eventual.oldest.value_or(now).ms, 0)).seconds());
  out.counter("eventual_accepted_total", "Writes of EVENTUAL that this node has accepted.",
              eventual.accepted);
  // It is kept in the state: replaying the log would look like new failures.
  if (!reading.caught_up) return;
  out.counter("eventual_failed_total", "Those that gave an error when they were applied.",
              eventual.failed);
}

void add_certificates(Families& out, const CertificateReading& files) {
  const auto add = [&](const char* which, Validity validity) {
    const Labels labels{{"port", std::string(files.port)}, {"certificate", which}};
    out.gauge("certificate_start_timestamp_seconds", "When the certificate became valid.",
              timestamp_of(validity.from), labels);
    out.gauge("certificate_expiry_timestamp_seconds", "When the certificate expires.",
              timestamp_of(validity.until), labels);
  };
  add("own", files.own);
  if (files.authority) add("authority", *files.authority);
  out.gauge("certificate_reload_failed", "1 if the files have changed and are invalid.",
            files.reload_failed, {{"port", std::string(files.port)}});
}

void add_group_metrics(Families& out, const node::GroupHealth& group) {
  const node::GroupStatus& status = group.status;
  const Labels labels{{"group", std::to_string(group.record.id.value)}};
  out.gauge("group_leader", "The node that leads the group, or 0.", status.leader.value, labels);
  out.gauge("group_here", "1 if this node has a replica of the group.", group.is_here, labels);
  out.gauge("group_slots", "The slots that the group owns.", group.slots, labels);
  out.gauge("group_copies", "The copies that the group should have.", group.record.copies, labels);
  out.gauge("group_copies_up", "Its voting copies that are reachable.", group.copies_up(), labels);
  out.gauge("group_keys", "The keys of the group.", status.keys, labels);
  out.gauge("group_data_bytes", "The size of its data.", status.counted_bytes(), labels);
  out.gauge("group_data_limit_bytes", "The limit of its data.", status.limit_bytes, labels);
  out.gauge("group_transactions", "Transactions across groups that it takes part in.", status.locks,
            labels);
  out.gauge("group_oldest_lock_seconds", "The age of its oldest lock.",
            static_cast<double>(status.oldest_lock_ms) / 1e3, labels);
  out.gauge("group_mismatches", "Steps of transactions that differed from their rehearsal.",
            status.mismatches, labels);
}

void add_shards(Families& out, const node::ShardHealth& shards) {
  for (const node::GroupHealth& group : shards.groups) add_group_metrics(out, group);
  uint64_t slots = 0;
  Duration stalled;
  for (const node::MoveHealth& move : shards.moves) {
    slots += move.slots;
    stalled = std::max(stalled, move.stalled);
  }
  out.gauge("shard_map_version", "The version of the shard map that this node knows.",
            shards.version);
  out.gauge("shard_settled", "1 if nothing is left to found, move or drop.", shards.settled());
  out.gauge("shard_slots_to_move", "Slots that are still to be moved.", slots);
  out.gauge("shard_move_stalled_seconds", "The longest time for which a move has got no further.",
            stalled.seconds());
  out.gauge("shard_node_data_bytes", "The size of the data in this node's replicas.",
            shards.own_bytes);
  const node::RouterCounters& counts = shards.routing;
  out.counter("shard_routed_total", "Commands that one group has executed.", counts.routed);
  out.counter("shard_redirected_total", "Commands that were sent again after a slot had moved.",
              counts.redirected);
  out.counter("shard_transactions_total", "Transactions across groups that were committed.",
              counts.transactions);
  out.counter("shard_restarts_total", "Attempts of transactions that had to begin again.",
              counts.restarts);
  out.counter("shard_escalations_total", "Transactions that had to lock all groups.",
              counts.escalations);
  out.counter("shard_reads_total", "Reads across groups. A pipeline counts once.", counts.reads);
  out.counter("shard_read_rounds_total", "Rounds that reads across groups have taken.",
              counts.read_fanouts);
  out.counter("shard_locking_reads_total", "Reads across groups that had to take shared locks.",
              counts.locking_reads);
  out.counter("shard_resolved_total", "Abandoned transactions that this node has ended.",
              counts.resolved);
  out.counter("shard_fetched_bytes_total", "Values that transactions have fetched from groups.",
              counts.fetched_bytes);
}

constexpr std::pair<const char*, uint64_t WorkFigures::*> job_states[] = {
    {"waiting", &WorkFigures::waiting},
    {"delayed", &WorkFigures::delayed},
    {"blocked", &WorkFigures::blocked},
    {"running", &WorkFigures::running},
    {"dead", &WorkFigures::dead}};

void add_queues(Families& out, const WorkMetrics& work) {
  for (const auto& [group, counted] : work.groups) {
    const std::string number = std::to_string(group);
    out.gauge("queues", "Work queues in all databases.", counted.sums.queues, {{"group", number}});
    for (const auto& [state, field] : job_states) {
      out.gauge("jobs", "The jobs of all work queues.", counted.sums.*field,
                {{"group", number}, {"state", state}});
    }
  }
  for (const WorkItem& queue : work.longest_queues) {
    for (const auto& [state, field] : job_states) {
      out.gauge("queue_jobs", "The jobs of one of the longest work queues.", queue.figures.*field,
                {{"db", std::to_string(queue.db)},
                 {"queue", readable(queue.name, queue.name.size())},
                 {"state", state}});
    }
  }
}

void add_recipes(Families& out, uint64_t group, const WorkFigures& sums) {
  const Labels labels{{"group", std::to_string(group)}};
  out.gauge("queues_unattended", "Queues with a job that has waited a minute, and no worker.",
            sums.unattended_queues, labels);
  out.gauge("queues_with_dead_letters", "Queues that have dead letters.",
            sums.queues_with_dead_letters, labels);
  out.gauge("oldest_job_seconds", "The age of the oldest job that a worker could take.",
            static_cast<double>(sums.oldest_job_ms) / 1e3, labels);
  out.gauge("schedules", "Schedules of all queues.", sums.schedules, labels);
  out.gauge("schedules_overdue", "Schedules whose run is later than their grace time allows.",
            sums.overdue_schedules, labels);
  out.gauge("services", "Services that have instances or watchers.", sums.services, labels);
  out.gauge("services_down", "Services without a healthy instance.", sums.down_services, labels);
  for (const auto& [state, count] :
       {std::pair{"healthy", sums.healthy}, std::pair{"unhealthy", sums.unhealthy}}) {
    out.gauge("service_instances", "The instances of all services.", count,
              {labels[0], {"state", state}});
  }
  out.gauge("locks", "Locks and semaphores that are held or waited for.", sums.locks, labels);
  out.gauge("lock_waiters", "Clients that wait for them.", sums.waiters, labels);
  out.gauge("lock_longest_wait_seconds", "How long the earliest of these clients has waited.",
            static_cast<double>(sums.longest_wait_ms) / 1e3, labels);
  out.gauge("breakers_open", "Circuit breakers that are open or half-open.", sums.open_breakers,
            labels);
}

}  // namespace

std::string metrics_text(const MetricSources& sources) {
  Families out;
  add_node(out, sources);
  add_raft(out, sources);
  add_clients(out, sources.reading);
  add_memory(out, sources.reading);
  add_storage(out, sources);
  add_eventual(out, sources.reading);
  for (const CertificateReading& files : sources.reading.certificates) add_certificates(out, files);
  if (sources.reading.shards != nullptr) add_shards(out, *sources.reading.shards);
  add_queues(out, sources.work);
  // To a replica that is cut off or far behind, all work would seem to be stuck.
  for (const auto& [group, counted] : sources.work.groups) {
    if (counted.is_current) add_recipes(out, group, counted.sums);
  }
  add_requests(out, sources);
  return out.text();
}

}  // namespace coterie::monitor
