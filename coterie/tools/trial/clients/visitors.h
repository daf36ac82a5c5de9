// Clients that send what the workloads leave out (Knobs::visits). Each visit is one dialogue (dialogue.h) on fresh
// connections to any nodes. Visitors often send pipelines, and some hang up before the answer. A visit ends without
// a verdict when a connection is lost or a request is refused because of a fault.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/clients/dialogue.h"
#include "coterie/tools/trial/clients/further_clients.h"
#include "coterie/tools/trial/clients/tour.h"

namespace coterie::trial {

class Visitors : private TimedClients {
 public:
  Visitors(sim::Simulation& simulation, const Plan& plan, Oracle& oracle);

  // They come for the plan's duration, if the plan has them.
  void start();
  // Names a node that takes another for down, and so leaves out its clients. None: there is none, or no visits.
  std::optional<std::string> out_of_touch() const;
  // A few more come, with dialogues that need calm. Some runs with dense visits have a tour (tour.h) instead.
  void visit_healed_cluster();
  void move_to(const std::vector<NodeId>& nodes);
  // Describes a visit that has not ended. When all is healed, each must end.
  std::optional<std::string> unfinished() const;

 private:
  using Words = std::vector<std::string>;
  struct Line {  // a connection of a visit
    SimClient client;
    bool is_open = false, has_left = false;
    std::string pushed = {};
    bool connects = true;  // with its next command
  };
  struct Visit {
    const Dialogue& dialogue;
    std::string name;
    Duration patience;
    bool sends_pipelines = false;
    bool dawdles = false;  // so that faults begin and end between its steps
    size_t dawdled_at = 0;
    std::map<size_t, Line> lines = {};
    size_t next = 0;         // step
    size_t awaited = 0;      // replies that hold up the next step
    size_t under_way = 0;    // all replies
    Duration pause = {};     // before a step is repeated
    std::string kept = {};   // for ^^
    std::string shown = {};  // instead of what the next step waits for
    bool has_failed_watch = false, is_over = false;
    std::vector<size_t> breaks = {};  // of a tour: before these steps
    bool is_on_tour = false, has_seen_restart = false;
    bool takes_break() const { return !breaks.empty() && breaks.front() == next; }
  };

  void keep_coming();
  void begin_visit(const std::function<bool(const Dialogue&)>& suits);
  Visit& add_visit(const Dialogue& dialogue);
  void go_on(Visit& visit);
  void take_break(Visit& visit);
  void go_on_after(Visit& visit, Duration pause);
  void ask(Visit& visit, const DialogueStep& step);
  void repeat(Visit& visit, const DialogueStep& step);
  void send(Visit& visit, size_t connection, Words words, Duration patience,
            std::function<void(const std::string& reply)> then);
  bool has_missed_messages(const Visit& visit, size_t connection, std::string_view reply) const;
  bool has_waiter(const std::string& key) const;
  bool is_calm(const Visit& visit) const { return plan_.calm && !visit.has_seen_restart; }
  void end(Visit& visit, Tour::Ending ending = Tour::Ending::early);
  void fail(const Visit& visit, const DialogueStep& step, std::string_view reply);
  static std::string filled(const Visit& visit, std::string_view text);
  static Words filled(const Visit& visit, const Words& words);

  std::vector<NodeId> nodes_;
  std::optional<Tour> tour_;
  std::deque<Visit> visits_;
};

}  // namespace coterie::trial
