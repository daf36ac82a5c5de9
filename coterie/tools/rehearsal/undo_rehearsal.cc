// See rehearsals.h. A tenant's keys are found in a backup, and restored into the running cluster.
#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/operate/backup/memory_store_for_test.h"
#include "coterie/operate/backup/shipper.h"
#include "coterie/operate/undo/plan_writer.h"
#include "coterie/server/state/format/slot.h"
#include "coterie/tools/rehearsal/rehearsals.h"
#include "coterie/tools/rehearsal/stage_source.h"

namespace coterie::rehearsal {

namespace {

using trial::Stage;

class UndoneMistake {
 public:
  explicit UndoneMistake(Stage& stage) : stage_(stage) {}

  void play() {
    stage_.found();
    // Perhaps it is sharded only after the backup has begun.
    const bool is_sharded_late = is_sharded_ && stage_.random().chance(0.3);
    if (is_sharded_ && !is_sharded_late) rearrange("ADD 2 RATE 0");
    fill();
    back_up();
    if (is_sharded_) rearrange(is_sharded_late ? "ADD 2 RATE 0" : "PREFIX ADD t:1");
    if (stage_.random().chance(0.7)) back_up();
    make_mistake();
    if (names_causes_) write_later("t:0"), write_later("t:39");  // within the backup's same round
    back_up();
    write_later("t:1"), write_later("t:30"), write_later("t:new");
    for (const undo::PastQuestion& question : find_mistake()) restore_through_faults(question);
    judge();
  }

 private:
  static constexpr int strings = 40, deleted_strings = 25, overwritten_strings = 10;

  void rearrange(std::string_view change) {
    stage_.expect(NodeId(1), fmt::format("COTERIE SHARD {}", change), "\"{*");
    stage_.insist(NodeId(1), "COTERIE SHARD LIST", "*\"settled\":true*");
  }

  std::string contents_of(const std::string& key) {
    const NodeId node = stage_.any();
    stage_.insist(node, "EXISTS other", "1");
    return stage_.ask(node, {"PEXPIRETIME", key}) + stage_.ask(node, {"DUMP", key});
  }

  void fill() {
    const NodeId node = stage_.any();
    for (int i = 0; i < strings; ++i) {
      stage_.expect(node, fmt::format("SET t:{} {}{}", i, i, i % 3 == 0 ? " EX 9000" : ""), "OK");
      before_[fmt::format("t:{}", i)];
    }
    for (const char* command :
         {"SET other 1", "HSET t:hash a 1 b 2", "HEXPIRE t:hash 9000 FIELDS 1 a",
          "XADD t:jobs 1-1 n 1", "XGROUP CREATE t:jobs g 0",
          "XREADGROUP GROUP g c STREAMS t:jobs >", "XADD t:log 1-1 n 1", "XADD t:log 2-1 n 2",
          "XGROUP CREATE t:log g 1-1", "XREADGROUP GROUP g c STREAMS t:log >",
          "MSET another 1 consent 1"})
      stage_.require(!stage_.ask(node, command).starts_with("(error)"), command);
    for (char c = 'a'; c < 'g'; ++c)
      stage_.ask(node, {"RPUSH", "t:large", std::string(200'000, c)});
    stage_.expect(node, "EXPIRE t:large 9000", "1");
    for (const char* key : {"t:hash", "t:jobs", "t:log", "t:large", "t:junk", "other"})
      before_[key];
    for (auto& [key, contents] : before_) contents = contents_of(key);
  }

  void back_up() {
    const Result<void> done = shipper_.round();
    stage_.require(done.has_value(), done ? "" : "the backup fails: " + done.error().message);
  }

  void make_mistake() {
    const char* script =
        "if redis.call('get', table.remove(KEYS, 1)) then "
        "for _, key in ipairs(KEYS) do redis.call('del', key) end end";
    Stage::Words deletion{"EVAL",    script,   std::to_string(deleted_strings + 4),
                          "consent", "t:hash", "t:jobs",
                          "t:large"};
    Stage::Words overwrite{"MSET", "t:junk", "wrong"};
    for (int i = 0; i < deleted_strings + overwritten_strings; ++i) {
      (i < deleted_strings ? deletion : overwrite).push_back(fmt::format("t:{}", i));
      if (i >= deleted_strings) overwrite.emplace_back("wrong");
    }
    stage_.require(stage_.ask(stage_.any(), deletion) == "nil", "the script fails");
    stage_.require(stage_.ask(stage_.any(), overwrite) == "OK", "MSET fails");
    stage_.expect(stage_.any(), "XDEL t:log 1-1", "1");
  }

  void write_later(const std::string& key) {
    if (later_.insert(key).second) stage_.insist(stage_.any(), "SET " + key + " later", "OK");
  }

  // As a worker does with a job.
  void consume_if_restored(const std::string& key) {
    if (contents_of(key) != before_[key]) return;
    stage_.insist(stage_.any(), "DEL " + key, "1");
    consumed_.insert(key);
  }

  std::vector<undo::PastQuestion> find_mistake() {
    chains_ = backup::read_chains(store_).value_or(chains_);
    const auto history = undo::read_history(store_, chains_, {tenant_}, {});
    std::vector<undo::PastQuestion> questions;
    if (!history) return stage_.require(false, history.error().message), questions;
    std::multiset<std::string> found;
    for (const undo::ChangeRun& run : history->runs) {
      const undo::CauseFilter cause{run.cause.command, run.cause.author.user};
      found.insert(fmt::format("{} of {} by {}", cause.command, run.keys, cause.user));
      if (cause.command == "SET") continue;
      if (names_causes_ || questions.empty())
        questions.push_back(
            {tenant_, {.index = run.before}, {}, names_causes_ ? cause : undo::CauseFilter()});
      questions.back().until = backup::Moment{.index = run.after};
      questions.back().unfiltered_bytes = 0;
    }
    std::multiset<std::string> expected{"DEL of 28 by default", "MSET of 11 by default",
                                        "XDEL of 1 by default"};
    if (names_causes_) expected.insert("SET of 2 by default");
    stage_.require(found == expected && history->problems.empty(),
                   fmt::format("the history shows {}", fmt::join(found, ", ")));
    return questions;
  }

  // True: the connection breaks.
  bool disturb(std::span<const std::string_view> words) {
    Random& random = stage_.random();
    if (words[0] == "EXISTS" && words.size() > 2)
      watched_ = words[1 + random.below(words.size() - 1)];
    if (words[0] == "MULTI" && !watched_.empty() && later_.size() < 12 && random.chance(0.5))
      write_later(std::exchange(watched_, ""));
    if (words[0] == "MULTI" && random.chance(0.15) && !std::exchange(is_acknowledged_, true))
      stage_.insist(stage_.any(), "XACK t:log g 2-1", "*");
    if (words[0] != "EXEC" || faults_left_ == 0 || random.chance(0.6)) return false;
    --faults_left_;
    const uint64_t fault = random.below(6);
    if (fault == 0) source_.is_cut_off = true;
    if (fault == 1) {
      stage_.simulation().after(microseconds(random.between(0, 5'000)),
                                [this] { stage_.restart(stage_.any()); });
    }
    if (fault == 2 && is_sharded_) {
      stage_.send(stage_.any(), fmt::format("COTERIE SHARD MOVE {} {}", state::key_slot("t:large"),
                                            2 + random.below(2)));
    }
    return fault > 2;
  }

  Result<void> restore(const undo::PastQuestion& question) {
    COTERIE_TRY(past, undo::read_past_keys(store_, chains_, question, {}));
    stage_.require(is_sharded_ || past.has_omitted_keys, "a restore holds all keys");
    undo::LiveCluster cluster(source_, 0, stage_.patience());
    COTERIE_TRY(plan, undo::make_plan(std::move(past), {tenant_, tenant_, true}, cluster));
    COTERIE_CHECK(undo::carry_out(plan, cluster, [](uint64_t) {}));
    for (const undo::PlannedKey& key : plan.keys) {
      stage_.require(!key.is_written() || key.is_done, "a restore leaves out " + key.name);
      stage_.require(key.fate != undo::Fate::kept || later_.contains(key.name) ||
                         consumed_.contains(key.name) || (key.name == "t:log" && is_acknowledged_),
                     "a restore keeps " + key.name);
    }
    return {};
  }

  void restore_through_faults(const undo::PastQuestion& question) {
    source_.before_request = [this](auto words) { return disturb(words); };
    bool repeats = stage_.random().chance(0.3);  // although it has succeeded
    for (bool was_killed = true;
         (was_killed || std::exchange(repeats, false)) && !stage_.broken();) {
      stage_.await_whole();
      consume_if_restored("t:2");
      const Result<void> done = restore(question);
      was_killed = std::exchange(source_.is_cut_off, false);
      if (!done && !was_killed) stage_.require(false, "a restore fails: " + done.error().message);
    }
  }

  void judge() {
    stage_.pass(milliseconds(10));  // a crash may be due
    stage_.await_whole();
    for (const auto& [key, contents] : before_) {
      const std::string now = contents_of(key);
      if (later_.contains(key)) {
        stage_.require(now.contains("later"), "a restore overwrites a later write of " + key);
      } else if (consumed_.contains(key)) {
        stage_.require(now == contents_of("t:none"), "a restore brings " + key + " back twice");
      } else if (key == "t:log" && is_acknowledged_) {
        stage_.require(!stage_.ask(stage_.any(), "XPENDING t:log g").contains("2-1"),
                       "a restore undoes an acknowledgement");
      } else {
        stage_.require(now == contents, fmt::format("after a restore, {} is not as it was", key));
      }
    }
    stage_.expect(stage_.any(), "GET t:new", "\"later\"");
  }

  Stage& stage_;
  const bool is_sharded_ = stage_.random().chance(0.6), names_causes_ = stage_.random().chance(0.5);
  const undo::Selection tenant_{0, "t:"};
  StageSource source_{stage_};
  backup::testing::MemoryStore store_;
  backup::Shipper shipper_{source_, store_, {.fast = true}};
  std::vector<backup::Chain> chains_;
  std::map<std::string, std::string> before_;  // the mistake
  std::set<std::string> later_, consumed_;
  bool is_acknowledged_ = false;  // the pending entry of t:log
  std::string watched_;
  int faults_left_ = 6;
};

}  // namespace

std::optional<std::string> rehearse_undo(uint64_t seed) {
  Stage stage(seed);
  UndoneMistake(stage).play();
  return stage.broken();
}

}  // namespace coterie::rehearsal
