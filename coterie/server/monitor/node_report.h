// What nodes tell each other for the console, as a question and its answer (ask_others). The wire forms
// are format (docs/formats/readings.md): fields are only appended. Every Instant is of the monotonic
// clock of the node that reports.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/server/monitor/events.h"
#include "coterie/server/monitor/history.h"
#include "coterie/server/monitor/tasks.h"

namespace coterie::monitor {

// One end of the link to another node.
struct LinkEnd {
  NodeId peer = {};
  bool sends = false;  // over the direct link
  bool hears = false;  // on any path
  bool is_slow = false;
  Duration round_trip = {};
  std::optional<Lag> lag = {};  // History::lag_as_follower
};

// What a node says of itself. It holds only while the node answers.
struct NodeState {
  std::string version = {}, role = {};
  std::string not_ready_reason = {};  // empty: it is ready
  std::string divergence = {};
  int64_t up_ms = 0;
  uint64_t clients = 0, clients_max = 0;
  uint64_t resident_bytes = 0, memory_bytes = 0;  // the second is what it may use
  uint64_t disk_bytes = 0, disk_free_bytes = 0;
  bool disk_full = false;
  uint64_t stored_bytes = 0, damaged_values = 0;
  uint64_t backlog = 0;                             // of EVENTUAL
  std::optional<int64_t> certificate_left_ms = {};  // none: no certificate is due for renewal
  int64_t log_time_ahead_ms = 0;                    // 0: no more than is tolerated
  std::vector<LinkEnd> links = {};

  // Of the whole cluster, as far as it knows.
  uint64_t keys = 0, data_bytes = 0, data_limit_bytes = 0;
  uint8_t memory_level = 0;
  std::optional<int64_t> backup_age_ms = {}, verified_backup_age_ms = {};
  int64_t import_silent_ms = 0;  // 0: no more than is tolerated
  bool tiering_waits = false;
};

NodeState state_of(const Reading& reading, const History& history);

// How much of one node's past the asking node has.
struct ReportCursor {
  NodeId node = {};
  Instant run = {};  // as in NodeReport
  Instant sample = {};
  uint64_t event = 0;
};

struct ReportRequest {
  std::vector<ReportCursor> cursors = {};
  bool wants_tasks = false;  // they take work to find, so only while somebody looks
};

struct NodeReport {
  static constexpr size_t samples_max = 60;  // so that no turn of either node takes long

  NodeId node = {};
  Instant run = {};  // when its process started
  Instant now = {};
  NodeState state = {};
  std::vector<Sample> samples = {};  // the first ones after the cursor
  bool has_more = false;             // samples
  std::vector<Event> events = {};    // all after the cursor, the oldest first
  std::vector<Task> tasks = {};
};

// Adds the samples and events that the asking node lacks. REQUIRES: `node` and `run` are set
void add_past(NodeReport& report, const ReportRequest& request, const History& history,
              const Events& events);

std::vector<std::string> encode_request(const ReportRequest& request);
// None: the words are another question, or malformed.
std::optional<ReportRequest> decode_request(const std::vector<std::string>& words);
Payload encode_report(const NodeReport& report);
// None: the answer is no report, or has more elements or larger times than a node can send.
std::optional<NodeReport> decode_report(const Payload& answer);

}  // namespace coterie::monitor
