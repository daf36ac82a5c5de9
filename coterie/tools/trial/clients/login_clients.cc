// See login_clients.h.
#include "coterie/tools/trial/clients/login_clients.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {
constexpr uint32_t login_administrator = 420, login_visitor = 421;
constexpr Duration visitor_patience = seconds(4);  // a node that is cut off holds AUTH for two
constexpr size_t visitors_max = 200;
}  // namespace

LoginClients::LoginClients(sim::Simulation& simulation, const Plan& plan, Oracle& oracle)
    : TimedClients(simulation, plan, oracle, 4'004) {}

void LoginClients::start() {
  if (!plan_.logins) return;
  end_ = simulation_.now() + plan_.duration;
  for (size_t& user : current_users_) user = add_user();
  administrator_.emplace(simulation_, login_administrator, simulation_.nodes(), random_.next());
  administer();
  for (const NodeId node : simulation_.nodes()) watch(node, simulation_.now());
}

size_t LoginClients::add_user() {
  users_.emplace_back(fmt::format("guest{}", users_.size()));
  return users_.size() - 1;
}

// It first creates all users, without a pause. A change whose outcome is unknown may take effect at any
// later time, so another user takes that one's place.
void LoginClients::administer() {
  if (simulation_.now() >= end_) return;
  const bool creates = changes_ < current_users_.size();
  size_t& user = current_users_[creates ? changes_ : random_.below(current_users_.size())];
  const workload::Step step{
      {}, {}, users_[user].change(random_, simulation_.now()), milliseconds(300)};
  administrator_->command(step, [this, &user, creates](const workload::Answer& answer) {
    Duration pause = milliseconds(random_.between(10, 130));
    if (answer.value && !answer.value->is_error()) {
      users_[user].acknowledge(simulation_.now());
      ++changes_;
      if (creates) pause = {};
      for (uint64_t id = 1; id <= plan_.nodes && !creates; ++id) visit(NodeId(id), user);
    } else if (!answer.value || answer.value->text.starts_with("UNKNOWN")) {
      user = add_user();
    } else {
      users_[user].withdraw();
      go_to_any_node(*administrator_);
    }
    simulation_.after(pause, [this] { administer(); });
  });
}

// A node that has had no leader for two seconds checks passwords by itself. All users then try it.
void LoginClients::watch(NodeId node, Instant led_at) {
  const Instant now = simulation_.now();
  if (now >= end_) return;
  const raft::Raft* raft = raft_of(simulation_, node);
  if (raft == nullptr || raft->leader()) led_at = now;
  if (now - led_at > milliseconds(2'100)) {
    for (const size_t user : current_users_) visit(node, user);
    led_at = now;
  }
  simulation_.after(milliseconds(50), [this, node, led_at] { watch(node, led_at); });
}

void LoginClients::visit(NodeId node, size_t user) {
  const auto idle = std::ranges::find_if(
      visitors_, [&](const Visitor& one) { return one.is_idle && one.connection.at() == node; });
  if (idle == visitors_.end() && visitors_.size() == visitors_max) return;
  Visitor& visitor = idle != visitors_.end()
                         ? *idle
                         : visitors_.emplace_back(Visitor{
                               SimClient(simulation_, login_visitor, {node}, random_.next())});
  visitor.is_idle = false;
  visitor.user = user;
  visitor.password = users_[user].draw_password(random_);
  visitor.login.from = simulation_.now();
  const workload::Step step{
      {}, {}, {"AUTH", users_[user].name(), visitor.password}, visitor_patience};
  visitor.connection.command(step, [this, &visitor](const workload::Answer& answer) {
    visitor.login.until = simulation_.now();
    visitor.is_idle = !answer.value || answer.value->is_error();
    if (!visitor.is_idle) ask_for_rights(visitor);
  });
}

void LoginClients::ask_for_rights(Visitor& visitor) {
  const Instant asked = simulation_.now();
  if (asked >= end_) return;
  const char* command = random_.chance(0.5) ? "EVAL" : "EVAL_RO";
  const workload::Step step{
      {}, {}, {command, std::string(rights_script), "0"}, visitor_patience, true};
  visitor.connection.command(step, [this, &visitor, asked](const workload::Answer& answer) {
    const bool served = answer.value && !answer.value->is_error();
    if (served) check(visitor, answer.value->integer, asked);
    visitor.is_idle = !answer.value || (served && random_.chance(0.7));
    if (visitor.is_idle) return;
    simulation_.after(milliseconds(random_.between(10, 150)),
                      [this, &visitor] { ask_for_rights(visitor); });
  });
}

// A connection whose login has ended is like a new one, and the default user is open to those.
void LoginClients::check(const Visitor& visitor, int64_t rights, Instant asked) {
  const LoginHistory& user = users_[visitor.user];
  const auto fail = [&](const std::string& how) {
    oracle_.fail(fmt::format("node {} serves {}, who logged in at {:.3f} s, {}",
                             visitor.connection.at(), user.name(),
                             (visitor.login.from - Instant{0}).seconds(), how));
  };
  if (rights == rights_of_default_user) return;
  if (!user.accepts(visitor.password, visitor.login)) {
    fail(fmt::format("although no version of it accepted the password {} then", visitor.password));
  } else if (!user.has_rights(rights, {asked, simulation_.now()})) {
    fail(fmt::format("with the rights {}, which no current version of it has", rights));
  }
}

}  // namespace coterie::trial
