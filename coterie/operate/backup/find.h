// Finds the entries of a backup that hold a certain command, such as a FLUSHALL that is to be undone.
#pragma once

#include <deque>
#include <string>
#include <vector>

#include "coterie/operate/backup/log_walk.h"

namespace coterie::backup {

struct Found {
  std::string chain;
  LogPosition position;
  std::string command;  // its first words, fit to be shown
};

struct Findings {
  static constexpr size_t kept_max = 100;

  std::deque<Found> newest;  // oldest first
  uint64_t count = 0;
  std::vector<std::string> problems;  // parts that could not be searched
};

// `words`: a command's name, and arguments that it must have, in any place. It is found in
// transactions, ONCE, FENCE, EVENTUAL and the steps of an import too, but not where a script calls it. DEL and
// UNLINK find each other. Changes of users and of settings are found as ACL and CONFIG. Fault::invalid: the log
// never holds a command of that name. Other errors as those of walk_log().
Result<Findings> find_command(object_store::ObjectStore& store, const std::vector<Chain>& chains,
                              const std::vector<std::string>& words, const Reading& reading);

}  // namespace coterie::backup
