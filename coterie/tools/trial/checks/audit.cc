// See audit.h.
#include "coterie/tools/trial/checks/audit.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/tools/trial/checks/data_commands.h"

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
    for (const resp::Value& key :
         as_received(read_from(state, db, {"KEYS", "*"}).view()).elements) {
      digest.add(read_from(state, db, {"DUMP", key.text}).view());
      digest.add(read_from(state, db, {"PEXPIRETIME", key.text}).view());
      digest.add(read_from(state, db, {"XINFO", "STREAM", key.text, "FULL"}).view());
    }
  }
  digest.add(static_cast<uint64_t>(state.next_deadline_ms()));
  digest.add(state.memory_bytes());
  return digest.value();
}

std::string name_of(const state::CommandView& request) {
  const state::CommandDefinition* command = state::command_by_number(request.command());
  if (command == nullptr) return {};
  std::vector<std::string_view> args;
  request.args(args);
  return Audit::request_name(*command, request.db(), args);
}

}  // namespace

Audit::Audit(ModelsOfGroups& others)
    : others_(others),
      judged_(others, {.replied =
                           [this](const JudgedState::Request& request, std::string_view reply) {
                             position_ += 2;
                             const auto name = unanswered_.extract(request);
                             if (name.empty()) return;
                             outcomes_[name.mapped()].push_back(
                                 {position_ - 1, position_ - 1, std::string(reply)});
                           },
                       .changed =
                           [this](const workload::model::Change& change) {
                             // As in Redis, SWAPDB invalidates no cache.
                             if (change.cause != workload::model::Change::Cause::swap)
                               changes_[change.key].push_back(position_ - 1);
                           },
                       .before_request = [this] { execute_reads(); }}),
      digests_{judged_.state().digest()} {}

void Audit::fail(std::string reason, bool states_differ) {
  if (!broken_) broken_ = {states_differ, std::move(reason)};
}

void Audit::look(const raft::Raft& machine, const state::State& state) {
  while (!broken_ && judged_.state().applied() < machine.commit()) {
    const Entry* entry = machine.entry_at(judged_.state().applied().next());
    if (entry == nullptr) break;
    apply(*entry);
  }
  Progress& progress = progress_[machine.node()];
  if (progress.incarnation != machine.incarnation() || state.applied() < progress.applied)
    progress = {machine.incarnation(), {}, {}};
  if (broken_ || state.applied() == progress.applied) return;
  if (machine.snapshot().index > progress.applied)
    progress.skipped.emplace_back(progress.applied, machine.snapshot().index);
  progress.applied = state.applied();
  if (state.applied() <= judged_.state().applied() &&
      state.digest() == digests_[state.applied().value])
    return;
  fail(fmt::format("node {} holds another state at index {} than the committed entries lead to",
                   machine.node(), state.applied()),
       true);
}

void Audit::look_at_clients(const node::Session& session) {
  judged_.look_at_clients(session.id(), session.last_sent(),
                          [&](uint64_t number) { return session.ticket_of(number) != 0; });
}

void Audit::finish() {
  if (!broken_) judged_.compare_all();
  if (judged_.broken()) fail(*judged_.broken());
}

void Audit::apply(const Entry& entry) {
  name_requests(entry);
  position_ += 2;
  for (workload::model::Message& message : judged_.apply(entry))
    published_.push_back({entry.index, std::move(message)});
  ends_.push_back(position_);
  digests_.push_back(judged_.state().digest());
  execute_reads();
  if (!judged_.broken()) continue_snapshot();
  if (judged_.broken()) fail(*judged_.broken());
}

std::string Audit::request_name(const state::CommandDefinition& command, uint8_t db,
                                std::span<const std::string_view> args) {
  Digest digest;
  for (const std::string_view arg : args) digest.add(arg);
  return fmt::format("{} {} {:x};", command.number, db, digest.value());
}

void Audit::name_requests(const Entry& entry) {
  if (entry.kind != EntryKind::commands || judged_.is_sharded()) return;
  const Payload body = entry.body();
  const auto visit = [&](const state::BlockView& block) {
    block.each([&](uint64_t number, const state::CommandView& request) {
      std::string& name = unanswered_[{block.header().session, number}] = name_of(request);
      if (request.command() != state::number::exec) return;
      name = "exec ";
      for (std::string_view rest = request.arg(1); !rest.empty();) {
        const state::CommandView queued = state::CommandView::trusted(rest);
        name += name_of(queued);
        rest.remove_prefix(queued.size_bytes());
      }
    });
  };
  if (!state::each_block(body.view(), visit)) fail("a committed entry is malformed");
}

std::shared_ptr<const Audit::Read> Audit::begin_read(Read read) {
  auto held = std::make_shared<Read>(std::move(read));
  execute(*held);
  if (judged_.broken()) fail(*judged_.broken());
  reads_.push_back(held);
  return held;
}

void Audit::execute_reads() {
  std::erase_if(reads_, [](const std::weak_ptr<Read>& read) { return read.expired(); });
  for (const std::weak_ptr<Read>& read : reads_) execute(*read.lock());
}

void Audit::execute(Read& read) {
  const Reply reply = read_from(judged_.state(), read.db, read.words);
  if (read.outcomes.empty() || read.outcomes.back().reply != reply.view()) {
    judged_.judge_read(read.command, reply.view());
    read.outcomes.push_back({position_, position_, std::string(reply.view())});
  }
  read.outcomes.back().to = position_;
}

Audit::Snapshot Audit::begin_snapshot() const {
  const state::State& state = judged_.state();
  return {state::SnapshotSource(state), state.digest(), contents_of(state), state.applied()};
}

// One snapshot is written in small steps while entries are applied. When it is complete another is
// written at once, and the audit goes on with what that one loads: whatever a snapshot forgets then
// shows against the model and the replicas.
void Audit::continue_snapshot() {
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

std::optional<state::State> Audit::load(Snapshot& snapshot) {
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

Audit::Position Audit::end_of(Index index) const {
  return index.value < ends_.size() ? ends_[index.value] : position_;
}

std::span<const Audit::Outcome> Audit::outcomes(const std::string& request) const {
  const auto found = outcomes_.find(request);
  return found == outcomes_.end() ? std::span<const Outcome>() : found->second;
}

bool Audit::changed(const workload::model::Key& key, Position after, Position up_to) const {
  const auto found = changes_.find(key);
  if (found == changes_.end()) return false;
  const auto next = std::ranges::upper_bound(found->second, after);
  return next != found->second.end() && *next <= up_to;
}

std::span<const Audit::Published> Audit::published_after(Index index) const {
  return {std::ranges::upper_bound(published_, index, {}, &Published::index), published_.end()};
}

bool Audit::skipped(NodeId node, Index index) const {
  const auto found = progress_.find(node);
  return found != progress_.end() && std::ranges::any_of(found->second.skipped, [&](auto range) {
           return range.first < index && index <= range.second;
         });
}

}  // namespace coterie::trial
