// See report_exchange.h.
#include "coterie/server/serve/console/report_exchange.h"

#include <functional>
#include <utility>

#include "coterie/server/connection/hub.h"
#include "coterie/server/serve/console/node_tasks.h"

namespace coterie::server {

namespace {
using monitor::ClusterView;
constexpr Duration watched_for = seconds(5);  // after a request of the page
constexpr Duration pause_while_catching_up = milliseconds(100);
}  // namespace

ReportExchange::ReportExchange(world::NetWorld& world, const node::Node& node, Hub& hub,
                               const monitor::History& history, const monitor::Events& events,
                               bool asks)
    : world_(world),
      node_(node),
      hub_(hub),
      history_(history),
      events_(events),
      asks_(asks),
      run_(world.now().monotonic) {
  const auto on_answers = [this](node::Ticket ticket, const std::vector<Payload>& answers) {
    if (ticket != ticket_) return false;
    take(answers);
    return true;
  };
  hub.add_correspondent({std::bind_front(&ReportExchange::answer, this), on_answers});
  if (asks) ask_at(run_ + ClusterView::watched_interval);
}

void ReportExchange::on_sample() {
  state_.reset();
  tasks_.reset();
  if (asks_) cluster_.take_own(past_for(cluster_.request(false)));
}

const ClusterView& ReportExchange::watch() {
  const Instant now = world_.now().monotonic;
  if (std::exchange(watched_until_, now + watched_for) <= now && ticket_ == 0) ask_at(now);
  return cluster_;
}

const std::vector<monitor::Task>& ReportExchange::own_tasks() {
  if (!tasks_) tasks_ = tasks_of(node_, hub_);
  return *tasks_;
}

monitor::NodeReport ReportExchange::past_for(const monitor::ReportRequest& request) const {
  monitor::NodeReport report{events_.last().status.node, run_, world_.now().monotonic};
  monitor::add_past(report, request, history_, events_);
  return report;
}

// From the last sample, so that the cost of a reading does not grow with the number of nodes that ask.
std::optional<Payload> ReportExchange::answer(const std::vector<std::string>& words) {
  const std::optional<monitor::ReportRequest> request = monitor::decode_request(words);
  if (!request) return {};
  if (!state_) state_ = monitor::state_of(events_.last(), history_);
  monitor::NodeReport report = past_for(*request);
  report.state = *state_;
  if (request->wants_tasks) report.tasks = own_tasks();
  return monitor::encode_report(report);
}

void ReportExchange::ask_at(Instant when) {
  world_.cancel(timer_);
  timer_ = world_.call_at(when, [this] { ask(); });
}

void ReportExchange::ask() {
  asked_at_ = world_.now().monotonic;
  ticket_ = hub_.administration().ask_others(
      monitor::encode_request(cluster_.request(asked_at_ < watched_until_)),
      ClusterView::answer_timeout);
  if (ticket_ == 0) {
    take({});
  } else {
    world_.want_turn();
  }
}

void ReportExchange::take(const std::vector<Payload>& answers) {
  ticket_ = 0;
  cluster_.take_answers(answers, asked_at_, events_.last().status);
  const Instant now = world_.now().monotonic;
  if (cluster_.lacks_samples()) return ask_at(now + pause_while_catching_up);
  ask_at(asked_at_ +
         (now < watched_until_ ? ClusterView::watched_interval : ClusterView::unwatched_interval));
}

}  // namespace coterie::server
