// An Observer is told of the commands that a state executes, as a profiler is: for statistics, the
// slow log and MONITOR. It is the one that reads the clock. Nothing flows back, so a state does the
// same with any observer and with none.
//
// Every node applies every write. An observer usually wants only the requests of its own node's
// clients; the others then cost a branch.
#pragma once

#include <algorithm>
#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/base/time.h"
#include "coterie/server/state/execution/command.h"

namespace coterie::state {

struct DeniedRequest;  // server/state/acl/denial.h
class SyncMarks;       // server/state/changes/sync_marks.h

// Whose request is executed.
struct RequestOrigin {
  NodeId node;          // 0: a read that does not go through the log
  uint64_t number = 0;  // in the node's session; of such a read its ticket
  bool own = false;     // of a client of this node
  uint32_t user = 0;    // of a request in the log: the id of its user
};

// One execution of a command. `args` are without its name.
struct ObservedCall {
  const CommandDefinition& command;
  uint8_t db = 0;
  std::span<const std::string_view> args;
  // Of the request and its reply on the wire, if another node has executed it and has measured them.
  uint64_t traffic_bytes = 0;
  // The observer's own.
  ObservedCall* outer = nullptr;
  Instant since = {};
  Duration spent = {};
};

// The size of the request as a client sends it, and of this reply.
uint64_t traffic_bytes_of(const ObservedCall& call, std::string_view reply);

class Observer {
 public:
  // Calls nest: within EXEC, ONCE, FENCE and scripts. `reply` is empty when the command waits.
  virtual void begin(ObservedCall& call) = 0;
  virtual void end(ObservedCall& call, std::string_view reply) = 0;
  // Between the slices of a long read (long_read.h).
  virtual void suspend(ObservedCall& call) = 0;
  virtual void resume(ObservedCall& call) = 0;
  // A command is answered with `error` instead of being executed.
  virtual void refused(const CommandDefinition& command, std::string_view error) = 0;
  // The same because its user may not run it, instead of refused().
  virtual void denied(const DeniedRequest& /*denial*/) {}
  // A script has called redis.log. `text` is any bytes.
  virtual void logged(std::string_view text) = 0;
  // A command of this node that has waited is answered with an error.
  virtual void failed_late(const CommandDefinition& command) = 0;
  // The script that is running is undone, and runs again in a later entry. Its reply means nothing.
  virtual void set_aside() {}
  // The commands between these two are undone, and may be applied later without a call (prepare_speculation.h).
  virtual void begin_speculation() {}
  virtual void end_speculation() {}

  // For one that is told of commands that another node has executed: it looks at the arguments only of
  // those that have taken so long.
  virtual Duration wants_words_from() const { return {}; }

  // What follows belongs to this request.
  void set_origin(const RequestOrigin& origin) {
    origin_ = origin;
    interested_ = origin.own || all_nodes;
    back_to_back = back_to_back && interested_;
  }
  // What follows belongs to no request.
  void clear_origin() { interested_ = back_to_back = origin_.own = false; }
  const RequestOrigin& origin() const { return origin_; }
  bool interested() const { return interested_; }

  SessionId own_session;            // set by the node
  SyncMarks* sync_marks = nullptr;  // where marks are noted; nullptr: nowhere

 protected:
  ~Observer() = default;

  bool all_nodes = false;  // the requests of other nodes are wanted too
  // Set at the end of a call, and taken back when other work comes between it and the next. While
  // it holds, one reading of the clock serves as the end of one call and the beginning of the next.
  bool back_to_back = false;

 private:
  RequestOrigin origin_;
  bool interested_ = false;
};

// Tells an observer of the command that is executed during its lifetime. `observer` may be null.
class Observation {
 public:
  Observation(Observer* observer, const CommandDefinition& command, uint8_t db,
              std::span<const std::string_view> args, const ReplyBuilder& reply)
      : call_{command, db, args}, reply_(reply) {
    if (observer == nullptr || !observer->interested()) return;
    if (command.kind == CommandClass::internal && command.number != number::exec) return;
    observer_ = observer;
    reply_begin_ = reply.view().size();
    observer_->begin(call_);
  }
  ~Observation() {
    if (observer_ == nullptr) return;
    const std::string_view all = reply_.view();
    observer_->end(call_, all.substr(std::min(reply_begin_, all.size())));
  }
  Observation(const Observation&) = delete;
  Observation& operator=(const Observation&) = delete;

 private:
  Observer* observer_ = nullptr;
  ObservedCall call_;
  const ReplyBuilder& reply_;
  size_t reply_begin_ = 0;
};

}  // namespace coterie::state
