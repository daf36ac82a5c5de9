// The incident (transfer_incidents.h) in which the stage's cluster is the primary of a standby on a second stage.
#include <optional>

#include <fmt/format.h>

#include "coterie/operate/standby/feeder.h"
#include "coterie/operate/standby/roles.h"
#include "coterie/tools/transfer_trial/staged_source.h"
#include "coterie/tools/transfer_trial/transfer_incidents.h"

namespace coterie::trial {

namespace {

// Clients use node 1 of each cluster, which never crashes. The keys a and b are in different groups.
class FollowedPrimary {
 public:
  explicit FollowedPrimary(Stage& primary) : east_(primary), west_(primary.random().next()) {}

  void play() {
    for (Stage* stage : {&east_, &west_}) {
      stage->found();
      if (random_.chance(stage == &east_ ? 0.7 : 0.3)) shard(*stage);
    }
    write();
    Program first(*this, 0);
    const Result<bool> created = standby::create_standby(first.primary, first.standby, false);
    east_.require(created.has_value(), created ? "" : created.error().message);
    from_east_.before_request = [this](auto) { return disturb_primary(); };
    from_west_.before_request = [this](auto words) { return disturb_standby(words); };
    for (int round = 0; round < 15 && is_well(); ++round) play_round(round);
    has_faults_ = false;
    for (int tries = 0; tries < 20 && is_well() && !iterate(); ++tries)
      east_.pass(milliseconds(500)), west_.pass(milliseconds(500));
    for (const char* question : {"MGET a b", "DBSIZE", "LRANGE list 0 -1", "PEXPIRETIME filler0"}) {
      east_.require(answer_of(west_, question) == answer_of(east_, question),
                    fmt::format("in the end, the standby differs in `{}`", question));
    }
    east_.require(!west_.broken(), "at the standby, " + west_.broken().value_or(""));
  }

 private:
  // One run of `coterie standby`.
  struct Program {
    Program(FollowedPrimary& all, size_t step_bytes_max)
        : primary("the primary", all.from_east_, seconds(3)),
          standby("the standby", all.from_west_, seconds(3)),
          feeder(primary, standby, {.step_bytes_max = step_bytes_max}) {}

    standby::ClusterLink primary, standby;
    standby::Feeder feeder;
  };

  bool is_well() const { return !east_.broken() && !west_.broken(); }

  static void shard(Stage& stage) {
    stage.expect(NodeId(1), "COTERIE SHARD ADD 2 RATE 0", "\"{*");
    stage.insist(NodeId(1), "COTERIE SHARD LIST", "*\"settled\":true*");
  }

  static std::string answer_of(Stage& stage, std::string_view question) {
    std::string answer = stage.ask(NodeId(1), question);
    for (int tries = 0; tries < 50 && answer.starts_with("(error)"); ++tries)
      stage.pass(milliseconds(100)), answer = stage.ask(NodeId(1), question);
    return answer;
  }

  void write() {
    east_.insist(NodeId(1), fmt::format("MSET a {0} b {0}", ++written_), "OK");
    east_.ask(NodeId(1), {"SET", fmt::format("filler{}", random_.below(8)),
                          std::string(random_.below(900), 'f'), "EX", "9000"});
    east_.ask(NodeId(1),
              random_.chance(0.7) ? fmt::format("RPUSH list {}", written_) : "LPOP list");
    if (random_.chance(0.2)) east_.ask(NodeId(1), fmt::format("DEL filler{}", random_.below(8)));
  }

  bool disturb_primary() {
    if (has_faults_ && random_.chance(0.2)) write();
    return has_faults_ && random_.chance(0.02);
  }

  bool disturb_standby(std::span<const std::string_view> words) {
    const bool is_step = words.size() > 2 && words[2] == "STEP";
    if (is_step) (void)held_number();
    return has_faults_ && is_step && random_.chance(0.1);
  }

  // None: the standby says that it is between two moments, or a step whose reply was lost has just arrived.
  std::optional<int64_t> held_number() {
    const auto position = [this] {
      const std::string status = answer_of(west_, "COTERIE IMPORT STATUS"),
                        name = "\"position\", \"";
      const size_t first = std::min(status.find(name), status.size() - name.size()) + name.size();
      return state::StandbyPosition::parse(status.substr(first, status.find('"', first) - first));
    };
    if (!is_well()) return std::nullopt;
    const state::StandbyPosition before = position();
    const std::string a = answer_of(west_, "GET a"), b = answer_of(west_, "GET b");
    if (!is_well() || !before.is_consistent || position() != before) return std::nullopt;
    east_.require(a == b, "a standby has half of a write");
    return std::atoll(a.c_str() + 1);
  }

  bool iterate() {
    if (!program_) program_.emplace(*this, random_.chance(0.5) ? 500 : 1u << 20);
    const int64_t acknowledged = written_;
    Result<void> done;
    for (standby::ClusterLink* link : {&program_->primary, &program_->standby}) {
      if (const auto reader = link->connect(); !reader) done = std::unexpected(reader.error());
    }
    if (done) done = program_->feeder.iteration();
    if (!done) east_.require(done.error().fault == Fault::timed_out, done.error().message);
    const std::optional<int64_t> held = held_number();
    east_.require(!done || !is_well() || held >= acknowledged,
                  "a standby lacks an acknowledged write");
    return done.has_value();
  }

  void play_round(int round) {
    if (random_.chance(0.15)) program_.reset();
    write();
    if (round == 7) east_.send(NodeId(1), "COTERIE SHARD ADD 1 RATE 0");
    if (random_.chance(0.1)) (random_.chance(0.5) ? east_ : west_).restart(NodeId(2 + round % 2));
    iterate();
  }

  Stage& east_;
  Stage west_;
  Random& random_ = east_.random();
  StagedSource from_east_{east_}, from_west_{west_};
  std::optional<Program> program_;
  int64_t written_ = 0;
  bool has_faults_ = true;
};

}  // namespace

void standby_incident(Stage& stage) { FollowedPrimary(stage).play(); }

}  // namespace coterie::trial
