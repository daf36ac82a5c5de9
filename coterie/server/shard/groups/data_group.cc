// See data_group.h.
#include "coterie/server/shard/groups/data_group.h"

#include <algorithm>
#include <utility>

#include "coterie/base/features.h"
#include "coterie/server/state/feed_readers.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

namespace {
// A node holds several replicas, so each keeps a part of the log that a lone one would.
constexpr uint64_t log_share = 4;
constexpr uint64_t log_part_bytes_min = 1u << 20;
constexpr Duration usual_lag_max = seconds(1);  // an idle replica asks the leader every 300 ms

uint64_t share_of_log(uint64_t bytes) {
  return bytes / log_share >= log_part_bytes_min ? bytes / log_share : bytes;
}

node::NodeOptions options_of_data_group(const node::NodeOptions& control,
                                        const state::GroupRecord* record) {
  node::NodeOptions options;
  options.node = control.node;
  options.named.try_emplace(control.node);
  const bool is_founder =
      record != nullptr && std::ranges::count(record->founders, control.node) > 0;
  if (is_founder) {
    for (const NodeId node : record->founders) options.named.try_emplace(node);
  }
  options.joins = !is_founder;
  options.may_found = is_founder && !record->identity;
  options.hello_interval = control.hello_interval;
  options.zone = control.zone;
  options.accepts_differences = control.accepts_differences;
  options.log = control.log;
  options.log.segment_bytes = share_of_log(control.log.segment_bytes) / 4096 * 4096;
  options.log.first_segment_bytes_max = 256u << 10;  // many groups hardly ever write
  options.replica = control.replica;
  options.replica.ceiling_of_node = control.replica.memory_ceiling;
  options.replica.catch_up_log_bytes = share_of_log(control.replica.catch_up_log_bytes);
  options.replica.snapshot_log_bytes = share_of_log(control.replica.snapshot_log_bytes);
  options.replica.snapshot_replay_time = control.replica.snapshot_replay_time / 2;
  options.replica.keep_log_bytes = share_of_log(control.replica.keep_log_bytes);
  return options;
}

// The replica may have a feed or a standby's round that its node does not know. Then reads go to the leader's
// service, which keeps their commands, and so can tell whether to refuse them.
bool is_ahead_of_node(const node::Replica* replica, const node::ControlGroup& control) {
  if (replica == nullptr) return false;
  const node::Catalog* known = control.catalog();
  const bool is_sharded = known != nullptr && known->data().shard != nullptr;
  return state::is_too_old_for(replica->state().data(),
                               is_sharded ? known->data().shard->catalog_version : 0);
}

// Any node may send requests to a group or get a replica of it, so the group waits for all of them.
uint16_t level_of_cluster(const node::ControlGroup& control) {
  return std::max(first_level_of(Feature::baseline), control.agreed_level());
}
}  // namespace

DataGroup::DataGroup(const GroupHost& host, GroupId id, GroupFiles& files,
                     const state::GroupRecord* record)
    : Group({host.world, id, files}, options_of_data_group(host.control.options(), record), *this,
            *this),
      host_(host),
      files_(files),
      service_(host.transport, host.control, *this, replica_, id),
      quiescence_(host.heartbeats, peers_, id, election_timeout(),
                  {[this](uint64_t told) { return refresh_hello(told); },
                   [this] { return encode_message(GroupMessage(service_.status())); }}) {
  options_.replica.remote_sessions = &service_;
  if (const state::Observer* of_node = host.clients.observer())
    service_.observer().sync_marks = of_node->sync_marks;
}

Result<std::unique_ptr<DataGroup>> DataGroup::start(const GroupHost& host, GroupId id,
                                                    GroupFiles& files,
                                                    const state::GroupRecord* record) {
  std::unique_ptr<DataGroup> group(new DataGroup(host, id, files, record));
  if (const Result<void> opened = group->open(); !opened)
    return fail(opened.error().fault, group->io_.fatal_message(opened.error().message));
  files.set_joining(!group->is_enrolled());
  group->set_parameters(host.control.parameters());
  if (record != nullptr) group->follow(*record);
  return group;
}

// A replica that was removed while it was away hears of that from the members of today.
void DataGroup::follow(const state::GroupRecord& record) {
  std::map<NodeId, std::string> peers;
  for (const auto* nodes : {&record.nodes, record.identity ? &record.members : &record.founders}) {
    for (const NodeId node : *nodes) peers.try_emplace(node);
  }
  suggest_peers(std::move(peers));
}

void DataGroup::set_parameters(const node::NodeParameters& parameters) {
  touch();
  Group::set_parameters(parameters);
}

void DataGroup::set_memory_ceiling(uint64_t bytes) {
  if (std::exchange(options_.replica.memory_ceiling, bytes) == bytes) return;
  if (replica_)
    replica_->ceiling().heard(options_.node, {bytes, options_.replica.ceiling_percent},
                              options_.replica.ceiling_of_node);
  say_hello_soon();
  io_.want_turn();
}

void DataGroup::on_link(NodeId peer, world::LinkChange change) {
  touch();
  Group::on_link(peer, change);
  service_.on_link(peer, change);
}

void DataGroup::on_slow_link(NodeId node, WallTime delivered_up_to) {
  touch();
  Group::on_slow_link(node, delivered_up_to);
  service_.on_slow_link(node, now().monotonic);
}

// The sign names no term of this group. It can only put off an election while its sender is busy, which
// is limited; reads are confirmed by rounds, which it does not answer.
void DataGroup::on_peer_busy(NodeId peer) {
  touch();
  if (closing_ || !awake() || !same_cluster(peer)) return;
  const raft::Raft& raft = replica_->raft();
  on_busy(peer, {.term = raft.term(), .leads = raft.leader() == peer, .commit = {}});
}

bool DataGroup::can_read(uint64_t catalog) const {
  return replica_ && !removed() && !doubts_membership() && !doubts_data() &&
         !replica_->state().keys_dropped() && has_catalog(replica_->state(), catalog);
}

bool DataGroup::publishes_misses() const {
  return includes(replica_->state().settings().notify_keyspace_events, state::EventClass::key_miss);
}

bool DataGroup::keeps_up(Instant now) const {
  const std::optional<Now> complete_at = freshness().complete_at;
  // A read across groups waits for the replica in each of its rounds, and must have time left for the leader.
  const Duration lag_max = std::min(node::in_proportion(usual_lag_max, election_timeout()),
                                    options().replica.request_timeout / 4);
  return complete_at && !removed() && !closing_ && !disk_is_full() &&
         now - complete_at->monotonic <= lag_max &&
         !is_ahead_of_node(replica_.get(), host_.control);
}

void DataGroup::read_for(CallId call, const GroupRead& read, bool stale, bool no_touch) {
  touch();
  if (const state::Observer* observer = host_.clients.observer())
    service_.keep_own_words_from(observer->wants_words_from());
  const node::Ticket ticket =
      Group::read(*read.command, read.db, read.args, stale, read.caller, read.connection);
  local_reads_.emplace_hint(local_reads_.end(), ticket, LocalCall{call, read.ticket, !stale});
  if (no_touch) service_.activity().not_touching.insert(ticket);
}

void DataGroup::follow_own_session(SessionId session) {
  service_.follow_own_session(session);
  if (const state::Observer* observer = session ? host_.clients.observer() : nullptr)
    service_.keep_own_words_from(observer->wants_words_from());
}

// The router asks again, and then reaches the leader.
void DataGroup::give_reads_back() {
  std::erase_if(local_reads_, [this](const auto& one) {
    if (!one.second.linearizable) return false;
    cancel(one.first);
    service_.activity().not_touching.erase(one.first);
    host_.answers.emplace_back(one.second.call, state::encode_answer(state::RoutedOutcome{}));
    return true;
  });
}

bool DataGroup::save_for(CallId call) {
  const std::optional<node::Ticket> ticket = save();
  if (ticket) local_reads_.emplace(*ticket, LocalCall{call});
  return ticket.has_value();
}

void DataGroup::cancel_read(CallId call) {
  const auto found =
      std::ranges::find_if(local_reads_, [&](auto one) { return one.second.call == call; });
  if (found == local_reads_.end()) return;
  cancel(found->first);
  service_.activity().not_touching.erase(found->first);
  local_reads_.erase(found);
}

void DataGroup::send_callers_away() {
  service_.end_streams();
  const state::RoutedOutcome moved{.refusal = state::Refusal::moved};
  for (const auto& [ticket, local] : std::exchange(local_reads_, {}))
    host_.answers.emplace_back(local.call, state::encode_answer(moved));
}

void DataGroup::on_reply(node::Ticket ticket, Reply reply) {
  service_.activity().not_touching.erase(ticket);
  if (const auto found = local_reads_.find(ticket); found != local_reads_.end()) {
    if (found->second.linearizable && is_ahead_of_node(replica_.get(), host_.control))
      reply = state::encode_answer(state::RoutedOutcome{});  // as in give_reads_back()
    host_.answers.emplace_back(found->second.call, std::move(reply));
    local_reads_.erase(found);
  } else {
    service_.on_read_reply(ticket, std::move(reply));
  }
}

void DataGroup::on_key_accesses() {
  service_.report_executed();
  for (const CallTrace& trace : service_.take_own_traces()) {
    if (const auto found = local_reads_.find(trace.number); found != local_reads_.end())
      replay(trace, found->second.ticket, host_.clients.observer(), host_.clients.key_activity());
  }
  std::vector<state::Published>& published = service_.activity().published;
  if (!published.empty()) service_.publish({{}, std::exchange(published, {})});
}

void DataGroup::hear_heartbeats() {
  if (replica_) quiescence_.hear_peers(*replica_, cluster());
}

void DataGroup::quiesce_or_wake(Instant now) {
  if (!replica_) return;
  const bool settled = awake() && !is_stopping() && !removed() && !has_diverged() &&
                       !disk_is_full() && !changes_members() && !erasure_.has_work();
  set_quiescent(quiescence_.end_turn(*replica_, cluster(), settled, now), now);
}

void DataGroup::end_turn(Instant now) {
  files_.turn(now);
  const bool is_due = files_.take_news() || touched_ || io_.wants_turn() || now >= wakes_at_;
  if (is_due) {
    hear_heartbeats();
    touched_ = false;
    io_.begin_turn();
    const node::Catalog* control = host_.control.catalog();
    if (replica_ && control != nullptr) replica_->levels().follow_cluster(control->feature_level());
    run_replica(level_of_cluster(host_.control));
    talk_to_peers();
    on_key_accesses();
    for (auto& [ticket, reply] : take_answers()) on_reply(ticket, std::move(reply));
    if (!local_reads_.empty() && !keeps_up(now)) give_reads_back();
    quiesce_or_wake(now);
    finish_turn();
    files_.set_joining(replica_ == nullptr);
    if (files_.waits_for_space()) wakes_at_ = std::min(wakes_at_, files_.next_deadline());
  }
  if ((is_due || now >= service_.next_deadline()) && service_.flush(now)) io_.want_turn();
  served_ = service_.serves();
  was_quiescent_ = is_quiescent();
  read_activity_ = replica_ ? replica_->read_activity() : 0;
  due_at_ = std::min(wakes_at_, service_.next_deadline());
}

Instant DataGroup::next_deadline() const {
  if (touched_ || files_.has_news() || io_.wants_turn()) return Instant{INT64_MIN};
  return std::min(due_at_, files_.next_deadline());
}

}  // namespace coterie::shard
