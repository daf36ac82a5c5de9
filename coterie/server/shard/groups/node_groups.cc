// See node_groups.h.
#include "coterie/server/shard/groups/node_groups.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/server/node/group/force_new_cluster.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::shard {

namespace {
constexpr Duration tend_interval = milliseconds(100);
constexpr Duration usual_fresh_within = seconds(1);  // an idle node asks the leader every 300 ms
constexpr uint64_t congested_bytes = 4u << 20;       // leaves room on the link for the groups' logs

// For a group in doubt: the repair may drop its keys, so no transaction may begin to write them.
std::optional<Reply> refusal_of_transaction(uint16_t command,
                                            std::span<const std::string_view> args) {
  if (command == state::number::parallel_commit && args.size() == 2)
    return state::encode_vote({.outcome = state::Vote::Outcome::needs_speculation});
  if (command != state::number::shard_operation) return std::nullopt;
  const auto operation = state::decode_request<state::Operation>(Payload::copy_of(args[0]));
  const auto* lock = operation ? std::get_if<state::Lock>(&*operation) : nullptr;
  if (lock == nullptr || lock->keys.empty()) return std::nullopt;
  return state::encode_answer(state::Locked{.outcome = state::Locked::Outcome::moved});
}

// Only the errors of sessions and reads get the group's name, and not those of commands.
Response name_group(GroupId group, Response reply) {
  using enum node::Cause;
  const node::Cause cause = reply.cause();
  if (reply.failure() != Failure::unknown && cause != no_majority && cause != damaged_value &&
      cause != full_disks)
    return reply;
  const std::string_view error = reply.view().substr(1, reply.size() - 3);
  return {reply.failure(), reply_error(fmt::format("{} (group {})", error, group))};
}
}  // namespace

NodeGroups::NodeGroups(world::World& world, node::GroupMap& held, node::ControlGroup& control,
                       node::ClientSink& clients, node::Tickets& tickets)
    : world_(world),
      held_(held),
      control_(control),
      clients_(clients),
      tickets_(tickets),
      replicas_(held, {world, *this, control, clients, local_answers_, heartbeats_}) {}

Result<void> NodeGroups::open() {
  extensions_.listen();
  COTERIE_TRY(files, world_.disk().list());
  if (std::ranges::count(files, node::shard_map_file, &world::FileInfo::name) > 0) {
    if (std::optional<StoredMap> stored = file_.load()) {
      cluster_of_file_ = stored->cluster;
      adopt_map(std::make_shared<const state::ShardMap>(std::move(stored->map)));
      map_is_copy_ = true;
      // Users and scripts must be known even if the control group has no majority.
      control_.apply_known_commits();
    }
  }
  follow_map();
  return replicas_.open(files, map());
}

void NodeGroups::follow_map() {
  const node::Catalog* state = control_.catalog();
  if (state == nullptr || state->data().shard == nullptr) return;
  const std::shared_ptr<const state::ShardMap>& newest = state->data().shard->map;
  if (!newest || (map_ && newest->version + (map_is_copy_ ? 1 : 0) <= map_->version)) return;
  map_is_copy_ = false;
  adopt_map(newest);
}

void NodeGroups::withdraw_unsent_calls(GroupLink& link) {
  for (const CallId id : link.give_up()) {
    if (const auto call = calls_.find(id); call != calls_.end())
      answers_.emplace_back(id, answer_of_removed_group(call->second.command));
  }
}

// A call that has an answer already keeps it, because only the first one counts.
void NodeGroups::abandon_calls(GroupId group) {
  std::vector<CallId> open;
  for (const auto& [id, call] : calls_) {
    if (call.group == group) open.push_back(id);
  }
  std::ranges::sort(open);
  for (const CallId id : open) answers_.emplace_back(id, Response::unknown());
}

// A recovered group has gone back in time, so this node's session and term there mean nothing any more.
void NodeGroups::drop_outdated_link(const state::GroupRecord& record) {
  GroupLink* link = find_link(record.id);
  if (link == nullptr || !link->identity() || link->identity() == record.identity) return;
  withdraw_unsent_calls(*link);
  link->take_answers(answers_);
  abandon_calls(record.id);
  links_.erase(record.id);
  messages_.forget(record.id, false);
  run_ = 0;
}

bool NodeGroups::turns_away(GroupId group, const state::CommandDefinition& command) const {
  if (has_left(group)) return true;
  return std::ranges::count(in_doubt_, group) > 0 &&
         (command.number == state::number::routed || command.number == state::number::read_part ||
          command.kind != state::CommandClass::internal);
}

bool NodeGroups::has_left(GroupId group) const {
  return map_ && group <= map_->last_group && map_->find(group) == nullptr;
}

GroupLink* NodeGroups::find_link(GroupId group) const {
  const auto found = links_.find(group);
  return found == links_.end() ? nullptr : found->second.get();
}

// Another node may have named a group that this node's map does not have yet.
GroupLink& NodeGroups::link_to(GroupId group) {
  std::unique_ptr<GroupLink>& link = links_[group];
  if (link) return *link;
  if (run_ == 0) run_ = world_.entropy() | 1;
  const node::ReplicaOptions& options = control_.options().replica;
  link = std::make_unique<GroupLink>(
      static_cast<Transport&>(*this), clients_,
      LinkOptions{self(), group, run_, options.request_timeout, options.raft.election_timeout_min,
                  &messages_},
      [this](CallId call, uint64_t position) { return ticket_of(call, position); });
  link->divert_traces([this](CallId call) {
    const auto found = calls_.find(call);
    return found != calls_.end() && found->second.takes_traces ? &found->second.takes_traces
                                                               : nullptr;
  });
  return *link;
}

// Calls ---------------------------------------------------------------------------------------------

Now NodeGroups::time_of_calls() {
  if (!calls_at_) calls_at_ = world_.now();
  return *calls_at_;
}

CallId NodeGroups::expect(CallId id, Call call) {
  control_was_called_ = control_was_called_ || call.group == state::control_group;
  calls_.emplace(id, std::move(call));
  return id;
}

// A group leaves the map only without slots, so the router may look for the keys elsewhere.
Reply NodeGroups::answer_of_removed_group(uint16_t command) {
  if (command == state::number::shard_operation || command == state::number::parallel_commit ||
      command == state::number::speculate || command == state::number::speculate_on_copy)
    return reply_error("UNBLOCKED not executed: the group was removed");
  return state::encode_answer(state::RoutedOutcome{.refusal = state::Refusal::moved});
}

CallId NodeGroups::refuse(Call call, Response reply) {
  answers_.emplace_back(tickets_.take(), std::move(reply));
  return expect(answers_.back().first, std::move(call));
}

CallId NodeGroups::write(GroupId group, const state::CommandDefinition& command,
                         std::span<const std::string_view> args, Done done,
                         std::span<const uint64_t> tickets) {
  Call call{group, command.number, std::move(done)};
  if (!tickets.empty()) {
    call.ticket = tickets[0];
    call.further_tickets.assign(tickets.begin() + 1, tickets.end());
  }
  uint64_t bytes = 0;
  for (const std::string_view arg : args) bytes += arg.size() + sizeof(uint32_t);
  if (bytes > write_bytes_max) {
    return refuse(std::move(call),
                  reply_error(fmt::format(
                      "ERR not executed: the request for group {} has {} bytes, and at most "
                      "{} fit into its log: write less at a time",
                      group, bytes, write_bytes_max)));
  }
  news_.send_to(group);
  if (group == state::control_group)
    return expect(control_.write(command, 0, args), std::move(call));
  if (turns_away(group, command))
    return refuse(std::move(call), answer_of_removed_group(command.number));
  if (std::ranges::count(in_doubt_, group) > 0) {
    if (auto refusal = refusal_of_transaction(command.number, args))
      return refuse(std::move(call), *std::move(refusal));
  }
  const CallId id = tickets_.take();
  link_to(group).write(id, command, args, time_of_calls());
  return expect(id, std::move(call));
}

bool NodeGroups::save(Done done) {
  const std::optional<node::Ticket> ticket = control_.save();
  if (!ticket) return false;
  struct Saving {
    Done done;
    Reply outcome = reply_ok();
    size_t left = 1;
  };
  const auto saving = std::make_shared<Saving>(Saving{std::move(done)});
  const Done count = [saving](Response reply) {
    if (is_error(reply)) saving->outcome = std::move(reply);
    if (--saving->left == 0) saving->done(saving->outcome);
  };
  expect(*ticket, {state::control_group, 0, count});
  for (const auto& [group, replica] : replicas_.all()) {
    const CallId id = tickets_.take();
    if (!replica->save_for(id)) continue;
    ++saving->left;
    const auto unless_dropped = [this, count, saved = group](Response reply) {
      const bool was_dropped = map_ != nullptr && map_->find(saved) == nullptr;  // so it was empty
      count(was_dropped ? Response(reply_ok()) : std::move(reply));
    };
    expect(id, {group, 0, unless_dropped});
  }
  return true;
}

node::Ticket NodeGroups::ticket_of(CallId call, uint64_t position) const {
  const auto found = calls_.find(call);
  if (found == calls_.end() || position > found->second.further_tickets.size()) return 0;
  return position == 0 ? found->second.ticket : found->second.further_tickets[position - 1];
}

void NodeGroups::divert_traces(CallId call, TraceTaker&& taker) {
  calls_.at(call).takes_traces = std::move(taker);
}

void NodeGroups::cancel(CallId call) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return;
  const Call cancelled =
      std::move(found->second);  // its callback may own things that cancel others
  calls_.erase(found);
  world_.want_turn();
  if (cancelled.group == state::control_group) return control_.cancel(call);
  if (DataGroup* replica = replicas_.find(cancelled.group)) replica->cancel_read(call);
  if (GroupLink* link = find_link(cancelled.group)) link->cancel(call, time_of_calls());
}

bool NodeGroups::unblock(CallId call) {
  const auto found = calls_.find(call);
  if (found == calls_.end()) return false;
  if (found->second.group == state::control_group) return control_.unblock(call);
  world_.want_turn();
  GroupLink* link = find_link(found->second.group);
  return link != nullptr && link->unblock(call, time_of_calls());
}

void NodeGroups::take_control_replies(node::Group::Answers& replies) {
  if (calls_.empty()) return;
  for (auto& reply : std::exchange(replies, {}))
    (calls_.contains(reply.first) ? local_answers_ : replies).push_back(std::move(reply));
}

void NodeGroups::call_back() {
  if (map_) news_.release_messages();
  take_local_answers();
  const Instant now = world_.now().monotonic;
  for (const auto& [group, link] : links_) {
    if (link->is_due(now)) link->take_answers(answers_);
  }
  for (auto& [id, reply] : std::exchange(answers_, {})) {
    const auto found = calls_.find(id);
    if (found == calls_.end()) continue;
    const Call call = std::move(found->second);
    calls_.erase(found);
    if (call.done) call.done(map_ ? name_group(call.group, std::move(reply)) : std::move(reply));
  }
}

// What is known of the groups -----------------------------------------------------------------------

node::Group* NodeGroups::find(GroupId group) const {
  if (group == state::control_group) return &control_;
  DataGroup* replica = replicas_.find(group);
  const GroupLink* link = find_link(group);
  if (replica == nullptr || link == nullptr || !link->identity()) return nullptr;
  return replica->cluster() == link->identity() ? replica : nullptr;
}

node::StateSummary NodeGroups::summary(GroupId group) const {
  const node::Group* own = find(group);
  return own == nullptr ? node::StateSummary() : own->summary();
}

node::StateSnapshot NodeGroups::snapshot(GroupId group) const {
  const node::Group* own = find(group);
  return own == nullptr ? nullptr : own->snapshot();
}

std::vector<GroupId> NodeGroups::led_here() const {
  std::vector<GroupId> groups;
  if (control_.consensus().proposing) groups.push_back(state::control_group);
  for (const auto& [group, replica] : replicas_.all()) {
    if (replica->serves() && find(group) != nullptr && !has_left(group)) groups.push_back(group);
  }
  return groups;
}

NodeId NodeGroups::leader(GroupId group) const {
  if (group == state::control_group) return control_.leader();
  const GroupLink* link = find_link(group);
  return link == nullptr ? NodeId()
                         : link->leader(world_.now().monotonic - extensions_.work_of_turn());
}

bool NodeGroups::has_full_disks(GroupId group) const {
  if (group == state::control_group) return control_.consensus().majority_space.full;
  const HeardStatus* heard = status_of(group);
  return heard != nullptr && heard->status.disks_full;
}

const HeardStatus* NodeGroups::status_of(GroupId group) const {
  const GroupLink* link = find_link(group);
  return link == nullptr ? nullptr : link->status();
}

std::vector<GroupId> NodeGroups::held_here() const {
  std::vector<GroupId> groups;
  groups.reserve(replicas_.all().size());
  for (const auto& [group, replica] : replicas_.all()) groups.push_back(group);
  return groups;
}

std::optional<node::NodeStatus> NodeGroups::replica_status(GroupId group) const {
  const auto found = held_.find(group);
  return found == held_.end() ? std::nullopt : std::optional(found->second->status());
}

// Messages ------------------------------------------------------------------------------------------

void NodeGroups::send(NodeId to, Topic topic, Payload message) {
  post(to, state::control_group, {}, TopicMessage{static_cast<uint8_t>(topic), std::move(message)});
}

void NodeGroups::listen(Topic topic, Listener listener) { listeners_[topic] = std::move(listener); }

void NodeGroups::post(NodeId to, GroupId group, ClusterId identity, GroupMessage message) {
  if (calls_stopped_ && std::holds_alternative<ToService>(message)) return;
  if (to == self()) {
    inbox_.push_back({to, group, identity, std::move(message)});
  } else if (world_.network().connected(to)) {
    world_.network().send(to,
                          {node::encode_envelope({node::EnvelopeKind::of_message, group, identity}),
                           encode_message(message)});
  }
}

void NodeGroups::hand_over(GroupId group, ClusterId identity, ToService stream,
                           LinkRequests requests) {
  if (!calls_stopped_)
    inbox_.push_back({self(), group, identity, std::move(stream), std::move(requests)});
}

void NodeGroups::hand_over(GroupId group, ClusterId identity, ToLink stream, LinkEvents events) {
  inbox_.push_back({self(), group, identity, std::move(stream), {}, std::move(events)});
}

bool NodeGroups::is_congested(NodeId to) const {
  return to != self() && world_.network().queued_bytes(to) >= congested_bytes;
}

void NodeGroups::on_frame(NodeId from, Payload frame) {
  if ((!map_ && replicas_.empty()) || !control_.is_peer(from)) return;
  const std::optional<node::Envelope> envelope = node::open_envelope(frame);
  if (envelope && envelope->kind == node::EnvelopeKind::of_node_heartbeat)
    return heartbeat_exchange_.on_heartbeat(from, frame);
  if (envelope && envelope->kind == node::EnvelopeKind::of_replica)
    return replicas_.on_frame(from, *envelope, frame, map());
  std::optional<GroupMessage> message = decode_message<GroupMessage>(frame);
  if (!envelope || !message)
    return world_.log(world::LogLevel::warning, fmt::format("malformed frame from node {}", from));
  inbox_.push_back({from, envelope->group, envelope->identity, *std::move(message)});
}

void NodeGroups::deliver(Received&& received, Now now) {
  if (const auto* message = std::get_if<TopicMessage>(&received.message)) {
    const auto listener = listeners_.find(static_cast<Topic>(message->topic));
    if (listener != listeners_.end() && listener->second)
      listener->second(received.from, message->bytes);
    return;
  }
  DataGroup* replica = replicas_.find(received.group);
  if (replica != nullptr && replica->cluster() != received.identity) replica = nullptr;
  if (auto* segment = std::get_if<ToService>(&received.message)) {
    if (replica == nullptr)
      return post(received.from, received.group, received.identity, StreamRefused{segment->link});
    replica->touch();
    replica->service().on_segment(received.from, std::move(*segment), std::move(received.requests),
                                  now.monotonic);
  } else if (const auto* asked = std::get_if<FollowerRead>(&received.message)) {
    if (replica == nullptr || !replica->can_read(asked->read.catalog)) return;
    replica->touch();
    replica->service().on_follower_read(received.from, *asked);
  } else if (std::holds_alternative<WhoLeads>(received.message)) {
    if (replica != nullptr) replica->service().announce_to(received.from);
  } else if (std::holds_alternative<WantsToLead>(received.message)) {
    if (replica != nullptr && map_)
      reconciler_.on_wants_to_lead(received.from, received.group, *map_);
  } else {
    deliver_to_link(std::move(received), now);
  }
}

void NodeGroups::deliver_to_link(Received&& received, Now now) {
  GroupLink* link = find_link(received.group);
  if (link == nullptr || !link->identity() || link->identity() != received.identity) return;
  if (received.own_replies != nullptr) {
    link->on_own_replies(std::move(*received.own_replies), now);
  } else if (auto* segment = std::get_if<ToLink>(&received.message)) {
    link->on_segment(received.from, std::move(*segment), std::move(received.events), now);
  } else if (auto* status = std::get_if<GroupStatus>(&received.message)) {
    link->on_status(received.from, std::move(*status), now);
  } else if (const auto* refusal = std::get_if<StreamRefused>(&received.message)) {
    link->on_refused(received.from, *refusal);
  } else if (auto* reply = std::get_if<FollowerReply>(&received.message)) {
    link->on_follower_reply(received.from, std::move(*reply), now);
  } else if (std::holds_alternative<WritesHeld>(received.message)) {
    extensions_.on_writes_held(*link, received.from, now);
  }
}

void NodeGroups::on_link(NodeId peer, world::LinkChange change) {
  if (change == world::LinkChange::outgoing_up) lost_.erase(peer);
  if (change != world::LinkChange::outgoing_up) heartbeats_.on_link_broken(peer);
  if (change == world::LinkChange::outgoing_down && lost_.insert(peer).second) ++links_lost_;
  for (const auto& [group, link] : links_) link->on_link(peer, change);
}

// Turns ---------------------------------------------------------------------------------------------

void NodeGroups::deliver_inbox() {
  if (inbox_.empty() && delays_.empty()) return;
  const Now now = world_.now();
  for (Received& received : std::exchange(inbox_, {})) {
    if (delays_.are_wanted() && received.from == self()) {
      delays_.hold(received.group, now.monotonic,
                   [this, received]() mutable { deliver(std::move(received), world_.now()); });
    } else {
      deliver(std::move(received), now);
    }
  }
  delays_.deliver_due(now.monotonic);
}

void NodeGroups::take_local_answers() {
  for (auto& answer : local_answers_) {
    if (delays_.are_wanted() && calls_.contains(answer.first)) {
      delays_.hold(calls_.at(answer.first).group, world_.now().monotonic,
                   [this, answer] { answers_.push_back(answer); });
    } else {
      answers_.push_back(std::move(answer));
    }
  }
  local_answers_.clear();
}

void NodeGroups::begin_turn() {
  const Now now = world_.now();
  replaced_maps_.clear();
  extensions_.extend_for_own_work(now);
  deliver_inbox();
  heartbeat_exchange_.begin_turn(now);
  for (const auto& [group, link] : links_) {
    if (link->is_due(now.monotonic)) link->tick(now);
  }
  call_back();
  if (map_ && now.monotonic >= tend_at_) tend(now.monotonic);
}

void NodeGroups::tend(Instant now) {
  tend_at_ = now + tend_interval;
  if (!control_.cluster()) return;
  if (cluster_of_file_ && cluster_of_file_ != control_.cluster() &&
      !control_.replaces(cluster_of_file_)) {
    return world_.stop(
        "the files `shards` and g*-* in the data directory belong to another cluster than the "
        "others: use an empty --data");
  }
  extensions_.extend_for_slow_syncs(tend_interval);
  news_.compare_revisions();
  const std::optional<Now> complete_at = control_.freshness().complete_at;
  const Duration election_timeout = control_.election_timeout();
  const bool fresh =
      complete_at && !control_.removed() && !control_.has_diverged() &&
      now - complete_at->monotonic <= node::in_proportion(usual_fresh_within, election_timeout);
  if (!stopping_) replicas_.tend(*map_, fresh, file_.last_group(), now);
  if (!stopping_) control_.tend_voters();
  reconciler_.look(*map_, fresh, stopping_, now);
  // Nothing waits for long in a group that owns no slots, so what is left will never be answered.
  for (size_t i = links_.size(); i-- > 0;) {
    const auto& [group, link] = *links_.nth(i);
    if (link->leader(now) || !has_left(group) || !link->idle()) continue;
    abandon_calls(group);
    messages_.forget(group, link->has_last_notices());
    links_.erase(links_.nth(i));
  }
}

void NodeGroups::run_replicas() {
  const Now now = world_.now();
  for (const auto& [group, link] : links_) {
    if (!link->is_due(now.monotonic)) continue;
    link->flush(now);
    if (DataGroup* replica = replicas_.find(group))
      replica->follow_own_session(is_distant(link->leader(now.monotonic)) ? link->session()
                                                                          : SessionId());
  }
  deliver_inbox();
  for (const GroupId group : replicas_.end_turn(now.monotonic)) {
    if (const Index applied = summary(group).applied) find_link(group)->note_reached(applied);
  }
  control_was_called_ = false;
}

void NodeGroups::take_replies() {
  follow_map();
  deliver_inbox();
  call_back();
}

Instant NodeGroups::finish_turn() {
  const Now now = world_.now();
  extensions_.extend_for_own_work(now);
  calls_at_.reset();
  Instant next = map_ ? tend_at_ : Instant::never();
  if (map_ && control_.cluster() && !stopping_ && !reconciler_.knows_forgotten_groups()) {
    file_.save(control_.cluster(), *map_, now.monotonic);
    next = std::min(next, file_.next_deadline());
  }
  for (const auto& [group, link] : links_) {
    if (link->is_due(now.monotonic)) link->end_turn(now, answers_);
    next = std::min(next, link->next_deadline());
  }
  next = std::min({next, replicas_.next_deadline(), delays_.next_deadline(),
                   heartbeat_exchange_.end_turn(now)});
  const bool has_work =
      control_was_called_ || !inbox_.empty() || !answers_.empty() || !local_answers_.empty();
  return has_work ? now.monotonic : next;
}

void NodeGroups::begin_to_stop() {
  stopping_ = true;
  tend_at_ = Instant{INT64_MIN};
}

bool NodeGroups::idle() const {
  return std::ranges::all_of(links_, [](const auto& one) { return one.second->drained(); });
}

}  // namespace coterie::shard
