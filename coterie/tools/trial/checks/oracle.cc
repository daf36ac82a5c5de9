// See oracle.h.
#include "coterie/tools/trial/checks/oracle.h"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/base/digest.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/stream_claims.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/execution/read_only_requests.h"
#include "coterie/server/state/scripting/script_ending.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/lock_rules.h"

namespace coterie::trial {

namespace {

constexpr uint64_t snapshot_every = 200;  // entries
constexpr uint64_t snapshot_steps = 40;   // about; one after each entry

// What clients can find out about the keys. A digest leaves out some of it, and keeps parts of
// itself from earlier calls.
uint64_t contents_of(const state::State& state) {
  Digest digest;
  for (uint8_t db = 0; db < state::databases; ++db) {
    if (state.keys_in(db) == 0) continue;
    digest.add(state.expiring_in(db));
    for (const resp::Value& key : value_from(state, db, {"KEYS", "*"}).elements) {
      digest.add(read_from(state, db, {"DUMP", key.text}).view());
      digest.add(read_from(state, db, {"PEXPIRETIME", key.text}).view());
      digest.add(read_from(state, db, {"XINFO", "STREAM", key.text, "FULL"}).view());
    }
  }
  digest.add(static_cast<uint64_t>(state.next_deadline_ms()));
  digest.add(state.memory_bytes());
  return digest.value();
}

// A transaction answers what its commands answer by themselves. Empty: only an entry can execute it.
Reply reply_to_read(const state::State& state, const Oracle::Read& read) {
  if (read.queued.empty()) {
    const Reply reply = read_from(state, read.db, read.words);
    return reply.view().substr(1).starts_with(state::script_now_writes_error) ? Reply() : reply;
  }
  ReplyBuilder replies;
  replies.array(read.queued.size());
  for (const Oracle::Read& one : read.queued) replies.raw(reply_to_read(state, one).view());
  return replies.take();
}

bool lists_keys(const Oracle::Read& read) {
  const std::string& name = read.command.name;
  return name == "scan" || name == "keys" || name == "dbsize" ||
         std::ranges::any_of(read.queued, lists_keys);
}

bool is_first_pop(std::string_view encoded) {
  const auto request = state::CommandView::check(encoded);
  const auto* command = request ? state::command_by_number(request->command()) : nullptr;
  return command != nullptr && command->split == state::Split::first_pop;
}

std::vector<std::string> names_in(std::string_view commands);

std::string name_of(const state::CommandView& request) {
  const state::CommandDefinition* command = state::command_by_number(request.command());
  if (command == nullptr) return {};
  if (command->number == state::number::exec)
    return fmt::format("exec {}", fmt::join(names_in(request.arg(1)), ""));
  std::vector<std::string_view> args;
  request.args(args);
  return Oracle::request_name(*command, request.db(), args);
}

std::vector<std::string> names_in(std::string_view commands) {
  std::vector<std::string> names;
  for (const state::CommandView& request : requests_within(commands))
    names.push_back(name_of(request));
  return names;
}

// With the channels of PUBLISH.
std::vector<std::string> keys_in(std::string_view commands) {
  std::vector<std::string> keys;
  state::Scope scope;
  for (const state::CommandView& request : requests_within(commands)) {
    const auto [command, db, args] = parts_of_request(request.bytes());
    scope.assign(state::command_table(), command, args);
    keys.insert(keys.end(), scope.keys.begin(), scope.keys.end());
  }
  return keys;
}

template <class AnyOperation>
NodeId coordinator_of(const AnyOperation& operation) {
  return std::visit(
      [](const auto& one) -> NodeId {
        if constexpr (requires { one.id.node; }) return one.id.node;
        return {};
      },
      operation);
}

// The steps of a request with ONCE end with its record. One that has written nothing has left no time.
void tell_staged_requests(const state::Part& part,
                          const std::vector<Oracle::TransactionFollower>& followers) {
  LoggedTransaction request;
  request.time_ms = part.time_ms;
  for (const state::Step& step : part.steps) {
    request.steps.push_back(step);
    if (!std::holds_alternative<state::OnceStep>(step)) continue;
    if (request.steps.size() > 1) {
      for (const auto& follower : followers) follower(request);
    }
    request.steps.clear();
  }
}

}  // namespace

Oracle::Oracle(Shared& shared)
    : shared_(shared),
      judged_(shared.models_, {.replied = std::bind_front(&Oracle::note_reply, this),
                               .changed = std::bind_front(&Oracle::note_change, this),
                               .before_request =
                                   [this] {
                                     execute_reads();
                                     if (is_sharded())
                                       request_begun_ = (shared_.position_ += 2) - 1;
                                   }}),
      digests_{judged_.state().digest()} {
  shared.oracles_.push_back(this);
  shared.models_.committing = [&shared](const state::Commit& commit) {
    const auto known = shared.undecided_.find(commit.id);
    if (known == shared.undecided_.end()) return;
    LoggedTransaction& transaction = known->second;
    transaction.time_ms = std::max(transaction.time_ms, commit.own.time_ms);
    transaction.steps = commit.own.steps;
    transaction.held[commit.own.group].steps = commit.own.steps;
    for (const state::Part& part : commit.others) {
      transaction.steps.insert(transaction.steps.end(), part.steps.begin(), part.steps.end());
      transaction.held[part.group].steps = part.steps;
    }
    for (const TransactionFollower& follower : shared.followers_) follower(transaction);
  };
  shared.models_.settling = [&shared](const state::Part& part) {
    if (!shared.followers_.empty()) tell_staged_requests(part, shared.followers_);
  };
  follow([this](const JudgedState::Command& command, const resp::Value& reply, int64_t now_ms) {
    note_write(command.name, command.keys);
    for (const auto& follower : shared_.command_followers_) follower(command, reply, now_ms);
  });
  if (shared.oracles_.size() > 1) return;
  follow_steps([this](const state::Step& step, const state::State&, int64_t) {
    if (const auto* result = std::get_if<state::ResultStep>(&step))
      note_write("set", {result->key});
    if (const auto* one = std::get_if<state::CommandStep>(&step)) {
      const uint16_t number = state::CommandView::trusted(one->command.view()).command();
      note_write(state::command_by_number(number)->name, keys_in(one->command.view()));
    }
  });
}

void Oracle::fail(std::string reason, bool states_differ) {
  if (!broken_) broken_ = {states_differ, std::move(reason)};
}

void Oracle::follow_commit(const raft::Raft& machine) {
  for (Index at = machine.last_index(); at > judged_.state().applied(); at = at.previous()) {
    const Entry* entry = machine.entry_at(at);
    if (entry == nullptr || !proposed_.try_emplace({at, entry->term}, *entry).second) break;
  }
  while (!broken_ && judged_.state().applied() < machine.commit()) {
    const Index next = judged_.state().applied().next();
    const auto entry = proposed_.find({next, machine.term_at(next)});
    if (entry == proposed_.end()) break;
    apply(entry->second);
    proposed_.erase(proposed_.begin(), std::next(entry));
  }
}

void Oracle::look(const raft::Raft& machine, const state::State& state) {
  follow_commit(machine);
  if (machine.is_witness()) {
    if (state.keys() > 0 || state.revision()) fail("the witness holds data", true);
    return;
  }
  Progress& progress = progress_[machine.node()];
  if (progress.incarnation != machine.incarnation() || state.applied() < progress.applied)
    progress = {machine.incarnation(), {}, {}};
  if (broken_ || state.applied() == progress.applied) return;
  if (machine.snapshot().index > progress.applied)
    progress.skipped.emplace_back(progress.applied, machine.snapshot().index);
  progress.applied = state.applied();
  if (leads_to(state)) return;
  fail(fmt::format("node {} holds another state at index {} than the committed entries lead to",
                   machine.node(), state.applied()),
       true);
}

bool Oracle::leads_to(const state::State& state) const {
  return state.applied() <= judged_.state().applied() &&
         state.digest() == digests_[state.applied().value];
}

void Oracle::look_at_clients(const node::Session& session) {
  judged_.look_at_clients(session.id(), session.last_sent(),
                          [&](uint64_t number) { return session.ticket_of(number) != 0; });
}

void Oracle::finish() {
  if (!broken_) judged_.compare_all();
  if (judged_.broken()) fail(*judged_.broken());
}

void Oracle::apply(const Entry& entry) {
  frozen_ = nullptr;
  name_requests(entry);
  shared_.position_ += 2;
  request_begun_ = shared_.position_ - 1;
  for (workload::model::Message& message : judged_.apply(entry))
    published_.push_back({entry.index, std::move(message)});
  ends_.push_back(shared_.position_);
  digests_.push_back(judged_.state().digest());
  if (auto reason = broken_lock_rule(state().data())) fail(*std::move(reason));
  if (shared_.entry_follower_) shared_.entry_follower_(*this);
  execute_reads();
  note_moment();
  if (!judged_.broken()) continue_snapshot();
  if (judged_.broken()) fail(*judged_.broken());
}

std::string Oracle::request_name(const state::CommandDefinition& command, uint8_t db,
                                 std::span<const std::string_view> args) {
  Digest digest;
  // A router shortens the timeout when the stream moves.
  const auto timeout =
      command.name == "xreadgroup" ? state::streams::position_of_timeout(args) : std::nullopt;
  for (size_t i = 0; i < args.size(); ++i) {
    if (i != timeout) digest.add(args[i]);
  }
  return fmt::format("{} {} {:x};", command.number, db, digest.value());
}

void Oracle::name_requests(const Entry& entry) {
  if (entry.kind != EntryKind::commands) return;
  const Payload body = entry.body();
  const auto visit = [&](const state::SectionView& block) {
    block.each([&](uint64_t number, const state::CommandView& request) {
      Unanswered& noted = unanswered_[{block.header().session, number}];
      if (request.command() == state::script_ending_number) {
        const auto verdict = state::ScriptEnding::decode(request);
        if (verdict && verdict->killed && verdict->stopped == 0) fail("a kill stops no script");
      } else if (request.command() == state::number::parallel_commit) {
        noted.staging = state::parallel_commit_operation_of(request);
        if (request.argc() < 2) return;
        noted.names = names_in(request.arg(1));
        noted.keys = keys_in(request.arg(1));
      } else if (request.command() == state::number::shard_operation) {
        noted.operation = state::decode_request<state::Operation>(Payload::copy_of(request.arg(0)));
      } else {
        noted.names =
            names_in(request.command() == state::number::routed ? request.arg(1) : request.bytes());
        if (request.command() == state::number::routed && is_first_pop(request.arg(1)))
          noted.pop = Payload::copy_of(request.arg(1));
      }
    });
  };
  if (!state::each_section(body.view(), visit)) fail("a committed entry is malformed");
}

// The model of one group takes the keys of the others for absent, so this looks at their owners.
void Oracle::check_precedence(std::string_view pop, std::string_view reply) {
  if (!reply.starts_with('*')) return;
  const resp::Value popped = as_received(reply);
  if (popped.elements.empty()) return;
  const auto [command, db, args] = parts_of_request(pop);
  std::vector<std::string_view> keys;
  state::add_named_keys(command, args, keys);
  keys.erase(std::ranges::find(keys, popped.elements[0].text), keys.end());
  for (const Oracle* oracle : shared_.oracles_) {
    const state::StateData& other = oracle->state().data();
    for (const std::string_view key : keys) {
      const state::KeyPlace place(key);
      if (oracle == this || other.shard == nullptr ||
          state().data().shard->owned[state().data().keyspace.slot_of(place)] ||
          !other.shard->owned[other.keyspace.slot_of(place)])
        continue;
      if (other.keyspace.find(db, place, other.now_ms) != nullptr ||
          other.shard->locks.writer_of(state::lock_of_key(other.keyspace, place)) != nullptr)
        fail(fmt::format("a pop passes over the key {}, which exists or is being written", key));
    }
  }
}

void Oracle::note_reply(const JudgedState::Request& request, std::string_view reply) {
  const Position now = (shared_.position_ += 2) - 1;
  const auto noted = unanswered_.extract(request);
  if (noted.empty()) return;
  for (auto& [id, transaction] : shared_.undecided_)
    transaction.note_indexes(shared_.oracles_[0]->state().data());
  const auto& [names, operation, staging, keys, pop] = noted.mapped();
  if (!pop.empty()) check_precedence(pop.view(), reply);
  if (const OperationFollower& follower = shared_.operation_follower_) {
    if (operation) follower(2 * operation->index(), coordinator_of(*operation));
    if (staging) follower(2 * staging->index() + 1, coordinator_of(*staging));
  }
  std::vector<Payload> replies{Payload::copy_of(reply)};
  if (staging) {
    if (const auto vote = state::decode_vote(replies[0])) note_vote(noted.mapped(), *vote, now);
    return;
  }
  if (operation) return note_operation(*operation, replies[0]);
  if (auto routed = state::decode_answer<state::RoutedOutcome>(replies[0]))
    replies = std::move(routed->replies);
  // A routed request has its reply only after the changes of all its commands.
  const Position from = is_sharded() ? request_begun_ : now;
  for (size_t i = 0; i < std::min(names.size(), replies.size()); ++i)
    shared_.outcomes_[names[i]].push_back({from, now, replies[i].text()});
}

void Oracle::note_write(std::string_view command, const std::vector<std::string>& keys) {
  const state::CommandDefinition* known = state::find_command(command);
  if (known != nullptr && known->kind == state::CommandClass::read) return;
  if (command == "swapdb") shared_.swapped_ = shared_.position_;
  for (const std::string& key : keys) shared_.written_[key] = shared_.position_;
}

void Oracle::note_change(const workload::model::Change& change) {
  using Cause = workload::model::Change::Cause;
  shared_.written_[change.key.second] = shared_.position_;
  // As in Redis, SWAPDB invalidates no cache. A locked key does not expire for its transaction, and an
  // import puts the removal off.
  const bool is_put_off = is_sharded() || state::import_holds_expiry(state().data());
  if (change.cause == Cause::swap || (change.cause == Cause::expiry && is_put_off)) return;
  shared_.changes_[change.key].push_back(shared_.position_ - 1);
  if (change.key.first == 0) shared_.last_changed_ = change.key.second;
}

void Oracle::note_operation(const state::Operation& operation, const Reply& reply) {
  if (const auto* lock = std::get_if<state::Lock>(&operation)) {
    const auto locked = state::decode_answer<state::Locked>(reply);
    if (locked && locked->outcome == state::Locked::Outcome::granted)
      shared_.undecided_[lock->id].add(*lock, *locked, state().data(),
                                       shared_.oracles_[0]->state().data());
  } else if (const auto* finish = std::get_if<state::Finish>(&operation)) {
    shared_.undecided_.erase(finish->id);
  } else if (const auto* abort = std::get_if<state::Abort>(&operation)) {
    const auto& shard = state().data().shard;
    const state::GroupTransaction* left = shard ? shard->locks.find(abort->id) : nullptr;
    if (left != nullptr && left->stage != state::GroupTransaction::Stage::committed)
      fail("an aborted transaction keeps its locks, or its place in the queue");
  } else if (const auto* commit = std::get_if<state::Commit>(&operation)) {
    const auto decision = state::decode_answer<state::Decision>(reply);
    if (!decision || !decision->committed) return;
    const auto known = shared_.undecided_.extract(commit->id);
    if (known.empty()) return;  // it has lost a lock, and so explains no reply
    const auto transaction = std::make_shared<LoggedTransaction>(std::move(known.mapped()));
    transaction->position = request_begun_;
    tell_replays(commit->id.node, transaction);
  }
}

// A prepared transaction takes effect with its last vote.
void Oracle::note_vote(const Unanswered& request, const state::Vote& vote, Position now) {
  using Voted = state::Vote::Outcome;
  PreparedTransactions& prepared = shared_.models_.prepared;
  if (vote.outcome == Voted::withdrawn) {
    const state::TransactionId id = std::get<state::Withdraw>(*request.staging).id;
    for (const auto& [name, reply] : prepared.withdrawn(id).replies)
      std::erase_if(shared_.outcomes_[name],
                    [&](const Outcome& one) { return one.prepared == id; });
    return;
  }
  const auto* stage = std::get_if<state::Prepare>(&*request.staging);
  if (stage == nullptr || (vote.outcome != Voted::prepared && vote.outcome != Voted::guard_failed))
    return;
  const auto* followed = prepared.voted(*stage, vote, {request.names, request.keys}, state().data(),
                                        shared_.oracles_[0]->state().data());
  if (followed == nullptr) return;
  for (const auto& [name, reply] : followed->replies)
    shared_.outcomes_[name].push_back({request_begun_, now, reply, stage->id});
  if (followed->whole == nullptr) return;
  followed->whole->position = now;
  tell_replays(stage->id.node, followed->whole);
}

void Oracle::tell_replays(NodeId coordinator,
                          const std::shared_ptr<LoggedTransaction>& transaction) {
  for (const auto& replay : shared_.replays_) {
    if (const auto held = replay.lock()) held->committed(coordinator, transaction);
  }
}

std::shared_ptr<TransactionReplay> Oracle::begin_replay(NodeId coordinator) {
  std::erase_if(shared_.replays_, [](const auto& replay) { return replay.expired(); });
  auto held = std::make_shared<TransactionReplay>(coordinator);
  shared_.replays_.push_back(held);
  return held;
}

std::shared_ptr<const Oracle::Read> Oracle::begin_read(Read read) {
  auto held = std::make_shared<Read>(std::move(read));
  for (Oracle* oracle : shared_.oracles_) {
    oracle->execute(*held);
    if (oracle->judged_.broken()) oracle->fail(*oracle->judged_.broken());
  }
  shared_.reads_.push_back(held);
  return held;
}

void Oracle::execute_reads() {
  std::erase_if(shared_.reads_, [](const std::weak_ptr<Read>& read) { return read.expired(); });
  for (const std::weak_ptr<Read>& read : shared_.reads_) execute(*read.lock());
}

std::shared_ptr<const Moment> Oracle::present_moment() {
  Moment moment{shared_.position_, {}};
  for (Oracle* oracle : shared_.oracles_) {
    if (oracle->frozen_ == nullptr) {
      const auto copy = std::make_shared<state::StateData>(oracle->state().data());
      copy->activity = nullptr;
      copy->view_copies = nullptr;
      oracle->frozen_ = copy;
    }
    moment.groups.push_back(oracle->frozen_);
  }
  return std::make_shared<const Moment>(std::move(moment));
}

std::shared_ptr<const Moments> Oracle::begin_moments() {
  auto held = std::make_shared<Moments>();
  if (is_sharded()) held->push_back(present_moment());
  shared_.moments_.push_back(held);
  return held;
}

void Oracle::note_moment() {
  std::erase_if(shared_.moments_, [](const auto& moments) { return moments.expired(); });
  if (shared_.moments_.empty() || !is_sharded()) return;
  const std::shared_ptr<const Moment> moment = present_moment();
  for (const auto& moments : shared_.moments_) moments.lock()->push_back(moment);
}

bool Oracle::can_answer(const Read& read) const {
  const auto& shard = state().data().shard;
  if (shard == nullptr) return this == shared_.oracles_[0];
  if (!read.queued.empty())
    return std::ranges::all_of(read.queued, [this](const Read& one) { return can_answer(one); });
  const auto is_free = [&](std::string_view key) {
    const state::KeyPlace place(key);
    const state::Keyspace& keys = state().data().keyspace;
    return shard->owned[keys.slot_of(place)] &&
           shard->locks.writer_of(state::lock_of_key(keys, place)) == nullptr;
  };
  const std::vector<std::string_view> words(read.words.begin(), read.words.end());
  const state::CommandDefinition& command = *state::command_table().find(words);
  state::Scope scope;
  scope.assign(state::command_table(), command, std::span(words).subspan(command.name_words));
  if (scope.needs_transaction) return false;
  if (scope.control) return this == shared_.oracles_[0];
  return scope.keys.empty() ? shard->owned[scope.cursor_slot.value_or(0)]
                            : std::ranges::all_of(scope.keys, is_free);
}

void Oracle::execute(Read& read) {
  const Position now = shared_.position_;
  const Reply reply = can_answer(read) ? reply_to_read(state(), read) : Reply();
  if (reply.empty() || state::is_shard_answer(reply)) {
    if (read.executed_by == this) read.executed_by = nullptr;
  } else if (std::exchange(read.executed_by, this) != this ||
             read.outcomes.back().reply != reply.view()) {
    // A group's model has only some of the keys.
    if (read.queued.empty() && (!is_sharded() || !read.command.keys.empty()))
      judged_.judge_read(read.command, reply.view());
    read.outcomes.push_back({now, now, std::string(reply.view())});
  }
  if (read.executed_by != nullptr) read.outcomes.back().to = now;
  if (read.executed_by == this) execute_when_overdue(read);
}

void Oracle::allow_for_full_disks() {
  if (std::exchange(shared_.disks_may_fill_, true)) return;
  for (Oracle* oracle : shared_.oracles_) oracle->execute_reads();
}

// While full disks or an import put off expiry, these commands leave out the keys whose time is over.
void Oracle::execute_when_overdue(Read& read) const {
  constexpr int64_t outage_ms_max = 5'000;
  if (!lists_keys(read) || !(shared_.disks_may_fill_ || state::import_holds_expiry(state().data())))
    return;
  state::StateData later = state().data();
  later.activity = nullptr;
  for (state::Keyspace rest = later.keyspace;
       rest.next_deadline_ms() <= state().now_ms() + outage_ms_max;) {
    later.now_ms = std::max(later.now_ms, rest.next_deadline_ms());
    rest.remove_expired(later.now_ms, UINT64_MAX);
    rest.remove_expired_fields(later.now_ms, UINT64_MAX, later.revision);
    const Reply reply = reply_to_read(state::State(state::StateData(later)), read);
    read.when_overdue.push_back({shared_.position_, shared_.position_, reply.text()});
  }
}

Oracle::Snapshot Oracle::begin_snapshot() const {
  const state::State& state = judged_.state();
  return {state::SnapshotSource(state), state.digest(), contents_of(state), state.applied()};
}

// One snapshot is written in small steps while entries are applied. When it is complete another is
// written at once, and the oracle goes on with what that one loads: whatever a snapshot forgets then
// shows against the model and the replicas.
void Oracle::continue_snapshot() {
  const state::State& state = judged_.state();
  if (!snapshot_) {
    if (state.applied().value % snapshot_every == 0) snapshot_ = begin_snapshot();
    return;
  }
  if (const auto piece = snapshot_->source.next(64 + state.memory_bytes() / snapshot_steps)) {
    snapshot_->bytes += piece->view();
    return;
  }
  load(*snapshot_);
  snapshot_.reset();
  Snapshot at_once = begin_snapshot();
  if (auto loaded = load(at_once)) judged_.replace(*std::move(loaded));
  judged_.compare_all();
}

std::optional<state::State> Oracle::load(Snapshot& snapshot) {
  while (const auto piece = snapshot.source.next(1 << 20)) snapshot.bytes += piece->view();
  state::SnapshotLoader loader;
  const Result<void> fed = loader.feed(snapshot.bytes);
  Result<state::State> loaded = loader.finish();
  if (!fed || !loaded) {
    fail(fmt::format("a snapshot at index {} cannot be loaded: {}", snapshot.index,
                     (fed ? loaded.error() : fed.error()).message),
         true);
  } else if (loaded->digest() != snapshot.digest || contents_of(*loaded) != snapshot.contents) {
    fail(
        fmt::format("a snapshot at index {} does not hold the state at that index", snapshot.index),
        true);
  } else {
    return *std::move(loaded);
  }
  return {};
}

Oracle::Position Oracle::end_of(Index index) const {
  return index.value < ends_.size() ? ends_[index.value] : shared_.position_;
}

std::span<const Oracle::Outcome> Oracle::outcomes(const std::string& request) const {
  const auto found = shared_.outcomes_.find(request);
  return found == shared_.outcomes_.end() ? std::span<const Outcome>() : found->second;
}

std::span<const Oracle::Published> Oracle::published_after(Index index) const {
  return {std::ranges::upper_bound(published_, index, {}, &Published::index), published_.end()};
}

bool Oracle::skipped(NodeId node, Index index) const {
  const auto found = progress_.find(node);
  return found != progress_.end() && std::ranges::any_of(found->second.skipped, [&](auto range) {
           return range.first < index && index <= range.second;
         });
}

}  // namespace coterie::trial
