// A tour holds every dialogue (dialogue.h) in a healed cluster, so that none depends on being drawn. A dialogue that
// ends without a verdict is held again. Dialogues that use nothing but the data take breaks, in which all nodes
// write a snapshot and lose power.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/clients/dialogue.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

// Names a node that takes another for down, and so leaves out its clients.
std::optional<std::string> node_out_of_touch(sim::Simulation& simulation,
                                             const std::vector<NodeId>& nodes);

class Tour {
 public:
  enum class Ending : uint8_t { complete, early };  // early: by a fault, or by a step with ~
  // Begins a visit that takes a break before each of these steps, which are in order.
  using Begin = std::function<void(const Dialogue&, std::vector<size_t> breaks)>;

  // It begins with the next event. `simulation` and `plan` outlive it.
  Tour(sim::Simulation& simulation, const Plan& plan, std::vector<NodeId> nodes, Begin begin);

  // REQUIRES: the visit has no request under way
  void take_break(std::function<void()> resume);
  // False: the dialogue has got no verdict more often than a healed cluster can explain.
  bool note_end(const Dialogue& dialogue, Ending ending);
  bool is_over() const {
    return running_ == 0 && due_.empty() && resting_.empty() && alone_.empty();
  }

 private:
  using Action = std::function<void()>;

  void add(const Dialogue& dialogue);
  std::vector<size_t> draw_breaks(const Dialogue& dialogue);
  void go_on();
  void leave_place();
  void restart_nodes();
  void resume_when_in_touch();
  // Repeats the command at each node in turn, until it gets no error.
  void ask_nodes(const std::string& command, size_t first, const Action& then);

  sim::Simulation& simulation_;
  const Plan& plan_;
  const std::vector<NodeId> nodes_;
  const Begin begin_;
  Random random_;
  const std::string drawn_text_;
  const std::vector<Dialogue> drawn_;
  std::deque<SimClient> operators_;  // one for each node
  std::deque<Action> due_, resting_, alone_;
  std::map<std::string_view, int64_t> attempts_;
  size_t running_ = 0;  // visits, or the restart
};

}  // namespace coterie::trial
