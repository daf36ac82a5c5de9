// What may clients see of a replicated store? The same clients use five stores, and a checker that
// knows none of them says which consistency models allow each history.
#include "coterie/tools/checker/consistency.h"

#include <array>
#include <utility>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/27-consistency/clients.h"
#include "coterie/course/labs/27-consistency/theory.h"

namespace coterie::labs {

namespace {

using checker::Consistency;
using checker::consistency_models;
using checker::NamedHistory;
using models::Design;

constexpr uint64_t conversations_per_run = 15;
// In the order of Design.
constexpr std::array<const char*, 5> store_names = {"Raft", "Raft, local reads", "causal",
                                                    "quorums", "leaderless"};

models::StoreOptions options_of(Design design, const lab::Setup& setup) {
  return {
      .design = design == Design::raft && setup.breaks("local-reads") ? Design::raft_local : design,
      .seed = mix_seed(setup.seed, static_cast<uint64_t>(design)),
      .delay = setup.breaks("one-machine") ? Duration{} : setup.settings.duration("delay"),
      .drops_sessions = setup.breaks("no-session"),
      .drops_dependencies = setup.breaks("no-dependencies"),
      .never_repairs = setup.breaks("no-repair")};
}

bool allows(Consistency model, const NamedHistory& named) {
  const checker::ConsistencyOptions options{.settled_ns = named.settled_ns, .explain = false};
  return check_consistency(named.history, model, options).verdict == checker::Verdict::holds;
}

// The histories of one store.
struct Survey {
  std::array<lab::Share, consistency_models.size()> allowed;
  lab::Sample read_ms, write_ms;

  const lab::Share& by(Consistency model) const { return allowed[static_cast<size_t>(model)]; }
  uint64_t forbidden_by(Consistency model) const { return by(model).count - by(model).hits; }

  void add(const NamedHistory& named) {
    for (size_t i = 0; i < allowed.size(); ++i)
      allowed[i].add(allows(consistency_models[i].model, named));
    for (const checker::Operation& one : named.history) {
      if (one.outcome != checker::Outcome::ok || one.called_ns >= *named.settled_ns) continue;
      (one.calls[0].name == "get" ? read_ms : write_ms)
          .add(static_cast<double>(one.returned_ns - one.called_ns) / 1e6);
    }
  }
};

using Surveys = std::array<Survey, store_names.size()>;
const Survey& of(const Surveys& surveys, Design design) {
  return surveys[static_cast<size_t>(design)];
}

Survey survey(Design design, const lab::Setup& setup) {
  models::StoreOptions options = options_of(design, setup);
  options.loss = setup.settings.real("loss");
  const bool stay = design == Design::raft_local && !setup.breaks("any-node");
  const models::Habits habits{setup.settings.duration("pause"),
                              stay ? 0 : setup.settings.real("move")};
  const auto store = make_store(options);
  Random random(mix_seed(options.seed, 100));
  Survey found;
  for (uint64_t run = 0; run < setup.runs; ++run)
    found.add(random_requests(*store, habits, std::to_string(run), random));
  return found;
}

struct Conversations {
  lab::Share missed;
  NamedHistory example;  // one in which Cai missed the question, if there was any
};

Conversations converse(Design design, Duration thinking, uint64_t count, const lab::Setup& setup) {
  models::StoreOptions options = options_of(design, setup);
  options.seed = mix_seed(options.seed, static_cast<uint64_t>(thinking.ns));
  const auto store = make_store(options);
  Conversations found;
  for (uint64_t i = 0; i < count; ++i) {
    NamedHistory named = conversation(*store, std::to_string(i), thinking);
    const bool missed = models::misses_question(named);
    if (found.missed.hits == 0) found.example = std::move(named);
    found.missed.add(missed);
  }
  return found;
}

std::string percent(const lab::Share& share) {
  // Rounded down: 100 % means all.
  const uint64_t per_thousand = 1000 * share.hits / share.count;
  return lab::spoken(static_cast<double>(per_thousand) / 10, "%");
}

// The shares are those of a Ben who answers at once.
picture::Plot overtaking_plot(const lab::Share& leaderless, const lab::Share& causal,
                              const lab::Setup& setup) {
  const auto measured = [&](Design design, const lab::Share& at_once) {
    picture::Curve curve{fmt::format("{} store", store_names[static_cast<size_t>(design)])};
    for (const int ms : {0, 5, 15, 30}) {
      const lab::Share missed =
          ms == 0 ? at_once : converse(design, milliseconds(ms), at_once.count / 2, setup).missed;
      curve.points.push_back(lab::point_of(static_cast<double>(ms), missed));
    }
    return curve;
  };
  const double bound_ms = 2e3 * setup.settings.duration("delay").seconds();
  picture::Curve theory{"leaderless store", picture::Curve::Role::theory};
  for (int step = 0; step <= 60; ++step)
    theory.points.push_back({step / 2.0, 100 * models::overtaken(step / 2.0 / bound_ms)});
  return {fmt::format("If Ben answers at once, {} of his answers are read before the question",
                      percent(leaderless)),
          {"Ben answers after", "ms"},
          {"answers without their question", "%", false, 0},
          {theory, measured(Design::leaderless, leaderless), measured(Design::causal, causal)},
          {}};
}

picture::Plot models_plot(const Surveys& surveys) {
  constexpr Consistency shown[] = {Consistency::linearizable, Consistency::sequential,
                                   Consistency::causal_plus, Consistency::eventual};
  picture::Plot plot;
  plot.title = fmt::format(
      "Causal+ allows {} of the leaderless store's histories, and {} of the causal store's",
      percent(of(surveys, Design::leaderless).by(Consistency::causal_plus)),
      percent(of(surveys, Design::causal).by(Consistency::causal_plus)));
  plot.x = {"model"};
  plot.y = {"histories that the model allows", "%", false, 0, 100};
  for (const Consistency model : shown)
    plot.x.names.emplace_back(consistency_models[static_cast<size_t>(model)].name);
  for (const Design design :
       {Design::raft, Design::raft_local, Design::causal, Design::leaderless}) {
    picture::Curve curve{.name = store_names[static_cast<size_t>(design)],
                         .shape = picture::Curve::Shape::bars};
    for (const Consistency model : shown) {
      const lab::Share& share = of(surveys, design).by(model);
      curve.points.push_back(lab::point_of(static_cast<double>(curve.points.size()), share));
    }
    plot.curves.push_back(std::move(curve));
  }
  return plot;
}

lab::Table stores_table(const Surveys& surveys) {
  lab::Table table{"The histories that each model allows, and what the clients wait for that",
                   {""}};
  table.head.insert(table.head.end(), store_names.begin(), store_names.end());
  const auto add_line = [&](std::string_view name, const auto& cell) {
    table.lines.push_back({std::string(name)});
    for (const Survey& one : surveys) table.lines.back().push_back(cell(one));
  };
  for (const checker::ConsistencyInfo& info : consistency_models)
    add_line(info.name, [&](const Survey& one) { return percent(one.by(info.model)); });
  add_line("a read takes",
           [](const Survey& one) { return fmt::format("{:.1f} ms", one.read_ms.mean()); });
  add_line("a write takes",
           [](const Survey& one) { return fmt::format("{:.1f} ms", one.write_ms.mean()); });
  return table;
}

lab::Table history_table(NamedHistory named) {
  for (checker::Operation& one : named.history) one.calls[0].key.resize(1);
  lab::Table table{"One history: " + named.text({0, 1, 2, 3, 4}),
                   {"model", "allows it", "demands"}};
  for (const checker::ConsistencyInfo& info : consistency_models) {
    table.lines.push_back({std::string(info.name), allows(info.model, named) ? "yes" : "no",
                           std::string(info.demand)});
  }
  return table;
}

// No run can show that a model always holds, but one can refute it.
lab::Answer strongest_model(const Survey& local_reads) {
  lab::Answer answer{fmt::format("{} of the histories are sequential, and {} linearizable",
                                 percent(local_reads.by(Consistency::sequential)),
                                 percent(local_reads.by(Consistency::linearizable))),
                     "all nodes apply one log, some of them later"};
  if (local_reads.forbidden_by(Consistency::sequential) == 0) answer.choice = 1;
  return answer;
}

lab::Outcome run(const lab::Setup& setup) {
  Surveys surveys;
  for (size_t i = 0; i < surveys.size(); ++i) {
    surveys[i] = survey(static_cast<Design>(i), setup);
    setup.at(0.15 * static_cast<double>(i + 1));
  }
  const Conversations leaderless =
      converse(Design::leaderless, {}, conversations_per_run * setup.runs, setup);
  const Conversations causal =
      converse(Design::causal, {}, conversations_per_run * setup.runs, setup);
  const auto promise = [&](std::string name, Design design, Consistency model, std::string by) {
    return lab::counted(std::move(name), of(surveys, design).forbidden_by(model), 0, "histories",
                        std::move(by));
  };

  lab::Outcome outcome;
  outcome.rows = {simulated("leaderless: an answer without its question", leaderless.missed,
                            models::overtaken(0), "P(X + Y < Z) = 1/3!"),
                  lab::counted("causal: an answer without its question", causal.missed.hits, 0,
                               "times", "a write waits for its causes"),
                  promise("Raft: not linearizable", Design::raft, Consistency::linearizable,
                          "reads ask a majority"),
                  promise("Raft, local reads: not sequential", Design::raft_local,
                          Consistency::sequential, "one log, and clients stay"),
                  promise("causal: not causal+", Design::causal, Consistency::causal_plus,
                          "the session moves along"),
                  promise("leaderless: not eventual", Design::leaderless, Consistency::eventual,
                          "lost writes are sent again")};
  const NamedHistory unfinished = unfinished_write(*make_store(options_of(Design::quorums, setup)));
  outcome.rows.push_back(example(lab::counted("quorums, an unfinished write: not linearizable",
                                              allows(Consistency::linearizable, unfinished) ? 0 : 1,
                                              1, "", unfinished.text({0, 1, 2}))));
  outcome.plots = {overtaking_plot(leaderless.missed, causal.missed, setup), models_plot(surveys)};
  outcome.tables = {history_table(leaderless.example), stores_table(surveys)};
  if (setup.story) {
    const Design drawn = setup.settings.is("store", "raft")     ? Design::raft
                         : setup.settings.is("store", "causal") ? Design::causal
                                                                : Design::leaderless;
    outcome.story = draw_conversation(options_of(drawn, setup));
  }
  outcome.finding = fmt::format(
      "With no message lost, the leaderless store shows {} of the answers before their questions; "
      "the causal store, which also answers from one replica, shows {}.",
      percent(leaderless.missed), percent(causal.missed));
  outcome.answers = {
      answer_from(outcome.rows[0]),
      {fmt::format("{} of the random histories are linearizable; an unfinished write gives {}",
                   percent(of(surveys, Design::quorums).by(Consistency::linearizable)),
                   unfinished.text({0, 1, 2})),
       "a read may see a write under way, and the next one miss it", 1},
      strongest_model(of(surveys, Design::raft_local))};
  return outcome;
}

}  // namespace

lab::Lab consistency() {
  lab::Lab lab;
  lab.question = "Can you read an answer before its question?";
  lab.summary = "consistency models: which of them allow the histories of five stores";
  lab.texts = "Comprehensive Introduction, 4.2; Smith";
  lab.rows = {"R40", "R41", "R42", "R43"};
  lab.parameters = {
      lab::duration(
          "delay",
          "the mean delay of a message between replicas; delays range from 0 to twice this", "20ms",
          "100us", "80ms"),
      lab::duration("pause", "mean time between a client's requests", "5ms", "100us", "1s"),
      lab::real("move", "the probability that a client sends a request to another replica", "0.3",
                0, 1),
      lab::real(
          "loss",
          "the probability that a message is lost; does not apply to Raft or to the conversations",
          "0.03", 0, 0.2),
      lab::choice("store", "which store the diagram shows", {"leaderless", "causal", "raft"})};
  lab.key = "delay";
  lab.stops = {"100us", "1ms", "2ms", "5ms", "10ms", "20ms", "50ms"};
  lab.scene = "store";
  lab.questions = {
      {"Ann, Ben and Cai each use a different replica. A write is sent to the other two at once, "
       "and takes 0 to 40 ms, at random, to reach each. Ann posts a question, and Ben answers it "
       "as soon as he sees it. How often does Cai see the answer before the question?",
       "%"},
      {"Every write waits for two of three replicas, and every read asks two. Does "
       "the store behave like a single copy: is it linearizable?",
       "",
       {"always", "mostly, but not always", "hardly ever"}},
      {"Writes go through Raft. Each client stays with one node, which answers reads from its own "
       "memory. Which is the strongest consistency model that always holds?",
       "",
       {"linearizable", "sequential", "causal", "eventual"}}};
  lab.breaks = {
      {"no-repair",
       "a write is sent once, and \"eventually\" is left to happen by itself, as in the course"},
      {"no-dependencies", "the causal store keeps only the order of each replica's own writes"},
      {"no-session", "clients of the causal store move to another replica without their session"},
      {"local-reads", "Raft's nodes answer reads from their own memory, and that is called strong"},
      {"any-node", "a load balancer sends local reads to any of Raft's nodes"},
      {"one-machine",
       "the store is tested with all replicas on one machine, where latency is zero"}};
  lab.runs = 60;
  lab.runs_least = 2;
  lab.runs_most = 3'000;
  lab.run = run;
  return lab;
}

}  // namespace coterie::labs
