// The audit log of one node. Its caller only queues records, and a thread of its own writes them, so
// a slow or full disk never holds up the event loop. Records wait in memory and in a spare file while they
// cannot be written. The caller asks has_room() before it does what needs a record, and frequent ones are only
// counted meanwhile. What exceeds a limit all the same is lost, which a later record says.
//
// All calls come from one thread.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <thread>

#include "coterie/base/result.h"
#include "coterie/server/audit/record.h"
#include "coterie/server/audit/summaries.h"

namespace coterie::audit {

struct QueueLimits {
  size_t frequent_bytes_max = 1u << 20;  // frequent records are counted while more than this waits
  size_t bytes_max = 8u << 20;           // ordinary records are lost beyond this
  size_t reserved_bytes = 4u << 20;      // further room, for write_reserved() alone
};

class AuditLog {
 public:
  // Errors as ChainedFile::open.
  static Result<std::unique_ptr<AuditLog>> open(const std::string& path, NodeId node,
                                                QueueLimits limits = {});
  ~AuditLog();  // closes it
  // Waits two seconds at most for what is queued. Fault::io: records are missing from the file, and
  // no record there says so. REQUIRES: this is the last call
  Result<void> close();

  // From now on, records that cannot be written are also kept in this file, which outlasts a crash. Those
  // that it holds already are queued.
  void use_spare_file(const std::string& path);

  // Whether to begin something that will need write(), or write_reserved(). Half of their room is left
  // for what is under way. The reserve also takes records while only the spare file can be written.
  bool has_room(bool in_reserve) const;
  void write(const Record& record, WallTime now);
  // For changes of users, settings and members, which a flood of other records must not push out.
  void write_reserved(const Record& record, WallTime now);
  // For what anybody can cause at will: see summaries.h.
  void write_frequent(const Record& record, WallTime now);
  // Writes the summaries, and begins a new period. Due every Summaries::period. Without room it
  // goes on counting, unless this `is_last`.
  void summarize(WallTime now, bool is_last = false);
  // Due about once a second: writes how many records were lost, when there is room again.
  void report_losses(WallTime now);
  // Looks at once whether the file was moved. Otherwise that is done before each write.
  void reopen();

  uint64_t written() const;
  uint64_t lost() const { return lost_; }
  std::string problem() const;  // why the last attempt to write has failed; empty: it has not

 private:
  struct Shared;

  AuditLog() = default;
  bool enqueue(std::string line, size_t bytes_max);
  void add(const Record& record, WallTime now, size_t bytes_max);

  NodeId node_;
  QueueLimits limits_;
  Summaries summaries_;
  uint64_t queued_ = 0;  // ever
  uint64_t lost_ = 0;
  uint64_t lost_reported_ = 0;
  std::shared_ptr<Shared> shared_;  // the writer keeps it if the disk never lets it go
  std::thread writer_;
};

}  // namespace coterie::audit
