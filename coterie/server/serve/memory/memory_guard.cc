// See memory_guard.h.
#include "coterie/server/serve/memory/memory_guard.h"

#include <algorithm>
#include <new>
#include <utility>

#include <fmt/format.h>
#include <pthread.h>
#include <sysexits.h>

#include "coterie/base/out_of_memory.h"
#include "coterie/server/script/interpreter.h"
#include "coterie/server/serve/clients/client_listener.h"
#include "coterie/server/serve/memory/heap_file.h"
#include "coterie/server/serve/memory/process_memory.h"
#include "coterie/server/shard/groups/node_groups.h"
#include "coterie/server/state/data/group_budget.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::server {

namespace {

constexpr Duration look_interval = milliseconds(20);
constexpr Duration limit_look_interval = seconds(1), socket_look_interval = milliseconds(50);
// A node that has been ready for so many looks has applied all that it found at its start.
constexpr int looks_of_a_start = 250;
constexpr uint64_t limits_in_heap_file = 16;
constexpr uint64_t limit_bytes_least = 28u << 20;  // its buffers cannot shrink any further

template <class Number>
void lower(Number& limit, uint64_t bytes) {
  limit = static_cast<Number>(std::min<uint64_t>(limit, bytes));
}

// A ulimit counts all of a stack, usually 8 MiB, and on a slow disk each group gets a thread. Commands
// and scripts run only on the first thread, whose stack stays as it is.
void give_new_threads_small_stacks() {
#ifdef __SANITIZE_THREAD__
  constexpr size_t stack_bytes = 4u << 20;  // the sanitizer keeps its state for the thread there
#else
  constexpr size_t stack_bytes = 512u << 10;  // thread-local variables take about 150 KiB of it
#endif
  pthread_attr_t attributes;
  if (::pthread_getattr_default_np(&attributes) != 0) return;
  ::pthread_attr_setstacksize(&attributes, stack_bytes);
  ::pthread_setattr_default_np(&attributes);
  ::pthread_attr_destroy(&attributes);
}

}  // namespace

MemoryGuard::MemoryGuard(uint64_t limit_bytes)
    : allocator_(limit_bytes), plan_(node::plan_memory(allocator_.limit_bytes())) {}

MemoryGuard::~MemoryGuard() { explain_out_of_memory(nullptr); }

Result<void> MemoryGuard::reserve() const {
  if (const MemoryLimit& limit = allocator_.limit();
      limit.counts != &ProcessSize::resident && limit.bytes < limit_bytes_least) {
    return fail(
        Fault::refused,
        "out of memory: this process's limits leave no room for data. Raise them (ulimit -v "
        "and -d; LimitAS= and LimitDATA= under systemd)");
  }
  std::set_new_handler(out_of_memory);
  give_new_threads_small_stacks();
  return script::reserve_memory(
      std::max(plan_.request, state::working_bytes(plan_.ceiling, feature_level_known)));
}

void MemoryGuard::fit(node::ReplicaOptions& options) {
  options.memory_ceiling = plan_.announced.cautious;
  options.ceiling_percent = plan_.announced.percent;
  options.applying = crash_record_.applying();
  options.on_applying = [this](uint64_t index, uint64_t bytes) { on_applying(index, bytes); };
  options.reply_pace = &reply_pace_;
  lower(options.memory_log_bytes, plan_.log);
  lower(options.tiering.file_bytes, plan_.ceiling / 8);  // a start may read one as a whole
  lower(options.tiering.burst_bytes, plan_.ceiling / 32);
}

// A start reads a whole segment, beside the data.
void MemoryGuard::fit(store::LogOptions& options) const {
  constexpr uint64_t small_ceiling_bytes = 48u << 20, small_segment_bytes = 2u << 20;
  if (plan_.ceiling < small_ceiling_bytes) lower(options.segment_bytes, small_segment_bytes);
}

void MemoryGuard::fit(Settings& settings) const {
  settings.memory_limit_bytes = allocator_.limit_bytes();
  ConnectionLimits& limits = settings.limits;
  lower(limits.pending_bytes_max, plan_.input);
  lower(limits.unanswered_bytes_max, plan_.input);
  lower(limits.input.total_bytes_max, plan_.input);
  lower(limits.output.total_bytes_max, plan_.clients);
  lower(limits.output.window_bytes, plan_.clients / 8);
  lower(limits.request.request_bytes_max, plan_.request);
  lower(limits.transaction_bytes_max, plan_.request);
  lower(limits.transaction_memory_max, plan_.clients);
}

void MemoryGuard::log_limit(world::World& world) const {
  const MemoryLimit& limit = allocator_.limit();
  world.log(world::LogLevel::info,
            fmt::format("may use {} MiB of memory (set by {}), and can hold {} MiB of data",
                        limit.bytes >> 20, limit.source, plan_.ceiling >> 20));
}

// The governor takes the new limit from the allocator.
void MemoryGuard::follow_limit(world::World& world) {
  const uint64_t before = allocator_.limit_bytes();
  allocator_.read_limits();
  plan_ = node::plan_memory(allocator_.limit_bytes());
  if (allocator_.limit_bytes() != before) log_limit(world);
  const std::string failed = ProcessMemory::failed_calls();
  if (std::exchange(told_failed_calls_, failed) == failed) return;
  world.log(
      world::LogLevel::warning,
      fmt::format("this jemalloc does not support {}, so the node may outgrow its memory. Run "
                  "it with jemalloc 5.3, built with the default options",
                  failed));
}

size_t MemoryGuard::watch_sockets(world::World& world, ClientListener& clients,
                                  node::MemoryPressure pressure, Instant now) {
  if (now < next_look_at_sockets_) return 0;
  next_look_at_sockets_ = now + socket_look_interval;
  const std::optional<uint64_t> charged = allocator_.socket_bytes();
  const uint64_t budget = plan_.clients / 4;
  clients.set_socket_budget(charged ? budget : 0);
  if (pressure == node::MemoryPressure::none || charged.value_or(0) <= budget) return 0;
  const size_t closed = clients.tighten_sockets(pressure == node::MemoryPressure::critical);
  if (closed > 0) {
    world.log(
        world::LogLevel::warning,
        fmt::format("memory is short, and the buffers of sockets take {} MiB: the clients with "
                    "the largest were closed ({}). If this recurs, give the node more memory",
                    *charged >> 20, closed));
  }
  return closed;
}

void MemoryGuard::start(world::World& world, const std::string& data_directory, bool is_encrypted) {
  log_limit(world);
  looks_while_ready_ = 0;
  const auto death = crash_record_.open(data_directory);
  if (death)
    world.log(death->times < 2 ? world::LogLevel::info : world::LogLevel::error, describe(*death));
  heap_directory_ = is_encrypted ? "" : data_directory;
  deadly_entry_ = crash_record_.last_death_index();
  end_borrowing();
  if (!death || death->times < 2) return;
  borrow_memory(std::exchange(deadly_entry_, 0));
  world.log(world::LogLevel::warning,
            "this start tries to borrow memory. If it gets past the entry, delete what does not "
            "fit, send SAVE, and restart the node");
}

// A single death may have had any cause, such as a signal, and a large entry is usually harmless. So the node
// borrows only for that entry. If it is short of memory then, it goes on until its start is over. Otherwise two
// entries could take turns at killing it.
void MemoryGuard::on_applying(uint64_t index, uint64_t unbounded_bytes) {
  if (index == 0) {
    if (std::exchange(is_in_risky_entry_, false) &&
        (looks_while_ready_ == looks_of_a_start || !is_short_after(0)))
      end_borrowing();
  } else if (!is_borrowing_ && (index == deadly_entry_ || should_borrow_for(unbounded_bytes))) {
    is_in_risky_entry_ = true;
    borrow_memory(index);
  }
}

bool MemoryGuard::is_short_after(uint64_t bytes) {
  return allocator_.measure().taken + heap_file_bytes() + bytes >= allocator_.limit_bytes() / 4 * 3;
}

// A file in memory helps only if the cgroup and the machine have more room than the process.
bool MemoryGuard::should_borrow_for(uint64_t unbounded_bytes) {
  return unbounded_bytes > plan_.request && is_short_after(unbounded_bytes) &&
         (!heap_directory_.empty() || shared_memory_bytes() / 2 > allocator_.limit_bytes());
}

// A file in memory counts against the cgroup and the machine. It ends before the kernel would kill the
// process without a word.
void MemoryGuard::borrow_memory(uint64_t index) {
  constexpr uint64_t margin_bytes = 16u << 20;
  const MemoryLimit limit = system_memory_limit();
  last_words_ = fmt::format(
      "coterie serve: out of memory: {} needs more than the {} MiB that this node may use (set by "
      "{}). Nothing is lost. Start the node with a higher limit, delete what does not fit, and "
      "send SAVE. Then the limit can be lowered again (docs/operate/recovery.md)\n",
      name_of_entry(index), limit.bytes >> 20, limit.source);
  uint64_t bytes = limits_in_heap_file * allocator_.limit_bytes();
  if (heap_directory_.empty())
    lower(bytes, state::bytes_above(shared_memory_bytes(), process_size().resident + margin_bytes));
  begin_heap_file(heap_directory_, bytes);
  explain_out_of_memory(last_words_.c_str(), EX_CONFIG);
  is_borrowing_ = true;
}

void MemoryGuard::end_borrowing() {
  end_heap_file();
  explain_out_of_memory(nullptr);
  is_borrowing_ = false;
}

void MemoryGuard::look(world::World& world, const shard::NodeGroups& groups, Instant now) {
  const node::ControlGroup& node = groups.control();
  if (!node.is_enrolled()) return;
  next_look_ = now + look_interval;
  if (now >= next_look_at_limit_) {
    next_look_at_limit_ = now + limit_look_interval;
    follow_limit(world);
  } else if (groups.all_quiescent() && looks_while_ready_ == looks_of_a_start) {
    return;
  }
  // In a sharded cluster the fullest replica speaks for the node.
  const node::Group* fullest = &node;
  for (const auto& [id, group] : groups.replicas().all()) {
    if (groups.summary(id).has_keys && group->memory().level >= fullest->memory().level)
      fullest = group;
  }
  if (const std::string line = warnings_.observe(*fullest->snapshot()); !line.empty())
    world.log(world::LogLevel::warning, line);
  if (looks_while_ready_ < looks_of_a_start && node.not_ready_reason().empty() &&
      ++looks_while_ready_ == looks_of_a_start) {
    crash_record_.record_only_fatal_signals();
    deadly_entry_ = 0;
    end_borrowing();
  }
}

}  // namespace coterie::server
