// See proposer.h.
#include "coterie/server/node/replica/proposer.h"

#include <algorithm>
#include <cstdlib>
#include <set>
#include <string>

#include "coterie/base/coverage_mark.h"
#include "coterie/base/features.h"
#include "coterie/server/node/replica/log_window.h"
#include "coterie/server/node/replica/successor_vote.h"
#include "coterie/server/node/tiering/tiering.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/format/leader_section.h"
#include "coterie/server/state/format/log_time.h"
#include "coterie/server/state/rewrite_budget.h"
#include "coterie/server/state/time_reset.h"

namespace coterie::node {

namespace {
constexpr Duration housekeeping_interval = seconds(1);
constexpr uint64_t small_replies_bytes_max = 16u << 10;  // of a session
constexpr int64_t awake_stamp_age_ms = 5'000, quiescent_stamp_age_ms = 60'000;
constexpr Duration overdue_interval = milliseconds(1);

int64_t newest_stamp(const raft::Raft& raft, const state::State& state) {
  const Entry* last = raft.entry_at(raft.last_index());
  return std::max(state.now_ms(), last == nullptr ? 0 : last->stamp_ms);
}
// Every replica keeps the last entry in memory, which would add up in many idle groups.
bool ends_with_large_entry(const ReplicaCore& core) {
  constexpr uint64_t idle_entry_bytes_max = 128u << 10;
  if (core.raft.log_bytes() <= idle_entry_bytes_max) return false;
  const Entry* last = core.raft.entry_at(core.raft.last_index());
  return last != nullptr &&
         last->bytes.size() > std::max(log_memory_limit(core), idle_entry_bytes_max);
}

}  // namespace

void Proposer::follow_role() {
  const bool leads = core_.raft.role() == raft::Role::leader && !core_.raft.is_witness();
  if (leads != leads_ || core_.raft.term() != term_) {
    proposals_.reset();
    group_commit_ = {};
    evictor_.reset();
    ceiling_.reset();
    ahead_proposed_ms_.reset();
    if (leads) {
      newest_stamp_ms_ = newest_stamp(core_.raft, core_.state);
      levels_.begin_to_lead();
      log_time_.lead(newest_stamp_ms_, core_.raft.membership().majority(), core_.io.now());
    }
  }
  leads_ = leads;
  term_ = core_.raft.term();
}

bool Proposer::may_propose() const { return proposing() && !successor_needs_own_vote(core_.raft); }

void Proposer::propose_entries(Now now) {
  group_commit_.begin_turn(core_.raft.durable_index(), now.monotonic);
  if (!may_propose()) return;
  raise_feature_level();
  propose_time_reset(now);
  propose_batches(now);
  if (!core_.majority_space.is_last()) propose_housekeeping(now);
}

void Proposer::applied(const Entry& entry) {
  proposals_.applied(core_.state);
  if (entry.kind == EntryKind::commands && entry.term == core_.raft.term()) cold_ = false;
  if (entry.kind == EntryKind::membership && !core_.applied_membership.context.empty())
    log_time_.set_majority(core_.applied_membership.majority());
}

void Proposer::after_applying(Now now) {
  follow_time_reset(now);
  if (ends_with_large_entry(core_) && may_propose() && !core_.majority_space.is_last() &&
      is_stamp_too_old(now))
    core_.io.want_turn();
  room_by_guard();  // it lets go of the values that the entries have used
  // A transaction or a slot has brought a much later time from another group. Deadlines count from
  // that time, and would stand still until the stamps had reached it.
  if (leads_ && core_.state.now_ms() - clock::LogTime::error_max_ms > log_time_.reading_ms(now) &&
      !core_.state.settings().time_resets.pending())
    log_time_.lead(core_.state.now_ms(), core_.raft.membership().majority(), now);
  if (group_commit_.advanced(core_.raft.durable_index(), core_.state.applied(),
                             proposals_.requests(), now.monotonic))
    core_.io.want_turn();
}

void Proposer::after_reads() {
  if (proposing() && !evictor_.holds_writes(core_.state) && evictor_.due(core_.state) &&
      !successor_needs_own_vote(core_.raft))
    core_.io.want_turn();
}

Instant Proposer::next_deadline() const {
  if (!may_propose()) return Instant::never();
  Instant next = batch_closes_at();
  if (!evictor_.holds_writes(core_.state) && room_by_guard() > 0)
    next = std::min(next, set_aside_.next_deadline());
  if (core_.majority_space.is_last()) return next;
  const bool is_quiescent = core_.raft.is_quiescent();
  if (!is_quiescent || core_.state.settings().time_resets.ahead_ms > 0)
    next = std::min(next, housekeeping_at_);
  const int64_t due_ms = next_due_ms();
  if (due_ms != INT64_MAX && due_ms > newest_stamp_ms_) {
    const Now now = core_.io.now();
    // Log time follows the monotonic clock within 1 %; an early look costs a turn and no more.
    const int64_t away_ms =
        std::clamp<int64_t>(due_ms - log_time_.reading_ms(now), 1, is_quiescent ? 2'000 : 1'000);
    next = std::min(next, now.monotonic + milliseconds(away_ms));
  }
  if (overdue() || may_build_ahead())
    next = std::min(next, core_.io.now().monotonic + overdue_interval);
  return next;
}

void Proposer::propose(EntryKind kind, PayloadBuilder& body) {
  newest_stamp_ms_ = std::max(newest_stamp_ms_, log_time_.stamp_ms(core_.io.now()));
  const Entry header{.group = core_.options.raft.group,
                     .kind = kind,
                     .feature_level = levels_.of_proposals(),
                     .term = core_.raft.term(),
                     .index = core_.raft.last_index().next(),
                     .stamp_ms = newest_stamp_ms_,
                     .bytes = {}};
  core_.step(raft::Propose{core_.tiering->guard().amend(core_.state, seal_entry(header, body),
                                                        core_.raft.membership().majority() == 1)});
}

uint64_t Proposer::room_by_guard() const {
  return core_.tiering->guard().room_bytes(core_.state, core_.raft.last_index(),
                                           proposals_.bytes());
}

// For further writes in the log.
uint64_t Proposer::room_bytes() const {
  if (!set_aside_.empty()) return 0;
  return std::min({room_by_guard(), catch_up_.room_bytes(),
                   evictor_.room_bytes(core_.state, proposals_.unapplied_bytes())});
}

// REQUIRES: proposing()
Instant Proposer::batch_closes_at() const {
  if (core_.entries_wait) return Instant::never();
  if (proposals_.empty() || evictor_.holds_writes(core_.state) || room_bytes() == 0)
    return Instant::never();
  // Keepalives alone would use it up within a day.
  if (core_.majority_space.is_last() && proposals_.requests() == 0) return Instant::never();
  if (core_.tiering->rewrites().delays_proposals(core_.raft.last_index().value -
                                                 core_.state.applied().value))
    return Instant::never();
  if (waits_for_own_disk(core_)) return Instant::never();
  return group_commit_.closes_at(proposals_.requests(), proposals_.bytes());
}

// REQUIRES: proposing()
void Proposer::propose_batches(Now now) {
  propose_revision_skip();
  propose_time_note(now);
  if (ceiling_.may_be_due(core_.raft)) propose_memory_ceiling();
  propose_eviction();
  propose_ending(now);
  if (now.monotonic < batch_closes_at()) return;
  const uint64_t requests = proposals_.requests();
  while (!proposals_.empty() && room_bytes() > 0) {
    const uint64_t bytes_max = std::min(core_.options.entry_bytes, room_bytes());
    PayloadBuilder body(entry_header_bytes + std::min(proposals_.bytes(), bytes_max) + 64);
    reserve_entry_header(body);
    if (const auto limit = core_.tiering->rewrites().limit_for_entry(core_.state))
      state::encode_leader_section(body, state::limit_rewrites_number, *limit);
    std::set<NodeId> from;
    proposals_.fill(body, bytes_max, core_.raft.last_index().next(), from);
    catch_up_.proposed(body.size());
    propose(EntryKind::commands, body);
    for (NodeId node : from) {
      // In a data group, only distant nodes take replies from their own replicas.
      const bool waits =
          core_.options.remote_sessions == nullptr || core_.io.latency(node).is_distant;
      if (waits && node != core_.options.raft.node)
        core_.step(raft::EagerCommit{node, core_.raft.last_index()});
    }
  }
  group_commit_.closed(core_.raft.last_index(), requests - proposals_.requests(), now.monotonic);
}

// A new level begins with an entry of its own kind, which versions without feature levels refuse.
// REQUIRES: proposing()
void Proposer::raise_feature_level() {
  if (!levels_.raise()) return;
  COTERIE_COVERAGE_MARK("replica: the feature level is raised");
  core_.io.log(world::LogLevel::info,
               "all members know feature level " + std::to_string(levels_.of_proposals()) +
                   ": the log goes on at it, and older versions cannot join any more");
  PayloadBuilder body;
  reserve_entry_header(body);
  propose(EntryKind::level_raised, body);
  ceiling_.reset();
}

void Proposer::propose_memory_ceiling() {
  const bool switches = ceiling_.is_tiering_wrong(core_.raft, core_.state);
  const auto ceiling = ceiling_.due(core_.raft, core_.state);
  if (!ceiling && !switches) return;
  PayloadBuilder body;
  reserve_entry_header(body);
  const Index index = core_.raft.last_index().next();
  if (ceiling) ceiling_.propose(*ceiling, index, body);
  if (switches) ceiling_.propose_tiering(!core_.state.settings().tiering, index, body);
  propose(EntryKind::commands, body);
}

void Proposer::propose_eviction() {
  if (!evictor_.due(core_.state)) return;
  PayloadBuilder body;
  reserve_entry_header(body);
  evictor_.decide(core_.state, core_.raft.last_index().next(), body);
  propose(EntryKind::commands, body);
}

void Proposer::propose_ending(Now now) {
  if (set_aside_.empty() || evictor_.holds_writes(core_.state) || room_by_guard() == 0) return;
  PayloadBuilder body;
  reserve_entry_header(body);
  if (!set_aside_.decide(now.monotonic, body)) return;
  propose(EntryKind::commands, body);
  // The clients of every node are waiting for it.
  for (const auto& [node, peer] : core_.raft.progress())
    core_.step(raft::EagerCommit{node, core_.raft.last_index()});
}

// Log time ----------------------------------------------------------------------------------------

int64_t Proposer::next_due_ms() const {
  return core_.tiering->guard().next_deadline_ms(core_.state);
}

// One entry removes only so many expired keys. While nobody writes the rest needs entries too, or
// it would stay, and hide what falls due after it.
bool Proposer::overdue() const {
  return next_due_ms() <= core_.state.now_ms() && core_.state.applied() == core_.raft.last_index();
}

// An index grows by a small step with each entry. Over slow links, one for each round trip would take hours.
bool Proposer::may_build_ahead() const {
  constexpr uint64_t entries_ahead_max = 32;
  return state::is_indexing(core_.state.data()) &&
         core_.raft.last_index().value < core_.state.applied().value + entries_ahead_max &&
         !core_.tiering->guard().holds_up_indexing(core_.state);
}

// Idle sessions write nothing to a data group. But replicas are compared, old records dropped and files
// encrypted anew only as entries come. Quiescent groups differ in their pace, so that they do not wake together.
bool Proposer::is_stamp_too_old(Now now) const {
  if (core_.options.remote_sessions == nullptr || !proposals_.empty() ||
      core_.state.applied() != core_.raft.last_index())
    return false;
  if (ends_with_large_entry(core_)) return true;
  const auto spread_ms =
      static_cast<int64_t>(core_.options.raft.seed >> 1) % quiescent_stamp_age_ms;
  return log_time_.reading_ms(now) - newest_stamp_ms_ >=
         (core_.raft.is_quiescent() ? quiescent_stamp_age_ms + spread_ms : awake_stamp_age_ms);
}

// A deadline that has fallen due on an idle cluster gets a stamp; sessions that have been silent
// are closed, but not because log time has leapt. REQUIRES: proposing()
void Proposer::propose_housekeeping(Now now) {
  const int64_t due_ms = next_due_ms();
  const bool falls_due = due_ms > newest_stamp_ms_ && due_ms <= log_time_.stamp_ms(now);
  const bool builds = may_build_ahead() && log_time_.stamp_ms(now) > newest_stamp_ms_ + 1;
  if (falls_due || overdue() || builds || is_stamp_too_old(now)) {
    PayloadBuilder body;
    reserve_entry_header(body);
    propose(EntryKind::stamp, body);
  }
  close_costly_sessions(now.monotonic);
  if (now.monotonic < housekeeping_at_) return;
  housekeeping_at_ = now.monotonic + housekeeping_interval;
  const int64_t now_ms = log_time_.stamp_ms(now);
  // A transaction can have brought a later time from another group.
  const int64_t ahead_ms = std::max(now_ms, core_.state.now_ms()) - log_time_.estimate_ms(now);
  if (!core_.state.settings().time_resets.pending()) {
    for (const std::string& line : time_warnings_.take(core_.state, ahead_ms, now.monotonic))
      core_.io.log(world::LogLevel::warning, line);
  }
  // What a session has sent since then is in entries that wait, as for a majority that is busy.
  const Entry* waiting = core_.raft.entry_at(core_.state.applied().next());
  if (waiting == nullptr && core_.state.applied() < core_.raft.last_index()) return;  // on the disk
  const int64_t known_ms = waiting == nullptr ? now_ms : std::min(now_ms, waiting->stamp_ms);
  if (known_ms - log_time_.even_since_ms() < state::Limits::session_silence_ms_max) return;
  for (SessionId silent : core_.state.silent_sessions(known_ms)) {
    if (silence_is_tolerated(silent, now.monotonic)) continue;
    COTERIE_COVERAGE_MARK("replica: a silent session closed");
    propose_close(silent);
  }
}

// Every group may keep the whole working memory of replies for a node that is gone. Together they cannot
// afford that until its sessions count as silent.
void Proposer::close_costly_sessions(Instant now) {
  const RemoteSessions* remote = core_.options.remote_sessions;
  if (remote == nullptr || core_.options.reply_pace == nullptr || now < closing_at_) return;
  const state::StateData& data = core_.state.data();
  for (const auto& [id, session] : data.sessions.all()) {
    if (session.kept_bytes <= small_replies_bytes_max || remote->reaches(session.node) ||
        session.kept_bytes * std::max<uint64_t>(core_.replicas_of_node / 2, 1) <=
            state::working_bytes(data))
      continue;
    core_.io.log(world::LogLevel::info, "drops the large replies that it keeps for node " +
                                            std::to_string(session.node.value) +
                                            ", which is unreachable");
    closing_at_ = now + housekeeping_interval;
    propose_close(id);
  }
}

void Proposer::propose_close(SessionId session) {
  PayloadBuilder body;
  reserve_entry_header(body);
  state::encode_leader_section(body, state::number::close_session, session.value);
  propose(EntryKind::commands, body);
}

// A node sends nothing while it is busy, and what it sends waits while writes are held back.
bool Proposer::silence_is_tolerated(SessionId session, Instant now) const {
  const RemoteSessions* remote = core_.options.remote_sessions;
  if (remote != nullptr && remote->is_in_use(session, now)) return true;
  const auto view = core_.state.session(session);
  return view && (long_work_.was_busy_lately(view->node, now) ||
                  long_work_.was_busy_lately(core_.options.raft.node, now));
}

std::optional<int64_t> Proposer::leader_time_ms(Now now) const {
  if (leads_) return log_time_.reading_ms(now);
  return leader_clock_.reading_ms(core_.raft.term(), now.monotonic);
}

// A leader that has not seen its cluster at work since its process started cannot know whether the
// log it found is the whole log: the directory may be a copy, or have lost what was not synced. So
// its first command moves the revision past all that a lost end can have used.
// REQUIRES: proposing()
void Proposer::propose_revision_skip() {
  if (!cold_ || skipped_in_ == core_.raft.term()) return;
  skipped_in_ = core_.raft.term();
  const auto floor = state::revision_floor_at(state::add_ms(
      log_time_.stamp_ms(core_.io.now()), core_.state.settings().time_resets.revision_lead_ms));
  if (!floor) {
    return core_.io.log(world::LogLevel::warning,
                        "the clocks are not within the years 2020 to 2088: if this node's data "
                        "are an old copy, fencing tokens may repeat");
  }
  PayloadBuilder body;
  reserve_entry_header(body);
  state::encode_revision_skip(*floor, body);
  propose(EntryKind::commands, body);
}

// It stands before the writes that arrive once the clocks have gone back. REQUIRES: proposing()
void Proposer::propose_time_note(Now now) {
  constexpr int64_t error_ms = clock::LogTime::error_max_ms;
  const int64_t noted_ms = ahead_proposed_ms_.value_or(core_.state.settings().time_resets.ahead_ms);
  const bool is_own_right =
      now.wall.ms >= std::max(log_time_.reading_ms(now), core_.state.now_ms()) - 2 * error_ms;
  const bool has_news = log_time_.take_step_back() || now.monotonic >= housekeeping_at_;
  if ((noted_ms == 0 && is_own_right && !has_news) ||
      !level_has(levels_.of_proposals(), Feature::automatic_time_resets) || is_reset_on_its_way() ||
      core_.majority_space.is_last())
    return;
  const int64_t time_ms = std::max(log_time_.stamp_ms(now), core_.state.now_ms());
  int64_t ahead_ms = log_time_.majority_behind_ms(time_ms, now);
  // Clocks that show a year before 2020 have not been set yet.
  if (ahead_ms <= 2 * error_ms || !state::revision_floor_at(time_ms - ahead_ms)) ahead_ms = 0;
  if (std::abs(ahead_ms - noted_ms) <= error_ms) return;
  ahead_proposed_ms_ = ahead_ms;
  PayloadBuilder body;
  reserve_entry_header(body);
  state::encode_leader_section(body, state::note_time_ahead_number,
                               static_cast<uint64_t>(ahead_ms));
  propose(EntryKind::commands, body);
}

bool Proposer::is_reset_on_its_way() const {
  return reset_proposed_ > std::pair(core_.raft.term(), core_.state.settings().time_resets.done);
}

// The first entry brings the state up to the wrong time, and the second has the right one as its stamp,
// like all that follow. REQUIRES: proposing()
void Proposer::propose_time_reset(Now now) {
  if (!state::is_time_reset_due(core_.state.data()) || is_reset_on_its_way()) return;
  const state::TimeResets& resets = core_.state.settings().time_resets;
  propose_revision_skip();  // by the time that the lost entries may have had
  propose_time_note(now);
  reset_proposed_ = {core_.raft.term(), resets.asked};
  ahead_proposed_ms_ = 0;
  PayloadBuilder stamp;
  reserve_entry_header(stamp);
  propose(EntryKind::stamp, stamp);
  log_time_.drop_outdated_readings();
  const int64_t time_ms = std::max(newest_stamp_ms_, core_.state.now_ms());
  const int64_t ahead_ms =
      std::min(time_ms - log_time_.estimate_ms(now), log_time_.majority_behind_ms(time_ms, now));
  const int64_t present_ms = time_ms - ahead_ms;
  if (present_ms > 0 && ahead_ms > state::time_reset_ms_least) {
    core_.io.log(world::LogLevel::info,
                 "log time is set back by " + std::to_string(ahead_ms / 1'000) + " s");
    newest_stamp_ms_ = present_ms;
    log_time_.lead(present_ms, core_.raft.membership().majority(), now);
  }
  PayloadBuilder body;
  reserve_entry_header(body);
  state::encode_leader_section(body, state::reset_time_number, resets.asked);
  propose(EntryKind::commands, body);
}

// After applying. A replica forgets what it has heard of the wrong time. If it began to lead before it
// had applied the reset, it has started from that time, but has not proposed anything yet.
void Proposer::follow_time_reset(Now now) {
  const uint64_t done = core_.state.settings().time_resets.done;
  if (state::is_time_reset_due(core_.state.data()) && !is_reset_on_its_way() && may_propose())
    core_.io.want_turn();
  if (std::exchange(resets_followed_, done) == done) return;
  log_time_.drop_outdated_readings();
  leader_clock_ = {};
  if (!leads_ || reset_proposed_.first == core_.raft.term()) return;
  newest_stamp_ms_ = newest_stamp(core_.raft, core_.state);
  log_time_.lead(newest_stamp_ms_, core_.raft.membership().majority(), now);
}

}  // namespace coterie::node
