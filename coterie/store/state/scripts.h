// The sources of scripts and of libraries of functions, as a part of the state: every replica has
// the same, and snapshots hold them. Compiled code is the interpreter's business (store/script).
// Copies share their content. Messages of errors are whole error replies.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>

#include "coterie/base/digest.h"
#include "coterie/base/result.h"
#include "coterie/store/script/interpreter.h"
#include "coterie/store/state/bytes.h"
#include "coterie/store/state/cow_tree.h"
#include "coterie/store/state/snapshot_format.h"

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
  Bytes name;  // its SHA-1, in lower case
  Bytes source;
  std::optional<uint8_t> flags;  // script::Flag; none: it has no shebang
  uint64_t turn = 0;             // in the order of eviction; 0: from SCRIPT LOAD, never evicted

  uint64_t digest() const { return hash_of(name.view(), turn); }
};

// Scripts of SCRIPT LOAD stay until they are flushed. Those that only EVAL has brought make room
// for others, the oldest first. Both kinds have these limits, each for itself.
class ScriptCache {
 public:
  static constexpr uint64_t scripts_max = 10'000;
  static constexpr uint64_t bytes_max = 64u << 20;
  enum class From : uint8_t { eval, script_load };

  const Script* find(std::string_view sha1) const { return scripts_.find(sha1); }
  // Compiles it unless it is there, for which `steps_left` is lowered. The pointer is valid until
  // the next change.
  Result<const Script*> add(std::string_view source, From from, uint64_t& steps_left);

  uint64_t size() const { return scripts_.size(); }
  uint64_t bytes() const { return loaded_bytes_ + evictable_bytes_; }
  uint64_t digest() const { return scripts_.digest(); }

  // For a snapshot: a frame for each.
  void write(uint64_t rank, snapshot::FrameWriter& frame) const;
  bool read(snapshot::FrameReader& in);  // false: it cannot be

 private:
  struct Evictable {
    uint64_t turn = 0;
    Bytes name;
  };
  struct ByTurn {
    using Element = Evictable;
    static constexpr bool ordered = true;
    static constexpr unsigned leaf_max = 64;
    using Probe = uint64_t;
    static Probe probe(const Evictable& evictable) { return evictable.turn; }
    static uint64_t place(Probe turn) { return turn; }
    static uint64_t digest(const Evictable&) { return 0; }  // follows from the scripts
  };

  bool has_room(From from, size_t bytes) const;
  const Script* insert(Script script);
  void evict(uint64_t turn);

  CowTree<ByName<Script>> scripts_;
  CowTree<ByTurn> evictable_;
  uint64_t loaded_bytes_ = 0;
  uint64_t evictable_bytes_ = 0;
};

struct Library {
  Bytes name;
  Bytes source;
  std::shared_ptr<const std::vector<script::Function>> functions;

  // Runs its body, for which `steps_left` is lowered.
  static Result<Library> load(std::string_view source, uint64_t& steps_left);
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
  // Refused, without a change, if its name or that of a function is taken, or there is no room.
  Result<void> add(const Library& library);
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
