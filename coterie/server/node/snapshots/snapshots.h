// Makes, sends and receives snapshots, which keep the log short and bring followers up to date.
// Making one freezes the state (a copy of references), then turns it into bytes and hands them to
// the disk piece by piece over many turns: no fork, no pause. Sending one reads pieces of the file
// as Raft asks for them; receiving one writes a file, and checks it on the way. Its state is built
// from that file once the old keys are gone, or on the way if they take next to no memory.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "coterie/server/log/snapshot.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/node/snapshots/increment_policy.h"
#include "coterie/server/node/snapshots/snapshot_compression.h"
#include "coterie/server/raft/raft.h"
#include "coterie/server/state/keyspace/changed_keys.h"
#include "coterie/server/state/snapshot/snapshot.h"
#include "coterie/server/state/state.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

class ValueStore;  // tiering/value_store.h

// What a snapshot file's header holds for the replica.
struct SnapshotHeader {
  raft::Membership membership;  // as of the snapshot's index
  int64_t stamp_ms = 0;         // of the entry at that index
};

// A snapshot that was read to its end, and is what its header says.
struct LoadedSnapshot {
  raft::SnapshotPoint point;
  state::State state;
};

// Builds the state that a snapshot holds while its bytes come from a disk or a peer.
class StateTaker final : public store::SnapshotTaker {
 public:
  // `codec` outlives it. Without one, a compressed snapshot is Fault::invalid. Without `values`, stored
  // values are only named, and cannot be read.
  explicit StateTaker(const world::BlockCodec* codec = nullptr,
                      state::SnapshotLoader::Keep keep = state::SnapshotLoader::Keep::all,
                      ValueStore* values = nullptr);

  void begin(const store::SnapshotFile& about) override;
  Result<void> take(std::string_view piece) override;
  Result<void> finish() override;

  // take() in steps, for a compressed piece may hold a thousand times its size: offer() it, then
  // call expand() while behind(). Each call loads about `bytes_max` of the state.
  Result<void> offer(std::string_view piece);
  Result<void> expand(size_t bytes_max);
  bool behind() const { return expander_.has_block(); }
  uint64_t plain_bytes() const { return expander_.plain_bytes(); }
  Index awaited_base() const { return expander_.has_rest() ? Index() : loader_->awaited_base(); }
  void describe(store::SnapshotFile& file) const;  // after finish(): sets what the log leaves out

  uint32_t checkpoint() const { return checkpoint_; }  // as ValueStore numbers them

  // Once, after finish() has succeeded; none: it has not.
  std::optional<LoadedSnapshot> loaded() { return std::exchange(loaded_, std::nullopt); }

 private:
  const world::BlockCodec* codec_;
  state::SnapshotLoader::Keep keep_;
  std::shared_ptr<state::StoredValues> values_;
  uint32_t checkpoint_;
  SnapshotExpander expander_{codec_};
  store::SnapshotFile about_;
  std::optional<state::SnapshotLoader> loader_;
  std::optional<LoadedSnapshot> loaded_;
  uint64_t key_bytes_ = 0;
  Index oldest_part_;
};

class Snapshots {
 public:
  struct Callbacks {
    // A snapshot of this replica's own is durable, or was not written.
    std::function<void(const raft::SnapshotPoint&, const Result<void>&)> made;
    // A received one is durable and of use: `state` is what it holds. No state: it was bad, and is
    // gone.
    std::function<void(const raft::SnapshotPoint&, std::optional<state::State>)> received;
    std::function<void(raft::SnapshotData)> data;
    std::function<void(world::LogLevel, std::string)> note;
    // The master keys for new files, as Log::keys(). Empty: there are none.
    std::function<const store::Keyring*()> keys = {};
  };

  // `bytes_max`: no larger ones are made or taken in. `codec` and `values`: as for StateTaker.
  Snapshots(world::Disk& disk, std::optional<store::SnapshotFile> newest, uint64_t bytes_max,
            Callbacks callbacks, const world::BlockCodec* codec = nullptr,
            ValueStore* values = nullptr, IncrementPolicy increments = {});
  ~Snapshots();

  // Begins a snapshot of `frozen` at its applied index. It is compressed if that is asked for, there is a codec, and all members can read it.
  // It may become an increment if `changes` are those since the newest. REQUIRES: !making()
  void make(const state::State& frozen, const raft::Membership& membership, bool compress = false,
            state::ChangedKeys changes = {});
  bool making() const { return making_ != nullptr; }
  Index making_at() const;                             // 0: none is being made
  uint64_t made_bytes() const { return made_bytes_; }  // of all snapshots, finished or not
  uint64_t written_bytes() const;  // of the one that is being made, after compression
  bool receiving() const { return receiving_ != nullptr; }
  // Does a piece of the work, about `bytes_max`. True: there is more to do now.
  bool work(size_t bytes_max);
  bool holds_frozen_state() const;  // the one that is being made has not read all of it yet
  // Lets go of the frozen state at once; `made` follows with the error. REQUIRES: holds_frozen_state()
  void give_up_making(Error reason);

  void read(const raft::SnapshotRead& wanted);
  // What is received faster than the disk takes it would wait in memory: so the next chunk is not
  // given to Raft, which answers it at once, before this says so.
  bool ready_for_chunk() const;
  // A compressed chunk can take so long to load that the leader would see no progress. So it is given
  // to Raft in parts, each of which Raft answers. Cuts the next part off `chunk`; none: give it all.
  std::optional<raft::SnapshotChunk> cut_part(raft::SnapshotChunk& chunk) const;
  // Not none: the increments that have arrived reach back to this replica's own snapshot.
  std::optional<raft::SnapshotSuffices> suffices() const;
  // `loading` counts for the first chunk.
  enum class Loading : uint8_t { on_the_way, from_file };
  void write(raft::SnapshotWrite&& chunk, Loading loading = Loading::on_the_way);
  // Loads a part of the compressed chunks that wait. Once in each turn. REQUIRES: receiving()
  void expand();
  bool expanding() const;  // some still wait
  // One for Loading::from_file is durable and has passed its checks, and load() has something to do.
  bool can_load() const;
  // Loads a part of it; `received` follows the last one. An error is final. REQUIRES: can_load()
  Result<void> load();
  // Forgets a partly received snapshot at or below this index.
  void abandon_up_to(Index index);

  const std::optional<store::SnapshotFile>& newest() const { return newest_; }
  // Adds its files. To replace a damaged one, make() may be called at the same index again.
  void list_checks(store::FileChecks& checks);
  // It has failed its check, or could not be read for a follower.
  bool is_newest_damaged() const { return newest_ && newest_->has_file(unreadable_); }
  // The master keys of the newest snapshot and of those that are being written, by index.
  std::map<Index, store::KeyId> keys_in_use() const;

 private:
  struct Making;
  struct Receiving;

  void consider_increment(state::ChangedKeys changes, const state::Keyspace& keys);
  bool has_base_for_received() const;
  void compress(Payload piece);
  void finish_making();
  void made(Result<store::SnapshotFile> file, const raft::SnapshotPoint& point);
  const store::Keyring* keys() const { return callbacks_.keys ? callbacks_.keys() : nullptr; }
  void finish_receiving();
  void received(Result<store::SnapshotFile> file);
  void put_in_force(LoadedSnapshot&& loaded);

  world::Disk& disk_;
  std::optional<store::SnapshotFile> newest_;
  std::unique_ptr<state::SavedBlocks> blocks_;  // of `newest_`, if this process has made it
  Index unreadable_;
  uint64_t rewrites_ = 0;  // of the newest, at its own index
  uint64_t bytes_max_;
  const world::BlockCodec* codec_;
  ValueStore* values_;
  IncrementPolicy increments_;
  uint64_t made_bytes_ = 0;
  Callbacks callbacks_;
  std::unique_ptr<Making> making_;
  std::unique_ptr<Receiving> receiving_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

// What Raft must know of a snapshot file; Fault::corrupt when its header does not say.
Result<raft::SnapshotPoint> snapshot_point(const store::SnapshotFile& file);

}  // namespace coterie::node
