// Runs Lua 5.1 scripts as Redis does, as a pure function: what a run does and answers, and whether
// it stays within its budgets, follows from its Invocation and the answers of its Host alone.
//
// Every run begins with the same bytes at the same (low 32 bits of) addresses: an image of the heap
// that was taken when the source had been compiled. Nothing of a run outlasts it. Each thread keeps
// images of recent sources, which saves time and changes nothing else.
// See docs/decisions/0015-scripts.md.
//
// No function of this header may be called from within a Host, unless a Pause exists.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/features.h"
#include "coterie/base/reply.h"
#include "coterie/base/result.h"

namespace coterie::script {

// Part of the format of the log, as is the cost of everything in steps. A step is an instruction of
// Lua, or other work of about as many nanoseconds.
struct Limits {
  static constexpr uint64_t source_bytes_max = 1u << 20;
  static constexpr uint64_t load_steps_max = 20'000'000;  // to compile, and to run a library's body
  static constexpr uint64_t load_bytes_max = 16u << 20;   // of the heap meanwhile
  static constexpr uint64_t heap_bytes_max = 256u << 20;  // of a run, garbage included
  static constexpr int nesting_max = 1'000;  // of replies, JSON, MessagePack and patterns
};

// As scripts are told.
constexpr std::string_view redis_version(uint16_t feature_level) {
  return predates(feature_level, Old::scripts_of_redis_7_4) ? "7.2.0" : "7.4.0";
}

using Words = std::span<const std::string_view>;

// What a script reaches through the table `redis`.
class Host {
 public:
  struct Answer {
    std::string_view reply;      // canonical (base/reply.h); valid until the next call
    uint64_t steps = 0;          // above those that were left: the run ends, the reply is not read
    bool out_of_memory = false;  // the run ends likewise
  };
  virtual ~Host() = default;
  // REQUIRES: words is not empty.
  virtual Answer call(Words words, uint64_t steps_left) = 0;
  virtual bool is_command(Words words) const = 0;
  // Whether the script's user may run it, and what finding that out has cost. REQUIRES: is_command
  struct Leave {
    bool allowed = true;
    uint64_t steps = 0;
  };
  virtual Leave may_call(Words /*words*/) const { return {}; }
  virtual void log(int level, std::string_view text) = 0;  // 0: debug, to 3: warning
};

struct Invocation {
  std::string_view source;         // one that load_script() or load_library() has accepted
  std::string_view source_name;    // a script's SHA-1, a library's name: finds the image
  std::optional<size_t> function;  // of a library: its place among those of load_library()
  std::string_view name;           // of the script or function, for errors
  Words keys;
  Words arguments;
  uint64_t seed = 0;    // of math.random
  int64_t time_ms = 0;  // from which os.clock counts
  uint64_t steps_max = 0;
  // Of the heap, and also of the reply. REQUIRES: at most Limits::heap_bytes_max
  uint64_t bytes_max = Limits::heap_bytes_max;
  uint16_t feature_level = 4;
  bool always_portable = false;   // has Old::portable_arithmetic at any level
  bool guards_library = false;    // see Ending::changed_library and changed_cjson
  std::string_view command = {};  // that has called the function, for FUNCTION STATS
};

enum class Ending : uint8_t {
  answered,  // it returned, or raised an error
  out_of_steps,
  out_of_memory,
  killed,           // by a Pacer
  changed_library,  // a function has left a variable or table of its library with another value
  changed_cjson,    // it has left settings of `cjson` that it has not used
};
struct Outcome {
  Ending ending = Ending::answered;
  Reply reply;         // empty unless it answered
  uint64_t steps = 0;  // used
};
Outcome run(const Invocation& invocation, Host& host);

// Sets the run aside from whose Host it is made, so that the thread can run other scripts meanwhile. The
// heap is copied only if it does. Pauses on different stacks may end in any order, but not within another
// run that is not paused. Outside a run it does nothing.
struct PausedRun;
class Pause {
 public:
  Pause();
  ~Pause();
  uint64_t heap_bytes() const;

 private:
  std::unique_ptr<PausedRun> paused_;
};

// Gets control now and then during a long run.
class Pacer {
 public:
  static constexpr uint64_t slice_steps = 1'000'000;  // between two pauses, at least
  // It may make a Pause, as a Host may. False: the run is killed.
  virtual bool pause(const Invocation& invocation) = 0;

 protected:
  ~Pacer() = default;
};

// The runs that begin on this thread while it exists have that pacer, which outlives them. Each first
// pauses after `first_steps`, or after a slice if that is more.
struct Pacing {
  explicit Pacing(Pacer& by, uint64_t steps = 0);
  Pacing(const Pacing&) = delete;
  Pacing& operator=(const Pacing&) = delete;
  ~Pacing();

  Pacer& pacer;
  const uint64_t first_steps;
};

struct Function {
  std::string name;
  std::optional<std::string> description;
  uint8_t flags = 0;  // Flag (shebang.h)
};

// Both compile the source, of which a first line that begins with #! is passed over; of a library
// the body is run, which registers its functions. `steps_left` is lowered by those used. Messages
// are whole error replies. Fault::timed_out: a budget was used up. The feature level decides only whether
// a library is accepted, so it is not needed for one that was accepted before.
Result<void> load_script(std::string_view sha1, std::string_view source, uint64_t& steps_left);
Result<std::vector<Function>> load_library(std::string_view name, std::string_view source,
                                           uint64_t& steps_left,
                                           uint16_t feature_level = UINT16_MAX);

// Reserves the heap for this thread's runs with a `bytes_max` of up to `bytes`, and for loading, and
// fits the room for images to it. The heap of a larger run is extended when it is needed; if the
// system refuses that, the process ends with a message. The error says what to do.
Result<void> reserve_memory(uint64_t bytes);

// What this thread holds between runs. Differs from replica to replica.
struct MemoryUse {
  uint64_t heap_bytes = 0;    // of the last run
  uint64_t images_bytes = 0;  // of compiled sources
};
MemoryUse memory_use();
void forget_images();  // they are made again when they are needed

}  // namespace coterie::script
