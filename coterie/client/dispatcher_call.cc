// The calls of dispatcher.h.
#include <algorithm>
#include <list>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/client/dispatcher.h"

namespace coterie::client {

namespace {

constexpr std::string_view multi_request = "*1\r\n$5\r\nMULTI\r\n";
// Most calls are answered by then, and so need no file descriptor to hear of a stop request.
constexpr Duration stop_delay_max = milliseconds(10);

}  // namespace

class Dispatcher::Call {
 public:
  Call(Dispatcher& dispatcher, const Request& request)
      : dispatcher_(dispatcher),
        request_(request),
        lock_(dispatcher.mutex_),
        plan_(dispatcher.router_, request.rules, now()) {}

  Result<Answer> run() {
    while (!answer_ && !request_.stop.stop_requested()) {
      const CallPlan::Step step = plan_.next(now());
      if (step.kind == CallPlan::Step::give_up) break;
      if (step.kind == CallPlan::Step::start) start(step);
      if (step.kind == CallPlan::Step::wait) wait(step.until);
      if (step.kind == CallPlan::Step::drop) forget(step.attempt);
    }
    plan_.close(now());
    lock_.unlock();
    if (!answer_ && request_.rules.kind == CallKind::ask) answer_ = std::move(turned_away_);
    if (!answer_) return std::unexpected(plan_.error());
    answer_->in_doubt = plan_.is_in_doubt();
    return *std::move(answer_);
  }

 private:
  struct Attempt {
    enum Stage { greeting, trying_multi, waiting };

    int number = 0;
    RouteId route;
    Greeting hello;
    std::unique_ptr<Connection> connection = {};
    Stage stage = greeting;
    std::vector<resp::Value> replies = {};
  };
  struct Ring {
    const Bell& bell;
    void operator()() const { bell.ring(); }
  };

  // The lock is held except while this runs, so that no other call waits for a system call.
  template <class Work>
  auto unlocked(Work&& work) {
    lock_.unlock();
    auto result = work();
    lock_.lock();
    return result;
  }

  void forget(int number) {
    attempts_.remove_if([number](const Attempt& one) { return one.number == number; });
  }

  void start(const CallPlan::Step& step) {
    attempts_.push_back({step.attempt, step.route, Greeting(dispatcher_, step.route)});
    Attempt& attempt = attempts_.back();
    attempt.connection = unlocked([&] { return dispatcher_.connection_to(step.route); });
    if (!advance(attempt)) attempts_.pop_back();
  }

  void wait(Instant until) {
    std::vector<pollfd> files;
    files.reserve(attempts_.size() + 1);
    for (const Attempt& attempt : attempts_) {
      files.push_back(attempt.connection->awaited());
      until = std::min(until, attempt.connection->timeout_at());
    }
    unlocked([&] {
      if (request_.stop.stop_possible() && !bell_ && now() - began_ >= stop_delay_max)
        ring_.emplace(request_.stop, Ring{bell_.emplace()});
      if (bell_ && bell_->works()) {
        files.push_back(bell_->awaited());
      } else if (request_.stop.stop_possible()) {
        until = std::min(until, now() + stop_delay_max);
      }
      poll_until(files, until);
      return true;
    });
    for (auto one = attempts_.begin(); one != attempts_.end() && !answer_;)
      one = advance(*one) ? std::next(one) : attempts_.erase(one);
  }

  // False: the attempt is over.
  bool advance(Attempt& attempt) {
    const Result<bool> goes_on = proceed(attempt);
    if (goes_on) return *goes_on;
    fail_attempt(attempt, guard::Outcome::unknown, goes_on.error());
    return false;
  }

  void fail_attempt(const Attempt& attempt, guard::Outcome outcome, const Error& why) {
    const std::string address = dispatcher_.router_.url(attempt.route).address();
    plan_.failed(attempt.number, outcome, {why.fault, fmt::format("{}: {}", address, why.message)},
                 now());
  }

  Result<bool> move_bytes(Attempt& attempt) {
    COTERIE_TRY(moved, unlocked([&] { return attempt.connection->advance(now()); }));
    if (moved) plan_.heard(attempt.number, now());
    return true;
  }

  Result<bool> proceed(Attempt& attempt) {
    if (!attempt.connection) return fail(Fault::io, "the files for TLS cannot be read");
    Connection& connection = *attempt.connection;
    if (!connection.is_ready()) COTERIE_CHECK(move_bytes(attempt));
    if (!connection.is_ready()) return true;
    if (attempt.stage != Attempt::greeting) {
      for (resp::Value& reply : connection.take_replies())
        attempt.replies.push_back(std::move(reply));
      if (attempt.stage == Attempt::waiting || attempt.replies[0].is_error()) return judge(attempt);
      connection.takes_transactions = true;
    } else if (!connection.is_identified && needs_greeting()) {
      const Result<bool> known = unlocked([&] { return attempt.hello.advance(connection); });
      if (!known && !is_left_to_command(known.error())) return std::unexpected(known.error());
      if (known && !*known) return move_bytes(attempt);
    }
    return send(attempt);
  }

  bool needs_greeting() const {
    const RouterOptions& options = dispatcher_.options_;
    return request_.rules.kind != CallKind::ask || options.discover || options.one_cluster;
  }

  // The server's reply to an administrative command says best why it will not do it.
  bool is_left_to_command(const Error& error) const {
    return request_.rules.kind == CallKind::ask && error.fault == Fault::refused;
  }

  Result<bool> send(Attempt& attempt) {
    Connection& connection = *attempt.connection;
    const bool needs_multi = request_.after_multi && attempt.stage == Attempt::greeting;
    // Behind a MULTI that is refused, the commands would be executed one by one.
    if (needs_multi && !connection.takes_transactions) {
      attempt.stage = Attempt::trying_multi;
      connection.send(multi_request, 1);
      return move_bytes(attempt);
    }
    if (request_.stop.stop_requested() || !plan_.may_send(attempt.number, now())) return true;
    attempt.stage = Attempt::waiting;
    if (needs_multi && with_multi_.empty())
      with_multi_.append(multi_request).append(request_.bytes);
    connection.send(needs_multi ? with_multi_ : request_.bytes,
                    request_.replies + (needs_multi ? 1 : 0));
    return move_bytes(attempt);
  }

  // The reply that keeps these from being the answer. Those to EXEC count one by one.
  std::pair<const resp::Value*, guard::Outcome> obstacle_in(
      const std::vector<resp::Value>& replies) const {
    std::pair<const resp::Value*, guard::Outcome> worst{nullptr, guard::Outcome::done};
    const auto weigh = [&](const resp::Value& reply) {
      const guard::Outcome outcome = request_.judge(reply);
      if (!guard::is_answer(outcome) && outcome > worst.second) worst = {&reply, outcome};
    };
    std::ranges::for_each(replies, weigh);
    if (!request_.after_multi) return worst;
    std::ranges::for_each(replies.back().elements, weigh);
    // Whatever followed a refused MULTI was executed by itself. The repetition finds out what came of it.
    if (replies.size() > 1 && replies[0].is_error()) return {&replies[0], guard::Outcome::unknown};
    return worst;
  }

  bool judge(Attempt& attempt) {
    const auto [obstacle, outcome] = obstacle_in(attempt.replies);
    const RedisUrl node = dispatcher_.router_.url(attempt.route);
    if (obstacle != nullptr) {
      fail_attempt(attempt, outcome, {Fault::timed_out, readable(obstacle->text, 500)});
      if (!turned_away_) turned_away_ = {std::move(attempt.replies), false, node};
      return false;
    }
    plan_.answered(attempt.number, now());
    answer_ = {std::move(attempt.replies), false, node};
    dispatcher_.put_back(attempt.route, std::move(attempt.connection));
    return false;
  }

  Dispatcher& dispatcher_;
  const Request& request_;
  const Instant began_ = now();
  std::unique_lock<std::mutex> lock_;
  CallPlan plan_;
  std::string with_multi_;
  std::list<Attempt> attempts_;
  std::optional<Answer> answer_, turned_away_;
  std::optional<Bell> bell_;
  std::optional<std::stop_callback<Ring>> ring_;
};

Result<Answer> Dispatcher::run(const Request& request) { return Call(*this, request).run(); }

}  // namespace coterie::client
