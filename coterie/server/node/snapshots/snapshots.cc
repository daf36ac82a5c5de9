// See snapshots.h.
#include "coterie/server/node/snapshots/snapshots.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/coverage_mark.h"
#include "coterie/base/mutant.h"
#include "coterie/server/node/snapshots/snapshot_load.h"
#include "coterie/server/node/tiering/value_store.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/snapshot/saved_blocks.h"
#include "coterie/server/state/snapshot/snapshot.h"

namespace coterie::node {

namespace {
constexpr size_t piece_bytes = 256 << 10;
constexpr size_t compressing_bytes_max = 2u << 20;  // given to the disk's thread at once
// Half the size of an uncompressed chunk, which leaves time in the turn to decompress it.
constexpr size_t expanded_bytes_a_turn = 128 << 10;
// A part of a compressed chunk should hold so much of the state, to judge by the part before it.
constexpr uint64_t part_plain_bytes = 1u << 20;
constexpr uint64_t part_bytes_min = 1u << 10, part_bytes_max = 64u << 10;

store::SnapshotFile about(const raft::SnapshotPoint& point) {
  const SnapshotHeader header{point.membership, point.stamp_ms};
  return {point.index, point.term, to_wire(header).text(), 0};
}
}  // namespace

struct Snapshots::Making {
  Making(world::Disk& disk, const raft::SnapshotPoint& at, const state::State& frozen,
         uint64_t bytes_max, const store::Keyring* keys, uint32_t number)
      : checkpoint(number),
        point(at),
        source(std::in_place, frozen, number),
        writer(disk, about(at), bytes_max, keys) {}

  uint32_t checkpoint;
  raft::SnapshotPoint point;
  std::optional<state::SnapshotSource> source;  // none: it is finishing
  store::SnapshotWriter writer;
  bool compressed = false;
  std::shared_ptr<SnapshotCompressor> compressor;  // only the disk's thread uses it
  state::ReadAhead values;
  uint64_t plain_bytes = 0, current_bytes = 0;  // as in SnapshotFile
  state::SavedBlocks blocks;
  size_t compressing_bytes = 0;
};

struct Snapshots::Receiving {
  Receiving(world::Disk& disk, const raft::SnapshotPoint& at, uint64_t bytes_max,
            const store::Keyring* keys, const world::BlockCodec* codec, Loading way,
            ValueStore* values)
      : point(at),
        writer(disk, about(at), bytes_max, keys),
        loading(way),
        taker(codec,
              way == Loading::from_file ? state::SnapshotLoader::Keep::header_only
                                        : state::SnapshotLoader::Keep::all,
              values) {
    taker.begin(about(at));
  }
  void check(Result<void> taken);

  raft::SnapshotPoint point;
  store::SnapshotWriter writer;
  Loading loading;
  StateTaker taker;
  uint64_t received_bytes = 0;
  bool compressed = false;
  uint64_t last_part_bytes = 0;
  uint64_t plain_bytes_before_it = 0;
  bool finishing = false;                   // the last chunk has come
  bool sealed = false;                      // and has been checked
  std::optional<store::SnapshotFile> file;  // once it is durable
  std::optional<SnapshotLoad> load;
};

void Snapshots::Receiving::check(Result<void> taken) {
  if (taken) return;
  COTERIE_COVERAGE_MARK("snapshot: a received one is of no use");
  writer.give_up(std::move(taken).error());
}

Result<raft::SnapshotPoint> snapshot_point(const store::SnapshotFile& file) {
  COTERIE_TRY(header, from_wire<SnapshotHeader>(Payload::copy_of(file.header)));
  return raft::SnapshotPoint{file.index, file.term, std::move(header.membership), header.stamp_ms};
}

StateTaker::StateTaker(const world::BlockCodec* codec, state::SnapshotLoader::Keep keep,
                       ValueStore* values)
    : codec_(codec),
      keep_(keep),
      values_(values != nullptr ? values->values() : std::make_shared<state::StoredValues>()),
      checkpoint_(values != nullptr ? values->begin_checkpoint() : 1) {}

void StateTaker::begin(const store::SnapshotFile& about) {
  about_ = about;
  expander_ = SnapshotExpander(codec_);
  loader_.emplace(keep_, values_, checkpoint_);
  loaded_.reset();
}

Result<void> StateTaker::take(std::string_view piece) {
  COTERIE_CHECK(offer(piece));
  return expand(SIZE_MAX);
}

Result<void> StateTaker::offer(std::string_view piece) {
  return loader_->feed(expander_.add(piece));
}

Result<void> StateTaker::expand(size_t bytes_max) {
  for (uint64_t bytes = 0; bytes < bytes_max && behind();) {
    COTERIE_TRY(block, expander_.next_block());
    COTERIE_CHECK(loader_->feed(block));
    bytes += block.size();
  }
  return {};
}

Result<void> StateTaker::finish() {
  if (expander_.has_rest()) return fail(Fault::corrupt, "snapshot that ends too early");
  COTERIE_TRY(point, snapshot_point(about_));
  key_bytes_ = loader_->key_bytes();
  oldest_part_ = loader_->oldest_part();
  COTERIE_TRY(state, loader_->finish());
  if (state.applied() != point.index || state.applied_term() != point.term) {
    return fail(Fault::corrupt, "it holds the state at another entry");
  }
  point.stamp_ms = std::max(point.stamp_ms, state.now_ms());
  loaded_ = LoadedSnapshot{std::move(point), std::move(state)};
  return {};
}

void StateTaker::describe(store::SnapshotFile& file) const {
  file.compressed = expander_.is_compressed();
  file.plain_bytes = expander_.plain_bytes();
  file.current_bytes = key_bytes_;
  file.oldest_part = oldest_part_;
}

Snapshots::Snapshots(world::Disk& disk, std::optional<store::SnapshotFile> newest,
                     uint64_t bytes_max, Callbacks callbacks, const world::BlockCodec* codec,
                     ValueStore* values, IncrementPolicy increments)
    : disk_(disk),
      newest_(std::move(newest)),
      blocks_(std::make_unique<state::SavedBlocks>()),
      bytes_max_(bytes_max),
      codec_(codec),
      values_(values),
      increments_(increments),
      callbacks_(std::move(callbacks)) {}

Snapshots::~Snapshots() { *alive_ = false; }

void Snapshots::make(const state::State& frozen, const raft::Membership& membership, bool compress,
                     state::ChangedKeys changes) {
  COTERIE_ASSERT(!making());
  const bool compressed = compress && codec_ != nullptr && frozen.has(Feature::baseline);
  if (!frozen.has(Feature::baseline)) changes = {};
  const raft::SnapshotPoint point{frozen.applied(), frozen.applied_term(), membership,
                                  frozen.now_ms()};
  making_ = std::make_unique<Making>(disk_, point, frozen, bytes_max_, keys(),
                                     values_ != nullptr ? values_->begin_checkpoint() : 0);
  making_->compressed = compressed;
  if (compressed) {
    making_->compressor = std::make_shared<SnapshotCompressor>(*codec_);
    making_->writer.append(Payload::copy_of(compressed_snapshot_preamble));
  }
  blocks_->block_bytes = increments_.block_bytes;
  making_->source->cut_into_blocks(*blocks_);
  consider_increment(std::move(changes), frozen.data().keyspace);
  making_->source->save_indexes(increments_.saved_words_least);
}

void Snapshots::consider_increment(state::ChangedKeys changes, const state::Keyspace& keys) {
  if (!newest_ || changes.since() != newest_->index || newest_->index >= making_at()) return;
  const auto forecast = blocks_->forecast(newest_->current_bytes, keys, changes);
  if (!increments_.allows(*newest_, making_->compressed, making_->writer.master_key()) ||
      !increments_.pays(*newest_, forecast.unchanged_bytes + forecast.kept_bytes))
    return;
  making_->source->keep_to(std::move(changes));
  making_->writer.build_on(*newest_);
  making_->plain_bytes = newest_->plain_bytes;
  making_->current_bytes = forecast.unchanged_bytes;
}

Index Snapshots::making_at() const { return making_ ? making_->point.index : Index(); }

uint64_t Snapshots::written_bytes() const { return making_ ? making_->writer.body_bytes() : 0; }

std::map<Index, store::KeyId> Snapshots::keys_in_use() const {
  std::map<Index, store::KeyId> masters;
  if (newest_) {
    for (const store::SnapshotFile* file : newest_->files())
      masters[file->index] = file->key.master();
  }
  if (making_) masters[making_->point.index] = making_->writer.master_key();
  if (receiving_) masters[receiving_->point.index] = receiving_->writer.master_key();
  return masters;
}

bool Snapshots::work(size_t bytes_max) {
  if (!holds_frozen_state()) return false;
  size_t done_bytes = 0;
  while (done_bytes < bytes_max) {
    if (making_->writer.failed()) break;
    // A completion of the disk leads to the next turn.
    if (!making_->writer.ready() || making_->compressing_bytes >= compressing_bytes_max)
      return false;
    state::SnapshotSource& source = *making_->source;
    if (!making_->values.is_ready(source, piece_bytes)) {
      if (!making_->values.is_damaged()) return false;
      making_->writer.give_up({Fault::corrupt, "a value of an arriving slot is damaged"});
      break;
    }
    const uint64_t work_before = source.work_bytes();
    auto piece = source.next(std::min(piece_bytes, bytes_max - done_bytes));
    if (!piece) break;
    making_->values.go_on();
    source.release_sent_keys();
    done_bytes += source.work_bytes() - work_before;
    made_bytes_ += source.work_bytes() - work_before;
    if (piece->empty()) continue;
    making_->plain_bytes += piece->size();
    if (making_->compressed) {
      compress(*std::move(piece));
    } else {
      making_->writer.append(*std::move(piece));
    }
  }
  if (done_bytes >= bytes_max) return true;
  making_->current_bytes += making_->source->key_bytes() + making_->source->kept_bytes();
  making_->blocks = making_->source->take_blocks();
  making_->source.reset();
  if (making_->compressing_bytes == 0) finish_making();
  return false;
}

bool Snapshots::holds_frozen_state() const { return making_ && making_->source; }

void Snapshots::give_up_making(Error reason) {
  making_->writer.give_up(std::move(reason));
  work(piece_bytes);
}

void Snapshots::compress(Payload piece) {
  struct Job {
    Payload plain;
    std::string blocks;
  };
  making_->compressing_bytes += piece.size();
  const auto job = std::make_shared<Job>(Job{std::move(piece), {}});
  disk_.compute(
      [job, compressor = making_->compressor] {
        compressor->compress(job->plain.view(), job->blocks);
      },
      [this, alive = alive_, job] {
        if (!*alive) return;
        making_->compressing_bytes -= job->plain.size();
        making_->writer.append(Payload::copy_of(job->blocks));
        if (!making_->source && making_->compressing_bytes == 0) finish_making();
      });
}

void Snapshots::finish_making() {
  const auto finish = [this, alive = alive_](const Result<void>& values) {
    if (!*alive) return;
    if (!values) making_->writer.give_up(values.error());
    making_->writer.finish([this, alive, point = making_->point](Result<store::SnapshotFile> file) {
      if (*alive) made(std::move(file), point);
    });
  };
  if (values_ != nullptr && !making_->writer.failed()) {
    values_->when_durable(finish);
  } else {
    finish({});
  }
}

void Snapshots::made(Result<store::SnapshotFile> file, const raft::SnapshotPoint& point) {
  if (file) {
    file->compressed = making_->compressed;
    file->plain_bytes = making_->plain_bytes;
    file->current_bytes = making_->current_bytes;
    file->oldest_part = file->base != nullptr ? file->base->oldest_part : file->index;
  }
  const std::unique_ptr<Making> done = std::move(making_);
  if (!file) {
    callbacks_.note(world::LogLevel::warning, "snapshot at " + std::to_string(point.index.value) +
                                                  " not written: " + file.error().message);
    return callbacks_.made(point, std::unexpected(std::move(file).error()));
  }
  if (newest_ && newest_->index > file->index && !COTERIE_MUTANT("older-snapshot-wins")) {
    // The log behind the older one is gone: it must not take the place of the leader's.
    COTERIE_COVERAGE_MARK("snapshot: a newer one was received while it was made");
    return store::remove_old_snapshots(disk_, *file, *newest_);
  }
  if (newest_ && newest_->index == file->index) {
    ++rewrites_;
    unreadable_ = {};
  }
  store::remove_old_snapshots(disk_, newest_, *file);
  newest_ = *std::move(file);
  *blocks_ = std::move(done->blocks);
  if (values_ != nullptr) values_->put_in_force(done->checkpoint);
  callbacks_.made(point, {});
}

void Snapshots::list_checks(store::FileChecks& checks) {
  if (!newest_) return;
  for (const store::SnapshotFile* file : newest_->files()) {
    store::FileCheck& check = checks.emplace_back(store::snapshot_check(*file));
    check.is_needed = [this, index = file->index, rewrites = rewrites_] {
      return newest_->has_file(index) && rewrites_ == rewrites;
    };
    check.replace = [this, index = file->index] { unreadable_ = index; };
    if (COTERIE_MUTANT("increment-base-not-checked")) break;
  }
}

void Snapshots::read(const raft::SnapshotRead& wanted) {
  raft::SnapshotData answer{wanted.to, wanted.index, wanted.offset_bytes, 0, {}};
  // A follower must not get parts of two files with one index.
  if (!newest_ || newest_->index != wanted.index || making_at() == wanted.index)
    return callbacks_.data(std::move(answer));
  store::read_snapshot(
      disk_, *newest_, wanted.offset_bytes, wanted.size_bytes_max,
      [this, alive = alive_, answer, total = newest_->total_bytes()](Result<Payload> data) mutable {
        if (!*alive) return;
        if (data) {
          answer.total_bytes = total;
          answer.data = *std::move(data);
        } else {
          unreadable_ = answer.index;
          callbacks_.note(world::LogLevel::warning,
                          "snapshot cannot be read: " + data.error().message);
        }
        callbacks_.data(std::move(answer));
      });
}

bool Snapshots::ready_for_chunk() const {
  return !receiving_ || (receiving_->writer.ready() && !expanding());
}

bool Snapshots::expanding() const {
  return receiving_ && !receiving_->writer.failed() && receiving_->taker.behind();
}

std::optional<raft::SnapshotChunk> Snapshots::cut_part(raft::SnapshotChunk& chunk) const {
  const auto drop_front = [&](uint64_t count) {
    const auto size_bytes = static_cast<size_t>(count);
    chunk.data = chunk.data.slice(size_bytes, chunk.data.size() - size_bytes);
    chunk.offset_bytes += count;
  };
  uint64_t bytes = part_bytes_min;
  if (chunk.offset_bytes == 0) {
    if (!chunk.data.view().starts_with(compressed_snapshot_preamble)) return {};
  } else {
    if (!receiving_ || !receiving_->compressed || receiving_->point != chunk.point) return {};
    // A chunk that is sent again begins at the last part that was answered, and may overlap.
    const uint64_t next = receiving_->received_bytes;
    if (next < chunk.offset_bytes || next - chunk.offset_bytes >= chunk.data.size()) return {};
    drop_front(next - chunk.offset_bytes);
    const uint64_t plain = receiving_->taker.plain_bytes() - receiving_->plain_bytes_before_it;
    bytes = std::clamp(part_plain_bytes * receiving_->last_part_bytes / (plain + 1), part_bytes_min,
                       part_bytes_max);
  }
  if (chunk.data.size() <= bytes) return {};
  raft::SnapshotChunk part = chunk;
  part.data = chunk.data.slice(0, static_cast<size_t>(bytes));
  drop_front(bytes);
  return part;
}

// One that is being made may remove the base.
bool Snapshots::has_base_for_received() const {
  const Index awaited = receiving_->taker.awaited_base();
  return awaited && newest_ && !making_ && receiving_->loading == Loading::from_file &&
         (awaited <= newest_->index || COTERIE_MUTANT("increment-on-too-old-base")) &&
         newest_->index < receiving_->point.index &&
         increments_.allows(*newest_, receiving_->compressed, receiving_->writer.master_key());
}

std::optional<raft::SnapshotSuffices> Snapshots::suffices() const {
  if (!receiving_ || receiving_->finishing || !has_base_for_received()) return {};
  return raft::SnapshotSuffices{receiving_->point.index, receiving_->received_bytes};
}

void Snapshots::write(raft::SnapshotWrite&& chunk, Loading loading) {
  if (chunk.offset_bytes == 0) {
    // An unfinished file that stayed until the next start would outlive its master key and its data.
    abandon_up_to(Index(UINT64_MAX));
    receiving_ = std::make_unique<Receiving>(
        disk_, chunk.point, bytes_max_,
        COTERIE_MUTANT("received-snapshot-in-clear") ? nullptr : keys(), codec_, loading, values_);
    receiving_->compressed = chunk.data.view().starts_with(compressed_snapshot_preamble);
  }
  if (!receiving_ || receiving_->finishing || receiving_->point.index != chunk.point.index) return;
  COTERIE_ASSERT(receiving_->received_bytes == chunk.offset_bytes);
  receiving_->received_bytes += chunk.data.size();
  receiving_->last_part_bytes = chunk.data.size();
  receiving_->plain_bytes_before_it = receiving_->taker.plain_bytes();
  // Of one that was given up nothing is of interest but that it ends.
  if (!receiving_->writer.failed()) receiving_->check(receiving_->taker.offer(chunk.data.view()));
  receiving_->finishing = receiving_->received_bytes >= chunk.total_bytes;
  receiving_->writer.append(std::move(chunk.data));
  if (receiving_->finishing && !expanding()) finish_receiving();
}

void Snapshots::expand() {
  if (expanding()) receiving_->check(receiving_->taker.expand(expanded_bytes_a_turn));
  if (receiving_->finishing && !receiving_->sealed && !expanding()) finish_receiving();
}

void Snapshots::abandon_up_to(Index index) {
  if (!receiving_ || receiving_->finishing || receiving_->point.index > index) return;
  COTERIE_COVERAGE_MARK("snapshot: a partly received one is abandoned");
  receiving_->writer.give_up({Fault::refused, "it is not needed"});
  receiving_.reset();
}

// A file that has its name is believed at the next start: it gets it only when its content has
// passed all checks, and the values that it names are here.
void Snapshots::finish_receiving() {
  receiving_->sealed = true;
  if (has_base_for_received()) {
    receiving_->writer.build_on(*newest_);
  } else if (receiving_->taker.awaited_base()) {
    receiving_->check(fail(Fault::corrupt, "it is an increment without its base"));
  }
  if (!receiving_->writer.failed()) receiving_->check(receiving_->taker.finish());
  const auto finish = [this, alive = alive_](const Result<void>& values) {
    if (!*alive) return;
    receiving_->check(values);
    receiving_->writer.finish([this, alive](Result<store::SnapshotFile> file) {
      if (*alive && receiving_) received(std::move(file));
    });
  };
  if (values_ == nullptr || receiving_->writer.failed()) return finish({});
  values_->when_complete(receiving_->taker.checkpoint(), finish);
}

void Snapshots::received(Result<store::SnapshotFile> file) {
  if (!file) {
    const std::unique_ptr<Receiving> done = std::move(receiving_);
    COTERIE_COVERAGE_MARK("snapshot: a received one was bad");
    callbacks_.note(world::LogLevel::warning,
                    "a received snapshot is not usable: " + file.error().message);
    return callbacks_.received(done->point, {});
  }
  receiving_->file = *std::move(file);
  if (receiving_->loading == Loading::from_file && !COTERIE_MUTANT("copy-checked-but-not-loaded")) {
    receiving_->load.emplace(disk_, *receiving_->file, codec_, values_);
    return;
  }
  std::optional<LoadedSnapshot> loaded = receiving_->taker.loaded();
  COTERIE_ASSERT(loaded.has_value());
  put_in_force(*std::move(loaded));
}

// A snapshot that is being made would keep the old keys alive.
bool Snapshots::can_load() const {
  return receiving_ && receiving_->load && receiving_->load->has_work() && !holds_frozen_state();
}

Result<void> Snapshots::load() {
  auto loaded = receiving_->load->step();
  if (!loaded) {
    receiving_->load.reset();
    return std::unexpected(std::move(loaded).error());
  }
  if (*loaded) put_in_force(std::move(**loaded));
  return {};
}

// The old snapshot stays until the new one has loaded, so that a start can fall back on it.
void Snapshots::put_in_force(LoadedSnapshot&& loaded) {
  const std::unique_ptr<Receiving> done = std::move(receiving_);
  (done->load ? done->load->taker() : done->taker).describe(*done->file);
  store::remove_old_snapshots(disk_, newest_, *done->file);
  newest_ = std::move(done->file);
  *blocks_ = {};
  if (values_ != nullptr) values_->put_in_force(done->taker.checkpoint());
  callbacks_.received(done->point, std::move(loaded.state));
}

}  // namespace coterie::node
