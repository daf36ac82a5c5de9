// See group_service.h.
#include "coterie/server/shard/groups/group_service.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/element_reservations.h"
#include "coterie/server/state/feed_readers.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::shard {

namespace {
constexpr Duration usual_service_patience = milliseconds(250);
constexpr Duration status_interval = seconds(1);
constexpr Duration key_counts_interval = milliseconds(100);
// A link that is alive sends something every ten seconds.
constexpr Duration stream_silence_max = seconds(60);
constexpr uint64_t events_bytes_max = 1u << 20;  // of one message, but one event at least

uint64_t bytes_of_notices(const Notices& notices) {
  uint64_t bytes = sizeof(LinkEvent) + notices.follows.size() * sizeof(state::MessageMark);
  for (const state::Published& one : notices.published)
    bytes += sizeof one + one.channel.size() + one.message.size();
  return bytes;
}

bool is_known_read(const RemoteRead& read) {
  const Result<state::CommandView> command = state::CommandView::check(read.command.view());
  return command && state::command_by_number(command->command()) != nullptr;
}

// The link cannot slow these down by asking less.
bool is_unasked(const LinkEvent& event) {
  return std::holds_alternative<Notices>(event) || std::holds_alternative<Executed>(event);
}

uint64_t bytes_of_event(const LinkEvent& event) {
  if (const auto* notices = std::get_if<Notices>(&event)) return bytes_of_notices(*notices);
  uint64_t bytes = sizeof event;
  if (const auto* executed = std::get_if<Executed>(&event)) {
    for (const Access& access : executed->accesses) bytes += sizeof access + access.key.size();
  }
  if (const auto* reply = std::get_if<state::SessionReply>(&event)) bytes += reply->reply.size();
  if (const auto* reply = std::get_if<ReadReply>(&event)) bytes += reply->reply.size();
  if (const auto* kept = std::get_if<KeptReply>(&event)) bytes += kept->reply.size();
  return bytes;
}

// On a small node with many groups, their buffers would add up to more than it has.
uint64_t within_share(uint64_t bytes_max, const state::State& state) {
  return std::clamp(state::working_bytes_of_group(state.data()), bytes_max / 16, bytes_max);
}

}  // namespace

bool has_catalog(const state::State& state, uint64_t catalog) {
  const auto& shard = state.data().shard;
  return shard != nullptr && shard->catalog_version >= catalog;
}

GroupService::GroupService(Transport& transport, const node::ControlGroup& control,
                           node::Group& group, const std::unique_ptr<node::Replica>& replica,
                           GroupId id)
    : transport_(transport),
      control_(control),
      self_(group.options().node),
      id_(id),
      patience_(node::in_proportion(usual_service_patience, group.election_timeout())),
      group_(group),
      replica_(replica) {}

bool GroupService::serves() const {
  const node::Replica* replica = replica_.get();
  if (replica == nullptr || replica->raft().role() != raft::Role::leader) return false;
  return replica->proposing() && !group_.doubts_data();
}

void GroupService::follow_leadership() {
  const Term term = serves() ? replica_->raft().term() : Term();
  if (std::exchange(term_, term) == term) return;
  end_streams();
  tracer_.trace_log(bool{term});
  announce_at_ = term ? Instant{INT64_MIN} : Instant::never();
}

void GroupService::end_streams() {
  while (!streams_.empty()) end_stream(streams_.begin()->first);
}

void GroupService::end_stream(NodeId node) {
  refuse(node, streams_.at(node).link);
  streams_.erase(node);
  follow_interests();
  withdraw_reads(node, nullptr);
}

void GroupService::refuse(NodeId node, StreamName link) {
  transport_.post(node, id_, group_.cluster(), StreamRefused{link, group_.leader()});
}

// Only a frame that names no service begins a stream, and each beginning gets a new name. So a link never
// takes the events of a second beginning for the rest of the first.
GroupService::Stream* GroupService::stream_for(NodeId from, const ToService& message, Instant now) {
  const bool begins = message.service.run == 0;
  if (const auto found = streams_.find(from); found != streams_.end()) {
    Stream& stream = found->second;
    if (stream.link == message.link && (begins || stream.service == message.service))
      return &stream;
    const bool is_late =
        stream.link.run == message.link.run && stream.link.number > message.link.number;
    if (is_late) return nullptr;
    if (begins) end_stream(from);
  }
  if (!begins || !term_) {
    refuse(from, message.link);
    return nullptr;
  }
  Stream stream{message.link, {term_.value, ++streams_made_}, StreamEnd(patience_), now};
  return &streams_.emplace(from, std::move(stream)).first->second;
}

void GroupService::on_segment(NodeId from, ToService&& message, LinkRequests&& handed,
                              Instant now) {
  follow_leadership();
  Stream* stream = stream_for(from, message, now);
  if (stream == nullptr) return;
  stream->heard_at = now;
  const auto messages = stream->end.receive(std::move(message.segment), now);
  if (!messages) return end_stream(from);
  for (const Payload& bytes : *messages) {
    std::optional<LinkRequests> requests = decode_message<LinkRequests>(bytes);
    if (!requests || !take_requests(from, *stream, *std::move(requests))) return end_stream(from);
  }
  if (!take_requests(from, *stream, std::move(handed))) return end_stream(from);
  if (stream->told.session) last_uses_[from] = {stream->told.session, now};
}

bool GroupService::is_in_use(SessionId session, Instant now) const {
  return std::ranges::any_of(last_uses_, [&](const auto& one) {
    return one.second.first == session &&
           now - one.second.second < milliseconds(state::Limits::session_silence_ms_max);
  });
}

// False: one is malformed.
bool GroupService::take_requests(NodeId from, Stream& stream, LinkRequests&& requests) {
  std::vector<uint64_t> cancelled;
  for (LinkRequest& request : requests) {
    if (auto* blocks = std::get_if<Sections>(&request)) {
      stream.pass = blocks->pass;
      replica_->on_forward(from, {id_, blocks->pass, std::move(blocks->blocks)});
    } else if (auto* read = std::get_if<RemoteRead>(&request)) {
      if (!start_read(from, stream, std::move(*read))) return false;
    } else if (const auto* cancel = std::get_if<CancelRead>(&request)) {
      cancelled.push_back(cancel->number);
    } else if (const auto* interests = std::get_if<Interests>(&request)) {
      stream.interests = *interests;
      follow_interests();
    } else {
      attach_link(stream, std::get<Attach>(request));
    }
  }
  if (cancelled.empty()) return true;
  std::ranges::sort(cancelled);
  withdraw_reads(from, &cancelled);
  std::erase_if(stream.paused_reads, [&](const RemoteRead& read) {
    return std::ranges::binary_search(cancelled, read.number);
  });
  return true;
}

void GroupService::attach_link(Stream& stream, const Attach& attach) {
  stream.replica = attach.replica;
  // Then none is repeated, since no subscriber may get one from behind the gap.
  const bool lacks_messages = attach.told < history_after_ || (!attach.told && !history_.empty());
  for (const Notices& notices : history_) {
    if (!lacks_messages && notices.index > attach.told) add_event(stream, notices);
  }
  Attached attached{.applied = state().applied()};
  attached.lacks_messages = lacks_messages;
  if (const auto view = state().session(attach.session)) {
    attached.last_applied = view->last_applied;
    stream.told = {attach.session, view->last_applied, false};
    for (const uint64_t number : attach.awaited) {
      if (auto outcome = state::outcome_so_far(state(), attach.session, number))
        add_event(stream, KeptReply{number, *std::move(outcome)});
    }
  }
  add_event(stream, attached);
}

bool GroupService::start_read(NodeId from, Stream& stream, RemoteRead&& read) {
  if (!is_known_read(read)) return false;
  if (!has_catalog(state(), read.catalog)) {
    const state::RoutedOutcome behind{.refusal = state::Refusal::behind};
    add_event(stream, ReadReply{read.number, state::encode_answer(behind)});
  } else if (stream.reads_pause) {
    stream.paused_reads.push_back(std::move(read));
  } else {
    // A speculative run checks its locks itself.
    const bool is_speculation = state::CommandView::trusted(read.command.view()).command() ==
                                state::number::speculate_on_copy;
    const bool stale =
        (is_speculation || (read.stale && keeps(*read.stale))) && !group_.doubts_membership();
    const node::Ticket ticket = give_to_replica(read, stale);
    reads_.emplace_hint(reads_.end(), ticket, ReadUnderWay{from, std::move(read)});
  }
  return true;
}

node::Ticket GroupService::give_to_replica(const RemoteRead& read, bool stale) {
  const auto command = state::CommandView::trusted(read.command.view());
  command.args(args_);
  const node::Ticket ticket =
      group_.read(*state::command_by_number(command.command()), command.db(), args_, stale,
                  command.caller(), read.connection);
  if (read.no_touch) activity_.not_touching.insert(ticket);
  return ticket;
}

bool GroupService::keeps(const StaleBound& bound) const {
  if (state().applied() < bound.after) return false;
  if (!bound.age) return true;
  const std::optional<Duration> age = node::staleness_at(group_.now(), group_.freshness());
  return age && *age <= *bound.age;
}

void GroupService::on_follower_read(NodeId from, const FollowerRead& message) {
  const RemoteRead& read = message.read;
  if (!read.stale || !keeps(*read.stale) || !is_known_read(read) || transport_.is_congested(from))
    return;
  follower_reads_[give_to_replica(read, true)] = {from, FollowerReply{message.run, {read.number}}};
}

void GroupService::answer_follower_read(node::Ticket ticket, Response reply) {
  const auto entry = follower_reads_.extract(ticket);
  if (entry.empty() || replica_ == nullptr) return;
  auto& [node, message] = entry.mapped();
  if (transport_.is_congested(node) || reply.failure() == Failure::unreachable) return;
  message.answer.reply = reply.size() <= backlog_bytes_max
                             ? std::move(reply)
                             : reply_error(
                                   "CLUSTERDOWN not executed: so large a reply needs a leader, or "
                                   "a node with a replica");
  message.applied = state().applied();
  transport_.post(node, id_, group_.cluster(), std::move(message));
}

// Those of that node with these numbers, which are sorted; nullptr: all.
std::vector<RemoteRead> GroupService::withdraw_reads(NodeId from,
                                                     const std::vector<uint64_t>* numbers) {
  std::vector<RemoteRead> withdrawn;
  for (auto at = reads_.begin(); at != reads_.end();) {
    RemoteRead& read = at->second.read;
    if (at->second.from != from ||
        (numbers != nullptr && !std::ranges::binary_search(*numbers, read.number))) {
      ++at;
      continue;
    }
    group_.cancel(at->first);
    activity_.not_touching.erase(at->first);
    withdrawn.push_back(std::move(read));
    at = reads_.erase(at);
  }
  return withdrawn;
}

void GroupService::on_read_reply(node::Ticket ticket, Response reply) {
  const auto found = reads_.find(ticket);
  if (found == reads_.end()) return answer_follower_read(ticket, std::move(reply));
  // Only now has this replica applied all that came before the read.
  const RemoteRead& read = found->second.read;
  if (!read.stale && replica_ != nullptr &&
      state::needs_newer_catalog(state().data(), read.catalog,
                                 state::CommandView::trusted(read.command.view())))
    reply = state::encode_answer(state::RoutedOutcome{.refusal = state::Refusal::moved});
  add_event(streams_.at(found->second.from), ReadReply{read.number, std::move(reply)});
  reads_.erase(found);
}

// Replies are made faster than a network carries them. Returns true if reads go on again.
bool GroupService::regulate_reads(NodeId node, Stream& stream) {
  const uint64_t backlog = stream.event_bytes + stream.end.unacknowledged_bytes();
  const uint64_t most = within_share(backlog_bytes_max, state());
  if (!stream.reads_pause && backlog > most) {
    stream.reads_pause = true;
    stream.paused_reads = withdraw_reads(node, nullptr);
  }
  if (!stream.reads_pause || backlog > most / 2) return false;
  stream.reads_pause = false;
  for (RemoteRead& read : std::exchange(stream.paused_reads, {}))
    start_read(node, stream, std::move(read));
  return true;
}

void GroupService::add_event(Stream& stream, LinkEvent event) {
  const uint64_t bytes = bytes_of_event(event);
  stream.event_bytes += bytes;
  if (is_unasked(event)) stream.notice_bytes += bytes;
  stream.events.push_back(std::move(event));
}

void GroupService::publish(Notices notices) {
  if (const auto& shard = state().data().shard; shard != nullptr && state().users() != nullptr)
    notices.users = shard->catalog_version;
  for (auto& [node, stream] : streams_) {
    if (stream.replica) add_event(stream, notices);
  }
  if (!notices.index) return;
  history_bytes_ += bytes_of_notices(notices);
  history_.push_back(std::move(notices));
  while (history_bytes_ > within_share(history_bytes_max, state())) {
    history_bytes_ -= bytes_of_notices(history_.front());
    history_after_ = std::max(history_after_, history_.front().index);
    history_.pop_front();
  }
}

void GroupService::follow_interests() {
  Interests all = own_interests_;
  for (const auto& [node, stream] : streams_) {
    all.accesses |= stream.interests.accesses;
    all.words_from = std::min(all.words_from, stream.interests.words_from);
  }
  activity_.lists_accesses = all.accesses;
  tracer_.keep_words_from(all.words_from);
}

std::pair<NodeId, RequestName> GroupService::asker_of_read(node::Ticket ticket) const {
  const uint64_t position = ticket >> state::routed_position_shift << state::routed_position_shift;
  const auto found = reads_.find(ticket - position);
  if (found == reads_.end()) return {};
  return {found->second.from, {true, found->second.read.number | position}};
}

void GroupService::follow_own_session(SessionId session) {
  if (replica_ == nullptr) return;
  tracer_.own_session = session;
  own_replies_.follow(session, state());
}

void GroupService::report_executed() {
  const uint64_t expired = std::exchange(activity_.counters.expired, 0);
  const uint64_t evicted = std::exchange(activity_.counters.evicted, 0);
  const uint64_t fields = std::exchange(activity_.counters.expired_fields, 0);
  if (tracer_.empty() && activity_.accesses.empty() && expired + evicted + fields == 0) return;
  std::map<NodeId, Executed> news;
  std::vector<CallTrace> traces = tracer_.take();
  for (CallTrace& trace : traces) {
    const auto [node, name] = trace.node ? std::pair(trace.node, RequestName{false, trace.number})
                                         : asker_of_read(trace.number);
    if (!node) {
      own_traces_.push_back(std::move(trace));
      continue;
    }
    if (!term_ && trace.node == self_) {
      own_replies_.add_trace(std::move(trace));
      continue;
    }
    std::vector<Executed::Trace>& own = news[node].traces;
    if (own.empty() && node == self_) own.reserve(traces.size());
    own.push_back({name, std::move(trace)});
  }
  const std::vector<state::KeyAccess> accesses = std::exchange(activity_.accesses, {});
  for (auto& [node, stream] : streams_) {
    if (!stream.replica) continue;
    stream.expired += expired;
    stream.evicted += evicted;
    stream.expired_fields += fields;
    if (!stream.interests.accesses && !news.contains(node)) continue;
    Executed& own = news[node];
    for (const auto& [kind, origin, key] :
         std::span(accesses).first(stream.interests.accesses ? accesses.size() : 0)) {
      RequestName name;
      if (origin.session && origin.session == stream.told.session) name = {false, origin.number};
      if (!origin.session && asker_of_read(origin.number).first == node)
        name = asker_of_read(origin.number).second;
      if (name.number != 0 || kind != state::KeyAccess::Kind::read)
        own.accesses.push_back({kind, name, key});
    }
    if (!own.traces.empty() || !own.accesses.empty()) add_event(stream, std::move(own));
  }
}

void GroupService::applied(const state::State& state, const state::ApplyEffects& effects) {
  report_executed();
  if (std::exchange(last_applied_, state.applied()).next() != state.applied())
    history_after_ = Index(state.applied().value - 1);  // a snapshot came before
  if (auto own = own_replies_.applied(state, effects); own && !term_)
    transport_.hand_over(id_, group_.cluster(), *std::move(own));
  if (!effects.published.empty()) {
    Notices notices{state.applied(), effects.published};
    if (const auto& shard = state.data().shard) notices.follows = shard->messages_followed;
    publish(std::move(notices));
  }
  for (auto& [node, stream] : streams_) {
    if (!stream.replica) continue;
    for (const state::SessionReply& reply : effects.replies) {
      if (reply.session == stream.told.session) add_event(stream, reply);
    }
    if (std::ranges::find(effects.closed, stream.told.session) != effects.closed.end())
      add_event(stream, SessionClosed{std::exchange(stream.told, {}).session});
    for (const state::SessionOpened& opened : effects.opened) {
      if (opened.node != node || opened.replica != *stream.replica) continue;
      if (opened.session != stream.told.session) stream.told = {opened.session};
      add_event(stream, opened);
    }
    const auto session = state.session(stream.told.session);
    if (!session) continue;
    if (session->replies_full) tell_progress(stream);  // the next entry may hide that
    // Apply has passed over what stood behind the long script.
    if (effects.ending_for == stream.told.session)
      add_event(stream, GapRefused{effects.ending_for, stream.pass, session->last_applied + 1});
  }
}

void GroupService::refused(NodeId from, const node::ForwardRefused& refusal) {
  if (const auto found = streams_.find(from); found != streams_.end())
    add_event(found->second, GapRefused{refusal.session, refusal.pass, refusal.expected});
}

void GroupService::holds_writes() {
  for (const auto& [node, stream] : streams_)
    transport_.post(node, id_, group_.cluster(), WritesHeld{});
}

// False: the session is gone, and the link has not been told.
bool GroupService::tell_progress(Stream& stream) {
  Advanced& told = stream.told;
  if (!told.session) return true;
  const auto view = state().session(told.session);
  if (!view) return false;
  if (view->last_applied == told.last_applied && view->replies_full == told.replies_full)
    return true;
  told = {told.session, view->last_applied, view->replies_full};
  add_event(stream, told);
  return true;
}

// Under eviction nearly every entry removes keys, and a frame for each would go to all nodes.
void GroupService::tell_counts(Stream& stream, Instant now) {
  if (stream.expired + stream.evicted + stream.expired_fields == 0) return;
  if (stream.events.empty() && now < stream.tell_counts_at) return;
  stream.tell_counts_at = now + key_counts_interval;
  add_event(stream, Executed{.expired = std::exchange(stream.expired, 0),
                             .evicted = std::exchange(stream.evicted, 0),
                             .expired_fields = std::exchange(stream.expired_fields, 0)});
}

// A new leader may have begun with a snapshot. A link that is known to be past it has missed nothing.
void GroupService::tell_silence(Stream& stream, Instant now) {
  if (!stream.replica || stream.noticed == state().applied()) return;
  const auto& shard = state().data().shard;
  const bool is_last = shard == nullptr || shard->owned.none();
  if (!is_last && now < stream.notice_at) return;
  stream.notice_at = now + status_interval;
  stream.noticed = state().applied();
  add_event(stream, Notices{.index = stream.noticed, .is_last = is_last});
}

// Events are encoded only when there is room, so that those that wait share their bytes with the state.
void GroupService::send_events(NodeId node, Stream& stream, Instant now) {
  while (!stream.events.empty() && stream.end.has_room()) {
    LinkEvents events;
    events.reserve(std::min<size_t>(stream.events.size(), events_bytes_max / sizeof(LinkEvent)));
    for (uint64_t taken = 0; !stream.events.empty() && taken < events_bytes_max;) {
      LinkEvent& event = stream.events.front();
      const uint64_t bytes = bytes_of_event(event);
      taken += bytes;
      stream.event_bytes -= bytes;
      if (is_unasked(event)) stream.notice_bytes -= bytes;
      events.push_back(std::move(event));
      stream.events.pop_front();
    }
    if (node == self_) {
      transport_.hand_over(id_, group_.cluster(),
                           ToLink{stream.link, stream.service, {}, state().applied()},
                           std::move(events));
    } else {
      stream.end.send(encode_message(events));
    }
  }
  while (auto segment =
             stream.end.next_segment(now, should_hold_back(stream.end, transport_, node)))
    transport_.post(node, id_, group_.cluster(),
                    ToLink{stream.link, stream.service, *std::move(segment), state().applied()});
}

// A burst may exceed the group's share, but a node that has stopped would make all groups exceed theirs.
bool GroupService::keeps_up(Stream& stream, Instant now) const {
  constexpr Duration crowded_silence_max = seconds(1);
  if (stream.notice_bytes <= within_share(backlog_bytes_max, state())) {
    stream.crowded_since.reset();
    return true;
  }
  if (group_.pressure() != node::MemoryPressure::none && !stream.end.has_room()) return false;
  stream.crowded_since = stream.crowded_since.value_or(now);
  return stream.notice_bytes <= backlog_bytes_max &&
         now - std::max(*stream.crowded_since, stream.heard_at) <= crowded_silence_max;
}

bool GroupService::flush(Instant now) {
  follow_leadership();
  if (!term_) return false;
  bool more = false;
  for (auto at = streams_.begin(); at != streams_.end();) {
    auto& [node, stream] = *at++;
    if (!keeps_up(stream, now) || now - stream.heard_at > stream_silence_max ||
        !tell_progress(stream)) {
      end_stream(node);
      continue;
    }
    tell_counts(stream, now);
    tell_silence(stream, now);
    send_events(node, stream, now);
    more |= regulate_reads(node, stream);
  }
  const node::FreeSpace& space = replica_->majority_space();
  // The status of a quiescent group is in its report.
  announce_at_ =
      group_.is_quiescent() ? Instant::never() : std::min(announce_at_, now + status_interval);
  if (std::exchange(told_space_, space) == space && now < announce_at_) return more;
  announce_at_ = now + status_interval;
  const GroupStatus current = status();
  transport_.post(self_, id_, group_.cluster(), current);
  for (const NodeId peer : control_.peers()) transport_.post(peer, id_, group_.cluster(), current);
  return more;
}

void GroupService::announce_to(NodeId node) {
  if (serves()) transport_.post(node, id_, group_.cluster(), status());
}

void GroupService::on_link(NodeId peer, world::LinkChange change) {
  if (change != world::LinkChange::outgoing_up) return;
  if (const auto found = streams_.find(peer); found != streams_.end())
    found->second.end.send_again();
  announce_to(peer);
}

void GroupService::on_slow_link(NodeId peer, Instant now) {
  if (const auto found = streams_.find(peer); found != streams_.end())
    found->second.end.link_is_slow(now);
}

GroupStatus GroupService::status() const {
  const raft::Raft& raft = replica_->raft();
  const node::FreeSpace& space = replica_->majority_space();
  GroupStatus status{.leader = self_,
                     .term = raft.term(),
                     .applied = state().applied(),
                     .keys = state().keys(),
                     .bytes = state().memory_bytes(),
                     .disks_full = space.full,
                     .log_space = space.told(),
                     .segment_bytes = space.segment_bytes};
  status.databases.reserve(state::databases);
  for (uint8_t db = 0; db < state::databases; ++db)
    status.databases.push_back({state().keys_in(db), state().expiring_in(db)});
  add_condition(status, state(), group_.now().wall);
  status.large_slots = large_slots_of(state());
  for (const raft::Member& member : raft.membership().members) {
    (member.voter ? status.voters : status.learners).push_back(member.node);
    const auto progress = raft.progress().find(member.node);
    if (progress != raft.progress().end() && !progress->second.recently_active)
      status.unreachable.push_back(member.node);
  }
  return status;
}

Instant GroupService::next_deadline() const {
  Instant next = announce_at_;
  for (const auto& [node, stream] : streams_) {
    next = std::min(next, stream.end.next_deadline());
    if (stream.expired + stream.evicted + stream.expired_fields > 0)
      next = std::min(next, stream.tell_counts_at);
  }
  return next;
}

}  // namespace coterie::shard
