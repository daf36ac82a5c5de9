// Connects a replica's stored values (state/values/stored_values.h) with its value files. It knows where each
// value is, which ones are damaged, and when a checkpoint may count: only once all that it names is durable.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "coterie/server/node/messages/tiering_status.h"
#include "coterie/server/node/tiering/value_files.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::node {

class ValueStore final : public state::ValueStorage {
 public:
  using Done = world::Disk::Done;

  // Both outlive it. `reserve_bytes`: what the log keeps free on the disk.
  ValueStore(const TieringIo& io, const TieringOptions& options, uint64_t reserve_bytes);
  ~ValueStore() override;
  ValueStore(const ValueStore&) = delete;
  ValueStore& operator=(const ValueStore&) = delete;

  // At the start: before and after the newest checkpoint is read. `is_whole`: none was passed over.
  Result<void> open(std::span<const world::FileInfo> directory);
  void find_values(bool is_whole);
  // Until then, files that seem unused may belong to a checkpoint that could not be read.
  bool knows_checkpoint() const { return knows_checkpoint_; }

  uint32_t begin_checkpoint() { return ++last_checkpoint_; }
  void doubt_values() { values_->doubt_all(last_checkpoint_ + 1); }
  // Both may call `done` at once. The second is for a checkpoint from a peer, whose values must be fetched.
  void when_durable(const Done& done);
  void when_complete(uint32_t checkpoint, const Done& done);
  void give_up_waiting(const std::string& reason);
  void put_in_force(uint32_t checkpoint);
  // `more_follows`: it is worth waiting with a sync.
  void end_turn(bool more_follows);

  // The values that only peers can supply.
  const std::set<state::ValueName>& damaged() const { return damaged_; }
  const std::deque<state::ValueName>& awaited() const { return awaited_; }
  bool is_missing(const state::ValueName& name) const;
  bool supply(
      std::string_view content);  // any bytes will do. True: a value was missing, and is stored
  void drop_supplied();           // from awaited()
  // The last process ended for lack of one of damaged(), and this one might too.
  bool has_fatal_damage() const { return fatal_ && damaged_.contains(*fatal_); }
  void read_damaged_again();  // a few of them, since a disk may fail only for a while

  // None: it is damaged, or gone. `done` may be called at once.
  void read_content(const state::ValueName& name,
                    const std::function<void(std::optional<Payload>)>& done);
  // Takes what was read at the value's place, and notes whether it is damaged.
  std::optional<Payload> check(state::StoredValue& value, const Result<Payload>& record);
  bool move(state::StoredValue& value,
            std::string_view content);  // to the newest file. False: no room

  uint64_t room_bytes() const;  // for write(). It asks the disk
  bool write(state::StoredValue& value, std::string_view content) override;
  bool try_load(state::StoredValue& value) override;
  void load(state::StoredValue& value) override;
  void fetch(state::StoredValue& value) override;
  void forget(const state::StoredValue& value) override;

  const std::shared_ptr<state::StoredValues>& values() const { return values_; }
  ValueFiles& files() { return files_; }
  const ValueFiles& files() const { return files_; }
  TieringStatus counters;

 private:
  void locate();
  bool append(state::StoredValue& value, std::string_view content, uint64_t free_bytes_least);
  void set_place(state::StoredValue& value, const state::FilePlace& place);
  void leave(const state::FilePlace& place);
  void note_whole(state::StoredValue& value, std::string_view content);
  void note_damage(state::StoredValue& value, const std::string& reason);
  std::string describe(const state::FilePlace& place) const;

  const TieringIo& io_;
  const TieringOptions& options_;
  const uint64_t reserve_bytes_;
  ValueFiles files_{io_, options_.file_bytes};
  std::shared_ptr<state::StoredValues> values_ = std::make_shared<state::StoredValues>(this);
  uint32_t last_checkpoint_ = 0;
  bool knows_checkpoint_ = false;
  std::deque<std::pair<uint64_t, Done>> until_durable_;  // by ValueFiles::appended()
  std::deque<state::ValueName> awaited_;
  Done until_complete_;
  std::set<state::ValueName> damaged_;
  state::ValueName last_read_again_;
  std::vector<std::string> marks_;  // that halted processes have left
  std::optional<state::ValueName> fatal_;
};

}  // namespace coterie::node
