// See group_link.h.
#include "coterie/server/shard/groups/group_link.h"

#include <algorithm>

#include <boost/container/small_vector.hpp>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/replica/free_space.h"
#include "coterie/server/node/replica/long_work.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/server/state/sharding/operations.h"

namespace coterie::shard {

namespace {
constexpr Duration usual_link_patience = milliseconds(250);
constexpr Duration usual_leader_silence_max = seconds(3);  // it is heard every second
constexpr uint64_t number_bits = (uint64_t{1} << state::routed_position_shift) - 1;
constexpr Duration leader_search_interval = milliseconds(100);
constexpr uint64_t idle_reply_bytes_max = 4u << 10;  // more are worth an entry that frees them
constexpr uint64_t large_reply_bytes = 64u << 10;    // and so many are worth one at once
constexpr size_t follower_reads_max = 64;            // under way at once
constexpr size_t requests_bytes_max = 1u << 20;      // of one message, but one request at least

node::FreeSpace space_in(const GroupStatus& status) {
  return node::FreeSpace::heard(status.disks_full, status.log_space, status.segment_bytes);
}

ReplicaId replica_of_link(const LinkOptions& options) {
  ReplicaId replica;
  replica.high = options.run;
  replica.low = options.node.value;
  return replica;
}
}  // namespace

GroupLink::GroupLink(Transport& transport, node::ClientSink& clients, const LinkOptions& options,
                     TicketOf ticket_of)
    : transport_(transport),
      clients_(clients),
      options_(options),
      patience_(node::in_proportion(usual_link_patience, options.election_timeout)),
      silence_max_(node::in_proportion(usual_leader_silence_max, options.election_timeout)),
      replica_(replica_of_link(options)),
      ticket_of_(std::move(ticket_of)),
      session_({.node = options.node,
                .replica = replica_,
                .request_timeout = options.request_timeout,
                .resend_interval = node::in_proportion(node::SessionOptions().resend_interval,
                                                       options.election_timeout)}),
      name_{options.run, 0} {}

void GroupLink::follow(const state::GroupRecord& record) {
  touch();
  identity_ = record.identity;
  candidates_ = record.members;
  for (const NodeId node : record.nodes) {
    if (std::ranges::find(candidates_, node) == candidates_.end()) candidates_.push_back(node);
  }
}

void GroupLink::write(CallId call, const state::CommandDefinition& command,
                      std::span<const std::string_view> args, Now now) {
  touch();
  if (idle()) asked_since_ = now.monotonic;
  session_.submit(call, command, 0, args, now);
}

void GroupLink::read(RemoteRead read, Now now) {
  touch();
  if (idle()) asked_since_ = now.monotonic;
  reads_.push_back({std::move(read), now.monotonic + options_.request_timeout});
}

GroupLink::Read* GroupLink::find_read(CallId call) {
  const auto found = std::ranges::lower_bound(reads_, call, {}, &Read::call);
  return found != reads_.end() && found->call() == call ? &*found : nullptr;
}

void GroupLink::cancel(CallId call, Now now) {
  touch();
  Read* read = find_read(call);
  if (read == nullptr) return session_.cancel(call, now);
  if (!read->reply && reads_sent_ > 0 && call <= reads_[reads_sent_ - 1].call())
    cancelled_reads_.push_back(call);
  *read = {.request = {call}, .deadline = read->deadline, .wanted = false};
  hand_out_reads(now.monotonic);
}

bool GroupLink::unblock(CallId call, Now now) {
  touch();
  return session_.unblock(call, now);
}

std::vector<CallId> GroupLink::give_up() {
  touch();
  for (auto& answer : session_.take_answers()) answers_.push_back(std::move(answer));
  session_.answer_unsent("CLUSTERDOWN not executed");
  std::vector<CallId> calls;
  for (const auto& [call, error] : session_.take_answers()) calls.push_back(call);
  for (const Read& read : std::exchange(reads_, {})) {
    if (read.wanted) calls.push_back(read.call());
  }
  reads_sent_ = 0;
  return calls;
}

void GroupLink::hand_out_reads(Instant now) {
  while (!reads_.empty()) {
    Read& read = reads_.front();
    if (read.reply) {
      answers_.emplace_back(read.call(), *std::move(read.reply));
    } else if (read.wanted) {
      if (now < read.deadline) return;
      answers_.emplace_back(read.call(), reply_error("CLUSTERDOWN not executed: no majority"));
    }
    reads_.pop_front();
    if (reads_sent_ > 0) --reads_sent_;
  }
}

// A leader announces itself once it has applied all that earlier leaders have committed. So its state
// is no older than anything that this link has heard in an earlier term.
void GroupLink::on_status(NodeId from, GroupStatus&& status, Now now) {
  touch();
  const Term term = status_ ? status_->status.term : Term();
  if (status.term < term) return;
  if (status.term != term || from != leader_) open_stream(from);
  heard_at_ = now.monotonic;
  status_ = {std::move(status), now.monotonic};
  reported_status_ = {};
}

void GroupLink::on_idle_report(NodeId from, const IdleReport& idle_report, Now heard_at) {
  if (idle_report.status.empty() || idle_report.identity != identity_) return;
  if (status_ &&
      (heard_at.monotonic <= status_->heard_at || idle_report.term < status_->status.term ||
       idle_report.index < status_->status.applied))
    return;
  const Instant newest = std::max(heard_at_, heard_at.monotonic);
  if (from != leader_ || !is_reachable(newest) ||
      idle_report.status.data() != reported_status_.data()) {
    std::optional<GroupMessage> message = decode_message<GroupMessage>(idle_report.status);
    auto* status = message ? std::get_if<GroupStatus>(&*message) : nullptr;
    if (status == nullptr) return;
    on_status(from, std::move(*status), heard_at);
    reported_status_ = idle_report.status;
  }
  status_->heard_at = heard_at.monotonic;
  heard_at_ = newest;
}

void GroupLink::keep_alive(Now now) {
  const bool reachable = is_reachable(now.monotonic);
  if (reachable != was_reachable_ || interests() != told_interests_) touch();
  if (keep_alive_at_ && now.monotonic < *keep_alive_at_) return;
  keep_alive_at_ = now.monotonic;
  if (!attached_ || !reachable) return;
  keep_alive_at_ = now.monotonic + node::SessionOptions().keepalive_interval - seconds(1);
  touch();
  if (end_->unacknowledged_bytes() == 0) end_->send(encode_message(LinkRequests()));
}

bool GroupLink::session_may_send() const {
  return !keep_alive_at_ || !session_.id() || session_.pending() > 0 ||
         kept_reply_bytes_ > idle_reply_bytes_max;
}

void GroupLink::open_stream(NodeId leader) {
  close_stream();
  leader_ = leader;
  ++name_.number;
  end_.emplace(patience_);
  told_interests_ = interests();
  end_->send(encode_message(
      LinkRequests{Attach{replica_, session_.id(), session_.awaited(), told_}, told_interests_}));
}

void GroupLink::close_stream() {
  leader_ = {};
  service_ = {};
  end_.reset();
  attached_ = false;
  told_interests_ = {};
  kept_.clear();
  cancelled_reads_.clear();
  own_replies_.clear();
  answered_early_.clear();
  for (; reads_sent_ > 0; --reads_sent_) reads_[reads_sent_ - 1].reply.reset();
}

void GroupLink::on_refused(NodeId from, const StreamRefused& refusal) {
  touch();
  if (from != leader_ || refusal.link != name_) return;
  close_stream();
  has_asked_ = false;
  if (refusal.leader) transport_.post(refusal.leader, options_.group, identity_, WhoLeads{});
}

void GroupLink::on_link(NodeId peer, world::LinkChange change) {
  touch();
  if (change == world::LinkChange::outgoing_up && !leader_) has_asked_ = false;
  if (peer != leader_) return;
  end_->send_again();
  if (change != world::LinkChange::outgoing_up) heard_at_ = Instant{INT64_MIN / 2};
}

void GroupLink::on_slow_link(NodeId peer, Now now) {
  if (peer != leader_) return;
  if (is_reachable(now.monotonic)) heard_at_ = now.monotonic;
  end_->link_is_slow(now.monotonic);
  session_.link_is_slow(now);
}

void GroupLink::on_peer_busy(NodeId peer, Now now) {
  if (peer == leader_) {
    touch();
    heard_at_ = now.monotonic;
  }
  // The leader may be waiting for that follower.
  if (!is_reachable(now.monotonic) || std::ranges::count(candidates_, peer) == 0) return;
  // A sign speaks for the time since the one before.
  const Duration gap = now.monotonic - std::exchange(extended_at_, now.monotonic);
  if (gap <= options_.election_timeout) extend_deadlines(gap, now);
}

void GroupLink::extend_deadlines(Duration time, Now now) {
  session_.extend_deadlines(time, now);
  postpone_reads(time, now);
  heard_at_ = std::min(heard_at_ + time, now.monotonic);
}

void GroupLink::extend_limits(Duration time, Now now) {
  session_.extend_limits(time, now);
  postpone_reads(time, now);
}

void GroupLink::postpone_reads(Duration time, Now now) {
  touch();
  const Instant latest = now.monotonic + options_.request_timeout;
  for (Read& read : reads_) read.deadline = std::min(read.deadline + time, latest);
}

void GroupLink::on_segment(NodeId from, ToLink&& message, LinkEvents&& handed, Now now) {
  touch();
  if (from != leader_ || message.link != name_) return;
  if (service_.run == 0) service_ = message.service;
  if (message.service != service_) return;
  reached_ = std::max(reached_, message.applied);
  heard_at_ = now.monotonic;
  const auto messages = end_->receive(std::move(message.segment), now.monotonic);
  if (!messages) return close_stream();
  // A leader that is behind this node's replica would deny requests that wait in the state.
  const auto is_outdated = [this](const LinkEvent& event) {
    const auto* attached = std::get_if<Attached>(&event);
    return attached != nullptr && attached->applied < own_replies_taken_;
  };
  for (const Payload& bytes : *messages) {
    std::optional<LinkEvents> events = decode_message<LinkEvents>(bytes);
    if (!events || std::ranges::any_of(*events, is_outdated)) return close_stream();
    for (LinkEvent& event : *events) take_event(std::move(event), now);
  }
  for (LinkEvent& event : handed) take_event(std::move(event), now);
  take_own_replies(now);
  hand_out_reads(now.monotonic);
}

void GroupLink::on_own_replies(OwnReplies&& replies, Now now) {
  if (!attached_) return;
  touch();
  own_replies_.push_back(std::move(replies));
  take_own_replies(now);
}

bool GroupLink::answers_tracking_client(const OwnReplies& own) const {
  if (!interests().accesses) return false;
  // The first command of a call stands for all: a client that tracks keys shares no call with others.
  return std::ranges::any_of(own.replies, [this](const state::SessionReply& reply) {
    const node::Ticket ticket = ticket_of({false, reply.number});
    return ticket != 0 && clients_.tracks_keys(ticket);
  });
}

// Messages precede the replies of their entry, and so do the invalidations for a client that tracks keys.
void GroupLink::take_own_replies(Now now) {
  for (; !own_replies_.empty(); own_replies_.pop_front()) {
    OwnReplies& own = own_replies_.front();
    if (own.session != session_.id() || answers_tracking_client(own)) continue;
    if (own.published > told_) {
      COTERIE_COVERAGE_MARK("early commit: a reply waits for the messages before it");
      return;
    }
    if (own.applied_before > session_.last_applied()) {
      COTERIE_COVERAGE_MARK("early commit: a reply waits for earlier ones from the leader");
      return;
    }
    own_replies_taken_ = std::max(own_replies_taken_, own.index);
    note_reached(own.index);
    std::set<uint64_t> answered;
    for (const state::SessionReply& reply : own.replies) {
      if (session_.ticket_of(reply.number) != 0 && reply.reply.view() != state::reservation_notice)
        answered.insert(reply.number);
    }
    Executed executed;
    for (CallTrace& trace : own.traces) {
      const RequestName name{false, trace.number};
      if (answered.contains(name.number & number_bits))
        executed.traces.push_back({name, std::move(trace)});
    }
    tell_clients(std::move(executed));
    answered_early_.merge(answered);
    for (const state::SessionReply& reply : own.replies) session_.replied(reply, now);
    session_.advanced(own.last_applied, false, now);
  }
}

void GroupLink::take_event(LinkEvent&& event, Now now) {
  if (const auto* reply = std::get_if<state::SessionReply>(&event)) {
    kept_reply_bytes_ += sizeof *reply + reply->reply.size();
    session_.replied(*reply, now);
    if (reply->reply.view() != state::reservation_notice) answered_early_.erase(reply->number);
  } else if (auto* answer = std::get_if<ReadReply>(&event)) {
    Read* read = find_read(answer->number);
    if (read != nullptr && read->wanted) read->reply = std::move(answer->reply);
  } else if (const auto* advanced = std::get_if<Advanced>(&event)) {
    if (advanced->session == session_.id())
      session_.advanced(advanced->last_applied, advanced->replies_full, now);
  } else if (const auto* notices = std::get_if<Notices>(&event)) {
    tell_clients(*notices, now.monotonic);
  } else if (auto* executed = std::get_if<Executed>(&event)) {
    tell_clients(std::move(*executed));
  } else if (const auto* gap = std::get_if<GapRefused>(&event)) {
    session_.refused(gap->session, gap->expected, gap->pass);
  } else if (const auto* opened = std::get_if<state::SessionOpened>(&event)) {
    if (!session_.id()) session_.opened(*opened);
  } else if (const auto* closed = std::get_if<SessionClosed>(&event)) {
    session_.closed(closed->session);
  } else if (auto* kept = std::get_if<KeptReply>(&event)) {
    kept_reply_bytes_ += sizeof *kept + kept->reply.size();
    kept_[kept->number] = std::move(kept->reply);
  } else {
    on_attached(std::get<Attached>(event), now);
  }
}

void GroupLink::on_attached(const Attached& attached, Now now) {
  attached_ = true;
  const auto kept = [this](uint64_t number) {
    const auto found = kept_.find(number);
    return found == kept_.end() ? std::nullopt : std::optional(found->second);
  };
  if (attached.lacks_messages) {
    clients_.on_gap(node::Gap::commands_and_messages);
  } else if (!kept_.empty()) {  // their traces went with the last stream
    clients_.on_gap(node::Gap::commands);
  }
  session_.reconcile(attached.last_applied, kept, now);
  kept_.clear();
  session_.send_again();
  if (told_) lose_track_of_keys();
  told_ = attached.applied;
  if (options_.messages != nullptr) options_.messages->advance(options_.group, told_);
}

// Nobody knows what is done to keys while there is no stream.
void GroupLink::lose_track_of_keys() {
  state::Activity* activity = clients_.key_activity();
  if (activity != nullptr && activity->lists_accesses)
    activity->accesses.push_back({state::KeyAccess::Kind::state_replaced, {}, {}});
}

Interests GroupLink::interests() const {
  const state::Activity* activity = clients_.key_activity();
  const state::Observer* observer = clients_.observer();
  return {activity != nullptr && activity->lists_accesses,
          observer != nullptr ? observer->wants_words_from() : Interests().words_from};
}

node::Ticket GroupLink::ticket_of(const RequestName& name) const {
  if (name.number == 0 || !ticket_of_) return 0;
  const uint64_t number = name.number & number_bits;
  return ticket_of_(name.is_read ? number : session_.ticket_of(number),
                    name.number >> state::routed_position_shift);
}

void GroupLink::tell_clients(Executed&& executed) {
  state::Activity* activity = clients_.key_activity();
  for (auto& [of, calls] : executed.traces) {
    if (!of.is_read && answered_early_.contains(of.number & number_bits)) continue;
    const Groups::TraceTaker* taker =
        of.is_read || !taker_of_ ? nullptr : taker_of_(session_.ticket_of(of.number & number_bits));
    taker != nullptr ? (*taker)(of.number >> state::routed_position_shift, std::move(calls))
                     : replay(calls, ticket_of(of), clients_.observer(), activity);
  }
  if (activity == nullptr) return;
  activity->counters.expired += executed.expired;
  activity->counters.expired_fields += executed.expired_fields;
  activity->counters.evicted += executed.evicted;
  if (executed.expired + executed.expired_fields + executed.evicted > 0)
    clients_.on_removed_keys(options_.group,
                             {executed.expired, executed.expired_fields, executed.evicted});
  if (!activity->lists_accesses) return;
  for (Access& access : executed.accesses)
    activity->accesses.push_back({access.kind, {{}, ticket_of(access.by)}, std::move(access.key)});
}

void GroupLink::tell_clients(const Notices& notices, Instant now) {
  told_ = std::max(told_, notices.index);
  has_last_notices_ = notices.is_last;
  if (notices.published.empty()) return;
  if (options_.messages == nullptr) return deliver_notices(clients_, options_.group, notices);
  options_.messages->receive(options_.group, notices, now);
}

void GroupLink::tick(Now now) {
  // A leader that comes within reach knows nothing of the reads that followers have served.
  const bool has_asked_followers = follower_ != 0 || follower_has_ != 0;
  const bool reachable = is_reachable(now.monotonic);
  if (std::exchange(was_reachable_, reachable) != reachable && (!reachable || has_asked_followers))
    lose_track_of_keys();
  session_.tick(now);
  hand_out_reads(now.monotonic);
  if (is_reachable(now.monotonic)) node::fit_into_space(session_, space_in(status_->status));
}

// An idle link asks once, and then waits for the next announcement.
Instant GroupLink::asks_at() const {
  if (!identity_ || (idle() && (leader_ || has_asked_))) return Instant::never();
  if (!is_reachable(asked_since_)) return ask_at_;
  return std::max(ask_at_, std::max(heard_at_, asked_since_) + patience_);
}

void GroupLink::flush(Now now) {
  if (now.monotonic >= asks_at()) {
    ask_at_ = now.monotonic + leader_search_interval;
    has_asked_ = true;
    for (const NodeId node : candidates_)
      transport_.post(node, options_.group, identity_, WhoLeads{});
  }
  ask_follower(now.monotonic);
  if (!end_) return;
  // What is not sent to a leader that seems dead can be answered "not executed".
  if (attached_ && is_reachable(now.monotonic)) send_requests(now);
  while (auto segment =
             end_->next_segment(now.monotonic, should_hold_back(*end_, transport_, leader_)))
    transport_.post(leader_, options_.group, identity_,
                    ToService{name_, service_, *std::move(segment)});
}

void GroupLink::ask_follower(Instant now) {
  const Instant due = std::exchange(next_follower_at_, Instant::never());
  if (is_reachable(now) || candidates_.empty()) return;
  const bool is_silent = now >= due;
  if (is_silent) {
    ++follower_;
    follower_has_ = 0;
  }
  size_t open = 0;
  for (const Read& read : reads_) {
    if (!read.request.stale || read.request.command.size() > requests_bytes_max) continue;
    if (++open > follower_reads_max) break;
    if (read.call() <= follower_has_) continue;
    follower_has_ = read.call();
    transport_.post(candidates_[follower_ % candidates_.size()], options_.group, identity_,
                    FollowerRead{options_.run, read.request});
  }
  if (open > 0)
    next_follower_at_ = is_silent || due == Instant::never() ? now + leader_search_interval : due;
}

// The reply need not wait for linearizable reads that were asked before.
void GroupLink::on_follower_reply(NodeId from, FollowerReply&& reply, Now now) {
  const CallId call = reply.answer.number;
  const Read* read = reply.run == options_.run ? find_read(call) : nullptr;
  if (read == nullptr || !read->request.stale || is_reachable(now.monotonic)) return;
  follower_ = static_cast<size_t>(std::ranges::find(candidates_, from) - candidates_.begin());
  reached_ = std::max(reached_, reply.applied);
  answers_.emplace_back(call, std::move(reply.answer.reply));
  cancel(call, now);
  // Replies to later reads must not put off the repetition of one that was lost.
  const auto oldest =
      std::ranges::find_if(reads_, [](const Read& one) { return one.request.stale.has_value(); });
  if (oldest == reads_.end() || oldest->call() > call) next_follower_at_ = Instant::never();
}

void GroupLink::send_requests(Now now) {
  node::fit_into_space(session_, space_in(status_->status));
  if (kept_reply_bytes_ > large_reply_bytes) session_.keep_alive(now.monotonic);
  for (uint64_t handed = 0; end_->has_room() && handed < StreamEnd::window_bytes;) {
    LinkRequests requests;
    if (const Interests wanted = interests(); std::exchange(told_interests_, wanted) != wanted)
      requests.emplace_back(wanted);
    for (const CallId call : std::exchange(cancelled_reads_, {}))
      requests.emplace_back(CancelRead{call});
    if (Payload blocks = session_may_send() ? session_.flush(now) : Payload(); !blocks.empty()) {
      kept_reply_bytes_ = 0;
      handed += blocks.size();
      requests.emplace_back(Sections{session_.pass(), std::move(blocks)});
    }
    for (size_t bytes = 0; reads_sent_ < reads_.size() && bytes < requests_bytes_max;) {
      const Read& read = reads_[reads_sent_++];
      if (read.wanted) requests.emplace_back(read.request);
      bytes += read.request.command.size();
    }
    if (requests.empty()) return;
    if (leader_ == options_.node) {
      transport_.hand_over(options_.group, identity_, ToService{name_, service_},
                           std::move(requests));
    } else {
      end_->send(encode_message(requests));
    }
  }
  session_.link_is_busy(now);
}

void GroupLink::take_answers(Answers& answers) {
  for (auto& answer : session_.take_answers()) answers.push_back(std::move(answer));
  for (auto& answer : answers_) answers.push_back(std::move(answer));
  answers_.clear();
}

void GroupLink::end_turn(Now now, Answers& answers) {
  flush(now);
  take_answers(answers);
  const bool sends = attached_ && is_reachable(now.monotonic) && end_->has_room();
  due_at_ =
      std::min({session_.next_deadline(sends && session_may_send()), asks_at(), next_follower_at_});
  if (sends && reads_sent_ < reads_.size()) touch();
  if (!reads_.empty()) due_at_ = std::min(due_at_, reads_.front().deadline);
  if (end_) due_at_ = std::min(due_at_, end_->next_deadline());
}

}  // namespace coterie::shard
