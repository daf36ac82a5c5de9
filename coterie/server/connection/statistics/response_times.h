// How long clients wait for their replies: from when the node has read a request until the reply is
// ready to be sent, with replication, syncs and earlier commands of the same connection. The slow
// log and INFO have the time of execution alone (recorder.h).
//
// No command reads the clock for this. All requests of a turn share one reading, and so do all
// replies (docs/decisions/0054-metrics-and-console.md).
#pragma once

#include <array>
#include <map>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/duration_histogram.h"
#include "coterie/server/connection/context/host_process.h"
#include "coterie/server/connection/statistics/statistics.h"

namespace coterie::server {

// What a command waits for.
enum class RequestKind : uint8_t {
  read,
  write,
  blocking,  // other clients, perhaps for ever
  other,     // neither a read of the data nor an entry of the log: PING, INFO, SAVE
};
inline constexpr size_t request_kinds = 4;

class ResponseTimes {
 public:
  using Histograms = std::map<std::pair<std::string_view, RequestKind>, DurationHistogram>;

  explicit ResponseTimes(const HostProcess& process) : process_(process) {}

  // For input that has just been read.
  Instant time_of_input() {
    if (!std::exchange(has_time_of_input_, true)) now_ = input_at_ = process_.monotonic();
    return input_at_;
  }
  // All input of this turn has been read.
  void end_input(Instant now) {
    has_time_of_input_ = false;
    now_ = now;
  }
  // The time of the replies that follow.
  void set_time(Instant now) { now_ = now; }
  Instant time() const { return now_; }

  void add(const state::CommandDefinition& command, RequestKind kind, Instant asked_at) {
    const Duration waited = now_ - asked_at;
    const auto place = static_cast<size_t>(kind);
    DurationHistogram* known =
        command.number < by_number_.size() ? by_number_[command.number][place] : nullptr;
    (known != nullptr ? *known : find_by_name(command, kind)).add(waited);
    if (kind <= RequestKind::write) recent_[place].add(waited);
  }

  // Since the start, by the command's name. At most one for each definition and kind.
  const Histograms& histograms() const { return by_name_; }
  // All commands of this kind since the last call. REQUIRES: it is `read` or `write`
  LatencyHistogram take_recent(RequestKind kind) {
    return std::exchange(recent_[static_cast<size_t>(kind)], {});
  }

 private:
  DurationHistogram& find_by_name(const state::CommandDefinition& command, RequestKind kind) {
    DurationHistogram& histogram = by_name_[{command.name, kind}];
    if (command.number == 0) return histogram;
    if (by_number_.size() <= command.number) by_number_.resize(command.number + size_t{1});
    by_number_[command.number][static_cast<size_t>(kind)] = &histogram;
    return histogram;
  }

  const HostProcess& process_;
  Instant now_, input_at_;
  bool has_time_of_input_ = false;
  Histograms by_name_;
  std::vector<std::array<DurationHistogram*, request_kinds>> by_number_;
  std::array<LatencyHistogram, 2> recent_;
};

}  // namespace coterie::server
