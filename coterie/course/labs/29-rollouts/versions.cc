// See versions.h.
#include "coterie/course/labs/29-rollouts/versions.h"

#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/client/balance/pool.h"
#include "coterie/course/lab_runner/simulation.h"
#include "coterie/course/lab_runner/store.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::deploy {

namespace {

using balance::Policy;

// The shop's servers are nodes 1 to n; the database and billing follow.
class Company {
 public:
  Company(Gate gate, uint32_t servers, const balance::PoolOptions& pool,
          picture::RunRecorder* story)
      : gate_(gate),
        database_(servers + 1),
        billing_(servers + 2),
        pool_(pool),
        versions_(servers + 3),
        story_(story) {
    for (NodeId server(1); server < database_; server = server.next()) {
      pool_.add(server);
      start(server, 1);
    }
    start(billing_, 1);
    seen_.changes = {
        "Who changed what", {"team", "change", "field written", "reads that fail"}, {}};
  }

  Upgrade run(uint64_t orders) {
    lab::Share uncounted;
    for (NodeId server(1); server < database_; server = server.next()) {
      pool_.drain(server);
      if (story_) story_->rests(now_, server);
      serve(orders, seen_.shop_failures, uncounted);
      start(server, 2);
      pool_.resume(server, now_);
    }
    log("shop", "begins its rolling update");
    serve(orders, uncounted, seen_.billing_failures);
    log("shop", "has version 2 everywhere");
    start(billing_, 2);
    serve(orders, uncounted, uncounted);
    log("billing", "installs version 2");
    return std::move(seen_);
  }

  Instant now() const { return now_; }

 private:
  // A reader announces its version, and the shop looks whether it may write the new name now.
  void start(NodeId node, uint32_t version) {
    versions_[node.value] = version;
    store_.run(1, {version == 1 ? "SADD" : "SREM", "old-readers", fmt::to_string(node.value)});
    const bool billing_old =
        store_.run(1, {"SISMEMBER", "old-readers", fmt::to_string(billing_.value)}) == "1";
    const bool overlooked = gate_ == Gate::own_servers && billing_old;
    gate_open_ =
        gate_ == Gate::none || store_.run(1, {"SCARD", "old-readers"}) == (overlooked ? "1" : "0");
    if (story_)
      story_->stands(now_, node, picture::Standing::Role::other, fmt::format("version {}", version),
                     version);
  }

  void serve(uint64_t orders, lab::Share& shop, lab::Share& billing) {
    for (uint64_t i = 0; i < orders; ++i) {
      const std::string key = fmt::format("order:{}", ++orders_);
      const NodeId writer = pool_.choose(now_);
      seen_.renamed = versions_[writer.value] == 2 && gate_open_;
      (seen_.renamed ? phase_.new_written : phase_.old_written) = true;
      store_.run(1, {"HSET", key, field(), "995"});
      draw(writer, database_, "write");
      shop.add(!read(pool_.choose(now_), key));
      billing.add(!read(billing_, key));
      now_ = now_ + seconds(2);
    }
  }

  bool read(NodeId reader, const std::string& key) {
    const bool found =
        !store_.run(1, {"HGET", key, "price"}).empty() ||
        (versions_[reader.value] == 2 && !store_.run(1, {"HGET", key, "cents"}).empty());
    phase_.failures.add(!found);
    draw(database_, reader, "read");
    if (story_ && !found) story_->note(now_, reader, "no price");
    return found;
  }

  const char* field() const { return seen_.renamed ? "cents" : "price"; }  // of the last order

  void log(const char* team, const char* change) {
    const Phase phase = std::exchange(phase_, {});
    seen_.failures += phase.failures.hits;
    seen_.changes.lines.push_back(
        {team, change, phase.old_written && phase.new_written ? "either" : field(),
         fmt::format("{} of {}", phase.failures.hits, phase.failures.count)});
  }

  void draw(NodeId from, NodeId to, const char* kind) {
    if (!story_) return;
    const Instant sent = now_ + seconds(2);
    now_ = now_ + seconds(3);
    lab::add_message(story_->run(), from.value, to.value, {sent.ns, now_.ns}, kind, field());
  }

  struct Phase {  // since the last line of the log
    lab::Share failures;
    bool old_written = false, new_written = false;
  };

  Gate gate_;
  NodeId database_, billing_;
  balance::Pool pool_;
  std::vector<uint32_t> versions_;  // by node
  picture::RunRecorder* story_;     // may be null
  lab::Store store_;
  bool gate_open_ = false;
  uint64_t orders_ = 0;
  Instant now_;  // matters only in a story
  Phase phase_;
  Upgrade seen_;
};

}  // namespace

Upgrade observe_upgrade(Gate gate, uint32_t servers, uint64_t orders, uint64_t seed) {
  return Company(gate, servers, {Policy::weighted_random, seed}, nullptr).run(orders);
}

picture::Run draw_upgrade(Gate gate) {
  picture::RunRecorder story(5);
  uint64_t lane = 0;
  for (const char* name : {"shop 1", "shop 2", "shop 3", "orders", "billing"})
    story.name(NodeId(++lane), name);
  Company company(gate, 3, {Policy::round_robin}, &story);
  const char* when = gate == Gate::none          ? "at once"
                     : gate == Gate::own_servers ? "when the shop is upgraded"
                                                 : "when all readers are upgraded";
  story.run().title = fmt::format("\"price\" becomes \"cents\" {}. Failed reads: {}", when,
                                  company.run(1).failures);
  return story.finish(company.now());
}

}  // namespace coterie::labs::deploy
