// See stored_replicas.h. The layouts are those of docs/formats/log.md and entry.md; the walk over
// records is our own, so that a mistake in the log's reading does not hide one in its writing.
#include "coterie/tools/trial/checks/stored_replicas.h"

#include <algorithm>

#include "coterie/base/codec.h"
#include "coterie/server/log/identity_format.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/server/log/state_format.h"
#include "coterie/server/node/snapshots/snapshots.h"

namespace coterie::trial {

std::vector<raft::SnapshotPoint> StoredReplicas::take_snapshots(const ReplicaId& replica) {
  auto taken = new_snapshots_.extract(replica);
  if (taken.empty()) return {};
  return std::move(taken.mapped());
}

bool StoredReplicas::holds(const ReplicaId& replica, Index index, Term term) const {
  const auto at = replicas_.find(replica);
  if (at == replicas_.end()) return false;
  const Stored& stored = at->second;
  if (index <= stored.snapshot()) return true;
  if (index < stored.first || stored.first > stored.snapshot().next()) return false;
  const uint64_t place = index.value - stored.first.value;
  return place < stored.entries.size() && stored.entries[place].term == term;
}

std::optional<HardState> StoredReplicas::hard_state(const ReplicaId& replica) const {
  const auto at = replicas_.find(replica);
  return at == replicas_.end() ? std::nullopt : std::optional(at->second.hard_state);
}

void StoredReplicas::took_effect(NodeId node, const sim::SimDisk& disk, const std::string& prefix,
                                 sim::DiskEffect effect) {
  Directory& directory = directories_[{node, prefix}];
  directory.node = node;
  directory.disk = &disk;
  directory.prefix = prefix;
  effect.name.remove_prefix(prefix.size());
  if (effect.to.starts_with(prefix)) effect.to.remove_prefix(prefix.size());
  // The replica of a data group is being deleted, and never runs again (docs/formats/shards.md).
  if (!prefix.empty() && effect.name == "removed") directory.replica = {};
  const uint64_t crashes = directory.disk->counters().crashes;
  if (std::exchange(directory.crashes, crashes) != crashes) directory.unsynced.clear();
  switch (effect.operation) {
    case sim::DiskOperation::write:
      return wrote(directory, effect);
    case sim::DiskOperation::sync:
      if (const auto segment = store::segment_sequence(effect.name)) {
        // Whoever syncs a segment knows that there is something in it.
        Stored& stored = replicas_[directory.replica];
        stored.newest_segment = std::max(stored.newest_segment, *segment);
        const auto written = directory.unsynced.find(std::string(effect.name));
        if (written == directory.unsynced.end()) return;
        read_records(stored, *segment, directory.segment_keys[*segment], written->second);
        directory.unsynced.erase(written);
      }
      return;
    case sim::DiskOperation::rename:
      if (store::segment_sequence(effect.name)) return reused(directory, effect.name, effect.to);
      return renamed(directory, effect.to);
    case sim::DiskOperation::remove:
      return removed(directory, effect.name);
    case sim::DiskOperation::create:
      // A start removes a segment that was half prepared, and its number is used again.
      if (const auto segment = store::segment_sequence(effect.name))
        replicas_[directory.replica].removed_segments.erase(*segment);
      return;
    case sim::DiskOperation::read:
      return;
  }
}

void StoredReplicas::wrote(Directory& directory, const sim::DiskEffect& effect) {
  const auto segment = store::segment_sequence(effect.name);
  // A loss of power can bring a removed segment back, and a start may then use it.
  if (segment) replicas_[directory.replica].removed_segments.erase(*segment);
  if (segment && effect.offset == 0) return read_key(directory, effect.parts[0].view());
  if (!directory.replica) return;
  if (effect.name == store::state_file && effect.durable) return read_state(directory);
  if (!segment || effect.offset < store::segment_header_bytes) return;
  Written now{effect.offset, {}};
  Written& written = effect.durable ? now : directory.unsynced[std::string(effect.name)];
  if (written.bytes.empty()) written.offset = effect.offset;
  for (const Payload& part : effect.parts) written.bytes += part.view();
  if (effect.durable)
    read_records(replicas_[directory.replica], *segment, directory.segment_keys[*segment], written);
}

// A file that is reused gets its new header under its old name.
void StoredReplicas::read_key(Directory& directory, std::string_view header) const {
  const auto said = store::decode_segment_header(header);
  if (!said) return;
  const uint32_t segment = said->sequence;
  directory.segment_keys.erase(segment);
  if (said->wrapped_key.empty()) return;
  const std::string file = store::segment_identity(segment, said->replica);
  if (auto key = store::Keyring::unwrap(keys_, said->wrapped_key, file))
    directory.segment_keys[segment] = *std::move(key);
}

void StoredReplicas::renamed(Directory& directory, std::string_view to) {
  if (to == store::identity_file) return read_identity(directory);
  if (!directory.replica || !directory.all_synced(to)) return;
  if (to == store::state_file) return read_state(directory);
  if (const auto index = store::snapshot_index(to)) {
    replicas_[directory.replica].snapshots.insert(*index);
    read_snapshot(directory, to);
  } else if (const auto segment = store::segment_sequence(to)) {
    // The newest one, made anew. What it says in the end counts, not what was replaced in between.
    directory.unsynced.erase(std::string(to));
    const std::string content = directory.content(to);
    Stored anew;
    read_records(anew, *segment, directory.segment_keys[*segment],
                 {store::segment_header_bytes, content.substr(store::segment_header_bytes)});
    Stored& stored = replicas_[directory.replica];
    stored.newest_segment = std::max(stored.newest_segment, anew.newest_segment);
    // Reading ends at a damaged sector. Below the snapshot a start passes over it, and what stands
    // behind it still counts.
    if (anew.first + anew.entries.size() <= stored.snapshot().next()) return;
    for (size_t i = 0; i < anew.entries.size(); ++i) put(stored, anew.first + i, anew.entries[i]);
  }
}

void StoredReplicas::reused(Directory& directory, std::string_view from, std::string_view to) {
  removed(directory, from);
  replicas_[directory.replica].removed_segments.erase(store::segment_sequence(to).value_or(0));
}

// Several may go at once, in any order; and one may go of which nothing counts any more.
void StoredReplicas::removed(Directory& directory, std::string_view name) {
  if (name == store::identity_file) directory.replica = {};
  if (!directory.replica) return;
  Stored& stored = replicas_[directory.replica];
  if (const auto index = store::snapshot_index(name)) stored.snapshots.erase(*index);
  const auto segment = store::segment_sequence(name);
  if (!segment) return;
  directory.unsynced.erase(std::string(name));
  stored.removed_segments.insert(*segment);
  while (!stored.entries.empty() &&
         stored.removed_segments.contains(stored.entries.front().place.sequence)) {
    stored.entries.pop_front();
    stored.first = stored.first.next();
  }
}

void StoredReplicas::read_identity(Directory& directory) {
  const auto scan = store::scan_identity(directory.content(store::identity_file));
  if (!scan || !scan->identity) return;
  if (directory.replica == scan->identity->replica) return;
  directory.replica = scan->identity->replica;
  directory.unsynced.clear();
  for (const std::string& name : directory.disk->names()) {
    if (!name.starts_with(directory.prefix)) continue;
    if (const auto index = store::snapshot_index(name.substr(directory.prefix.size())))
      replicas_[directory.replica].snapshots.insert(*index);
  }
  if (directory.exists(store::state_file)) read_state(directory);
}

void StoredReplicas::read_snapshot(const Directory& directory, std::string_view name) {
  const std::string content = directory.content(name);
  const std::string_view bytes = content;
  const auto opaque = store::snapshot_opaque_bytes(bytes.substr(0, store::snapshot_header_bytes));
  if (!opaque) return;
  const auto file =
      store::decode_snapshot_header(bytes.substr(0, store::snapshot_header_bytes + *opaque));
  if (!file) return;
  if (auto point = node::snapshot_point(*file))
    new_snapshots_[directory.replica].push_back(*std::move(point));
}

// Either copy may go bad or be torn: what only one of them says does not count yet.
void StoredReplicas::read_state(Directory& directory) {
  const std::string content = directory.content(store::state_file);
  std::optional<store::StateRecord> older;
  for (const uint64_t slot : {uint64_t{0}, store::state_slot_distance}) {
    std::string alone(content.size(), '\0');
    if (slot >= content.size()) continue;
    content.copy(alone.data() + slot, std::min(store::state_slot_bytes, content.size() - slot),
                 slot);
    const auto scan = store::scan_state(alone, directory.replica);
    if (!scan || !scan->state) continue;
    // Of what lies before the first segment the next start takes no notice, be it there or not.
    if (scan->state->first_segment > replicas_[directory.replica].newest_segment)
      without_log_ = directory.node;
    if (!older || scan->state->counter < older->counter) older = scan->state;
  }
  if (!older) return;
  Stored& stored = replicas_[directory.replica];
  stored.hard_state = older->hard_state;
  const auto is_cut = [&](const store::LogEnd& place) {
    return place.sequence == older->cut.sequence
               ? place.offset >= older->cut.offset
               : place.sequence > older->cut.sequence && place.sequence <= older->cut_segment;
  };
  while (!stored.entries.empty() && is_cut(stored.entries.back().place)) stored.entries.pop_back();
  if (older->hard_state.damaged) read_up_to_cut(directory, older->cut);
}

// A write can survive a crash without having completed. A start usually copies the last segment,
// which shows that write here, but a damaged log is not copied.
void StoredReplicas::read_up_to_cut(Directory& directory, const store::LogEnd& cut) {
  Stored& stored = replicas_[directory.replica];
  const std::string name = store::segment_name(cut.sequence);
  if (cut.sequence < stored.newest_segment || cut.offset <= store::segment_header_bytes) return;
  if (!directory.exists(name) || !directory.all_synced(name)) return;
  const std::string content = directory.content(name).substr(0, cut.offset);
  // From the last entry that is known, since reading ends at a damaged sector before it.
  const bool goes_on =
      !stored.entries.empty() && stored.entries.back().place.sequence == cut.sequence;
  const uint64_t first = goes_on ? stored.entries.back().place.offset : store::segment_header_bytes;
  Stored found;
  read_records(found, cut.sequence, directory.segment_keys[cut.sequence],
               {first, content.substr(first)});
  // The cut has revived replaced entries, of which the first lie in an earlier segment and are forgotten here.
  if (found.first > std::max(stored.first + stored.entries.size(), stored.snapshot().next()))
    return;
  for (size_t i = 0; i < found.entries.size(); ++i) {
    if (!stored.entries.empty() && stored.entries.back().place < found.entries[i].place)
      put(stored, found.first + i, found.entries[i]);
  }
}

// An entry replaces those from its index on.
void StoredReplicas::put(Stored& stored, Index index, const Slot& entry) {
  if (index < stored.first || index > stored.first + stored.entries.size()) {
    stored.entries.clear();
    stored.first = index;
  }
  stored.entries.resize(index.value - stored.first.value);
  stored.entries.push_back(entry);
}

void StoredReplicas::read_records(Stored& stored, uint32_t segment, const store::DataKey& key,
                                  const Written& written) {
  const std::string& bytes = written.bytes;
  constexpr uint64_t kind_at = 12, flags_at = 14, term_at = 16, index_at = 24;
  for (uint64_t at = 0; at + store::record_header_bytes <= bytes.size();) {
    const char* record = bytes.data() + at;
    const uint64_t length = load_le<uint32_t>(record);
    const uint64_t end = at + store::record_bytes(length);
    if (length == 0 || end > bytes.size()) return;
    const char* body = record + store::record_header_bytes;
    stored.newest_segment = std::max(stored.newest_segment, segment);
    std::optional<Payload> plaintext;
    if (key) {
      plaintext = store::decrypt_record(std::string_view(bytes).substr(at), key);
      body = plaintext ? plaintext->data() : nullptr;
    }
    const auto kind = static_cast<store::RecordKind>(load_le<uint16_t>(record + kind_at) &
                                                     ~store::record_encrypted);
    if (body != nullptr && kind == store::RecordKind::reset) {
      stored.entries.clear();
      stored.first = Index(load_le<uint64_t>(body));
    } else if (body != nullptr && kind == store::RecordKind::entry) {
      put(stored, Index(load_le<uint64_t>(body + index_at)),
          {Term(load_le<uint64_t>(body + term_at)), {segment, written.offset + at}});
    }
    const bool last = (load_le<uint16_t>(record + flags_at) & store::record_last_of_batch) != 0;
    at = last ? store::batch_border(written.offset + end) - written.offset : end;
  }
}

}  // namespace coterie::trial
