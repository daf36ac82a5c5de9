// Removes from the files of one replica all data that were deleted before a request
// (docs/decisions/0118-erasure.md). A request is named by its time, ClusterSettings::erasure_ms.
//
// The replica first reaches a *clean state*, in which no part holds such data. Once its log is written that far, it replaces the log and
// its snapshots, and empties the value files that have unused records. An empty file records the request
// that it has finished, so that a restart does not repeat the work.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/node/replica/replica.h"

namespace coterie::node {

class Erasure {
 public:
  // Files that belong to this group, but not to its replica.
  struct OtherFiles {
    std::function<void()> outdate;
    std::function<bool()> has_outdated;
  };

  explicit Erasure(GroupIo& io) : io_(io) {}  // `io` outlives it

  void open(std::span<const world::FileInfo> directory);  // before the first turn
  void include(OtherFiles files) { other_files_ = std::move(files); }

  // One that is under way is finished first.
  void ask(int64_t request_ms) { asked_ms_ = request_ms; }
  // The request that it has finished last. 0: none, or the leader has sent it older files since.
  int64_t done_ms() const { return done_.request_ms; }
  bool has_work() const {
    return stage_ != Stage::idle || (asked_ms_ > 0 && asked_ms_ != done_ms());
  }
  std::string_view waits_for() const { return has_work() ? waits_for_ : ""; }  // in words

  void turn(Replica& replica, Instant now);  // after the replica's own
  Instant next_deadline() const { return has_work() ? look_at_ : Instant::never(); }

 private:
  enum class Stage : uint8_t {
    idle,
    catching_up,
    applying,
    settling,
    writing,
    renewing,
    emptying,
    marking
  };
  struct Mark {
    int64_t request_ms = 0;
    Index clean_at = {};  // the states from this index on are clean

    std::string file_name() const;
    bool holds_for(const Replica& replica) const;
  };
  // What was under way in the state when it had caught up, and may hold copies of deleted data.
  struct Unfinished {
    std::vector<state::TransactionId> transactions = {};
    std::vector<uint64_t> imports = {};
    std::vector<std::pair<SessionId, uint64_t>> replies = {};  // up to this number
  };

  // Returns what the next stage waits for. Empty: that stage has begun.
  std::string_view advance(Replica& replica, Instant now);
  void note_unfinished(const state::StateData& state);
  std::string_view unfinished(const state::StateData& state) const;
  void write_mark();

  GroupIo& io_;
  OtherFiles other_files_ = {[] {}, [] { return false; }};
  int64_t asked_ms_ = 0;
  Mark done_, running_;
  std::vector<std::string> mark_files_;
  Stage stage_ = Stage::idle;
  std::string_view waits_for_ = "its start";
  Instant began_at_, look_at_{0}, report_at_;
  Unfinished unfinished_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::node
