// The cluster that is imported into. Commands are gathered into steps, several of which are under way
// at a time (docs/formats/import.md). Whatever is not answered is sent again, through any node: the
// cluster takes each step once. The errors of TargetLink::receive() are passed on.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "coterie/operate/import/replay.h"
#include "coterie/operate/import/target_link.h"

namespace coterie::importer {

// The reply of COTERIE IMPORT STATUS.
struct TargetStatus {
  std::string source, position;
  uint64_t failed = 0;
  bool shared = false;
  bool merges = false, replaces = false;  // the Options::Existing of the last step
  uint64_t keys = 0, libraries = 0, used_bytes = 0, limit_bytes = 0;
};

// The two limits of a cluster with tiering. 0: there is none, or it is not known.
struct TieredRoom {
  uint64_t limit_bytes = 0;                                // of all data
  uint64_t used_memory_bytes = 0, memory_limit_bytes = 0;  // of what must stay in memory
};

class Target {
 public:
  explicit Target(const Options& options) : options_(options), link_(options) {}

  // Fault::io: nobody answers at Options::target.
  Result<void> connect() { return link_.connect(); }
  const std::string& cluster() const { return link_.cluster(); }        // its id; empty: not known
  int64_t now_ms() const { return wall_clock_ms() + clock_ahead_ms_; }  // by its clock, about

  Result<TargetStatus> status();
  // None: it has no tiering, or does not let this user ask.
  Result<std::optional<TieredRoom>> tiered_room(const TargetStatus& status);
  // From now on only this run's steps are taken, and unless it merges, clients are refused.
  // `resumes`: a position of the same source is kept.
  Result<TargetStatus> begin(const std::string& source, bool resumes);
  // Commits, and sends no further step. The import can be resumed with begin().
  Result<void> suspend();
  Result<void> end();
  // Until the next begin(), a step that removes something is an error if others have written to the
  // cluster, because it might remove their writes.
  void spare_others() { spares_others_ = true; }
  // Removes all keys and functions, and commits. `spares_others`: as above, for this step alone.
  Result<void> flush(bool spares_others);

  // Says how far the source is covered by the commands that were added. It is stored with each step.
  std::function<std::string()> position = [] { return std::string(); };
  // `joined`: it belongs into the same step as the command before, if that is possible.
  // REQUIRES: fits_a_step(words)
  Result<void> add(uint64_t db, Words words, bool joined = false);
  // Adds the commands of one key. With --merge clients read meanwhile, so up to whole_key_bytes_max of
  // them share a step.
  CommandSink sink_of_key(uint64_t db);
  // Returns when all commands and the position are stored. Without Options::force, a command that has
  // failed is an error, here or in an earlier add().
  Result<void> commit();
  uint64_t failed_commands() const { return failed_; }
  const std::string& first_failure() const { return failure_; }

  // Requests that do no harm when they are repeated. Commits first, if the import has begun.
  Result<std::vector<resp::Value>> ask(Requests requests);

 private:
  Result<void> send_step();
  Result<void> await_step();
  Result<TargetLink::Objection> check_removal();
  Result<resp::Value> exchange(std::initializer_list<std::string_view> words);
  Result<TargetStatus> status_in(const resp::Value& reply);

  const Options& options_;
  TargetLink link_;
  int64_t clock_ahead_ms_ = 0;

  std::string owner_;  // empty: no import has begun
  uint64_t step_ = 0;
  std::string words_;  // of the next step
  size_t word_count_ = 0, command_count_ = 0;
  bool spares_others_ = false;
  Removal removal_ = Removal::nothing;  // the widest in the next step
  std::string cause_of_removal_;
  Instant removal_checked_at_;
  std::string sent_position_;
  Instant sent_at_;
  uint64_t failed_ = 0;
  std::string failure_;
};

}  // namespace coterie::importer
