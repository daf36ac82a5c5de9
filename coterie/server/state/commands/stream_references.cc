// See stream_references.h.
#include "coterie/server/state/commands/stream_references.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/data/feeds.h"

namespace coterie::state::streams {

namespace {

constexpr uint64_t steps_per_lookup = 20;  // in a group, or among the entries

uint64_t trim_with_references(const Execution& x, Stream& stream, StreamTrim trim) {
  trim.approximate = false;  // as in Redis, which looks at each entry anyway
  const StreamEntries before = stream.entries;
  const uint64_t removed = stream.entries.trim(trim);
  if (removed == 0) return 0;
  const StreamId first_removed = before.first()->id;
  const auto first_kept = stream.entries.first();
  std::vector<std::pair<Bytes, StreamId>> references;
  stream.groups.all().visit(0, [&](const StreamGroup& group) {
    x.note_work(steps_per_lookup);
    group.pending().visit(group.pending().rank_of(first_removed), [&](const PendingEntry& entry) {
      if (first_kept && entry.id >= first_kept->id) return false;
      x.note_work(steps_per_lookup);
      if (before.find(entry.id)) references.emplace_back(group.name, entry.id);
      return true;
    });
    return true;
  });
  for (const auto& [group, id] : references) stream.groups.change(group.view())->acknowledge(id);
  return removed;
}

StreamId last_read_by_all(const Execution& x, const Stream& stream) {
  StreamId last = StreamId::highest();
  stream.groups.all().visit(0, [&](const StreamGroup& group) {
    return last = std::min(last, group.last_delivered), true;
  });
  x.note_work(stream.groups.all().size());
  return last;
}

// How many ids within the bounds of the block are pending in any group. That includes deleted entries.
uint64_t pending_in(const Execution& x, const Stream& stream, const StreamBlock& block) {
  std::vector<StreamId> ids;
  stream.groups.all().visit(0, [&](const StreamGroup& group) {
    const size_t before = ids.size();
    group.pending().visit(group.pending().rank_of(block.base), [&](const PendingEntry& entry) {
      return entry.id <= block.last_added && (ids.push_back(entry.id), true);
    });
    x.note_work(steps_per_lookup + ids.size() - before);
    return ids.size() - before < block.entries;
  });
  std::sort(ids.begin(), ids.end());
  return static_cast<uint64_t>(std::unique(ids.begin(), ids.end()) - ids.begin());
}

// As in Redis, it ends with the first block that could not go as a whole even without references.
//
// In a long backlog, a block is passed over unread if it has as many pending ids as entries. Where entries
// were deleted, that count may hide an acknowledged one, so only approximate trimming relies on it there.
uint64_t trim_acknowledged(const Execution& x, Stream& stream, const StreamTrim& trim) {
  constexpr uint64_t backlog_bytes_read = 64u << 10;
  const auto below = trim.below ? trim.below->previous() : StreamId::highest();
  if (!below || stream.entries.size() <= trim.length) return 0;
  const StreamId last = std::min(*below, last_read_by_all(x, stream));
  const uint64_t excess = stream.entries.size() - trim.length;
  // A gap in a feed would go unnoticed by its other readers.
  const bool is_feed = x.executor() != nullptr && find_feed(x.state(), x.db(), x.arg(0)) != nullptr;
  const bool passes_over = !x.predates(Old::bounded_loads);
  const auto& blocks = stream.entries.blocks();
  std::vector<StreamId> going;
  uint64_t removed = 0, backlog_bytes = 0;
  bool goes_on = true;
  for (uint64_t rank = 0; goes_on && rank < blocks.size(); going.clear()) {
    const StreamBlock& block = *blocks.at(rank);
    if (removed + block.entries > trim.most) break;
    goes_on = removed + block.entries <= excess && block.last_added <= *below;
    if (passes_over && backlog_bytes > backlog_bytes_read && block.last_added <= last &&
        (trim.approximate || block.base > stream.highest_deleted) &&
        pending_in(x, stream, block) >= block.entries) {
      ++rank;
      continue;
    }
    StreamBlockReader reader(block);
    for (StreamEntry entry; reader.next(entry);) {
      const bool is_done = removed + going.size() == excess || entry.id > last;
      if (!is_done && !is_referred_to(x, stream, entry.id)) {
        going.push_back(entry.id);
      } else if (is_done || is_feed) {
        goes_on = false;
        break;
      }
    }
    if (going.empty()) backlog_bytes += block.packed.size();
    if (going.size() < block.entries) ++rank;
    for (const StreamId id : going) stream.entries.erase(id, x.has(Feature::erased_names));
    removed += going.size();
  }
  return removed;
}

}  // namespace

bool take_references(Arguments& in, std::optional<References>& references) {
  if (references) return false;
  if (in.option("KEEPREF")) {
    references = References::keep;
  } else if (in.option("DELREF")) {
    references = References::remove;
  } else if (in.option("ACKED")) {
    references = References::respect;
  }
  return references.has_value();
}

bool is_referred_to(const Execution& x, const Stream& stream, StreamId id) {
  bool found = false;
  stream.groups.all().visit(0, [&](const StreamGroup& group) {
    x.note_work(steps_per_lookup);
    found = id > group.last_delivered || group.pending().find(id) != nullptr;
    return !found;
  });
  return found;
}

void remove_references(const Execution& x, Stream& stream, StreamId id) {
  std::vector<Bytes> groups;
  stream.groups.all().visit(0, [&](const StreamGroup& group) {
    x.note_work(steps_per_lookup);
    if (group.pending().find(id) != nullptr) groups.push_back(group.name);
    return true;
  });
  for (const Bytes& group : groups) stream.groups.change(group.view())->acknowledge(id);
}

uint64_t trim_stream(const Execution& x, Stream& stream, const StreamTrim& asked,
                     References references) {
  StreamTrim trim = asked;
  trim.erases_names = x.has(Feature::erased_names);
  if (references == References::keep) return stream.entries.trim(trim);
  return references == References::remove ? trim_with_references(x, stream, trim)
                                          : trim_acknowledged(x, stream, trim);
}

}  // namespace coterie::state::streams
