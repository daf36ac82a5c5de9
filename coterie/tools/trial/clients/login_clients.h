// The clients of a run in which passwords change (Plan::logins). An administrator keeps editing users
// (login_check.h). After each change a visitor logs in at every node, also at one that is cut off, most
// often with a password from before the change. It then asks for its rights until it is served.
//
// A node that is behind may answer OK to such a login. But no read or write may be executed for it,
// and the rights of any other login must be exactly those of a current version of its user.
#pragma once

#include <array>
#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "coterie/tools/trial/checks/login_check.h"
#include "coterie/tools/trial/clients/further_clients.h"

namespace coterie::trial {

class LoginClients : private TimedClients {
 public:
  LoginClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle);

  // They work for the plan's duration, if the plan has them.
  void start();

 private:
  struct Visitor {
    SimClient connection;
    bool is_idle = true;
    size_t user = 0;
    std::string password = {};
    LoginHistory::Period login = {};
  };

  size_t add_user();
  void administer();
  void watch(NodeId node, Instant led_at);
  void visit(NodeId node, size_t user);
  void ask_for_rights(Visitor& visitor);
  void check(const Visitor& visitor, int64_t rights, Instant asked);

  std::optional<SimClient> administrator_;
  std::deque<Visitor> visitors_;
  std::vector<LoginHistory> users_;
  // So many that some change only once while a node is away. A second change could hide a mistake.
  std::array<size_t, 24> current_users_ = {};
  size_t changes_ = 0;
};

}  // namespace coterie::trial
