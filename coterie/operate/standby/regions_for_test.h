// For tests: two simulated clusters with clocks of their own, between which the real standby code runs.
#pragma once

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <gmock/gmock.h>

#include "coterie/operate/backup/sharded_source_for_test.h"
#include "coterie/operate/standby/feeder.h"
#include "coterie/operate/standby/roles.h"
#include "coterie/server/state/testing/visible_data.h"

namespace coterie::standby::testing {

using Words = std::vector<std::string>;

inline resp::Value value_of(std::string_view reply) {
  resp::ReplyParser parser;
  parser.feed(reply);
  const auto value = parser.next();
  return value && *value ? **value : resp::Value{resp::Value::Kind::error, 0, "TIMEOUT", {}};
}

// Its links lose replies, and cannot be opened while it is cut off.
class Region final : public backup::Source {
 public:
  Region(uint64_t seed, uint64_t groups) : cluster(3, seed, small_logs), chance(seed) {
    run({"flushall"});
    if (groups > 0) reshard(groups);
    EXPECT_TRUE(groups == 0 || cluster.settles());
  }

  std::vector<client::RedisUrl> urls() override { return cluster.urls(); }
  Result<std::unique_ptr<backup::Link>> connect(const client::RedisUrl& node) override {
    if (is_cut_off) return fail(Fault::io, "no route");
    return std::unique_ptr<backup::Link>(std::make_unique<Line>(*this, *cluster.connect(node)));
  }
  Instant now() const override { return cluster.now(); }
  uint32_t random() override { return static_cast<uint32_t>(chance.next()); }
  void wait(Duration time) override {
    cluster.wait(time);
    if (const auto work = std::exchange(while_waiting, nullptr)) work(), while_waiting = work;
  }
  bool stopping() const override { return false; }
  bool take_reload_request() override { return false; }

  void reshard(uint64_t groups) { cluster.change({.count = groups}); }
  resp::Value send(const state::CommandDefinition& command, const Words& args, uint8_t db = 0) {
    return value_of(cluster.ask(1, [&](node::Node& node) {
      return node.router().write({1}, command, db,
                                 std::vector<std::string_view>(args.begin(), args.end()), {});
    }));
  }
  resp::Value run(const Words& words, uint8_t db = 0) {
    const state::CommandDefinition* command =
        state::command_table().find(std::vector<std::string_view>(words.begin(), words.end()));
    if (command == nullptr || command->kind == state::CommandClass::connection) return {};
    return send(*command, Words(words.begin() + command->name_words, words.end()), db);
  }
  void configure(const Words& words) {
    EXPECT_EQ(send(*state::command_by_number(state::number::configure), words).text, "OK");
  }

  // From a snapshot, and with the keys that have expired.
  std::set<std::string> data() {
    backup::NodeReader reader = backup::NodeReader::connect(cluster, {}).value();
    const Mirror mirror = Mirror::load(reader, [](uint64_t) { return Result<void>(); }).value();
    std::set<std::string> all;
    for (const auto& [group, state] : mirror.groups())
      all.merge(visible_data(state.data(), 0, true));
    return all;
  }

  backup::testing::ShardedSource cluster;
  Random chance;
  double loss = 0;
  bool is_cut_off = false;
  uint64_t round_trips = 0, snapshots = 0, steps = 0, step_bytes = 0;
  std::function<void()> while_waiting;
  std::function<void(const state::StandbyPosition&)> after_step;

 private:
  static void small_logs(node::NodeOptions& options) {
    options.log.segment_bytes = 64u << 10;
    options.replica.keep_log_bytes = 4u << 10;
    options.replica.snapshot_log_bytes = 256u << 10;
    options.replica.snapshot_step_bytes_max = 256u << 10;
  }

  class Line final : public backup::Link {
   public:
    Line(Region& region, std::unique_ptr<Link> backups)
        : region_(region), backups_(std::move(backups)) {}
    Result<void> send(std::span<const std::string_view> words) override {
      has_sent_ = true;
      region_.snapshots += words.back() == "SNAPSHOT" ? 1 : 0;
      if (words[0] == "COTERIE" && words[1] != "IMPORT") return backups_->send(words);
      import_.assign(words.begin() + (words[0] == "COTERIE" ? 2 : 0), words.end());
      return {};
    }
    Result<resp::Value> receive(Duration patience) override {
      if (region_.is_cut_off) return fail(Fault::io, "no route");
      region_.round_trips += std::exchange(has_sent_, false) ? 1 : 0;
      Result<resp::Value> reply = import_.empty() ? backups_->receive(patience) : run_import();
      if (region_.chance.chance(region_.loss)) return fail(Fault::io, "the reply is lost");
      return reply;
    }

   private:
    resp::Value run_import() {
      const Words words = std::exchange(import_, {});
      if (words[0] == "LINDEX") return region_.run(words, state::staged_round_db);
      if (words[0] == "SELECT" || words[0] == "READ" || words[0] == "CONFIG") return {};
      resp::Value reply = region_.send(*state::command_by_number(state::import_number), words);
      if (words[0] != "STEP" || reply.is_error()) return reply;
      ++region_.steps;
      for (const std::string& word : words) region_.step_bytes += word.size();
      if (region_.after_step) region_.after_step(state::StandbyPosition::parse(words[3]));
      return reply;
    }

    Region& region_;
    std::unique_ptr<Link> backups_;
    Words import_;
    bool has_sent_ = false;
  };
};

// One run of `coterie standby`.
struct Program {
  Program(Region& from, Region& to, const FollowOptions& options = {})
      : primary("the primary", from, seconds(3)),
        standby("the standby", to, seconds(3)),
        follower(primary, standby, options) {}

  Result<void> iteration() {
    COTERIE_CHECK(primary.connect());
    COTERIE_CHECK(standby.connect());
    return follower.iteration();
  }

  ClusterLink primary, standby;
  Feeder follower;
};

// Sets two keys of different groups to 1, 2, 3 and so on, whenever the region's time passes.
class PairWriter {
 public:
  explicit PairWriter(Region& region) : region_(region) { write(); }
  void stop() {
    stops_ = true;
    region_.cluster.run_until([this] { return has_stopped_; });
  }
  int64_t acknowledged = 0, refused = 0;

 private:
  void write() {
    if (stops_) return void(has_stopped_ = true);
    sim::Simulation& simulation = region_.cluster.simulation;
    const std::string next = std::to_string(acknowledged + 1);
    simulation.poke(NodeId(1), [this, &simulation, next] {
      region_.cluster.at(1)->write(7, {"mset", "{a}", next, "{b}", next},
                                   [this, &simulation](const std::string& reply) {
                                     acknowledged += reply == "+OK\r\n" ? 1 : 0;
                                     refused += reply.starts_with("-READONLY") ? 1 : 0;
                                     simulation.after(milliseconds(2), [this] { write(); });
                                   });
    });
  }

  Region& region_;
  bool stops_ = false, has_stopped_ = false;
};

// -1: the two keys differ.
inline int64_t pair_in(Region& region) {
  const resp::Value both = region.run({"mget", "{a}", "{b}"});
  if (both.elements.size() != 2 || both.elements[0] != both.elements[1]) return -1;
  return both.elements[0].is_null() ? 0 : std::stoll(both.elements[0].text);
}

}  // namespace coterie::standby::testing
