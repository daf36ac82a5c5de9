// Draws the requests of twin_check.h: all commands whose replies do not depend on chance, on revisions or on where
// the keys are. They come alone, in MULTI, in scripts and functions, and under ONCE and FENCE.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/base/random.h"
#include "coterie/tools/workload/command_generator.h"

namespace coterie::trial {

struct TwinRequest {
  std::string shown;
  Payload command;
  Payload of_twin = command;  // its guards have the revisions of the twin
  bool only_reads = false, blocks = false, is_guarded = false;
  bool is_unordered = false;   // the elements of its reply
  bool is_repeatable = false;  // it is under ONCE
  bool reads_feed = false;     // twin_feed.h judges its reply
};

class TwinRequests {
 public:
  using Words = std::vector<std::string>;

  // `random` outlives it. `may_flush`: or swap databases.
  TwinRequests(Random& random, const workload::DataShape& shape, int64_t now_ms, bool may_flush);

  std::vector<Payload> set_up();  // settings, a library and the first keys
  TwinRequest any();
  TwinRequest read();
  std::string some_large_key();
  TwinRequest on_large_key(const std::string& key);  // of that function
  TwinRequest on_queues();    // blocking pops, and what fills and empties their lists
  TwinRequest on_all_keys();  // which is exact only while nobody else writes
  // The guards are those of transaction.h.
  TwinRequest guarded(const std::string& guards, const std::string& guards_of_twin);

  uint8_t database() const { return database_; }
  std::string some_key() { return generator_->some_key(random_); }
  void hear(const TwinRequest& request, std::string_view reply, int64_t now_ms);
  void change_types();  // of the values that most commands are about
  void forget_names() { ++era_; }

 private:
  Words command(bool is_nested);
  std::string_view some_form(std::string_view table, std::string_view text = "");
  Words spell(std::string_view form);
  uint8_t some_database();
  Words script();
  TwinRequest single(const Words& words);
  TwinRequest transaction(const std::vector<Words>& commands, const std::string& guards = {},
                          const std::string& guards_of_twin = {});

  Random& random_;
  const std::vector<workload::CommandSyntax> commands_;
  workload::ScriptOptions options_;
  std::optional<workload::CommandGenerator> generator_;
  const uint8_t database_;
  uint64_t last_number_ = 0, era_ = 0;
};

}  // namespace coterie::trial
