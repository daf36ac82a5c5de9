// Follows the views in the order of the log. It knows from ordinary commands what each must hold, and keeps its
// own account of their leases.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "coterie/tools/trial/changes/mirror.h"
#include "coterie/tools/trial/checks/oracle.h"

namespace coterie::trial {

class ViewJudge {
 public:
  struct Opened {
    MirroredKeys keys;
    // Expired keys or fields were waiting to be removed, so the feed had yet to tell of them.
    bool has_backlog = false;
    int64_t ttl_ms = 0, deadline_ms = 0;
  };

  explicit ViewJudge(Oracle& oracle);  // which outlives this

  void name_feed(const std::string& feed, const std::vector<std::string>& prefixes) {
    prefixes_[feed] = prefixes;
  }
  // nullptr: it was closed or has expired, by the newest committed entry.
  const Opened* find(const std::string& id) const;
  // Whether a reader at this position still has its last entry in the feed's stream.
  bool has_entry_at(const std::string& feed, const std::string& position) const;
  // Then leases end at another time in each group, and revisions rise only for each key.
  bool is_sharded() const;
  void fail(std::string reason) { oracle_.fail(std::move(reason)); }

  uint64_t comparisons = 0;  // of a mirror that has followed a feed

 private:
  void executed(const workload::model::Command& command, const resp::Value& reply, int64_t now_ms);
  void stepped(const state::Step& step, const state::State& group, int64_t now_ms);

  Oracle& oracle_;
  std::map<std::string, std::vector<std::string>> prefixes_;  // by feed
  std::map<std::string, Opened> views_;                       // by id
  std::set<std::string> unjudged_;                            // the ids of views without a feed
};

}  // namespace coterie::trial
