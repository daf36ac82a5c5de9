// One simulated user of the recipes: it picks one at random, goes through it, and picks again.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/tools/trial/cluster/sim_client.h"

namespace coterie::trial {

class RecipeClient {
 public:
  // A job's handler increments it, in one transaction with the acknowledgement.
  static constexpr const char* jobs_counter = "recipes-jobs-done";

  RecipeClient(sim::Simulation& simulation, uint32_t number, const std::vector<NodeId>& nodes,
               uint64_t seed, bool dependent_jobs, const std::function<void(std::string&)>& edit);

  void begin();
  void finish() { finished_ = true; }
  void move_to(const std::vector<NodeId>& nodes) { connection_.move_to(nodes); }
  // What it has sent under this name and number of ONCE. nullptr: nothing.
  const std::vector<std::string>* sent_once(std::string_view name, uint64_t number) const;

 private:
  using Words = std::vector<std::string>;
  using Then = std::function<void(const resp::Value&)>;

  void choose(std::string_view recipe, std::string_view kind, std::string_view name);
  Words once(const Words& command);
  Words function(std::string_view verb, const Words& arguments) const;
  // Each continues with `then`. After an error, or when the client "dies", it begins anew instead.
  void call(std::string_view verb, const Words& arguments, const Then& then);
  void send(const std::vector<Words>& pipeline, int attempts, const Then& then);
  void block(const Words& command, const std::function<void()>& then);
  void block_on_stream(const std::string& stream, const std::string& id, int64_t wait_ms,
                       const std::function<void()>& then);
  void work(const std::function<void()>& then);
  Then end();

  void use_lock(std::string_view recipe, std::string_view name, Words mode);
  void stand_in_line(const resp::Value& standing);
  void put_job();
  void use_dependent_jobs();
  void take_job(std::string_view queue);
  void handle_job(const std::string& id, const std::string& token);
  void use_barrier();
  void stand_at_barrier(const resp::Value& standing);
  void use_schedule();
  void use_limiter();
  void claim_value();
  void run_service(const std::string& address);
  void watch_service();

  sim::Simulation& simulation_;
  uint32_t number_;
  SimClient connection_;
  Random random_;
  bool dependent_jobs_;
  const std::function<void(std::string&)>& edit_;
  bool finished_ = false;
  uint64_t requests_ = 0;
  const std::string once_name_ = "recipes-" + std::to_string(number_);
  std::map<uint64_t, Words> sent_once_;
  std::string recipe_, key_, owner_, ttl_;  // of what it does now
};

}  // namespace coterie::trial
