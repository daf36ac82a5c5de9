// A write across groups is acknowledged while some groups have only locked its keys. A read that names its
// keys waits for those locks. One that does not, such as SCAN or DBSIZE, first waits here, until the
// transactions that held locks when it arrived have ended. Later ones do not delay it, and nothing is logged.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <span>

#include "coterie/server/shard/groups/groups.h"

namespace coterie::shard {

class EarlierWrites {
 public:
  explicit EarlierWrites(Groups& groups) : groups_(groups) {}  // `groups` outlives it

  // `done` gets OK, or the error for a request that was not executed. REQUIRES: `asked` is not empty
  void await(std::span<const GroupId> asked, Instant deadline, Done done);
  void turn(Instant now);
  Instant next_deadline() const {
    return paused_.empty() ? Instant::never() : paused_.begin()->first;
  }

 private:
  struct Wait {
    size_t missing = 0;
    Instant deadline;
    Duration busy_before;
    Done done;  // empty once it has been called
  };
  struct Question {
    std::shared_ptr<Wait> wait;
    GroupId group;
    std::optional<uint64_t> clock = {};  // the group's at its first answer; each lock advances it
    unsigned tries = 0;
  };

  void ask(Question question);
  void on_answer(Question question, const Response& reply);

  Groups& groups_;
  std::multimap<Instant, Question> paused_;
};

}  // namespace coterie::shard
