// See shard_server.h. Only the owner of an epoch starts a transfer, and only one, so an epoch names
// a transfer.
#include "coterie/course/algorithms/placement/shard_server.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/coverage_mark.h"

namespace coterie::placement {

ShardServer::ShardServer(const ShardServerOptions& options, std::vector<Shard> shards, Now now)
    : options_(options), shards_(std::move(shards)) {
  COTERIE_ASSERT(options.batch_keys > 0 && options.resend.ns > 0);
  for (size_t i = 0; i < shards_.size(); ++i) {
    if (!shards_[i].transfer) continue;
    COTERIE_COVERAGE_MARK("placement: a move goes on after a restart");
    resend_at_[i] = now.monotonic;
  }
}

void ShardServer::step(Input&& input, Now now, Effects& out) {
  if (const auto* move = std::get_if<MoveShard>(&input)) {
    begin_move(*move, now.monotonic, out);
  } else if (const auto* received = std::get_if<Received<Message>>(&input)) {
    const auto& [from, message] = *received;
    if (const auto* request = std::get_if<Request>(&message))
      out.messages.push_back({from, serve(*request)});
    if (const auto* batch = std::get_if<Batch>(&message)) store(from, *batch, out);
    if (const auto* stored = std::get_if<BatchStored>(&message))
      continue_move(*stored, now.monotonic, out);
  } else {
    for (const auto& [shard, due] : resend_at_)
      if (due <= now.monotonic) send_batch(shard, now.monotonic, out);
  }
}

Instant ShardServer::next_deadline() const {
  Instant next = Instant::never();
  for (const auto& [shard, due] : resend_at_) next = std::min(next, due);
  return next;
}

Reply ShardServer::serve(const Request& request) {
  if (request.shard >= shards_.size()) return {request.number, Reply::Status::no_such_shard};
  Shard& shard = shards_[request.shard];
  if (!serves(request.shard)) return {request.number, Reply::Status::moved, {}, shard.owner};
  const auto found = shard.entries.find(request.key);
  Versioned stored = found == shard.entries.end() ? Versioned{} : found->second;
  if (request.write && request.write->version > stored.version) {
    if (shard.transfer && shard.transfer->allowance == 0) {
      COTERIE_COVERAGE_MARK("placement: writes have outrun the copy");
      return {request.number, Reply::Status::try_again};
    }
    shard.entries[request.key] = stored = *request.write;
    if (shard.transfer) shard.transfer->mark_dirty(request.key);
  }
  return {request.number, Reply::Status::done, std::move(stored)};
}

void ShardServer::begin_move(const MoveShard& move, Instant now, Effects& out) {
  if (!serves(move.shard) || !move.target || move.target == options_.self) return;
  Shard& shard = shards_[move.shard];
  if (shard.transfer) return;
  shard.transfer = Transfer{move.target, {move.shard, shard.epoch + 1}};
  shard.transfer->allowance =
      uint64_t{options_.passes} * std::max(shard.entries.size(), options_.batch_keys);
  for (const auto& [key, stored] : shard.entries) shard.transfer->mark_dirty(key);
  fill_batch(shard);
  send_batch(move.shard, now, out);
}

void ShardServer::fill_batch(Shard& shard) const {
  auto& [target, batch, queue, dirty, allowance] = *shard.transfer;
  batch.sequence += 1;
  batch.entries.clear();
  while (!dirty.empty() && batch.entries.size() < options_.batch_keys) {
    batch.entries[queue.front()] = shard.entries[queue.front()];
    dirty.erase(queue.front());
    queue.pop_front();
    if (allowance > 0) allowance -= 1;
  }
  // Never the first: a shard is not given to a target that has not answered yet.
  batch.last = dirty.empty() && batch.sequence > 1;
  if (!batch.last) return;
  shard.owner = target;
  shard.epoch = batch.epoch;
  shard.entries.clear();
}

void ShardServer::send_batch(size_t shard, Instant now, Effects& out) {
  const Transfer& transfer = *shards_[shard].transfer;
  out.messages.push_back({transfer.target, transfer.batch});
  resend_at_[shard] = now + options_.resend;
}

void ShardServer::store(NodeId from, const Batch& batch, Effects& out) {
  if (batch.shard >= shards_.size()) return;
  out.messages.push_back({from, BatchStored{batch.shard, batch.epoch, batch.sequence}});
  Shard& shard = shards_[batch.shard];
  if (batch.epoch <= shard.epoch || batch.sequence <= shard.batches_stored) {
    COTERIE_COVERAGE_MARK("placement: a batch comes again");
    return;
  }
  if (shard.transfer) {  // a later epoch proves that our own last batch was stored
    COTERIE_COVERAGE_MARK("placement: a shard returns before its move was acknowledged");
    end_move(batch.shard);
  }
  for (const auto& [key, stored] : batch.entries) shard.entries[key] = stored;
  shard.batches_stored = batch.last ? 0 : batch.sequence;
  if (!batch.last) return;
  shard.owner = options_.self;
  shard.epoch = batch.epoch;
  out.acquired.push_back(batch.shard);
}

void ShardServer::continue_move(const BatchStored& stored, Instant now, Effects& out) {
  if (!resend_at_.contains(stored.shard)) return;
  const Batch& batch = shards_[stored.shard].transfer->batch;
  if (stored.epoch != batch.epoch || stored.sequence != batch.sequence) return;
  if (batch.last) return end_move(stored.shard);
  fill_batch(shards_[stored.shard]);
  send_batch(stored.shard, now, out);
}

void ShardServer::end_move(size_t shard) {
  shards_[shard].transfer.reset();
  resend_at_.erase(shard);
}

}  // namespace coterie::placement
