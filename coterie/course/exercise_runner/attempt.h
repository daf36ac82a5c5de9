// One run of a student's program on an exercise, with one seed:
//   1. the nodes start, and clients ask until the service works;
//   2. faults strike while the clients go on, first at aimed moments and then at random;
//   3. if partitions are among them, each node is cut off in turn until the service works;
//   4. all is repaired, and the service must work again;
//   5. where nodes must answer in a partition, the clients stop during one more, long partition;
//   6. in the end the service must show all that it has acknowledged.
// The replies are judged first, then whether there were enough of them.
#pragma once

#include <cstdint>
#include <iosfwd>
#include <optional>
#include <string>

#include "coterie/base/result.h"
#include "coterie/course/exercise_runner/exercise.h"
#include "coterie/course/exercise_runner/finding.h"
#include "coterie/course/exercise_runner/host/process_group.h"
#include "coterie/tools/picture/run.h"

namespace coterie::exercise {

struct Setup {
  const Exercise* exercise = nullptr;
  Command command;
  Protocol protocol = Protocol::coterie;
  uint64_t seed = 1;
  std::optional<Faults> faults = {};  // some of usual_faults(); none: all of them
  bool services = false;              // also where the exercise forbids them
  std::ostream* log = nullptr;        // gets every line to and from the nodes
};

// Under Maelstrom's protocol without those that its programs are not written for.
Faults usual_faults(const Exercise& exercise, Protocol protocol);
// Fault::invalid: the exercise has not this protocol, or not these faults.
Result<void> check_setup(const Setup& setup);

struct Attempt {
  uint64_t seed = 0;
  std::optional<Finding> finding;  // none: accepted
  uint64_t requests = 0;
  uint64_t answered = 0;
  uint64_t messages = 0;  // from nodes to nodes and services
  uint64_t digest = 0;    // of all messages and their times: equal runs have equal ones
  uint64_t noise_lines = 0;
  std::string first_noise;
  std::string last_errors;  // the end of what the nodes wrote on standard error
  picture::Run picture;     // without title, verdict and command
};

// An error says nothing about the program: the setup is wrong, the system refuses something, or
// the user has interrupted. No process is left either way.
Result<Attempt> run_attempt(const Setup& setup);

}  // namespace coterie::exercise
