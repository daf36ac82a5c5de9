// What has lately happened to a node, in words for the console. Events are found by comparing
// readings, not taken from the log lines: those may hold what scripts and clients have written, which
// not everybody who reads the status may see.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <iterator>
#include <optional>
#include <string>

#include "coterie/server/monitor/reading.h"

namespace coterie::monitor {

enum class Severity : uint8_t { info, warning, error };

// Its wire form is format (docs/formats/readings.md): fields are only appended.
struct Event {
  uint64_t number = 0;  // from 1 on
  Instant at = {};
  Severity severity = Severity::info;
  std::string text = {};  // the same on every node that notices it
  bool is_about_itself = false;
};

class Events {
 public:
  static constexpr size_t events_max = 100;

  // Notes what differs from the reading before. A change that is undone in between is missed.
  void compare(Reading reading);

  // For every turn, so that no election is missed. If it is true, note_leader() is due.
  bool is_new_leader(Term term, NodeId leader) const { return term > led_term_ && leader; }
  void note_leader(Term term, NodeId leader, Instant now);
  uint64_t elections() const { return elections_; }  // see Reading

  const Reading& last() const { return *last_; }            // REQUIRES: compare() was called
  const std::deque<Event>& all() const { return events_; }  // the newest first

 private:
  void add(Severity severity, std::string text, bool is_about_itself = false);
  void say_of_itself(Severity severity, std::string_view what);
  void compare_groups(const node::ShardHealth& before, const node::ShardHealth& after);
  void compare_node(const Reading& before, const Reading& after);
  void compare_storage(const Reading& before, const Reading& after);
  void compare_members(const node::NodeStatus& before, const node::NodeStatus& after);
  void compare_member(const node::MemberStatus& before, const node::MemberStatus& after);

  std::optional<Reading> last_;
  NodeId self_;
  Instant now_;
  uint64_t count_ = 0;
  Term led_term_;
  uint64_t elections_ = 0;
  std::deque<Event> events_;
};

// Keeps a list, the newest first, within Events::events_max after one has been added.
template <class Entry>
void drop_surplus_event(std::deque<Entry>& events) {
  if (events.size() <= Events::events_max) return;
  // Snapshots under load would soon push out the failure that somebody has come to look for.
  const auto older_half = events.rbegin() + Events::events_max / 2;
  const auto routine = std::find_if(events.rbegin(), older_half, [](const Event& event) {
    return event.severity == Severity::info;
  });
  events.erase(std::next(routine == older_half ? events.rbegin() : routine).base());
}

}  // namespace coterie::monitor
