// Reads back the files that a start of this replica needs, and has damaged ones replaced while memory
// still holds their contents (docs/decisions/0097-files-that-a-start-needs.md). A *pass* checks each
// file once. Passes run slowly in the background, and at full speed for SAVE and before a stop.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/log/file_check.h"
#include "coterie/server/node/replica/replica_core.h"

namespace coterie::node {

class Scrubber {
 public:
  using Source = std::function<void(store::FileChecks&)>;

  // `core` outlives it. It knows the files of the log by itself.
  explicit Scrubber(ReplicaCore& core) : core_(core) {}
  void also_check(Source source) { sources_.push_back(std::move(source)); }
  bool is_on() const { return core_.options.scrub_pause.ns > 0; }

  // Asks for a pass that begins after this call. Returns the number to ask check_result() with.
  uint64_t demand();
  // None: not yet. Success: a whole pass has found no damage, perhaps after repairs. The error names
  // a file that could not be replaced.
  std::optional<Result<void>> check_result(uint64_t number) const;

  // `is_saving`: a snapshot is under way, so a repair may take any time.
  void turn(bool is_saving, Instant now);
  Instant next_deadline() const;
  bool has_damage() const { return !damaged_.empty(); }
  void add_to(SaveStatus& status) const;

 private:
  bool is_demanded() const { return demanded_ > decided_; }
  void begin_pass(Instant now);
  void end_pass(Instant now);
  void read_next(Instant now);
  void take(const Result<Payload>& piece);
  void repair(Instant now);
  void give_up();
  std::string name_of(const store::FileCheck& check) const;

  ReplicaCore& core_;
  std::vector<Source> sources_;
  store::FileChecks pass_;  // what is left of it
  store::FileChecks damaged_;
  bool in_pass_ = false, is_reading_ = false, has_found_damage_ = false;
  Instant read_at_ = core_.io.now().monotonic + core_.options.scrub_pause;  // in the background
  Instant began_at_, repair_at_{0}, give_up_at_{0};
  // Numbers of demands: the last one, that which this pass serves, and those with a result.
  uint64_t demanded_ = 0, served_ = 0, decided_ = 0, passed_ = 0;
  unsigned bad_passes_ = 0;  // in a row
  std::string failure_;
  uint64_t passes_ = 0, replaced_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::node
