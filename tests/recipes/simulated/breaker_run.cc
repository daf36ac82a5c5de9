// Callers share a circuit breaker, and a model of docs/recipes/circuit-breaker.md judges every reply.
// Each request is a transaction that also takes a serial number and the log's time. It is repeated
// under ONCE until it is answered, so the model sees all requests, in the order of the log.
#include <algorithm>
#include <set>

#include <fmt/format.h>

#include "coterie/client/functions/library.h"
#include "tests/recipes/simulated/faulty_cluster.h"

namespace coterie::trial {

namespace {

constexpr int64_t breaker_failures = 3, breaker_open_ms = 150, breaker_probe_ms = 250;

struct BreakerRequest {
  std::string verb;
  uint64_t call = 0;  // the guarded call that it admits or reports
  int64_t now_ms = 0;
  resp::Value reply;
};

// It knows no periods and no tickets, only the set of the calls whose results still count.
class BreakerModel {
 public:
  explicit BreakerModel(FaultyCluster& cluster) : cluster_(cluster) {}

  // The reply that is due, in the words of breaker_reply_text().
  std::string execute(const BreakerRequest& request) {
    now_ms_ = request.now_ms;
    if (request.verb == "admit") return admit(request.call);
    if (request.verb == "inspect") return fmt::format("{} {} {}", state_, failures_, wait_ms());
    if (request.verb == "reset") {
      close();
    } else if (counting_.contains(request.call)) {
      record(request.verb);
    } else {
      cluster_.count("late result while " + state_);
      return "ignored";
    }
    return "counted";
  }

 private:
  std::string admit(uint64_t call) {
    if (wait_ms() > 0) {
      cluster_.count("refusal while " + state_);
      return fmt::format("refused {} {}", state_, wait_ms());
    }
    if (state_ == "half-open") cluster_.count("probe replaced");
    if (state_ != "closed") change("half-open", breaker_probe_ms);
    counting_.insert(call);
    return fmt::format("admitted {} 0", state_);
  }

  void record(const std::string& outcome) {
    if (state_ == "half-open") {
      cluster_.count("probe ends with " + outcome);
      if (outcome == "succeed") return close();
      if (outcome == "cancel") return change("open", 0);
      ++failures_;
      return change("open", breaker_open_ms);
    }
    if (outcome == "succeed") failures_ = 0;
    if (outcome == "fail" && ++failures_ == breaker_failures) change("open", breaker_open_ms);
  }

  void close() {
    failures_ = 0;
    change("closed", 0);
  }
  void change(const char* state, int64_t refuse_for_ms) {
    state_ = state;
    refuses_until_ms_ = now_ms_ + refuse_for_ms;
    counting_.clear();
  }
  int64_t wait_ms() const { return std::max<int64_t>(0, refuses_until_ms_ - now_ms_); }

  FaultyCluster& cluster_;
  std::string state_ = "closed";
  int64_t failures_ = 0, now_ms_ = 0, refuses_until_ms_ = 0;
  std::set<uint64_t> counting_;
};

std::string breaker_reply_text(const BreakerRequest& request) {
  const resp::Value& reply = request.reply;
  if (reply.kind == resp::Value::Kind::integer) return reply.integer == 1 ? "counted" : "ignored";
  const std::vector<resp::Value>& parts = reply.elements;
  if (parts.size() != 3) return resp::describe(reply);
  if (request.verb == "inspect")
    return fmt::format("{} {} {}", parts[0].text, parts[1].integer, parts[2].integer);
  return fmt::format("{} {} {}", parts[0].text.empty() ? "refused" : "admitted", parts[1].text,
                     parts[2].integer);
}

class BreakerRun {
 public:
  explicit BreakerRun(uint64_t seed) : cluster_(seed) {}

  RecipeRun run(const EditLua& edit) {
    std::string source(functions::library("breaker").source);
    edit(source);
    cluster_.await(cluster_.roaming_client(), {"FUNCTION", "LOAD", "REPLACE", source});
    for (int i = 0; i < 6; ++i)
      go_on(callers_.emplace_back(Caller{cluster_.roaming_client(), fmt::format("caller-{}", i)}));
    cluster_.run(seconds(15));
    judge();
    return cluster_.report();
  }

 private:
  struct Caller {
    SimClient& client;
    std::string name;
    uint64_t requests = 0;
  };

  void go_on(Caller& caller) {
    if (cluster_.healed()) return;
    cluster_.pause(250, [this, &caller] {
      const uint64_t choice = cluster_.random().below(50);
      if (choice >= 6) return make_call(caller);
      request(caller, choice == 0 ? "reset" : "inspect", 0, {},
              [this, &caller](const resp::Value&) { go_on(caller); });
    });
  }

  // Some callers die during the call, and some calls outlast the timeout of a probe.
  void make_call(Caller& caller) {
    const FaultyCluster::Words settings{"FAILURES", std::to_string(breaker_failures),
                                        "OPEN",     std::to_string(breaker_open_ms),
                                        "PROBE",    std::to_string(breaker_probe_ms)};
    const uint64_t call = ++calls_;
    request(caller, "admit", call, settings, [this, &caller, call](const resp::Value& reply) {
      const std::string ticket = reply.elements.empty() ? "" : reply.elements[0].text;
      if (ticket.empty() || cluster_.random().chance(0.05)) return go_on(caller);
      cluster_.pause(cluster_.random().chance(0.3) ? 800 : 60, [this, &caller, call, ticket] {
        const uint64_t choice = cluster_.random().below(10);
        const char* success_or_failure = choice < 6 ? "fail" : "succeed";
        request(caller, choice == 0 ? "cancel" : success_or_failure, call, {ticket},
                [this, &caller](const resp::Value&) { go_on(caller); });
      });
    });
  }

  void request(Caller& caller, const std::string& verb, uint64_t call,
               const FaultyCluster::Words& arguments, const FaultyCluster::Then& then) {
    const char* stamp_script =
        "local time = redis.call('TIME') "
        "return {redis.call('INCR', KEYS[1]), time[1] * 1000 + math.floor(time[2] / 1000)}";
    const std::string number = std::to_string(++caller.requests);
    const FaultyCluster::Words stamp{
        "ONCE", caller.name + "-stamp", number, "EVAL", stamp_script, "1", "serial"};
    FaultyCluster::Words function{"ONCE",
                                  caller.name,
                                  number,
                                  "FCALL",
                                  functions::library("breaker").function(verb),
                                  "1",
                                  functions::object_key("breaker", "mail")};
    function.insert(function.end(), arguments.begin(), arguments.end());
    cluster_.ask(caller.client, {{"MULTI"}, stamp, function, {"EXEC"}},
                 [this, verb, call, then](const resp::Value& replies) {
                   if (replies.elements.size() != 2 || replies.elements[0].elements.size() != 2)
                     return cluster_.fail("EXEC answers " + resp::describe(replies));
                   const std::vector<resp::Value>& stamped = replies.elements[0].elements;
                   log_[stamped[0].integer] = {verb, call, stamped[1].integer, replies.elements[1]};
                   then(replies.elements[1]);
                 });
  }

  void judge() {
    BreakerModel model(cluster_);
    int64_t next = 1;
    for (const auto& [serial, request] : log_) {
      if (serial != next++) return cluster_.fail("a request was executed, but nobody was told");
      const std::string due = model.execute(request), given = breaker_reply_text(request);
      if (given != due) {
        return cluster_.fail(fmt::format("request {}: {} answers '{}' instead of '{}'", serial,
                                         request.verb, given, due));
      }
    }
  }

  FaultyCluster cluster_;
  std::deque<Caller> callers_;
  uint64_t calls_ = 0;
  std::map<int64_t, BreakerRequest> log_;  // by serial number
};

}  // namespace

RecipeRun run_breaker(uint64_t seed, const EditLua& edit) { return BreakerRun(seed).run(edit); }

}  // namespace coterie::trial
