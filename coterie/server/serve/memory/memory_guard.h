// Keeps a node's process within its memory: fits the ceiling of the data and the limits of all
// buffers to what the process may use, reserves what applying needs, and tells the log when memory
// runs short or when the process before died within an entry (docs/operate/memory.md).
#pragma once

#include <cstdint>
#include <string>

#include "coterie/base/result.h"
#include "coterie/server/connection/context/settings.h"
#include "coterie/server/log/log.h"
#include "coterie/server/node/control/control_group.h"
#include "coterie/server/node/messages/memory_plan.h"
#include "coterie/server/serve/memory/crash_record.h"
#include "coterie/server/serve/memory/memory_warnings.h"
#include "coterie/server/serve/memory/process_allocator.h"
#include "coterie/server/serve/memory/system_memory.h"
#include "coterie/server/world/world.h"

namespace coterie::shard {
class NodeGroups;
}  // namespace coterie::shard

namespace coterie::server {

class ClientListener;

class MemoryGuard {
 public:
  // `limit_bytes`: what the operator has given; 0: what the system allows.
  explicit MemoryGuard(uint64_t limit_bytes);
  ~MemoryGuard();

  // On the thread that applies, before the node starts. The error says what to do.
  Result<void> reserve() const;
  void fit(node::ReplicaOptions& options);  // this outlives the replica
  void fit(store::LogOptions& options) const;
  void fit(Settings& settings) const;
  node::Allocator& allocator() { return allocator_; }
  // When the node has accepted its data directory, before its first turn. At every start.
  void start(world::World& world, const std::string& data_directory, bool is_encrypted);
  // Between turns.
  void watch(world::World& world, const shard::NodeGroups& groups, Instant now) {
    reply_pace_.begin_turn();
    if (now >= next_look_) look(world, groups, now);
  }
  // Likewise. Returns how many clients it has closed.
  size_t watch_sockets(world::World& world, ClientListener& clients, node::MemoryPressure pressure,
                       Instant now);

 private:
  void look(world::World& world, const shard::NodeGroups& groups, Instant now);
  void on_applying(uint64_t index, uint64_t unbounded_bytes);
  bool is_short_after(uint64_t bytes);
  bool should_borrow_for(uint64_t unbounded_bytes);
  void borrow_memory(uint64_t index);
  void end_borrowing();
  void follow_limit(world::World& world);
  void log_limit(world::World& world) const;

  ProcessAllocator allocator_;
  node::MemoryPlan plan_;
  CrashRecord crash_record_;
  node::ReplyPace reply_pace_;
  uint64_t deadly_entry_ = 0;  // as Applying::index, until it is applied; 0: there is none
  bool is_borrowing_ = false, is_in_risky_entry_ = false;
  std::string heap_directory_;  // empty: the data must not reach the disk in the clear
  std::string last_words_;
  MemoryWarnings warnings_;
  Instant next_look_{0}, next_look_at_limit_{0}, next_look_at_sockets_{0};
  std::string told_failed_calls_;
  int looks_while_ready_ = 0;
};

}  // namespace coterie::server
