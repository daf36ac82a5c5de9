// See reads.h.
#include "coterie/server/node/requests/reads.h"

#include <algorithm>
#include <string>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/server/node/requests/session.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/admission.h"

namespace coterie::node {

namespace {
constexpr Duration retry_interval = milliseconds(20);
constexpr size_t long_read_slice = 20'000;  // elements a turn
constexpr size_t reply_bytes_a_turn = 2u << 20;
constexpr size_t arguments_kept = 1'024;  // a read of a million keys leaves no room behind
constexpr std::string_view read_timed_out = "CLUSTERDOWN not executed: no majority";
constexpr std::string_view query_timed_out =
    "ERR Timeout limit was reached: narrow the query, or raise TIMEOUT or search-timeout";

// Under load, reads wait briefly for the round that is under way, and then share the next one. Rounds
// are small while there are few clients, and then no read waits.
template <class Rounds>
Instant next_round_at(const Rounds& rounds, Instant retry_at) {
  constexpr size_t large_round_reads = 4;
  constexpr Duration wait_max = microseconds(300);
  if (rounds.empty()) return retry_at;
  const auto& last = rounds.rbegin()->second;
  if (last.index || last.reads.size() < large_round_reads) return retry_at;
  return std::max(retry_at, last.asked + wait_max);
}
}  // namespace

Reads::Read Reads::make_read(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                             std::span<const std::string_view> args, Now now,
                             state::Caller caller) {
  PayloadBuilder command;
  state::encode_command(command, definition.number, db, args, caller);
  Read read{ticket, &definition, command.take(), now.monotonic + request_timeout_};
  pending_bytes_ += bytes_of(read);
  return read;
}

void Reads::submit(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                   std::span<const std::string_view> args, bool stale, Now now,
                   state::Caller caller, uint64_t connection) {
  if (!stale && waiting_.empty()) waiting_.reserve(last_round_size_);
  Read& read = (stale ? stale_ : waiting_)
                   .emplace_back(make_read(ticket, definition, db, args, now, caller));
  read.stale = stale;
  read.connection = connection;
}

void Reads::refuse(Read& read, std::string_view error) {
  if (!std::exchange(read.wanted, false)) return;
  pending_bytes_ -= bytes_of(read);
  answers_.emplace_back(read.ticket, reply_error(error));
}

void Reads::refuse_waiting(std::string_view error) {
  for (List* reads : {&waiting_, &stale_}) {
    for (Read& read : std::exchange(*reads, {})) refuse(read, error);
  }
}

void Reads::refuse_long_scripts(std::string_view error) {
  std::erase_if(long_reads_, [&](const SlicedRead& read) {
    if (read.is_script) answers_.emplace_back(read.ticket, reply_error(error));
    return read.is_script;
  });
}

void Reads::refuse_servable(Index applied, std::string_view error) {
  for (Read& read : std::exchange(stale_, {})) refuse(read, error);
  for (auto at = rounds_.begin(); at != rounds_.end();) {
    if (!at->second.index || *at->second.index > applied) {
      ++at;
      continue;
    }
    for (Read& read : at->second.reads) refuse(read, error);
    at = rounds_.erase(at);
  }
  refuse_cold(Instant::never(), error);
  for (const SlicedRead& read : std::exchange(long_reads_, {}))
    answers_.emplace_back(read.ticket, reply_error(error));
  more_to_serve_ = false;
}

template <class Container>
std::optional<Payload> Reads::cancel_in(Container& reads, Ticket ticket) {
  const auto found =
      std::lower_bound(reads.begin(), reads.end(), ticket,
                       [](const Read& read, Ticket wanted) { return read.ticket < wanted; });
  if (found == reads.end() || found->ticket != ticket || !found->wanted) return {};
  pending_bytes_ -= bytes_of(*found);
  found->wanted = false;
  return std::exchange(found->command, {});
}

// A client that leaves may cancel thousands, so it only marks them.
bool Reads::cancel(Ticket ticket) { return cancel_in(pipelined_, ticket) || recall(ticket); }

std::optional<Recalled> Reads::recall(Ticket ticket) {
  if (auto command = cancel_in(waiting_, ticket)) return Recalled{*std::move(command), false};
  if (auto command = cancel_in(stale_, ticket)) return Recalled{*std::move(command), true};
  for (auto& [number, round] : rounds_) {
    if (auto command = cancel_in(round.reads, ticket))
      return Recalled{*std::move(command), round.stale};
  }
  if (const auto cold = cold_.find(ticket); cold != cold_.end()) {
    const Read read = cold->second.read;
    remove_cold(cold);
    pending_bytes_ -= bytes_of(read);
    return Recalled{read.command, read.stale};
  }
  const auto sliced = std::ranges::find(long_reads_, ticket, &SlicedRead::ticket);
  if (sliced == long_reads_.end()) return {};
  Recalled request = std::move(sliced->request);
  long_reads_.erase(sliced);
  return request;
}

std::optional<uint64_t> Reads::begin_round(Now now) {
  if (waiting_.empty() || now.monotonic < next_round_at(rounds_, retry_at_)) return {};
  const uint64_t number = next_round_++;
  last_round_size_ = waiting_.size();
  rounds_[number] = {std::exchange(waiting_, {}), 0, {}, now.monotonic, false, now};
  return number;
}

std::optional<uint64_t> Reads::begin_probe(Now now) {
  for (const auto& [number, round] : rounds_) {
    if (!round.index) return {};  // a round is under way: its grant tells as much
  }
  const uint64_t number = next_round_++;
  rounds_[number] = {{}, 0, {}, now.monotonic, true, now};
  return number;
}

void Reads::granted(uint64_t number, Index index, Now now) {
  const auto found = rounds_.find(number);
  if (found == rounds_.end()) return;
  last_granted_ = now.monotonic;
  if (found->second.probe) {
    if (!granted_probe_) granted_probe_ = {number, index, found->second.began};
    rounds_.erase(found);
    return;
  }
  found->second.index = index;
}

void Reads::confirm_complete(Now at) {
  if (complete_at_ && at.monotonic <= complete_at_->monotonic) return;
  complete_at_ = at;
  caught_up_at_ = std::max(caught_up_at_, at.monotonic);
  last_granted_ = std::max(last_granted_, at.monotonic);
}

void Reads::note_applied(uint64_t number, Now began) {
  if (number <= applied_round_) return;
  applied_round_ = number;
  if (!complete_at_ || complete_at_->monotonic <= began.monotonic) complete_at_ = began;
  caught_up_at_ = std::max(caught_up_at_, began.monotonic);
}

void Reads::merge(List&& earlier, List& reads) {
  reads.insert(reads.begin(), std::make_move_iterator(earlier.begin()),
               std::make_move_iterator(earlier.end()));
  if (!std::ranges::is_sorted(reads, {}, &Read::ticket))
    std::ranges::sort(reads, {}, &Read::ticket);
}

// An earlier read may still wait, because its round was lost or got a higher index. It arrived
// before `round` began, so the index of `round` is valid for it too.
void Reads::adopt_earlier_reads(Round& round) {
  if (round.stale || round.served > 0 || round.reads.empty()) return;
  List earlier;
  const auto take_from = [&](List& reads, size_t served) {
    const auto first = reads.begin() + static_cast<ptrdiff_t>(served);
    auto read = first;
    for (; read != reads.end() && read->ticket < round.reads.back().ticket; ++read)
      earlier.push_back(std::move(*read));
    reads.erase(first, read);
  };
  take_from(waiting_, 0);
  for (auto& [number, other] : rounds_) {
    if (&other != &round && !other.stale) take_from(other.reads, other.served);
  }
  if (!earlier.empty()) merge(std::move(earlier), round.reads);
}

void Reads::refused(uint64_t number, Now now) {
  const auto found = rounds_.find(number);
  if (found == rounds_.end()) return;
  if (!found->second.probe) COTERIE_COVERAGE_MARK("reads: a round refused and asked again");
  take_back(std::move(found->second));
  rounds_.erase(found);
  retry_at_ = now.monotonic + retry_interval;
}

void Reads::ask_again() {
  for (auto it = rounds_.end(); it != rounds_.begin();) {
    --it;
    if (it->second.index) continue;
    take_back(std::move(it->second));
    it = rounds_.erase(it);
  }
  retry_at_ = {0};
}

void Reads::link_is_slow(Now now) {
  for (auto& [number, round] : rounds_) round.asked = now.monotonic;
  last_granted_ = now.monotonic;
}

// For the first few of `reads`.
template <class Container>
void Reads::prefetch(const Container& reads, const state::State& state) {
  state::CommandView commands[state::State::prefetch_commands_max];
  size_t count = 0;
  const auto end = reads.begin() + std::min(std::ssize(reads), std::ssize(commands));
  for (auto read = reads.begin(); read != end; ++read) {
    if (read->wanted) commands[count++] = state::CommandView::trusted(read->command.view());
  }
  state.prefetch({commands, count});
}

// Returns the bytes of the reply.
size_t Reads::serve_one(Read& read, const state::State& state) {
  if (!std::exchange(read.wanted, false)) return 0;
  pending_bytes_ -= bytes_of(read);
  const Payload bytes = std::exchange(read.command, {});
  const auto command = state::CommandView::trusted(bytes.view());
  command.args(args_);
  if (state::Observer* observer = state.observer()) observer->set_origin({{}, read.ticket, true});
  if (state.data().shard != nullptr) [[unlikely]] {
    if (auto refusal = state::refuse_misrouted_read(state.data(), state::command_table(),
                                                    *read.definition, command, args_)) {
      answers_.emplace_back(read.ticket, *std::move(refusal));
      return answers_.back().second.size();
    }
  }
  if (state.users() != nullptr) {
    if (auto error =
            state::refuse_read(state, command.caller(), *read.definition, command.db(), args_)) {
      answers_.emplace_back(read.ticket, *std::move(error));
      return answers_.back().second.size();
    }
  }
  state::name_read(state.data(), read.ticket);
  if (read.definition->reach == state::Reach::script) {  // only running it shows whether it is long
    state::LongRead script(state, *read.definition, command.db(), args_, random_.next(),
                           command.caller().user, long_scripts_);
    if (auto reply = script.advance(1))
      return answers_.emplace_back(read.ticket, *std::move(reply)).second.size();
    long_reads_.push_back({read.ticket, {bytes, read.stale}, std::move(script), true});
    return 0;
  }
  if (state::is_long_read(state, *read.definition, command.db(), args_)) {
    COTERIE_COVERAGE_MARK("reads: a long read in slices");
    long_reads_.push_back(
        {read.ticket,
         {bytes, read.stale},
         state::LongRead(state, *read.definition, command.db(), args_, random_.next())});
    return 0;
  }
  answers_.emplace_back(read.ticket, state.read(*read.definition, command.db(), args_,
                                                random_.next(), command.caller().user));
  return answers_.back().second.size();
}

bool Reads::submit_pipelined(Ticket ticket, const state::CommandDefinition& definition, uint8_t db,
                             std::span<const std::string_view> args, Now now, state::Caller caller,
                             uint64_t reply_bytes, const state::State& state) {
  if (pipelined_reply_bytes_ + reply_bytes > state::session_window_bytes(state.data()))
    return false;
  // As a request in the log, it has its values fetched with those of its entry.
  if (state.data().stored_values != nullptr) {
    state::WantedValues values;
    state::want_values(state.data(), definition, db, args, values);
    if (!values.are_ready()) return false;
  }
  pipelined_reply_bytes_ += reply_bytes;
  pipelined_.push_back(make_read(ticket, definition, db, args, now, caller));
  pipelined_.back().reply_bytes = static_cast<uint32_t>(reply_bytes);
  return true;
}

void Reads::end_pipelined_with_request(Session& session, Now now) {
  while (!pipelined_.empty() && pipelined_.back().ticket > session.last_pending_ticket()) {
    const Read read = std::move(pipelined_.back());
    pipelined_.pop_back();
    pipelined_reply_bytes_ -= read.reply_bytes;
    if (!read.wanted) continue;
    pending_bytes_ -= bytes_of(read);
    const auto command = state::CommandView::trusted(read.command.view());
    command.args(args_);
    session.submit(read.ticket, *read.definition, command.db(), args_, now, command.caller());
  }
}

void Reads::pop_pipelined() {
  pipelined_reply_bytes_ -= pipelined_.front().reply_bytes;
  pipelined_.pop_front();
}

void Reads::serve_pipelined_before(Ticket ticket, const state::State& state) {
  for (; !pipelined_.empty() && pipelined_.front().ticket < ticket; pop_pipelined()) {
    if (pipelined_served_++ % state::State::prefetch_commands_max == 0) prefetch(pipelined_, state);
    // The cluster has just been sharded. The writes before it go to the router, so it must follow them.
    if (Read& read = pipelined_.front(); state.data().shard != nullptr && read.wanted) {
      read.wanted = false;
      pending_bytes_ -= bytes_of(read);
      answers_.emplace_back(read.ticket,
                            state::refusal_answer(state::Refusal::unrouted, read.command.view()));
    }
    // The keys have grown far beyond the estimates since the reads arrived.
    if (pipelined_bytes_of_turn_ > reply_bytes_a_turn &&
        pipelined_bytes_of_turn_ > state::working_bytes(state.data()))
      refuse(pipelined_.front(),
             "OOM the replies to pipelined reads are too large: ask for less at a time");
    pipelined_bytes_of_turn_ += serve_one(pipelined_.front(), state);
  }
}

void Reads::refuse_pipelined_before(Ticket ticket, std::string_view error) {
  for (; !pipelined_.empty() && pipelined_.front().ticket < ticket; pop_pipelined())
    refuse(pipelined_.front(), error);
}

void Reads::serve(const state::State& state, uint16_t level_to_come, Now now) {
  List early;
  const uint16_t level = state.feature_level();
  const auto comes_early = [&](const Read& read) {
    return read.wanted && !state::is_known_at(*read.definition, level) &&
           state::is_known_at(*read.definition, level_to_come);
  };
  if (!stale_.empty()) {
    rounds_[next_round_++] = {
        .reads = std::exchange(stale_, {}), .index = Index(0), .asked = {}, .stale = true};
  }
  if (granted_probe_ && granted_probe_->index <= state.applied()) {
    note_applied(granted_probe_->number, granted_probe_->began);
    granted_probe_.reset();
  }
  size_t bytes = 0;
  more_to_serve_ = false;
  for (auto it = rounds_.begin(); it != rounds_.end() && !more_to_serve_;) {
    Round& round = it->second;
    const bool applied = round.index && *round.index <= state.applied();
    if (!applied) {
      ++it;
      continue;
    }
    if (*round.index) note_applied(it->first, round.began);  // not of stale reads
    adopt_earlier_reads(round);
    if (answers_.empty()) answers_.reserve(round.reads.size() - round.served);
    const bool may_read =
        pace_ == nullptr || pace_->allows_reads(group_, state::working_bytes(state.data()));
    while (may_read && round.served < round.reads.size() && bytes < reply_bytes_a_turn) {
      if (round.served % state::State::prefetch_commands_max == 0)
        prefetch(std::span<const Read>(round.reads).subspan(round.served), state);
      Read& read = round.reads[round.served++];
      if (comes_early(read)) {
        COTERIE_COVERAGE_MARK("reads: a command of a feature level that is about to begin");
        early.push_back(read);
        read.wanted = false;
      } else if (!steps_aside(read, state)) {
        bytes += serve_one(read, state);
      }
    }
    if (round.served < round.reads.size()) {
      COTERIE_COVERAGE_MARK("reads: the rest of the replies in the next turn");
      more_to_serve_ = true;
    } else {
      it = rounds_.erase(it);
    }
  }
  if (pace_ != nullptr) pace_->note_read(bytes);
  wanted_.clear();
  serve_cold(state, reply_bytes_a_turn);
  if (state::Observer* observer = state.observer()) observer->clear_origin();
  if (args_.capacity() > arguments_kept) std::vector<std::string_view>().swap(args_);
  if (!early.empty()) {
    merge(std::move(early), waiting_);
    retry_at_ = now.monotonic + retry_interval;
  }
  advance_long_reads(now);
}

// They take turns, so that a second one does not wait for all of the first.
void Reads::advance_long_reads(Now now) {
  const size_t share =
      long_read_slice / std::clamp<size_t>(long_reads_.size(), 1, ReadSeats::count);
  for (SlicedRead& read : long_reads_) {
    if (!read.is_script && read.seat == nullptr) read.seat = seats().take();
  }
  std::erase_if(long_reads_, [&](auto& read) {
    if (!read.is_script && read.seat == nullptr) return false;  // scripts have a queue of their own
    if (!read.first_turn) read.first_turn = now.monotonic;
    const Duration timeout = milliseconds(static_cast<int64_t>(read.work.timeout_ms()));
    auto reply = timeout > Duration() && now.monotonic - *read.first_turn > timeout
                     ? reply_error(query_timed_out)
                     : read.work.advance(share);
    if (!reply) return false;
    answers_.emplace_back(read.ticket, *std::move(reply));
    return true;
  });
}

bool Reads::long_reads_wait() const {
  const auto is_seated = [](const SlicedRead& read) { return read.seat != nullptr; };
  // Nothing tells it when another group frees a seat.
  const bool seeks_seat = seats().has_free() || std::ranges::none_of(long_reads_, is_seated);
  return std::ranges::all_of(long_reads_, [&](const SlicedRead& read) {
    return read.is_script || is_seated(read) ? read.work.is_waiting() : !seeks_seat;
  });
}

void Reads::tick(Now now) {
  const auto expire = [&](List& reads) {
    if (reads.empty() || reads.front().deadline > now.monotonic) return;  // they rise with tickets
    auto read = reads.begin();
    for (; read != reads.end() && read->deadline <= now.monotonic; ++read)
      refuse(*read, read_timed_out);
    reads.erase(reads.begin(), read);
  };
  for (auto it = rounds_.begin(); it != rounds_.end();) {
    if (!it->second.index && now.monotonic - it->second.asked >= round_patience_) {
      COTERIE_COVERAGE_MARK("reads: a round without an answer");
      take_back(std::move(it->second));
      it = rounds_.erase(it);
      continue;
    }
    if (it->second.served == 0) expire(it->second.reads);
    ++it;
  }
  expire(waiting_);
  refuse_cold(now.monotonic, "CLUSTERDOWN not executed: its values could not be read in time");
  pipelined_bytes_of_turn_ = 0;
  for (; !pipelined_.empty() && pipelined_.front().deadline <= now.monotonic; pop_pipelined())
    refuse(pipelined_.front(), read_timed_out);
}

void Reads::extend_deadlines(Duration time, Now now) {
  extend_limits(time, now);
  for (auto& [number, round] : rounds_) round.asked = std::min(round.asked + time, now.monotonic);
}

void Reads::extend_limits(Duration time, Now now) {
  const Instant latest = now.monotonic + request_timeout_;
  const auto postpone = [&](auto& reads) {
    for (Read& read : reads) read.deadline = std::min(read.deadline + time, latest);
  };
  postpone(waiting_);
  postpone(stale_);
  postpone(pipelined_);
  for (auto& [ticket, cold] : cold_)
    cold.read.deadline = std::min(cold.read.deadline + time, latest);
  for (auto& [number, round] : rounds_) postpone(round.reads);
  last_granted_ = std::min(last_granted_ + time, now.monotonic);
  caught_up_at_ = std::min(caught_up_at_ + time, now.monotonic);
}

Instant Reads::next_deadline() const {
  Instant next = Instant::never();
  if (!pipelined_.empty()) next = pipelined_.front().deadline;
  if (!cold_.empty()) next = std::min(next, cold_.begin()->second.read.deadline);
  if (!waiting_.empty())
    next = std::min({next, next_round_at(rounds_, retry_at_), waiting_.front().deadline});
  for (const auto& [number, round] : rounds_) {
    if (!round.index) next = std::min(next, round.asked + round_patience_);
    if (!round.reads.empty()) next = std::min(next, round.reads.front().deadline);
  }
  return next;
}

}  // namespace coterie::node
