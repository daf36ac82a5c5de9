// See visitors.h.
#include "coterie/tools/trial/clients/visitors.h"

#include <algorithm>
#include <utility>

#include <boost/algorithm/string/replace.hpp>
#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan/plan_generated.h"
#include "coterie/tools/trial/plan/plan_witness.h"
#include "coterie/tools/workload/conversation.h"

namespace coterie::trial {

namespace {

using StepKind = DialogueStep::Kind;

constexpr uint32_t visiting_client = 420;
constexpr Duration reply_patience = seconds(12), endless_patience = seconds(36'000);
constexpr std::string_view lost_connection = "closed", kept_reply = "^^", error_mark = "(error) ";

bool comes_of_a_fault(std::string_view reply) {
  if (!reply.starts_with(error_mark)) return reply == lost_connection;
  const std::string_view error = reply.substr(error_mark.size());
  // A node that is cut off does not know a new user, and one that has just started no other node's clients.
  constexpr std::string_view starts[] = {"UNKNOWN",       "TRYAGAIN",
                                         "STALE ",        "BUSY ",
                                         "WRONGPASS",     "ERR the value of a result is damaged",
                                         "ERR client ID", "ERR a node has not answered",
                                         "VIEWLOST",      "NOVIEW"};
  return workload::says_not_executed(error) ||
         std::ranges::any_of(starts, [&](auto start) { return error.starts_with(start); });
}

// Of a map, that is the first value.
std::string_view kept_part(std::string_view reply) {
  if (reply.starts_with('[')) {
    reply.remove_prefix(reply.find(", ") + 2);
    reply = reply.substr(0, reply.find(", "));
  }
  return reply.starts_with('"') ? reply.substr(1, reply.size() - 2) : reply;
}

// The reply to CLUSTER MYID while a node has given up its replica.
bool names_no_cluster(std::string_view reply) {
  return reply.ends_with(std::string(32, '0') + '"');
}

bool drops_whole_cache(std::string_view pushed) { return pushed.contains("invalidate\", nil]"); }

}  // namespace

Visitors::Visitors(sim::Simulation& simulation, const Plan& plan, Oracle& oracle)
    : TimedClients(simulation, plan, oracle, 4'004) {}

void Visitors::start() {
  if (plan_.knobs.visits == 0) return;
  nodes_ = without_witness(plan_, simulation_.nodes());
  end_ = simulation_.now() + plan_.duration;
  keep_coming();
}

std::optional<std::string> Visitors::out_of_touch() const {
  if (plan_.knobs.visits == 0) return {};
  return node_out_of_touch(simulation_, nodes_);
}

void Visitors::visit_healed_cluster() {
  constexpr uint64_t visits = 4, dense_visits = 100;
  // A tour costs as much as several runs. Such seeds are 23 and 36, the first two with dense visits.
  if (plan_.knobs.visits >= dense_visits && plan_.seed % 13 == 10) {
    tour_.emplace(simulation_, plan_, nodes_,
                  [this](const Dialogue& dialogue, std::vector<size_t> breaks) {
                    Visit& visit = add_visit(dialogue);
                    visit.is_on_tour = true;
                    visit.breaks = std::move(breaks);
                    go_on(visit);
                  });
  }
  for (uint64_t i = 0; i < visits && plan_.knobs.visits > 0 && !tour_; ++i)
    begin_visit([](const Dialogue& one) { return one.needs_calm; });
}

void Visitors::move_to(const std::vector<NodeId>& nodes) {
  nodes_ = nodes;
  for (Visit& visit : visits_) {
    const auto has_left = [&](const auto& one) {
      return std::ranges::count(nodes, one.second.client.at()) == 0;
    };
    if (std::ranges::any_of(visit.lines, has_left)) end(visit);
  }
}

std::optional<std::string> Visitors::unfinished() const {
  const auto visit = std::ranges::find(visits_, false, &Visit::is_over);
  if (visit == visits_.end())
    return tour_ && !tour_->is_over() ? std::optional("the tour has not ended") : std::nullopt;
  const std::vector<DialogueStep>& steps = visit->dialogue.steps;
  if (visit->next == steps.size())
    return fmt::format("{} ({}) still waits for a reply", visit->name, visit->dialogue.name);
  return fmt::format("{} ({}) waits at step {} for {}, and has {:.300}", visit->name,
                     visit->dialogue.name, visit->next + 1, steps[visit->next].pattern,
                     visit->shown);
}

void Visitors::keep_coming() {
  if (simulation_.now() >= end_) return;
  const double mean_us = 1e6 / static_cast<double>(plan_.knobs.visits);
  simulation_.after(microseconds(static_cast<int64_t>(random_.exponential(mean_us))),
                    [this] { keep_coming(); });
  begin_visit([this](const Dialogue& one) { return plan_.calm || !one.needs_calm; });
}

void Visitors::begin_visit(const std::function<bool(const Dialogue&)>& suits) {
  const bool data_last = !has_generated_clients(plan_) && !evicts_keys(plan_) && !plan_.kills;
  const auto all = all_dialogues();
  const Dialogue* drawn = nullptr;
  while (drawn == nullptr || drawn->only_on_tours || !suits(*drawn) ||
         (drawn->keeps_data && !data_last))
    drawn = &all[random_.below(all.size())];
  Visit& visit = add_visit(*drawn);
  if (random_.chance(0.2)) visit.patience = microseconds(random_.between(100, 12'000));
  visit.dawdles = random_.chance(0.15);
  go_on(visit);
}

auto Visitors::add_visit(const Dialogue& dialogue) -> Visit& {
  return visits_.emplace_back(
      Visit{dialogue, fmt::format("{}{}_", workload::model::free_form_prefix, visits_.size()),
            reply_patience, random_.chance(0.5) && !dialogue.goes_singly});
}

void Visitors::go_on(Visit& visit) {
  if (visit.is_over || visit.awaited > 0) return;
  const std::vector<DialogueStep>& steps = visit.dialogue.steps;
  if (visit.next == steps.size())
    return visit.under_way == 0 ? end(visit, Tour::Ending::complete) : void();
  if (visit.takes_break()) return take_break(visit);
  const DialogueStep& first = steps[visit.next];
  if (visit.dawdles && std::exchange(visit.dawdled_at, visit.next) != visit.next)
    return go_on_after(visit, milliseconds(random_.between(0, 100)));
  if (first.kind == StepKind::leaves) {
    Line& line = visit.lines.at(first.connection);
    line.has_left = true;
    line.is_open = false;
    line.client.leave();
    ++visit.next;
    return go_on(visit);
  }
  if (first.kind == StepKind::repeats || first.kind == StepKind::hears ||
      first.kind == StepKind::awaits)
    return repeat(visit, first);
  // The pipeline then arrives while an earlier reply is owed.
  if (!visit.lines.contains(first.connection) && random_.chance(0.3))
    send(visit, first.connection, {random_.chance(0.5) ? "GET" : "DEL", "visited"}, visit.patience,
         [](const std::string&) {});
  const auto joins_pipeline = [&](const DialogueStep& step) {
    return visit.sends_pipelines && !visit.takes_break() && step.kind == StepKind::asks &&
           step.connection == first.connection && steps[visit.next - 1].pattern != kept_reply;
  };
  do {
    ask(visit, steps[visit.next++]);
  } while (visit.next < steps.size() && joins_pipeline(steps[visit.next]));
  go_on(visit);
}

void Visitors::take_break(Visit& visit) {
  visit.breaks.erase(visit.breaks.begin());
  visit.has_seen_restart = true;
  for (auto& [connection, line] : visit.lines) line.is_open = false, line.connects = true;
  ++visit.awaited;
  tour_->take_break([this, &visit] { --visit.awaited, go_on(visit); });
}

void Visitors::go_on_after(Visit& visit, Duration pause) {
  ++visit.awaited;
  simulation_.after(pause, [this, &visit] { --visit.awaited, go_on(visit); });
}

void Visitors::ask(Visit& visit, const DialogueStep& step) {
  const bool holds_up = step.kind != StepKind::goes_on;
  visit.awaited += holds_up ? 1 : 0;
  const auto judge = [this, &visit, &step, holds_up](const std::string& reply) {
    visit.awaited -= holds_up ? 1 : 0;
    if (visit.has_failed_watch) {
      if (step.words[0] == "EXEC" && reply.starts_with('[')) fail(visit, step, reply);
      return visit.awaited == 0 ? end(visit) : void();
    }
    if (step.pattern == kept_reply && !reply.starts_with(error_mark) && reply != lost_connection) {
      if (names_no_cluster(reply) && !is_calm(visit)) return end(visit);
      visit.kept = kept_part(reply);
    } else if (const bool is_fault = comes_of_a_fault(reply);
               (is_fault && step.pattern.starts_with('*')) ||
               !matches_pattern(filled(visit, step.pattern), reply)) {
      if (step.kind == StepKind::tries) return end(visit);
      const bool has_hung_up = reply == lost_connection && visit.patience < reply_patience;
      if (!is_fault ||
          (is_calm(visit) && !has_hung_up && !has_missed_messages(visit, step.connection, reply)))
        return fail(visit, step, reply);
      visit.has_failed_watch = step.words[0] == "WATCH";
      if (!visit.has_failed_watch || visit.awaited == 0) end(visit);
      return;
    }
    go_on(visit);
  };
  send(visit, step.connection, filled(visit, step.words),
       holds_up ? visit.patience : endless_patience, judge);
}

// A promise to one connection may lapse with another, so all idle ones are tried each time.
void Visitors::repeat(Visit& visit, const DialogueStep& step) {
  const auto take = [this, &visit, &step](size_t connection, const std::string& reply) {
    std::string& pushed = visit.lines.at(connection).pushed;
    const bool is_awaited = connection == step.connection && step.kind == StepKind::repeats;
    if (comes_of_a_fault(reply) && !(is_awaited && reply == step.pattern))
      return is_calm(visit) && !has_missed_messages(visit, connection, reply)
                 ? fail(visit, step, reply)
                 : end(visit);
    if (drops_whole_cache(pushed)) return end(visit);
    if (connection == step.connection) visit.shown = is_awaited ? reply : pushed;
    if (--visit.awaited > 0) return;
    if (step.kind == StepKind::awaits)
      visit.shown = has_waiter(filled(visit, step.words[0])) ? "waiter" : "nobody";
    if (matches_pattern(filled(visit, step.pattern), visit.shown)) {
      if (step.kind == StepKind::hears) visit.lines.at(step.connection).pushed.clear();
      ++visit.next;
      visit.pause = {};
      return go_on(visit);
    }
    visit.pause = std::min(visit.pause * 2 + milliseconds(2), milliseconds(400));
    go_on_after(visit, visit.pause);
  };
  std::vector<size_t> asked{step.connection};
  for (const auto& [connection, line] : visit.lines) {
    if (connection != step.connection && line.is_open && !line.client.busy())
      asked.push_back(connection);
  }
  visit.awaited = asked.size();
  for (const size_t connection : asked) {
    const bool is_repeated = connection == step.connection && step.kind == StepKind::repeats;
    send(visit, connection, is_repeated ? filled(visit, step.words) : Words{"PING"}, reply_patience,
         std::bind_front(take, connection));
  }
}

void Visitors::send(Visit& visit, size_t connection, Words words, Duration patience,
                    std::function<void(const std::string&)> then) {
  const NodeId node = nodes_[random_.below(nodes_.size())];
  Line fresh{{simulation_, visiting_client, {node}, random_.next()}, true};
  Line& line = visit.lines.try_emplace(connection, std::move(fresh)).first->second;
  ++visit.under_way;
  line.client.command({{}, {}, std::move(words), patience, !std::exchange(line.connects, false)},
                      [&visit, &line, then = std::move(then)](const workload::Answer& answer) {
                        --visit.under_way;
                        line.is_open = answer.value.has_value();
                        for (const resp::Value& one : answer.pushed) line.pushed += describe(one);
                        if (visit.is_over || line.has_left) return;
                        then(answer.value ? describe(*answer.value) : std::string(lost_connection));
                      });
}

// Also without a fault, a node that lags can be sent a snapshot. It then closes its subscribers.
bool Visitors::has_missed_messages(const Visit& visit, size_t connection,
                                   std::string_view reply) const {
  const auto listens = [&](const DialogueStep& step) {
    return step.connection == connection && !step.words.empty() &&
           (step.words[0].ends_with("SUBSCRIBE") || step.words[0] == "MONITOR");
  };
  const auto tells_of_snapshot = [&](const sim::LogLine& line) {
    return line.node == visit.lines.at(connection).client.at() &&
           line.text.ends_with("is installed") && simulation_.now() - line.when < seconds(1);
  };
  return reply == lost_connection && std::ranges::any_of(visit.dialogue.steps, listens) &&
         std::ranges::any_of(simulation_.log_lines(), tells_of_snapshot);
}

bool Visitors::has_waiter(const std::string& key) const {
  return std::ranges::any_of(oracle_.of_all_groups(), [&](const Oracle* group) {
    return group->state().data().waiters.next(0, key, 0) != nullptr;
  });
}

void Visitors::end(Visit& visit, Tour::Ending ending) {
  if (std::exchange(visit.is_over, true)) return;
  if (visit.is_on_tour && !tour_->note_end(visit.dialogue, ending))
    oracle_.fail(fmt::format(
        "{} ({}) gets no verdict again and again in a healed cluster, at last in step {}",
        visit.name, visit.dialogue.name, visit.next));
  simulation_.after({}, [&visit] {
    for (auto& [connection, line] : visit.lines) line.client.leave();
  });
}

void Visitors::fail(const Visit& visit, const DialogueStep& step, std::string_view reply) {
  oracle_.fail(
      fmt::format("{} ({}) sends `{:.200}` to node {}, and gets {:.400} instead of {}", visit.name,
                  visit.dialogue.name, fmt::format("{}", fmt::join(filled(visit, step.words), " ")),
                  visit.lines.at(step.connection).client.at(), reply,
                  visit.has_failed_watch ? "a refusal, as WATCH has failed" : step.pattern));
}

std::string Visitors::filled(const Visit& visit, std::string_view text) {
  if (text == kept_reply) return visit.kept;  // it may be binary
  std::string result(text);
  boost::replace_all(result, kept_reply, visit.kept);
  boost::replace_all(result, "^", visit.name);
  return result;
}

auto Visitors::filled(const Visit& visit, const Words& words) -> Words {
  Words result;
  for (const std::string& word : words) result.push_back(filled(visit, word));
  return result;
}

}  // namespace coterie::trial
