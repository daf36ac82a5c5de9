// Failure detection by request and timeout: how long to wait before a node may say that another has
// crashed. In a synchronous system, where a message takes at most D and the work at most P, there
// is a right timeout. In all others there is none: the four causes of silence look the same.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs {

class Asker {
 public:
  struct Message {
    bool answer = false;
  };
  struct Ask {
    NodeId whom;
    Duration patience;
  };
  using Input = std::variant<Tick, Received<Message>, Ask>;
  enum class Saw : uint8_t { answer, nothing };  // nothing: its patience has ended
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Saw> seen;
    void clear() { messages.clear(), seen.clear(); }
  };

  // An answer takes it between nothing and `work`; with `always`, just that.
  Asker(Duration work, bool always, uint64_t seed) : work_(work), always_(always), random_(seed) {}

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return std::min(answer_at_, patient_until_); }

 private:
  Duration work_;
  bool always_;
  Random random_;
  NodeId asked_by_;
  Instant answer_at_ = Instant::never();
  Instant patient_until_ = Instant::never();
};

// A synchronous system: a message takes up to `way`, the work up to `work`. The other node is never
// dead. How often is it taken for dead by one who waits for `patience`?
struct Bounds {
  Duration way, work;
  Duration round_trip() const { return way + work + way; }  // 2D + P
};
lab::Share taken_for_dead(const Bounds& bounds, Duration patience, uint64_t questions,
                          uint64_t seed);
// Likewise, with all times uniform. REQUIRES: bounds.way and bounds.work > 0.
double expected_taken_for_dead(const Bounds& bounds, Duration patience);

// What a node sees that asks and waits for `patience`, for each cause of silence (BEGINNER, 4).
struct Silence {
  std::string cause;
  bool dead = false;
  std::string before;  // all it sees until its patience ends
  std::string after;   // and within a minute after that
};
std::vector<Silence> four_silences(Duration patience);

}  // namespace coterie::labs
