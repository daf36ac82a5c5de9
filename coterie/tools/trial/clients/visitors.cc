// See visitors.h.
#include "coterie/tools/trial/clients/visitors.h"

#include <algorithm>
#include <memory>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/tools/trial/plan/scenario_syntax.h"

namespace coterie::trial {

namespace {

constexpr uint32_t visiting_client = 420;

// None changes a key, and no reply depends on the real process. Semicolons divide a pipeline, and @ is the
// visitor's name.
constexpr std::string_view visits[] = {"CLIENT SETNAME @ ; CLIENT GETNAME",
                                       "CLIENT SETNAME @ ; CLIENT LIST",
                                       "CLIENT SETNAME @ ; CLIENT INFO",
                                       "CLIENT KILL ADDR nobody:1",
                                       "CLIENT UNBLOCK 999999999",
                                       "PUBSUB NUMSUB @",
                                       "PUBSUB CHANNELS ; PUBSUB NUMPAT",
                                       "SUBSCRIBE @ ; UNSUBSCRIBE @",
                                       "PSUBSCRIBE @* ; PING ; RESET",
                                       "SUNSUBSCRIBE @ ; UNSUBSCRIBE @ ; PUNSUBSCRIBE @",
                                       "CLIENT TRACKING ON ; GET @ ; CLIENT TRACKING OFF",
                                       "SELECT 5 ; GET @ ; SELECT 0",
                                       "ACL SETUSER visitor on ; ACL DELUSER visitor",
                                       "CONFIG GET maxmemory*",
                                       "CLUSTER SHARDS ; CLUSTER NODES",
                                       "ROLE ; LASTSAVE",
                                       "ACL WHOAMI ; ACL USERS",
                                       "FUNCTION LIST ; SCRIPT EXISTS @",
                                       "HELLO 3 ; DBSIZE ; RESET",
                                       "DEL @ ; WAIT 1 50",
                                       "WATCH @ ; MULTI ; DEL @ ; EXEC",
                                       "WATCH @ @@ ; MULTI ; DEL @ @@ ; EXEC",
                                       "WATCH @ ; MULTI ; EXISTS @ ; EXEC"};

}  // namespace

Visitors::Visitors(sim::Simulation& simulation, const Plan& plan, Oracle& oracle)
    : simulation_(simulation), plan_(plan), oracle_(oracle), random_(mix_seed(plan.seed, 4'004)) {}

void Visitors::start() {
  if (!plan_.visitors) return;
  end_ = simulation_.now() + plan_.duration;
  visit();
}

void Visitors::visit() {
  if (simulation_.now() >= end_) return;
  simulation_.after(milliseconds(random_.between(5, 80)), [this] { visit(); });
  const auto idle = std::ranges::find_if_not(connections_, &SimClient::busy);
  SimClient& connection = idle != connections_.end()
                              ? *idle
                              : connections_.emplace_back(simulation_, visiting_client,
                                                          simulation_.nodes(), random_.next());
  connection.begin(random_.next(), NodeId(1 + random_.below(plan_.nodes)));
  const Duration patience =
      random_.chance(0.3) ? microseconds(random_.between(100, 8'000)) : seconds(12);
  const std::vector<Words> pipeline = draw_pipeline(fmt::format("visitor{}", random_.below(1'000)));
  if (random_.chance(0.5)) {  // the pipeline then arrives while an earlier reply is owed
    const Words earlier{random_.chance(0.5) ? "GET" : "DEL", "visited"};
    connection.command({{}, {}, earlier, patience}, [](const workload::Answer&) {});
  }
  const auto replies = std::make_shared<std::vector<resp::Value>>();
  for (const Words& words : pipeline) {
    connection.command({{}, {}, words, patience}, [=, this](const workload::Answer& answer) {
      if (answer.value) replies->push_back(*answer.value);
      if (replies->size() == pipeline.size()) judge(pipeline, *replies);
    });
  }
}

auto Visitors::draw_pipeline(const std::string& name) -> std::vector<Words> {
  std::vector<Words> pipeline(1);
  for (const std::string_view word : words_of(visits[random_.below(std::size(visits))])) {
    if (word == ";") {
      pipeline.emplace_back();
    } else {
      pipeline.back().push_back(word[0] == '@' ? name + std::string(word.substr(1))
                                               : std::string(word));
    }
  }
  pipeline.push_back({"ECHO", name});
  return pipeline;
}

void Visitors::judge(const std::vector<Words>& pipeline, const std::vector<resp::Value>& replies) {
  const auto fails = [&](std::string_view reason) {
    oracle_.fail(fmt::format("a visitor sends `{}`, and {}", fmt::join(pipeline[0], " "), reason));
  };
  const std::string& name = pipeline.back()[1];
  const resp::Value &first = replies[0], &last = replies[replies.size() - 2];
  if (!replies.back().is_error() && replies.back().text != name)
    return fails("the replies are out of step");
  if (last.is_error()) return;
  if (pipeline[0][0] == "WATCH" && first.is_error() && !last.is_null())
    return fails("EXEC runs although WATCH has failed");
  if (first.is_error() || pipeline[0].size() < 2) return;
  if (pipeline[0][1] == "SETNAME" && last.text.find(name) == std::string::npos)
    return fails("its name is not shown");
  if (pipeline[0][1] == "NUMSUB" && (last.elements.size() != 2 || last.elements[1].integer != 0))
    return fails("a channel without subscribers has some");
}

}  // namespace coterie::trial
