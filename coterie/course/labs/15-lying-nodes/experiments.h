// Ann and Ben draw 80 and 70 from an account of 100, which replicas of PBFT keep. Some of these lie.
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/course/algorithms/pbft/cluster/cluster.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::byzantine {

struct Given {
  pbft::Group group = {};
  size_t liars = 1;
  Duration delay = milliseconds(10);
  Duration timeout = milliseconds(80);  // of the clients, and of the backups
  // The mistakes.
  bool first_reply = false;     // a client believes it
  bool shared_key = false;      // so each node can sign for all
  bool trusts_primary = false;  // no backup ever suspects it
};

// Whether the first primary is one of the liars. The others are the replicas with the highest numbers.
enum class Place : uint8_t { primary, backup };

// Of one request when nobody lies.
struct Cost {
  uint64_t delays = 0, messages = 0;
};
Cost cost_of_request(Given given);

// How often correct replicas execute different first requests, when the primary equivocates and tosses
// a coin for each of them.
lab::Share disagreements(const Given& given, uint64_t runs, uint64_t seed);

struct Verdict {
  pbft::Violations violations;
  uint64_t unanswered = 0;
  uint64_t views_changed = 0;
  Duration slowest;  // answer; if one is missing, as long as it was waited for
};
Verdict try_lie(const Given& given, pbft::Lie lie, Place place, uint64_t seed);

// The same as a diagram, with the balance that each correct replica has.
picture::Run tell(const Given& given, pbft::Lie lie, Place place);

}  // namespace coterie::labs::byzantine
