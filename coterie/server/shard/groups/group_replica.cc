// See group_replica.h.
#include "coterie/server/shard/groups/group_replica.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

namespace {
constexpr std::string_view removed_file = "removed";
// Its last name. Renaming makes the removal of the other files durable.
constexpr std::string_view deleted_file = "deleted";
constexpr Duration deletion_retry_interval = seconds(1);
// A node holds several replicas, so each keeps a part of the log that a lone one would.
constexpr uint64_t log_share = 4;
constexpr uint64_t log_part_bytes_min = 1u << 20;

uint64_t share_of_log(uint64_t bytes) {
  return bytes / log_share >= log_part_bytes_min ? bytes / log_share : bytes;
}
}  // namespace

std::string address_in_group(NodeId node) { return fmt::format("node{}:1", node); }

GroupReplica::GroupReplica(const ReplicaHost& host, GroupId group,
                           std::vector<world::FileInfo> found)
    : host_(host),
      group_(group),
      world_(host.world, group, std::move(found),
             [this] { return node_ ? node_->belongs_to() : ClusterId(); }),
      service_(host.courier, host.control, host.options.node, group,
               host.options.replica.raft.election_timeout_min) {}

GroupReplica::~GroupReplica() { world_.close(); }

node::NodeOptions GroupReplica::options_for(const state::GroupRecord* record) {
  const node::NodeOptions& control = host_.options;
  node::NodeOptions options;
  options.node = control.node;
  options.group = group_;
  options.peer_address = options.named[control.node] = address_in_group(control.node);
  const bool is_founder =
      record != nullptr && std::ranges::count(record->founders, control.node) > 0;
  if (is_founder) {
    for (const NodeId node : record->founders) options.named[node] = address_in_group(node);
  }
  options.joins = !is_founder;
  options.may_found = is_founder && (!record->identity || COTERIE_MUTANT("shard-ghost-group"));
  options.on_removed = [] {};  // Replicas looks for that
  options.hello_interval = control.hello_interval;
  options.zone = control.zone;
  options.log = control.log;
  options.log.segment_bytes = share_of_log(control.log.segment_bytes) / 4096 * 4096;
  options.replica = control.replica;
  options.replica.catch_up_log_bytes = share_of_log(control.replica.catch_up_log_bytes);
  options.replica.snapshot_log_bytes = share_of_log(control.replica.snapshot_log_bytes);
  options.replica.keep_log_bytes = share_of_log(control.replica.keep_log_bytes);
  options.replica.remote_sessions = &service_;
  return options;
}

Result<void> GroupReplica::open(const state::GroupRecord* record) {
  const std::set<std::string>& files = world_.files();
  const bool was_removed = files.contains(file_of_group(group_, removed_file)) &&
                           !COTERIE_MUTANT("shard-deletion-not-finished");
  if (was_removed || files == std::set{file_of_group(group_, deleted_file)}) return {};
  auto started = node::Node::start(world_, options_for(record), *this);
  if (!started) {
    return fail(started.error().fault,
                fmt::format("group {} (the files {}*): {}", group_, file_of_group(group_, ""),
                            started.error().message));
  }
  node_ = *std::move(started);
  world_.set_joining(node_->replica() == nullptr);
  service_.attach(*node_);
  apply_parameters();
  if (record != nullptr) follow(*record);
  return {};
}

// A replica that was removed while it was away hears of that from the members of today.
void GroupReplica::follow(const state::GroupRecord& record) {
  std::map<NodeId, std::string> peers;
  for (const auto* nodes : {&record.nodes, record.identity ? &record.members : &record.founders}) {
    for (const NodeId node : *nodes) peers[node] = address_in_group(node);
  }
  node_->suggest_peers(std::move(peers));
}

void GroupReplica::apply_parameters() {
  node::NodeParameters parameters = host_.parameters;
  if (parameters.feature_level_max != 0) {
    parameters.feature_level_max =
        std::max(parameters.feature_level_max, state::feature_level_of_shards);
  }
  node_->set_parameters(parameters);
}

bool GroupReplica::read_locally(CallId call, const GroupRead& read) {
  const state::State* state = node_ ? node_->local_state() : nullptr;
  if (state == nullptr || node_->removed() || node_->has_diverged() ||
      !has_catalog(*state, read.catalog))
    return false;
  local_reads_.emplace(node_->read(*read.command, read.db, read.args, true, read.caller), call);
  world_.want_turn();
  return true;
}

bool GroupReplica::save(CallId call) {
  const std::optional<node::Ticket> ticket = node_ ? node_->save() : std::nullopt;
  if (ticket) local_reads_.emplace(*ticket, call);
  return ticket.has_value();
}

void GroupReplica::cancel_read(CallId call) {
  // They are answered in their turn unless they are long, so the search is short.
  const auto found =
      std::ranges::find_if(local_reads_, [&](auto one) { return one.second == call; });
  if (found == local_reads_.end()) return;
  node_->cancel(found->first);
  local_reads_.erase(found);
}

void GroupReplica::on_reply(node::Ticket ticket, Reply reply) {
  if (const auto found = local_reads_.find(ticket); found != local_reads_.end()) {
    answers_.emplace_back(found->second, std::move(reply));
    local_reads_.erase(found);
  } else {
    service_.on_read_reply(ticket, std::move(reply));
  }
}

void GroupReplica::on_key_accesses() {
  service_.report_executed();
  std::vector<state::Published>& published = service_.activity().published;
  if (!published.empty()) service_.publish({{}, std::exchange(published, {})});
}

void GroupReplica::take_answers(GroupLink::Answers& answers) {
  for (auto& answer : answers_) answers.push_back(std::move(answer));
  answers_.clear();
}

void GroupReplica::end_turn(Instant now) {
  if (!node_) {
    if (!deleting_ && !deleted_ && world_.is_quiet() && now >= delete_at_) delete_files();
    return;
  }
  const bool is_due = world_.take_turn(now);
  if (is_due) node_->end_turn();
  world_.set_joining(node_->replica() == nullptr);
  if ((is_due || now >= service_.next_deadline()) && service_.flush(now)) world_.want_turn();
}

Instant GroupReplica::next_deadline() const {
  if (!node_) return deleting_ || deleted_ || !world_.is_quiet() ? Instant::never() : delete_at_;
  if (world_.is_touched()) return Instant{INT64_MIN};
  return std::min(world_.wakes_at(), service_.next_deadline());
}

void GroupReplica::shut_down() {
  if (node_) node_->shut_down([this] { has_ended_ = true; });
}

void GroupReplica::remove() {
  service_.end_streams();
  const state::RoutedOutcome moved{.refusal = state::Refusal::moved};
  for (const auto& [ticket, call] : std::exchange(local_reads_, {}))
    answers_.emplace_back(call, state::encode_answer(moved));
  world_.close();
  node_.reset();
}

void GroupReplica::delete_files() {
  deleting_ = true;
  world::Disk& disk = host_.world.disk();
  const std::string marker = file_of_group(group_, removed_file);
  std::vector<store::Step> steps;
  steps.emplace_back([&disk, marker](const world::Disk::Done& done) {
    disk.create(marker, 0, [done](const Result<void>& made) {
      done(made || made.error().fault == Fault::refused ? Result<void>() : made);
    });
  });
  for (const std::string& file : world_.files()) {
    if (file != marker) steps.push_back(store::removal(disk, file));
  }
  steps.push_back(store::renaming(disk, marker, file_of_group(group_, deleted_file)));
  steps.push_back(store::removal(disk, file_of_group(group_, deleted_file)));
  store::run_steps(alive_, std::move(steps), [this](const Result<void>& all) {
    deleting_ = false;
    deleted_ = all.has_value();
    if (!deleted_ && delete_at_ == Instant{INT64_MIN})
      world_.log(world::LogLevel::warning,
                 "its files cannot be deleted now: " + all.error().message);
    delete_at_ = world_.now().monotonic + deletion_retry_interval;
  });
}

}  // namespace coterie::shard
