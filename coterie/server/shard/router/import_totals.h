// Completes the control group's replies to COTERIE IMPORT STATUS, BEGIN and END. Each waits until all
// groups have the catalog, which tells them whether an import is under way. The status then gets the
// keys and the memory of all groups, and whether others have written to any of them.
#pragma once

#include <map>
#include <utility>
#include <vector>

#include "coterie/server/shard/router/probes.h"
#include "coterie/server/shard/router/routing.h"

namespace coterie::shard {

class ImportTotals {
 public:
  using Answers = std::vector<std::pair<node::Ticket, Response>>;

  explicit ImportTotals(Routing& routing) : routing_(routing) {}

  void expect(node::Ticket ticket) { waiting_.try_emplace(ticket, routing_.groups); }
  bool cancel(node::Ticket ticket) { return waiting_.erase(ticket) > 0; }
  // Takes the expected replies out, and adds those that are complete.
  Answers pass(Answers answers);

 private:
  struct Waiting {
    explicit Waiting(Groups& groups) : probes(groups) {}

    Probes probes;
    Reply reply;
    Instant deadline;
  };

  void probe(node::Ticket ticket);
  void on_probes(node::Ticket ticket, const Probes::Answers& probes);
  void answer(node::Ticket ticket, Response reply);
  Reply with_totals(const Probes::Answers& probes) const;
  uint64_t capacity_bytes(const Probes::Answers& probes) const;

  Routing& routing_;
  std::map<node::Ticket, Waiting> waiting_;
  Answers complete_;
};

}  // namespace coterie::shard
