// Reference models of the recipes (client/functions). Each judge follows one object: it sees every call of
// the object's functions in the order of the log, and says whether the reply keeps the recipe's promises.
// The judges share no code with the libraries, and read none of their keys.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/resp/value.h"

namespace coterie::trial {

struct RecipeCall {
  std::string key, verb;
  std::vector<std::string> arguments;
  resp::Value reply;
  int64_t now_ms = 0;           // the log time
  std::set<std::string> woken;  // the streams to which the function has added

  int64_t number(size_t argument) const { return std::stoll(arguments.at(argument)); }
  bool refused_with(std::string_view code) const {
    return reply.is_error() && reply.text.starts_with(code);
  }
};

using BrokenPromise = std::optional<std::string>;

class RecipeJudge {
 public:
  virtual ~RecipeJudge() = default;
  virtual BrokenPromise judge(const RecipeCall& call) = 0;
};

// What the clients of a run (recipe_clients.h) always ask for.
struct RecipeSettings {
  static constexpr int64_t permits = 2;
  static constexpr size_t barrier_count = 2;
  static constexpr int64_t attempts = 3, backoff_ms = 40;
  static constexpr size_t queue_length = 6;
  static constexpr int64_t turn_ms = 400, burst = 2;  // of the rate limiter
};

// Arguments: acquire OWNER TTL [SHARED | PERMITS n]. It also judges elections.
std::unique_ptr<RecipeJudge> lock_judge();
// Arguments: put or link ID id PRIORITY n DELAY ms ..., with one job; retry ID id.
std::unique_ptr<RecipeJudge> queue_judge();
std::unique_ptr<RecipeJudge> barrier_judge();
// Of one schedule that runs every second and makes up for all missed runs.
std::unique_ptr<RecipeJudge> schedule_judge();
// Arguments: take 1 turn_ms BURST n WAIT ms.
std::unique_ptr<RecipeJudge> limiter_judge();
std::unique_ptr<RecipeJudge> cache_judge();
std::unique_ptr<RecipeJudge> registry_judge();

}  // namespace coterie::trial
