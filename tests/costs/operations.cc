// See operations.h. Round trips are counted over distant links. All else is counted over short ones, where
// an operation ends long before the next heartbeat.
#include "tests/costs/operations.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include <fmt/format.h>

#include "tests/costs/metered_heap.h"

namespace coterie::costs {

namespace {

constexpr Duration far = milliseconds(40), near = microseconds(200);
constexpr size_t repetitions = 5;

class Meter {
 public:
  using Client = MeteredCluster::Client;
  using Action = std::function<void()>;

  explicit Meter(const Shape& shape) : cluster(shape) {}

  void ask(Client client, const Pipeline& pipeline) {
    cluster.send(client, pipeline);
    receive(client);
  }
  std::vector<Client> connect_thirty() {
    std::vector<Client> clients(30);
    for (uint32_t i = 0; i < clients.size(); ++i) clients[i] = cluster.connect(1 + i % 3);
    return clients;
  }
  void receive(Client client) {
    if (const resp::Value reply = cluster.receive(client); reply.is_error()) error_ = reply.text;
  }

  // Medians, so that work which is merely due at that moment does not count. Each of the three nodes may
  // write its journal back during another repetition, so written bytes take the second lowest count.
  void measure(
      const std::string& name, const Action& action, const Action& before = [] {}) {
    std::array<std::vector<double>, count_names.size()> samples;
    for (const Duration round_trip : {far, near}) {
      cluster.set_round_trip(round_trip);
      if (round_trip == near) {
        cluster.warm_up(leader);
        cluster.warm_up(follower);
      }
      for (size_t i = 0; i < repetitions; ++i) {
        before();
        cluster.run_for(round_trip == far ? far * 4 : milliseconds(53));
        const Counts counts = count(action);
        for (size_t kind = 0; kind < counts.size(); ++kind) {
          if ((kind == 0) == (round_trip == far)) samples[kind].push_back(counts[kind]);
        }
      }
    }
    Measured& one = measured.emplace_back(Measured{name, {}, std::exchange(error_, {})});
    for (size_t kind = 0; kind < samples.size(); ++kind) {
      std::ranges::sort(samples[kind]);
      one.counts[kind] = samples[kind][count_names[kind] == "written" ? 1 : repetitions / 2];
    }
  }
  void measure(const std::string& name, Client client, const Pipeline& pipeline) {
    measure(name, [&] { ask(client, pipeline); });
  }
  void measure_idleness() {
    cluster.run_for(seconds(8));  // until the journals are written back
    Counts counts = count([&] { cluster.run_for(seconds(10)); });
    counts[0] = counts[5] = 0;
    measured.push_back({"ten idle seconds", counts});
  }

  MeteredCluster cluster;
  const Client leader = cluster.connect(1), follower = cluster.connect(2),
               third = cluster.connect(3);
  std::vector<Measured> measured;

 private:
  // With what follows at once, such as the last follower's sync.
  Counts count(const Action& action) {
    const Totals before = cluster.totals();
    forget_heap_peaks();
    action();
    const Duration took = cluster.totals().time - before.time;
    cluster.run_for(milliseconds(3));
    const Totals after = cluster.totals();
    const auto rise = [&](uint64_t Totals::*count) {
      return static_cast<double>(after.*count - before.*count);
    };
    return {std::round(2 * took.seconds() / far.seconds()) / 2,
            rise(&Totals::syncs),
            rise(&Totals::sent_bytes),
            rise(&Totals::read_bytes),
            rise(&Totals::written_bytes),
            static_cast<double>(heap_peak_bytes())};
  }

  std::string error_;
};

std::string text(size_t bytes) { return std::string(bytes, 'v'); }

Pipeline repeated(int count, const std::function<Words(const std::string& number)>& make) {
  Pipeline pipeline;
  for (int i = 0; i < count; ++i) pipeline.push_back(make(std::to_string(i)));
  return pipeline;
}

Pipeline hundred_writes() {
  return repeated(100, [](const auto& number) { return Words{"SET", "key" + number, text(100)}; });
}

Words script_on(const std::string& first, const std::string& second) {
  return {"EVAL", "redis.call('SET', KEYS[2], redis.call('INCR', KEYS[1]))", "2", first, second};
}

void measure_shared_keys(Meter& meter) {
  meter.measure(
      "30 pipelined scripts with two keys each", meter.leader,
      repeated(30, [](const auto& number) { return script_on("a" + number, "b" + number); }));
  const auto clients = meter.connect_thirty();
  meter.measure("30 clients each send a `MULTI` with one shared key", [&] {
    for (const Meter::Client client : clients) {
      meter.cluster.send(
          client, {{"MULTI"}, {"INCR", fmt::format("own{}", client)}, {"INCR", "hits"}, {"EXEC"}});
    }
    for (const Meter::Client client : clients) meter.receive(client);
  });
}

void measure_backlog(Meter& meter, const std::string& urgent, const std::string& usual) {
  const Words pop{"BLPOP", urgent, usual, "0"};
  Words push{"RPUSH", usual};
  push.resize(2'000, text(100));
  meter.ask(meter.leader, {push});
  const auto workers = meter.connect_thirty();
  for (uint32_t i = 0; i < 3; ++i) meter.ask(workers[i], {pop});  // each node learns of the backlog
  meter.measure("30 workers each send `BLPOP` on two groups, with a backlog in the second", [&] {
    for (const Meter::Client worker : workers) meter.cluster.send(worker, {pop});
    for (const Meter::Client worker : workers) meter.receive(worker);
  });
}

// The nodes take turns at these keys.
void measure_turns(Meter& meter, const std::string& first, const std::string& second) {
  const auto clients = meter.connect_thirty();
  meter.measure("30 clients each run a script with one shared key", [&] {
    for (const Meter::Client client : clients)
      meter.cluster.send(client, {script_on("hits", fmt::format("own{}", client))});
    for (const Meter::Client client : clients) meter.receive(client);
  });
  const Words pop{"BLPOP", first, second, "0"}, push{"RPUSH", second, text(100)};
  meter.measure("30 workers each push a job and take one from two groups, three times", [&] {
    for (const Meter::Client client : clients)
      meter.cluster.send(client, {push, pop, push, pop, push, pop});
    for (const Meter::Client client : clients) meter.receive(client);
  });
}

void measure_watch(Meter& meter, Meter::Client client, const std::string& key,
                   const std::string& suffix) {
  meter.measure("`WATCH`, `GET`, `EXEC`" + suffix, [&] {
    meter.ask(client, {{"WATCH", key}});
    meter.ask(client, {{"GET", key}});
    meter.ask(client, {{"MULTI"}, {"INCR", key}, {"EXEC"}});
  });
}

void measure_local_watch(Meter& meter, Meter::Client client, const std::string& key,
                         const std::string& place) {
  meter.ask(client, {{"CONFIG", "SET", "local-watch", "yes"}});
  measure_watch(meter, client, key, " with `local-watch`" + place);
  meter.ask(client, {{"CONFIG", "SET", "local-watch", "no"}});
}

void measure_large_collections(Meter& meter) {
  Words hash{"HSET", "hash"}, list{"RPUSH", "list"}, board{"ZADD", "board"};
  for (int i = 0; i < 5'000; ++i) {
    const std::string number = std::to_string(i);
    hash.insert(hash.end(), {number, text(100)});
    list.push_back(text(100));
    board.insert(board.end(), {number, number + text(100)});
  }
  meter.ask(meter.leader, {hash, list, board});
  meter.ask(meter.leader, repeated(500, [](const auto&) {
              return Words{"XADD", "stream", "*", "f", text(1'000)};
            }));
  meter.measure("`HGET` in a hash of 500 kB", meter.leader, {{"HGET", "hash", "1"}});
  meter.measure("`HINCRBY` in that hash", meter.leader, {{"HINCRBY", "hash", "count", "1"}});
  meter.measure("`RPUSH` to a list of 500 kB", meter.leader, {{"RPUSH", "list", text(100)}});
  meter.measure("`ZINCRBY` in a sorted set of 500 kB", meter.leader,
                {{"ZINCRBY", "board", "1", "a"}});
  meter.measure("`XADD` to a stream of 500 kB", meter.leader,
                {{"XADD", "stream", "*", "f", text(100)}});
}

void measure_plain(Meter& meter) {
  for (const auto& [client, place] :
       {std::pair(meter.leader, ""), {meter.follower, ", at a follower"}}) {
    const auto measure = [&, at = client, suffix = place](const std::string& name,
                                                          const Pipeline& pipeline) {
      meter.measure(name + suffix, at, pipeline);
    };
    measure("`SET` of 100 bytes", {{"SET", "key", text(100)}});
    measure("`GET`", {{"GET", "key"}});
    measure("a pipeline of 100 such `SET`s", hundred_writes());
    measure("`SET` of 1 MB", {{"SET", "large", text(1'000'000)}});
    measure("`GET` of 1 MB", {{"GET", "large"}});
    measure("a script that writes", {script_on("a", "b")});
    measure("a `MULTI` that only reads", {{"MULTI"}, {"GET", "a"}, {"GET", "b"}, {"EXEC"}});
    const std::string reader = "#!lua flags=no-writes\nreturn redis.call('GET', KEYS[1])";
    meter.ask(client, {{"SCRIPT", "LOAD", reader}});
    measure("a script with `no-writes`", {{"EVAL", reader, "1", "a"}});
    measure("`PUBLISH`", {{"PUBLISH", "news", text(100)}});
    measure_watch(meter, client, "a", place);
    measure_local_watch(meter, client, "a", place);
    meter.measure(
        std::string("`RPUSH` that wakes a `BLPOP` at another node") + place,
        [&, at = client] {
          meter.ask(at, {{"RPUSH", "queue", text(100)}});
          meter.receive(meter.third);
        },
        [&] {
          meter.cluster.send(meter.third, {{"BLPOP", "queue", "0"}});
        });
  }
  measure_shared_keys(meter);
  measure_large_collections(meter);
  meter.ask(meter.leader,
            {{"FT.CREATE", "index", "PREFIX", "1", "page", "SCHEMA", "body", "TEXT"}});
  meter.ask(
      meter.leader, repeated(1'000, [](const auto& number) {
        return Words{"HSET", "page" + number, "body", "a common text with the word w" + number};
      }));
  meter.measure("`FT.SEARCH` for a word in all of 1,000 hashes", meter.leader,
                {{"FT.SEARCH", "index", "common"}});
}

// The client's node leads none of the groups with the keys.
void measure_sharded(Meter& meter) {
  const std::string a = meter.cluster.key_led_by(2, "a"), b = meter.cluster.key_led_by(3, "b");
  const std::string urgent = meter.cluster.key_led_by(2, "urgent"),
                    usual = meter.cluster.key_led_by(3, "usual");
  const Words both{"MSET", a, "1", b, "1"};
  meter.measure("`SET` of 100 bytes", meter.leader, {{"SET", a, text(100)}});
  meter.measure("`GET`", meter.leader, {{"GET", a}});
  meter.measure("a pipeline of 100 such `SET`s", meter.leader, hundred_writes());
  meter.measure("`MSET` in two groups", meter.leader, {both});
  meter.measure("that `MSET`, and then `MGET`", [&] {
    meter.ask(meter.leader, {both});
    meter.ask(meter.leader, {{"MGET", a, b}});
  });
  meter.measure("a script in two groups", meter.leader, {script_on(a, b)});
  meter.measure(
      "`BLPOP` on two groups, with a job waiting",
      [&] {
        meter.ask(meter.leader, {{"BLPOP", urgent, usual, "0"}});
      },
      [&] {
        meter.ask(meter.leader, {{"RPUSH", usual, text(100)}});
      });
  meter.measure("30 pipelined `SINTER`s in two groups", meter.leader,
                repeated(30, [&](const auto& /*number*/) {
                  return Words{"SINTER", urgent, usual};
                }));
  meter.measure("`DBSIZE`", meter.leader, {{"DBSIZE"}});
  measure_local_watch(meter, meter.leader, a, "");
  measure_turns(meter, urgent, usual);
  measure_shared_keys(meter);
  measure_backlog(meter, urgent, usual);
}

void measure_tiered(Meter& meter) {
  int version = 0;  // an equal value would not be stored again
  meter.measure("`SET` of 4 kB", [&] {
    meter.ask(meter.leader, {{"SET", "key", std::to_string(++version) + text(4'000)}});
  });
  meter.measure("`GET` of 4 kB", meter.leader, {{"GET", "key"}});
  measure_large_collections(meter);
}

}  // namespace

std::vector<Measured> measure_operations(const Setting& setting) {
  Meter meter(setting.shape);
  (setting.shape.groups > 0 ? measure_sharded
   : setting.shape.tiered   ? measure_tiered
                            : measure_plain)(meter);
  meter.measure_idleness();
  return meter.measured;
}

}  // namespace coterie::costs
