// Reads one object of a recipe from its keys, at a cost that does not grow with its jobs or waiters. The
// libraries in client/functions/lua describe the keys. Keys that only look like theirs are passed over.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/server/monitor/resident_keys.h"
#include "coterie/server/monitor/work.h"

namespace coterie::monitor {

// For so long, a job may wait without a worker, and the only instances of a service may start or stop.
inline constexpr int64_t work_patience_ms = 60'000;

// A key that may stand for an object. Its views are into the key.
struct RecipeKey {
  WorkKind kind = WorkKind::queue;
  std::string_view base;    // as WorkItem::key()
  std::string_view ending;  // the rest
};
// None: it is another key of an object, or of none. Each object has one key for which read_object() finds it.
std::optional<RecipeKey> recipe_key(std::string_view key);

// Whether the functions of the kind are loaded, which they are wherever it is in use.
bool is_in_use(WorkKind kind, const state::State& replica);

// Without its database and group. None: the keys hold no such object. The result means nothing if `keys`
// is cold afterwards. REQUIRES: `keys` begin with key.base
std::optional<WorkItem> read_object(const RecipeKey& key, ResidentKeys& keys, int64_t now_ms);
// Likewise, whichever of its keys a queue has.
std::optional<WorkItem> read_queue(std::string_view name, ResidentKeys& keys, int64_t now_ms);
// Sets `unattended_queues` by the item's times.
void judge_attendance(WorkItem& queue, int64_t now_ms);

// For a key on which a client blocks. Watchers remove a service's dead instances, and its keys with the last
// one. The service is then known only by those who wait for it. None: it is no such key.
std::optional<WorkItem> awaited_service(const state::State& replica, uint8_t db,
                                        std::string_view key);

}  // namespace coterie::monitor
