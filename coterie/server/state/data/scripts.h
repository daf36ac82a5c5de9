// The sources of scripts and of libraries of functions, as a part of the state: every replica has
// the same, and snapshots hold them. Compiled code is the interpreter's business (server/script).
// Copies share their content. Messages of errors are whole error replies.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/base/result.h"
#include "coterie/server/script/interpreter.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

// For a tree of elements that have a `name` and a digest().
template <class Named>
struct ByName {
  using Element = Named;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 32;
  using Probe = std::string_view;
  static Probe probe(const Named& named) { return named.name.view(); }
  static uint64_t place(Probe name) { return hash_of(name); }
  static uint64_t digest(const Named& named) { return named.digest(); }
};

struct Script {
  // In the `turn` of a script that SCRIPT LOAD has brought at feature level 5 or later.
  static constexpr uint64_t loaded_mark = uint64_t{1} << 63;

  Bytes name;  // its SHA-1, in lower case
  Bytes source;
  std::optional<uint8_t> flags;  // script::Flag; none: it has no shebang
  // Its place in the order of eviction, in which the lowest goes first. 0: SCRIPT LOAD has brought
  // it at feature level 4, and it has not been used since.
  uint64_t turn = 0;

  bool is_loaded() const { return turn == 0 || turn > loaded_mark; }
  uint64_t digest() const { return hash_of(name.view(), turn); }
};

// The scripts of SCRIPT LOAD and those that only EVAL has brought are kept apart, each kind within
// these limits, so that a flood of one kind does not evict the other. A new script evicts the least
// recently used ones of its kind. At feature level 4, EVAL evicts the oldest and SCRIPT LOAD fails.
class ScriptCache {
 public:
  static constexpr uint64_t scripts_max = 10'000;
  static constexpr uint64_t bytes_max = 64u << 20;
  enum class From : uint8_t { eval, script_load };
  struct Rules {
    bool by_recent_use = false;       // false before Old::script_eviction
    uint64_t room_bytes = bytes_max;  // for each kind. REQUIRES: at most bytes_max
  };

  const Script* find(std::string_view sha1) const { return scripts_.find(sha1); }
  bool has_source(std::string_view source) const;
  // Compiles it unless it is there, for which `steps_left` is lowered. It counts as a use. The
  // pointer is valid until the next change.
  Result<const Script*> add(std::string_view source, From from, const Rules& rules,
                            uint64_t& steps_left);
  // Puts off the eviction of one of its scripts. Returns where that is afterwards.
  const Script* use(const Script& script, const Rules& rules);
  // Evicts scripts of EVAL, down to none, until they take at most so much with their places in the trees.
  void trim(uint64_t room_bytes);
  // Whether its kind fills half of its room, and the script is among the older half.
  bool is_near_eviction(const Script& script, const Rules& rules) const;

  uint64_t size() const { return scripts_.size(); }
  uint64_t bytes() const { return loaded_.bytes + evaluated_.bytes; }
  uint64_t digest() const { return scripts_.digest(); }
  bool defragment(Mover& mover);

  // For a snapshot: a frame for each.
  void write(uint64_t rank, snapshot::FrameWriter& frame) const;
  bool read(snapshot::FrameReader& in);  // false: it cannot be

 private:
  struct Queued {
    uint64_t turn = 0;
    Bytes name;
  };
  struct ByTurn {
    using Element = Queued;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 64;
    using Probe = std::pair<uint64_t, std::string_view>;  // only turn 0 is there more than once
    static Probe probe(const Queued& queued) { return {queued.turn, queued.name.view()}; }
    static uint64_t place(const Probe& probe) { return probe.first; }
    static uint64_t digest(const Queued&) { return 0; }  // follows from the scripts
  };
  struct Kind {
    CowTree<ByTurn> queue;
    uint64_t bytes = 0;

    bool has_room(uint64_t more_bytes, uint64_t room_bytes) const {
      return queue.size() < scripts_max && bytes + more_bytes <= room_bytes;
    }
    uint64_t last_turn() const { return queue.empty() ? 0 : queue.at(queue.size() - 1)->turn; }
  };

  Kind& kind(bool loaded) { return loaded ? loaded_ : evaluated_; }
  uint64_t next_turn(bool loaded) const;
  const Script* insert(Script script);
  Script take(std::string_view name);

  CowTree<ByName<Script>> scripts_;
  Kind loaded_, evaluated_;
};

struct Library {
  Bytes name;
  Bytes source;
  std::shared_ptr<const std::vector<script::Function>> functions;

  // Runs its body, for which `steps_left` is lowered. The level is as for script::load_library().
  static Result<Library> load(std::string_view source, uint64_t& steps_left,
                              uint16_t feature_level = UINT16_MAX);
  uint64_t bytes() const;
  uint64_t digest() const { return hash_of(source.view()); }
};

class Libraries {
 public:
  static constexpr uint64_t bytes_max = 16u << 20;  // of all, as Library::bytes() counts

  struct Function {
    Bytes name;  // in lower case
    Bytes library;
    size_t number = 0;  // among the library's

    uint64_t digest() const { return 0; }  // follows from the libraries
  };

  const Library* find(std::string_view name) const { return libraries_.find(name); }
  const Function* find_function(std::string_view name) const;  // in any case
  // Refused, without a change, if its name or that of a function is taken, or if all libraries
  // together would take more than `room_bytes`. REQUIRES: room_bytes <= bytes_max
  Result<void> add(const Library& library, uint64_t room_bytes = bytes_max);
  bool erase(std::string_view name);  // false: there is none

  uint64_t size() const { return libraries_.size(); }
  const Library& at(uint64_t rank) const { return *libraries_.at(rank); }
  uint64_t functions() const { return functions_.size(); }
  uint64_t bytes() const { return bytes_; }
  uint64_t digest() const { return libraries_.digest(); }

  // For a snapshot: a frame for each.
  void write(uint64_t rank, snapshot::FrameWriter& frame) const;
  bool read(snapshot::FrameReader& in);  // false: it cannot be

 private:
  CowTree<ByName<Library>> libraries_;
  CowTree<ByName<Function>> functions_;
  uint64_t bytes_ = 0;
};

}  // namespace coterie::state
