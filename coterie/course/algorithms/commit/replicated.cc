// See replicated.h. A leader says only what the ledger holds, which is committed. So a leader that
// has been replaced, and does not know it yet, says nothing wrong.
#include "coterie/course/algorithms/commit/replicated.h"

#include <algorithm>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::commit {

namespace {

using Kind = GroupMessage::Kind;

std::set<GroupId> participants_of(const Transaction& transaction) {
  std::set<GroupId> groups;
  for (const Change& change : transaction.changes) groups.insert(change.group);
  return groups;
}

}  // namespace

Replica::Replica(ReplicaOptions options, const raft::MemberDisk& disk, Now now)
    : options_(std::move(options)),
      member_({.self = options_.self,
               .members = options_.groups.at(options_.group),
               .seed = options_.seed,
               .heartbeat_interval = options_.timeout / 4,
               .election_timeout = options_.timeout},
              disk, now),
      ledger_(options_.group) {}

void Replica::step(Input&& input, Now now, Effects& out) {
  const Turn turn{now, out};
  std::visit([&](auto& what) { on(what, turn); }, input);
  apply_log(turn);
  if (!leads()) {
    coordinations_.clear();
    waiting_reads_.clear();
  }
  announce_decisions(turn);
  serve_reads(turn);
  const bool in_doubt = leads() && !ledger_.prepared().empty();
  const bool waits = in_doubt || !coordinations_.empty() || !own_reads_.empty();
  retry_at_ = waits ? std::min(retry_at_, now.monotonic + options_.timeout) : Instant::never();
}

Instant Replica::next_deadline() const {
  return std::min({member_.next_deadline(), retry_at_, commit_wait_until_});
}

void Replica::on(Tick, const Turn& turn) {
  member_.step(Tick{}, turn.now, log_effects_);
  if (turn.now.monotonic < retry_at_) return;
  retry_at_ = Instant::never();
  for (const auto& [id, read] : own_reads_) request_balances(read, turn);
  if (!leads()) return;
  // A vote that is repeated asks for the decision.
  for (const auto& [id, prepared] : ledger_.prepared()) vote(prepared.transaction, turn);
  for (auto& [id, open] : coordinations_) {
    if (!open.awaited.empty() && turn.now.monotonic >= open.give_up_at) {
      COTERIE_COVERAGE_MARK("commit: a group did not vote in time");
      decide(open, {.commit = false}, turn);
    }
    request_votes(open, turn);
  }
}

void Replica::on(Received<Message>& input, const Turn& turn) {
  if (auto* own = std::get_if<raft::Message>(&input.message))
    return member_.step(Received<raft::Message>{input.from, std::move(*own)}, turn.now,
                        log_effects_);
  const auto& message = std::get<GroupMessage>(input.message);
  const Transaction& transaction = message.transaction;
  if (!leads() && message.kind != Kind::balances) return;
  switch (message.kind) {
    case Kind::prepare:
      if (!vote(transaction, turn)) propose({Record::Kind::prepare, transaction}, turn);
      return;
    case Kind::vote:
      return count_vote(message, turn);
    case Kind::decision:
      if (ledger_.finished(transaction.id)) return;
      return propose({Record::Kind::finish, {transaction.id}, message.decision}, turn);
    case Kind::read:
      if (waiting_reads_.size() >= options_.open_max) return;  // the reader will ask again
      waiting_reads_[{input.from, transaction.id}] = message.decision.timestamp;
      return propose({Record::Kind::advance, {}, message.decision}, turn);
    case Kind::balances:
      return collect_balances(message, turn);
  }
}

// The coordinator -----------------------------------------------------------------------------

void Replica::on(const Submit& input, const Turn& turn) {
  const Transaction& transaction = input.transaction;
  if (coordinations_.contains(transaction.id)) return;
  std::set<GroupId> groups = participants_of(transaction);
  const auto exists = [&](GroupId group) { return options_.groups.contains(group); };
  const bool valid = transaction.id && transaction.coordinator == options_.group &&
                     !groups.empty() && std::all_of(groups.begin(), groups.end(), exists);
  if (!valid || !leads() || coordinations_.size() >= options_.open_max)
    return turn.out.refused.push_back(transaction.id);
  if (ledger_.decided(transaction.id)) groups.clear();
  Coordination& open = coordinations_[transaction.id];
  open = {transaction, std::move(groups), latest(turn), turn.now.monotonic + options_.timeout * 4};
  request_votes(open, turn);
}

void Replica::request_votes(const Coordination& open, const Turn& turn) {
  for (const GroupId group : open.awaited)
    send(group, {Kind::prepare, options_.group, open.transaction}, turn);
}

void Replica::count_vote(const GroupMessage& vote, const Turn& turn) {
  const TransactionId id = vote.transaction.id;
  const auto found = coordinations_.find(id);
  if (found == coordinations_.end()) {
    if (coordinations_.size() >= options_.open_max) return;  // the vote will come again
    Coordination& open = coordinations_[id] = {vote.transaction};
    if (ledger_.decided(id)) return;  // it is announced once more
    COTERIE_COVERAGE_MARK("commit: a new leader aborts what the old one left undecided");
    return decide(open, {.commit = false}, turn);
  }
  Coordination& open = found->second;
  if (open.awaited.erase(vote.from) == 0) return;
  if (!vote.decision.commit) return decide(open, {.commit = false}, turn);
  open.timestamp = std::max(open.timestamp, vote.decision.timestamp);
  if (open.awaited.empty()) decide(open, {true, open.timestamp}, turn);
}

void Replica::decide(Coordination& open, Decision decision, const Turn& turn) {
  open.awaited.clear();
  propose({Record::Kind::decide, {open.transaction.id}, decision}, turn);
}

// The only place where a decision leaves the group, so that a new leader keeps the commit wait too.
void Replica::announce_decisions(const Turn& turn) {
  // A deadline that lies ahead stays: worked out anew, it would be rounded up again.
  if (turn.now.monotonic >= commit_wait_until_) commit_wait_until_ = Instant::never();
  std::erase_if(coordinations_, [&](const auto& entry) {
    const Transaction& transaction = entry.second.transaction;
    const std::optional<Decision> decision = ledger_.decided(transaction.id);
    if (!decision) return false;
    if (decision->commit && earliest(turn) <= decision->timestamp) {
      const Duration rest = milliseconds(decision->timestamp + 1 - earliest(turn));
      commit_wait_until_ = std::min(commit_wait_until_, turn.now.monotonic + rest);
      return false;
    }
    turn.out.answers.push_back({transaction.id, *decision});
    for (const GroupId group : participants_of(transaction))
      send(group, {Kind::decision, options_.group, {transaction.id}, *decision}, turn);
    return true;
  });
}

// A participant -------------------------------------------------------------------------------

bool Replica::vote(const Transaction& transaction, const Turn& turn) {
  std::optional<Decision> own = ledger_.finished(transaction.id);
  if (const auto held = ledger_.prepared().find(transaction.id); held != ledger_.prepared().end())
    own = Decision{true, held->second.timestamp};
  if (own) send(transaction.coordinator, {Kind::vote, options_.group, transaction, *own}, turn);
  return own.has_value();
}

void Replica::serve_reads(const Turn& turn) {
  std::erase_if(waiting_reads_, [&](const auto& entry) {
    const auto [reader, id] = entry.first;
    const Timestamp at = entry.second;
    if (at > ledger_.safe_time()) return false;
    turn.out.messages.push_back(
        {reader,
         GroupMessage{Kind::balances, options_.group, {id}, {true, at}, ledger_.balances_at(at)}});
    return true;
  });
}

// A reader ------------------------------------------------------------------------------------

void Replica::on(Read input, const Turn& turn) {
  if (own_reads_.size() >= options_.open_max) return turn.out.refused.push_back(input.id);
  OwnRead& read = own_reads_[input.id] = {.answer = {input.id, {true, latest(turn)}}};
  for (const auto& [group, nodes] : options_.groups) read.awaited.insert(group);
  request_balances(read, turn);
}

void Replica::request_balances(const OwnRead& read, const Turn& turn) {
  for (const GroupId group : read.awaited)
    send(group, {Kind::read, options_.group, {read.answer.id}, read.answer.decision}, turn);
}

void Replica::collect_balances(const GroupMessage& message, const Turn& turn) {
  const auto found = own_reads_.find(message.transaction.id);
  if (found == own_reads_.end() || found->second.answer.decision != message.decision) return;
  OwnRead& read = found->second;
  read.answer.balances.insert(message.balances.begin(), message.balances.end());
  read.awaited.erase(message.from);
  if (!read.awaited.empty()) return;
  turn.out.answers.push_back(std::move(read.answer));
  own_reads_.erase(found);
}

// The log -------------------------------------------------------------------------------------

void Replica::propose(const Record& record, const Turn& turn) {
  member_.step(raft::GroupMember::Command{to_wire(record)}, turn.now, log_effects_);
}

void Replica::apply_log(const Turn& turn) {
  for (raft::Write& write : log_effects_.writes) turn.out.writes.push_back(std::move(write));
  for (auto& [to, message] : log_effects_.messages)
    turn.out.messages.push_back({to, std::move(message)});
  for (const Payload& bytes : log_effects_.committed) {
    const Result<Record> record = from_wire<Record>(bytes);
    COTERIE_ASSERT(record.has_value());  // propose() has written it
    ledger_.apply(*record);
    const TransactionId id = record->transaction.id;
    if (id) turn.out.applied.push_back(id);
    if (leads() && record->kind == Record::Kind::prepare) vote(record->transaction, turn);
  }
  log_effects_.clear();
}

void Replica::send(GroupId to, const GroupMessage& message, const Turn& turn) const {
  for (const NodeId node : options_.groups.at(to)) turn.out.messages.push_back({node, message});
}

}  // namespace coterie::commit
