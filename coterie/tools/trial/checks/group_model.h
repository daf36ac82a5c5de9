// What the reference model of one group must follow in addition once the cluster is sharded: the steps
// of transactions, each at its own time, and keys that come and go with their slots. The keys of a slot
// pass from model to model, so whatever a move loses or changes shows at its target.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/state.h"
#include "coterie/tools/trial/checks/prepared_transactions.h"
#include "coterie/tools/workload/model.h"

namespace coterie::trial {

class GroupModel;

// What the models of one cluster share. It outlives them.
struct ModelsOfGroups {
  struct Slots {
    std::map<workload::model::Key, std::shared_ptr<workload::model::Item>> items;
    std::set<workload::model::Key> feeds;
  };
  // Is told each step of any group, with the state before its part and the log time of that part.
  using Follower = std::function<void(const state::Step&, const state::State&, int64_t now_ms)>;

  // What ONCE and FENCE have let through, in whichever group.
  struct Guards {
    std::map<std::pair<std::string, uint64_t>, resp::Value> once;  // by user and client, and number
    std::map<std::string, uint64_t> fences;
  };

  Guards guards;
  bool time_was_ahead = false;  // some group has noted that of its log time
  std::vector<const GroupModel*> all;
  std::map<state::TransactionId, Slots> given_up;
  std::vector<Follower> followers;
  // Is called before a Commit that will succeed, and so before the requests that wait for its keys.
  std::function<void(const state::Commit&)> committing;
  std::function<void(const state::Part&)> settling;  // likewise for a part that was prepared
  PreparedTransactions prepared;
};

class GroupModel {
 public:
  struct Judge {
    std::function<void(const workload::model::Command&, const resp::Value& reply)> command;
    std::function<void(const workload::model::Key&)> compare;  // at the end of the entry
    std::function<void(const std::string&)> fail;
  };

  // `model` is that of `state`. Both outlive it.
  GroupModel(ModelsOfGroups& others, const state::State& state, workload::model::Model& model,
             Judge judge);
  GroupModel(const GroupModel&) = delete;
  GroupModel& operator=(const GroupModel&) = delete;

  // As Model::advance(). If time goes back, locked keys that have expired since then return.
  void set_time(int64_t now_ms);
  void follow_told_time();  // it can raise log time between two requests of an entry
  // The state is about to execute this operation.
  void follow(const state::Operation& operation);
  void follow(const state::FinishPrepared& settle);
  // While a step is judged: what a read would get just after it. Otherwise none.
  std::optional<Reply> read_after_step(size_t db, const workload::model::Words& words) const;
  // A transaction holds the key, or another group has it.
  bool is_obstructed(const std::string& key) const;

 private:
  struct Expired {
    state::TransactionId holder;
    std::shared_ptr<workload::model::Item> item;  // as it was before
  };

  std::optional<state::TransactionId> holder_of(const std::string& key) const;
  bool waits_for_itself(const state::TransactionId& id) const;
  std::vector<Payload> replies_to(std::vector<state::Step> steps) const;
  void follow_part(const state::Part& part);
  void follow_step(const state::Step& step, const Payload& reply);
  void follow_command(const state::CommandStep& step, const Payload& reply);
  void follow_feed(const state::FeedRulesStep& step);
  using KeyFilter = std::function<bool(const std::string&)>;
  KeyFilter in_slots(const state::SlotRanges& slots) const;
  KeyFilter leaving_by(const state::RehashStep& step) const;
  void copy_keys(const KeyFilter& leaves, ModelsOfGroups::Slots& into) const;
  void give_up(const KeyFilter& leaves);
  void adopt(uint64_t import, const state::RehashStep* rehash = nullptr);

  ModelsOfGroups& others_;
  const state::State& state_;
  workload::model::Model& model_;
  const Judge judge_;
  int64_t now_ms_ = 0;
  std::map<workload::model::Key, Expired> expired_;  // wholly or in part, while they were locked
  state::TransactionId transaction_;                 // whose part is followed
  std::vector<state::Step> steps_;                   // of that part, up to the one that is judged
};

}  // namespace coterie::trial
