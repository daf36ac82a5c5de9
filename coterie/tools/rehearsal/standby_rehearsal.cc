// See rehearsals.h. Each write gives all keys the next generation, so one moment has one generation.
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/operate/standby/lost_writes.h"
#include "coterie/operate/standby/partners.h"
#include "coterie/operate/standby/roles.h"
#include "coterie/tools/rehearsal/rehearsals.h"
#include "coterie/tools/rehearsal/stage_source.h"

namespace coterie::rehearsal {

namespace {

using standby::ClusterLink;
using trial::Stage;

constexpr int keys_of_a_generation = 6;
constexpr Duration link_patience = seconds(5);

struct Region {
  explicit Region(uint64_t seed) : stage(seed) {
    stage.found();
    if (!stage.random().chance(0.4)) return;
    stage.expect(NodeId(1), "COTERIE SHARD ADD 2 RATE 0", "\"{*");
    stage.insist(NodeId(1), "COTERIE SHARD LIST", R"(*"settled":true*)");
  }

  Stage stage;
  StageSource source{stage}, reading{stage};  // the second has no faults
};

// One run of `coterie standby`.
struct StandbyProgram {
  StandbyProgram(Region& from, Region& to, size_t step_bytes = 1u << 20)
      : primary("the primary", from.source, link_patience),
        standby("the standby", to.source, link_patience),
        feeder(primary, standby, {.step_bytes_max = step_bytes}) {}

  bool follows() { return primary.connect() && standby.connect() && feeder.iteration(); }

  ClusterLink primary, standby;
  standby::Feeder feeder;
};

class StandbyRehearsal {
 public:
  explicit StandbyRehearsal(uint64_t seed) : east_(mix_seed(seed, 1)), west_(mix_seed(seed, 2)) {}

  std::optional<std::string> run() {
    StandbyProgram creating(east_, west_);
    succeed(standby::create_standby(creating.primary, creating.standby, standby::Discard::nothing));
    write_generation(east_);
    west_.stage.expect(west_.stage.any(), "GET key0", "*LOADING*");
    follow_through_faults();
    if (random().chance(0.5)) {
      switch_as_planned(east_, west_);
      switch_by_force(west_, east_);
    } else {
      switch_by_force(east_, west_);
      switch_as_planned(west_, east_);
    }
    // One region goes on when the other is broken, so its failure may be a mere consequence.
    const auto &of_east = east_.stage.broken(), &of_west = west_.stage.broken();
    if (of_east && of_west) return *of_east + "; and in the other region, " + *of_west;
    return of_east ? of_east : of_west;
  }

 private:
  Random& random() { return east_.stage.random(); }
  bool goes_on() const { return !east_.stage.broken() && !west_.stage.broken(); }
  void require(bool holds, std::string_view otherwise) {
    if (goes_on()) east_.stage.require(holds, otherwise);
  }
  void succeed(const auto& result) {
    require(result.has_value(), result ? "" : result.error().message);
  }

  // The two simulations have clocks of their own.
  void keep_time() {
    const Instant later = std::max(east_.source.now(), west_.source.now()) + milliseconds(2);
    for (Region* region : {&east_, &west_}) region->stage.pass(later - region->source.now());
  }

  void write_generation(Region& region) {
    Stage::Words words{"MSET"};
    ++generation_;
    for (int key = 0; key < keys_of_a_generation; ++key)
      words.insert(words.end(), {fmt::format("key{}", key), fmt::format("{:<200}", generation_)});
    const std::string reply = region.stage.ask(region.stage.any(), words);
    require(reply == "OK", "a write gets " + reply);
    keep_time();
  }

  // None: the node answers with an error.
  std::optional<int64_t> generation_in(Region& region) {
    auto reader =
        backup::NodeReader::connect(region.reading, region.source.urls()[random().below(3)]);
    const std::string_view words[] = {"MGET", "key0", "key1", "key2", "key3", "key4", "key5"};
    const Result<resp::Value> reply = reader ? reader->ask(words) : std::unexpected(reader.error());
    if (!reply || reply->is_error()) return std::nullopt;
    std::set<int64_t> seen;
    for (const resp::Value& value : reply->elements) seen.insert(std::atoll(value.text.c_str()));
    require(seen.size() == 1, fmt::format("a reader sees the generations {} at once", seen));
    return *seen.begin();
  }

  void catch_up(Region& from, Region& to) {
    StandbyProgram program(from, to);
    require(program.follows() || program.follows(), "the follower does not catch up");
    require(generation_in(to) == generation_, "the standby lacks a write");
  }

  // The follower is killed after one of its steps, unless the round has too few.
  bool follow_and_be_killed(Region& from, Region& to, uint64_t steps) {
    StandbyProgram program(from, to, random().chance(0.8) ? 1'000 : 1u << 20);
    to.source.after_request = [&](std::span<const std::string> words) {
      if (words.size() < 3 || words[2] != "STEP") return;
      generation_in(to);
      to.source.is_cut_off = steps-- == 0;
    };
    const bool has_ended = program.follows();
    to.source.after_request = nullptr;
    to.source.is_cut_off = false;
    keep_time();
    return has_ended;
  }

  void follow_through_faults() {
    for (int round = 0; round < 4 && goes_on(); ++round) {
      write_generation(east_);
      Region& unlucky = random().chance(0.5) ? east_ : west_;
      const bool crashes = random().chance(0.3);
      if (crashes) unlucky.stage.restart(unlucky.stage.any());
      east_.source.loss = west_.source.loss = 0.02;
      const bool has_ended = follow_and_be_killed(east_, west_, random().below(14));
      east_.source.loss = west_.source.loss = 0;
      if (crashes) unlucky.stage.settle();
      require(!has_ended || generation_in(west_) == generation_, "a round has left a write out");
    }
    catch_up(east_, west_);
  }

  void expect_roles(Region& primary, Region& standby) {
    const NodeId node = standby.stage.any();
    standby.stage.expect(node, "SET key0 0", "*READONLY*");
    standby.stage.expect(node, "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster", "nil*");
    standby.stage.expect(node, "ROLE", "*slave*");
    primary.stage.expect(primary.stage.any(), "ROLE", "*master*");
  }

  void switch_as_planned(Region& from, Region& to) {
    write_generation(from);
    const Stage::Socket subscriber = from.stage.send(from.stage.any(), "SUBSCRIBE news");
    StandbyProgram following(from, to), switching(from, to);
    to.source.after_wait = [&] { keep_time(), following.follows(); };
    succeed(standby::switch_roles(switching.primary, switching.standby));
    to.source.after_wait = nullptr;
    require(generation_in(to) == generation_, "a planned switch has lost a write");
    from.stage.await([&] { return subscriber->is_closed; }, "a client stays at the old primary");
    expect_roles(to, from);
    write_generation(to);
    catch_up(to, from);
  }

  void switch_by_force(Region& from, Region& to) {
    const int64_t copied = generation_;
    write_generation(from);
    follow_and_be_killed(from, to, random().below(12));
    from.stage.expect(from.stage.any(), "SET late write", "OK");
    StandbyProgram program(from, to);
    succeed(standby::promote_standby(program.standby));
    const int64_t kept = generation_in(to).value_or(0);
    require(kept >= copied, "a forced switch has lost older writes");
    to.stage.expect(to.stage.any(), "SET newer write", "OK");
    require(!standby::create_standby(program.primary, program.standby, standby::Discard::data),
            "the old command overwrites the promoted cluster");

    standby::Partners partners(program.standby, program.primary, {}, [] { return Result<void>(); });
    require(!partners.settle_roles(), "the old primary is followed at once");
    require(from.stage.ask(from.stage.any(), "SET late again").contains("READONLY"),
            "the old primary goes on taking writes");
    require(lost_writes(program) == (kept == generation_ ? 1 : 1 + keys_of_a_generation),
            "the list of lost writes is wrong");
    succeed(standby::create_standby(program.standby, program.primary, standby::Discard::data));
    write_generation(to);
    catch_up(to, from);
    from.stage.expect(from.stage.any(), "EXISTS late", "0");
    expect_roles(to, from);
  }

  // -1: they cannot be listed.
  static int lost_writes(StandbyProgram& program) {
    const auto load = [](ClusterLink& link) -> Result<standby::Mirror> {
      COTERIE_TRY(reader, link.connect());
      return standby::Mirror::load(*reader, [](uint64_t) { return Result<void>(); });
    };
    const Result<standby::Role> role = program.standby.role();
    const Result<standby::Mirror> old = load(program.primary), promoted = load(program.standby);
    if (!role || !role->promotion || !old || !promoted) return -1;
    int count = 0;
    standby::each_lost_write(old->groups(), promoted->groups(), *role->promotion,
                             [&](const standby::LostWrite&) { ++count; });
    return count;
  }

  Region east_, west_;
  int64_t generation_ = 0;
};

}  // namespace

std::optional<std::string> rehearse_standby(uint64_t seed) { return StandbyRehearsal(seed).run(); }

}  // namespace coterie::rehearsal
