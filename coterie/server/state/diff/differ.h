// A Differ yields the typed changes that turn one version of a value into another. Slot moves (edits), following
// Redis servers and standbys (follow) and feeds (changes) only encode them.
//
// Any two values of one type can be compared. If the second is a changed copy of the first, the cost is about
// that of the changes, because what the versions share in memory is passed over.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string_view>
#include <variant>

#include "coterie/server/state/diff/document_changes.h"
#include "coterie/server/state/diff/list_changes.h"
#include "coterie/server/state/values/stream.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state {

// Of a string, in rising order. Only a paged string can have a gap before the offset, which means zeros.
struct WrittenBytes {
  uint64_t offset;
  std::string_view bytes;
};

// Of a set, a sorted set or a type with fields. Expired fields count as present.
struct ElementChange {
  struct Content {
    std::string_view text = {};  // of a field
    int64_t deadline_ms = no_deadline;
    double score = 0;
  };

  std::string_view name;
  std::optional<Content> now;  // none: the element is removed
};

// A stream yields these in the order in which they stand here, each group with its consumers and pending
// entries. `old` or `now` is nullptr if that version lacks the part.
struct BlockChange {
  const StreamBlock *old, *now;  // they can be equal if only one of them is stored
  uint64_t rank;                 // among the blocks of the second version
};
struct StreamCounters {};  // comes once, whether or not they have changed
struct GroupChange {
  const StreamGroup *old, *now;
};
// A consumer is made before it gets entries, and removed when it has none.
struct ConsumerChange {
  std::string_view group;
  const StreamConsumer *old, *now;
};
struct PendingChange {
  std::string_view group;
  const PendingEntry *old, *now;
};
// All removals come first, because a new message can have the name of an old one. Another retention forgets all
// messages without a change for each.
struct MessageChange {
  const StreamProducers::Message* message;
  bool is_removed;
};

// Its views and pointers are valid while it is being encoded.
using ValueChange =
    std::variant<WrittenBytes, ElementChange, ListSplice, json::Difference, BlockChange,
                 StreamCounters, GroupChange, ConsumerChange, PendingChange, MessageChange>;

class Differ {
 public:
  // False: the Differ stops, and yields the same change again when it is resumed.
  using Encoder = std::function<bool(const ValueChange&)>;

  // The values outlive it, and do not change. nullptr: no changes describe the difference, because a string has
  // shrunk, a list is packed or too much of a document has changed. The order of a packed collection is ignored.
  // REQUIRES: the values have one type, and no string, list or document is stored as a whole
  static std::unique_ptr<Differ> between(const Value& before, const Value& after);
  // Whether the changes are exact, and likely to take less than the whole of `after`.
  static bool pays(const Value& before, const Value& after);

  virtual ~Differ() = default;
  // Goes on while `work` has room. True: all changes have been yielded.
  virtual bool resume(WorkBudget& work, const Encoder& encode) = 0;
};

// For a caller that knows which elements may have changed. A field that neither version has counts as changed,
// since the entries of feeds have always named it.
bool element_differs(const Value& before, const Value& after, std::string_view name);

}  // namespace coterie::state
