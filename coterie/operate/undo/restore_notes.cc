// See restore_notes.h.
#include "coterie/operate/undo/restore_notes.h"

#include "coterie/base/codec.h"

namespace coterie::undo {

namespace {

constexpr std::string_view notes_life_s = "2592000";  // 30 days after the last note
constexpr size_t notes_per_request = 256;

struct RestoreNote {
  uint64_t number = 0;  // random
  std::vector<uint64_t> marks;
};

}  // namespace

Result<boost::unordered_flat_set<uint64_t>> read_restore_notes(LiveCluster& cluster) {
  boost::unordered_flat_set<uint64_t> marks;
  for (size_t first = 0, count = notes_per_request; count == notes_per_request; first += count) {
    COTERIE_CHECK(cluster.retry([&]() -> Result<void> {
      COTERIE_TRY(notes, cluster.ask({"LRANGE", restore_notes_key, std::to_string(first),
                                      std::to_string(first + notes_per_request - 1)}));
      count = notes.elements.size();
      for (const resp::Value& one : notes.elements) {
        if (const auto note = from_wire<RestoreNote>(Payload::copy_of(one.text)))
          marks.insert(note->marks.begin(), note->marks.end());
      }
      return {};
    }));
  }
  return marks;
}

std::string make_note(LiveCluster& cluster, std::span<PlannedKey* const> keys) {
  RestoreNote note{uint64_t{cluster.random()} << 32, {}};
  note.number |= cluster.random();
  for (const PlannedKey* key : keys) note.marks.push_back(key->mark);
  return std::string(to_wire(note).view());
}

Result<void> add_note(const std::string& note, Transaction& transaction) {
  COTERIE_CHECK(transaction.add({"RPUSH", restore_notes_key, note}));
  return transaction.add({"EXPIRE", restore_notes_key, notes_life_s});
}

Result<bool> has_note(LiveCluster& cluster, const std::string& note) {
  COTERIE_TRY(place, cluster.ask({"LPOS", restore_notes_key, note, "RANK", "-1"}));
  return !place.is_null();
}

}  // namespace coterie::undo
