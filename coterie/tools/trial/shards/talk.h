// The clients that work across groups. A Workload says what its clients send, and judges what they are
// told. A Talk is one client: it holds the workload's conversations one after the other. Unlike a
// workload::Script it learns the answer to every command of a pipeline, and has a second connection.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/node/messages/backup_piece.h"
#include "coterie/tools/trial/cluster/runner.h"
#include "coterie/tools/trial/cluster/sim_client.h"
#include "coterie/tools/trial/plan/plan.h"

namespace coterie::trial {

class Talk;

// One object serves all clients of its kind.
class Workload {
 public:
  virtual ~Workload() = default;
  // Its clients then work in the database of the run's shape, and must not send SELECT.
  virtual bool takes_any_database() const { return false; }
  virtual void set_up(Talk&) {}  // once, before the faults begin and the cluster is sharded
  virtual void converse(Talk& talk) = 0;
  virtual void close(Talk&) {}  // once, when all is healed and the clients have ended
};

class WorkloadInAnyDatabase : public Workload {
 public:
  bool takes_any_database() const final { return true; }
};

struct Told {
  // An error that a workload may expect, such as STALETOKEN, counts as `ok`. An EXEC that was
  // refused or aborted has `failed`.
  checker::Outcome outcome = checker::Outcome::unknown;
  resp::Value value;
  Instant called, returned;
  std::vector<resp::Value> pushed = {};  // the messages that came before it

  bool ok() const { return outcome == checker::Outcome::ok; }
  bool failed() const { return outcome == checker::Outcome::failed; }
};

// What the clients of a run share. It outlives them.
struct TalkSetting {
  sim::Simulation& simulation;
  const Plan& plan;
  Seen& seen;
  std::function<std::shared_ptr<SimClient>(uint32_t number)> connect;
  std::string wrong = {};  // the first thing that a workload has found
};

class Talk final : public Runner {
 public:
  using Words = std::vector<std::string>;
  using Pipeline = std::vector<Words>;
  using Then = std::function<void(const Told& last)>;
  using ThenAll = std::function<void(const std::vector<Told>&)>;
  struct How {
    bool same_connection = false;                 // as the last answer, or not at all
    bool elsewhere = false;                       // on the second connection
    bool endless = false;                         // it waits for the answer however long that takes
    std::vector<std::string_view> may_fail = {};  // how further errors begin that are no surprise
  };

  // `workload` outlives this. Without one it is not started, and says only what it is asked to.
  Talk(TalkSetting& setting, uint32_t number, Workload* workload = nullptr,
       PlannedClient planned = {});

  void finish() override { finishing_ = true; }
  // Nothing is under way. A conversation ends when that is so.
  bool done() const override { return under_way_ == 0; }
  std::optional<std::string> unfinished() const;  // in words; none: done()
  void move_to(const std::vector<NodeId>& nodes) override;
  std::string describe() const override;

  // From now on it works in the database of this workload. nullptr: in the one that was selected last.
  void work_for(const Workload* workload);

  // For workloads.
  void ask(const Pipeline& pipeline, Then then = {}) { ask(pipeline, {}, std::move(then)); }
  void ask(const Pipeline& pipeline, How how, Then then);
  void ask_all(const Pipeline& pipeline, How how, ThenAll then);
  // `then` is called only if the last command succeeds.
  void attempt(const Pipeline& pipeline, Then then) { attempt(pipeline, {}, std::move(then)); }
  void attempt(const Pipeline& pipeline, How how, Then then);
  // Repeats the pipeline until its last command succeeds.
  void insist(const Pipeline& pipeline, How how, Then then = {});
  void after(Duration pause, std::function<void()> then);
  void wrong(const std::string& what);

  Random& random() { return random_; }  // of this conversation
  const Plan& plan() const { return setting_.plan; }
  Instant now() const { return simulation_.now(); }
  NodeId asked() const { return connection_->asked(); }  // last, on the first connection
  std::string unique();                                  // among all clients

 private:
  void go_on() override;
  void begin();
  void ended_one();
  Told told(const Words& words, const workload::Answer& answer, Instant called, const How& how);

  TalkSetting& setting_;
  const PlannedClient planned_;
  const std::shared_ptr<SimClient> second_;
  Workload* const workload_;
  Random random_;
  uint8_t database_ = 0;
  uint64_t values_ = 0, under_way_ = 0;
  bool finishing_ = false;
  bool recorded_ = true;  // the conversation is in the decisions
  std::string last_asked_;
};

// "{t3}name": a key under one of the shared tags. With tag_without_braces it is "t1:name".
std::string tagged(uint64_t tag, std::string_view name);
// `command` followed by the keys "{t0}name" to "{t<count - 1>}name".
Talk::Words on_tagged(std::string command, uint64_t count, std::string_view name);
// MSET of those keys to one value.
Talk::Words set_tagged(uint64_t count, std::string_view name, const std::string& value);
// The commands between MULTI and EXEC.
Talk::Pipeline in_multi(Talk::Pipeline commands);
// None: it is no reply to COTERIE BACKUP.
std::optional<node::BackupPiece> backup_piece_in(const Told& told);
// 0: it is no number.
int64_t number_in(const resp::Value& value);

}  // namespace coterie::trial
