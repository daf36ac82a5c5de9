// The options, messages and effects of primary-backup replication. The idea is in node.h.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/raft_member/group_member.h"

namespace coterie::primary_backup {

// When the primary confirms a write.
enum class Mode : uint8_t {
  asynchronous,      // at once
  semi_synchronous,  // when one backup has it; or at once, while none answers within `fall_back_after`
  synchronous,       // when all backups of the view have it
};

// Alike at all nodes.
struct Options {
  std::vector<NodeId> replicas = {};  // in the first view the primary, then its backups
  std::vector<NodeId> service = {};   // the nodes of the view service, in rising order
  Mode mode = Mode::synchronous;
  Duration timeout = seconds(1);  // a replica that is silent for so long is taken for dead
  Duration fall_back_after = milliseconds(500);
  std::set<NodeId> never_promoted = {};
  // What a backup does with entries that contradict the primary's. False: it keeps them for an
  // operator, and stops replicating.
  bool discards_diverged = true;
  size_t unconfirmed_max = 10'000;
  size_t append_max = 1'000;  // entries in one message
  uint64_t seed = 1;

  Duration heartbeat_interval() const { return timeout / 10; }
};

struct View {
  uint64_t epoch = 0;
  NodeId primary = {};
  std::vector<NodeId> backups = {};  // only these may succeed it
  bool operator==(const View&) const = default;
};
inline View first_view(const Options& options) {
  return {1, options.replicas.front(), {options.replicas.begin() + 1, options.replicas.end()}};
}

struct LogEntry {
  uint64_t epoch = 0;  // in which a primary took it
  uint64_t value = 0;
};

// From a replica to all nodes of the view service. One that knows a later View answers with it.
struct Ping {
  uint64_t epoch = 0;
  bool serves = false;
  std::set<NodeId> backups = {};  // of a primary: those of its view, and those that have caught up
};

// From the primary to every other replica. One that knows a later View answers with it.
struct Append {
  View view;
  size_t previous = 0;  // so many entries come before these
  uint64_t previous_epoch = 0;
  std::vector<LogEntry> entries = {};
};

struct AppendReply {
  uint64_t epoch = 0;
  bool accepted = false;
  size_t length = 0;  // accepted: so many entries are the primary's; else: where to try next
};

using Message = std::variant<Ping, View, Append, AppendReply, raft::Message>;

// The value stands for any command. Unless it is confirmed or refused, its outcome is unknown.
struct Write {
  uint64_t value = 0;
};

using Input = std::variant<Tick, Received<Message>, Write>;

// Of one step.
struct Effects {
  // Durable before anything else takes effect: Disk::store().
  std::optional<View> view;
  std::vector<LogEntry> discarded;  // from the end of the log
  std::vector<LogEntry> appended;
  std::vector<raft::Write> service_writes;

  std::vector<Outgoing<Message>> messages;
  std::vector<uint64_t> confirmed;
  std::vector<uint64_t> refused;  // not taken: it is not the primary, or too many are unconfirmed

  void clear() {
    view.reset(), discarded.clear(), appended.clear(), service_writes.clear();
    messages.clear(), confirmed.clear(), refused.clear();
  }
};

// What outlives a crash.
struct Disk {
  View view;
  std::vector<LogEntry> log;
  raft::MemberDisk service;

  void store(const Effects& effects) {
    if (effects.view) view = *effects.view;
    log.resize(log.size() - effects.discarded.size());
    log.insert(log.end(), effects.appended.begin(), effects.appended.end());
    service.store(effects.service_writes);
  }
};

}  // namespace coterie::primary_backup
