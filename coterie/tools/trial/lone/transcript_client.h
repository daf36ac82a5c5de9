// Turns the steps of a transcript (transcripts.h) into entries of a lone state. A, B and C are the sessions of three nodes.
// Internal commands are named in lower case. Requests that ` ; ` divides share an entry, and ` + ` divides its replies, of
// which those to another session begin with its letter. The word <n> stands for so many bytes. These steps are no commands:
//
//     LATER n                   the clock moves on by so many milliseconds, or back
//     REPEAT n ...              the rest is done so often, with the count in place of a # at the end of a word
//     ANEW [level]              an empty state takes over. @catalog and @names are what a standby gets of the old one
//     LEVEL n                   of the next entries
//     AS user                   the session logs in
//     LEADER ...                the next entry begins with this command of the leader
//     EVICT                     the leader decides what to evict, if that is due
//     USAGE                     the uses of keys are noted. No snapshot has them, so there are no further restarts
//     MULTI ...                 the requests are one transaction
//     EVENTUAL stream n ...     they come from the node's backlog, and are numbered from n on
//     BEGIN ..., FINISH         long reads begin, and go on in turns to their ends
//     KILL script | function    among those reads
//     SHOW topic ...            see state_report.h
#pragma once

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/server/state/data/activity.h"
#include "coterie/server/state/long_read.h"
#include "coterie/server/state/scripting/long_scripts.h"
#include "coterie/tools/trial/lone/lone_log.h"
#include "coterie/tools/trial/lone/outside_copy.h"
#include "coterie/tools/trial/lone/restless_twin.h"

namespace coterie::trial::lone {

// As replies are shown.
std::string in_printable_bytes(std::string_view text);

class TranscriptClient {
 public:
  TranscriptClient(uint64_t seed, bool hears_events);

  std::string ask(NodeId node, const Words& words);
  Wrong restart() { return state_.data().activity != nullptr ? Wrong() : lone::restart(state_); }
  // Between two steps. Until a step ANEW, a twin (restless_twin.h) must answer alike, and an outside copy must follow.
  Wrong stir();

 private:
  struct Login {
    size_t db = 0;
    std::string user = "default";
    state::Caller caller = {};
  };

  bool prepare(const Words& words);  // false: the step is none of those that are answered OK
  std::vector<std::string> requests_in(const Words& words) const;
  std::string expanded(const std::string& word) const;
  std::string from_backlog(const Words& words) const;
  std::string send(const std::vector<std::string>& requests);
  std::string apply(const std::string& blocks);
  std::string evict();
  std::string finish_reads();
  Wrong copy_outside();

  Random random_;
  state::Activity activity_;
  state::State state_ = opened_state(first_ms), primary_;
  std::optional<RestlessTwin> twin_;
  state::State shared_;  // a copy of the twin, so that its next change meets shared parts
  std::optional<OutsideCopy> outside_;
  Index stirred_at_;  // no two snapshots have the same index
  Wrong wrong_;
  uint16_t level_ = feature_level_known;
  int64_t now_ms_ = first_ms;
  NodeId node_;  // whose step it is
  std::array<Login, 4> logins_;
  std::vector<std::string> of_leader_;
  state::LongScripts long_scripts_;
  std::vector<state::LongRead> reads_;
};

}  // namespace coterie::trial::lone
