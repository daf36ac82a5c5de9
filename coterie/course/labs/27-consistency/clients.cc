// See clients.h.
#include "coterie/course/labs/27-consistency/clients.h"

#include <utility>

#include "coterie/tools/checker/consistency.h"

namespace coterie::labs::models {

namespace {

constexpr uint32_t ann = 1, ben = 2, cai = 3;
constexpr int requests_each = 6;

class Clients {
 public:
  explicit Clients(Store& store) : store_(store) { recorded_.clients = {"Ann", "Ben", "Cai"}; }

  // After the pause the client sends the call; `then` runs when it has the answer.
  void ask(
      uint32_t client, NodeId replica, Duration pause, const checker::Call& call,
      const std::function<void()>& then = [] {}) {
    open_ += 1;
    store_.after(pause, [=, this] {
      const size_t index = recorded_.history.size();
      recorded_.history.push_back(
          {client, {call}, {}, store_.now().ns, 0, checker::Outcome::unknown, {}});
      store_.ask(client, replica, call, [=, this](const lab::Reply& reply) {
        note(recorded_.history[index], reply);
        then();
      });
    });
  }

  void ask_at_random(uint32_t client, NodeId replica, int left, const Habits& habits,
                     const std::string& suffix, Random& random) {
    if (left == 0) return;
    if (random.chance(habits.move))
      replica = NodeId((replica.value + random.below(replicas - 1)) % replicas + 1);
    checker::Call call{"get", (random.chance(0.5) ? "x" : "y") + suffix, {}};
    if (random.chance(0.5)) {
      call.name = "set";
      call.args = {std::to_string(++values_)};
    }
    ask(client, replica, nanoseconds(random.between(1, 2 * habits.pause.ns)), call,
        [=, this, &habits, &suffix, &random] {
          ask_at_random(client, replica, left - 1, habits, suffix, random);
        });
  }

  // Every store answers in the end, if only with a timeout.
  void wait() {
    while (open_ > 0) store_.run_until([this] { return open_ == 0; });
  }
  checker::NamedHistory take() {
    wait();
    return std::move(recorded_);
  }

 private:
  void note(checker::Operation& operation, const lab::Reply& reply) {
    open_ -= 1;
    operation.returned_ns = store_.now().ns;
    operation.outcome = reply.outcome;
    const std::string result = operation.calls[0].name == "set" ? "OK" : reply.text;
    if (reply.outcome == checker::Outcome::ok && !result.empty())
      operation.result = checker::Value::of(result);
  }

  Store& store_;
  checker::NamedHistory recorded_;
  int open_ = 0, values_ = 0;
};

picture::Verdict verdict_on(const checker::NamedHistory& recorded) {
  const checker::ConsistencyResult result =
      check_consistency(recorded.history, checker::Consistency::causal);
  if (result.verdict == checker::Verdict::holds)
    return {picture::Verdict::Kind::holds, "Cai finds the answer and its question.", {}};
  return {picture::Verdict::Kind::violated,
          "Cai finds the answer and no question: causal consistency forbids that.",
          result.operations};
}

}  // namespace

checker::NamedHistory random_requests(Store& store, const Habits& habits, const std::string& suffix,
                                      Random& random) {
  Clients clients(store);
  for (const uint32_t client : {ann, ben, cai})
    clients.ask_at_random(client, NodeId(client), requests_each, habits, suffix, random);
  clients.wait();
  store.settle();
  const Instant settled = store.now() + nanoseconds(1);
  for (const char* key : {"x", "y"}) {
    for (const uint32_t client : {ann, ben, cai})
      clients.ask(client, NodeId(client), nanoseconds(1), {"get", key + suffix, {}});
    clients.wait();
  }
  checker::NamedHistory recorded = clients.take();
  recorded.settled_ns = settled.ns;
  return recorded;
}

checker::NamedHistory conversation(Store& store, const std::string& suffix, Duration thinking,
                                   Duration reaction) {
  const std::string question = "question" + suffix, answer = "answer" + suffix;
  Clients clients(store);
  const auto act = [&](uint32_t client, const checker::Call& call, Duration pause = {}) {
    clients.ask(client, NodeId(client), reaction + pause, call);
    clients.wait();
  };
  act(ann, {"set", question, {"lunch?"}});
  store.run_until([&] { return store.shows(NodeId(ben), question); });
  act(ben, {"get", question, {}});
  act(ben, {"set", answer, {"yes"}}, thinking);
  store.run_until([&] { return store.shows(NodeId(cai), answer); });
  act(cai, {"get", answer, {}});
  act(cai, {"get", question, {}});
  store.run_until(
      [&] { return store.shows(NodeId(cai), question) && store.shows(NodeId(ann), answer); });
  return clients.take();
}

bool misses_question(const checker::NamedHistory& conversation) {
  const checker::Operation& last = conversation.history.back();
  return last.outcome == checker::Outcome::ok && last.result.is_null();
}

checker::NamedHistory unfinished_write(Store& store) {
  const checker::Call read{"get", "x", {}};
  Clients clients(store);
  store.cut_off(NodeId(ann));
  clients.ask(ann, NodeId(ann), {}, {"set", "x", {"1"}});
  store.after(microseconds(1), [&] { store.heal(); });
  clients.ask(ben, NodeId(ann), microseconds(2), read, [&] {
    store.cut_off(NodeId(ann));
    clients.ask(cai, NodeId(cai), microseconds(1), read);
  });
  return clients.take();
}

picture::Run draw_conversation(StoreOptions options) {
  const Duration reaction = options.delay / 4 + microseconds(1);
  StoreOptions probe = options;
  probe.design = Design::leaderless;
  for (int tries = 0; tries < 500; ++tries, ++probe.seed) {
    if (misses_question(conversation(*make_store(probe), "", {}, reaction))) break;
  }
  options.seed = probe.seed;
  options.watched = true;
  const std::unique_ptr<Store> store = make_store(options);
  const checker::NamedHistory recorded = conversation(*store, "", {}, reaction);
  bool over = false;
  store->after(reaction * 2, [&over] { over = true; });
  store->run_until([&over] { return over; });

  std::vector<picture::ClientOperation> operations;
  operations.reserve(recorded.history.size());
  for (const checker::Operation& one : recorded.history) operations.push_back({one, one.client});
  picture::Run run = store->finish(std::move(operations), verdict_on(recorded));
  run.title = "Ann (client 1) asks, Ben (2) answers, and Cai (3) reads both, each at another node";
  return run;
}

}  // namespace coterie::labs::models
