// A job is a program that one node of the cluster runs at a time, such as the continuous backup
// (docs/decisions/0132-jobs.md). The state says which node holds it. What the program is, and where it
// writes, stands only in the settings of the nodes.
//
// The holder renews nothing, so an idle cluster stays idle. A node that cannot reach the holder challenges it
// through the log, and gets the job if there is no answer in time.
#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/reply.h"
#include "coterie/server/state/data/cluster_settings.h"

namespace coterie::state {

struct StateData;

inline constexpr uint16_t change_job_number = 1271;

struct JobKind {
  std::string_view name;
  std::string ClusterSettings::*record;
};
inline constexpr JobKind backup_job{"backup", &ClusterSettings::backup_job};
inline constexpr JobKind standby_job{"standby", &ClusterSettings::standby_job};
inline constexpr JobKind job_kinds[] = {backup_job, standby_job};

// Its text is format, and is empty without a node.
struct JobRecord {
  static constexpr int64_t answer_ms_max = 3'000;
  static constexpr size_t problem_bytes_max = 400;

  NodeId node = {};  // that holds the job, or has held it last. 0: there is no such job
  bool is_held = false;
  int64_t challenged_ms = 0;  // log time. 0: the holder owes no answer
  std::string problem = {};   // empty: the job works

  std::string text() const;
  static JobRecord parse(std::string_view text);
};

namespace job_change {
inline constexpr std::string_view claim = "claim";  // or challenge the holder
// Only the node of the record can do these. A report is also the answer to a challenge.
inline constexpr std::string_view report = "report", release = "release", forget = "forget";
}  // namespace job_change

// `args`: the name of the job, one of the changes, a node, and a problem.
void change_job(StateData& state, std::span<const std::string_view> args, ReplyBuilder& reply);

}  // namespace coterie::state
