// One job, shared among machines: scatter and gather. The first machine has the work. It hands a
// part to each of the others, one after the other, does its own part last, and is done when all
// results are in. Handing out a part keeps it busy for a while; that is the price of one more
// machine.
//
// The machines talk in messages and run on a sim::MessageSimulator. Cost: 2 (n - 1) messages, one
// round.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/statistics.h"

namespace coterie::labs::scale {

struct Job {
  Duration work;        // for one machine
  Duration handover;    // the first machine's time for each part that it gives away
  bool uneven = false;  // parts take as long as chance has it (exponential), the same on average
  Duration alone = {};  // what the first machine has to do before anything can be divided
};

class ScatterGather {
 public:
  struct Message {
    enum class Kind : uint8_t { part, result };
    Kind kind = Kind::part;
    Duration time;  // a part: for an average machine; a result: what it has taken
  };
  struct Begin {};  // asked of the first machine; again only when the last job is done
  using Input = std::variant<Tick, Received<Message>, Begin>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::optional<Duration> slowest;  // the job is done, and no part has taken longer than this
    void clear() { messages.clear(), slowest.reset(); }
  };

  ScatterGather(NodeId self, size_t machines, const Job& job, uint64_t seed)
      : self_(self), machines_(machines), job_(job), random_(seed) {}

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return std::min(handed_over_, worked_); }
  bool working() const { return worked_ != Instant::never(); }

 private:
  Duration part(size_t number) const;  // 1 is the first machine's own
  void hand_over_next(Instant now);
  void work(Duration part, Instant now);
  void have(Duration took, Effects& out);

  NodeId self_;
  size_t machines_;
  Job job_;
  Random random_;
  Duration took_;                           // by the part that is being worked on
  Instant worked_ = Instant::never();       // when that part is done
  Instant handed_over_ = Instant::never();  // when the next part is on its way
  size_t next_ = 0;                         // whose part that is
  size_t results_ = 0;
  Duration slowest_;
};

struct Finished {
  lab::Sample seconds;  // from the beginning to the last result
  lab::Sample slowest;  // the longest part, in average ones
};
// Does the job `runs` times, on as many machines.
Finished do_job(const Job& job, size_t machines, uint64_t runs, uint64_t seed);

// The mean of Finished::seconds: (n - 1) h + w / n for even parts; with uneven ones an integral
// over the distribution of the latest result, to five digits.
double expected_s(const Job& job, size_t machines);

// One job as a picture, and its moments in words.
lab::Story draw_sharing(const Job& job, size_t machines, uint64_t seed);

}  // namespace coterie::labs::scale
