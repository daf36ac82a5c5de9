// Follows the transactions that take one commit (server/state/sharding/parallel_commit.h) through the logs of all
// groups. It works out each one's fate from the votes alone, and checks every decision against that.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/tools/trial/checks/transactions.h"

namespace coterie::trial {

class PreparedTransactions {
 public:
  struct Followed {
    std::shared_ptr<LoggedTransaction> whole;  // explains the replies of divided requests
    std::vector<std::pair<std::string, std::string>> replies;  // of the others, by name
    std::vector<state::Terms> votes;
    bool is_committed = false;  // by its votes; a withdrawal ends that
    bool is_withdrawn = false;
  };
  struct Commands {
    std::vector<std::string> names;  // as in oracle.h
    std::vector<std::string> keys;
  };

  // `group` has just voted for it, or found that a guard fails.
  // Returns the transaction if it can explain replies from now on.
  const Followed* voted(const state::Prepare& stage, const state::Vote& vote,
                        const Commands& commands, const state::StateData& group,
                        const state::StateData& control);
  const Followed& withdrawn(const state::TransactionId& id);
  // A group that holds its locks is about to carry out the decision. Returns what is wrong with it.
  std::optional<std::string> judge(const state::CommitDecision& decision);

 private:
  std::map<state::TransactionId, Followed> all_;
};

}  // namespace coterie::trial
