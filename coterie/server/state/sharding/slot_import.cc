// See slot_import.h.
#include "coterie/server/state/sharding/slot_import.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "coterie/server/state/data/memory_limits.h"

namespace coterie::state {

namespace {

// Format: the first field of a frame.
enum class ImportFramePart : uint8_t { ended = 0, current = 1, edits = 2, current_with_rules = 3 };

const SlotImports* imports_of(const StateData& state) {
  return state.shard == nullptr ? nullptr : state.shard->imports.get();
}

SlotImports::Source& import_source_for_write(StateData& state, GroupId source) {
  std::shared_ptr<SlotImports>& imports = shard_for_write(state).imports;
  if (imports.use_count() != 1)
    imports = std::make_shared<SlotImports>(imports == nullptr ? SlotImports() : *imports);
  return imports->sources[source];
}

// REQUIRES: the source has a current import
SlotImport& import_for_write(StateData& state, GroupId source) {
  std::shared_ptr<SlotImport>& current = import_source_for_write(state, source).current;
  if (current.use_count() > 1) current = std::make_shared<SlotImport>(*current);
  return *current;
}

struct FoundImport {
  GroupId source = {};
  const SlotImport* import = nullptr;
};

FoundImport find_slot_import(const StateData& state, uint64_t import) {
  if (const SlotImports* imports = imports_of(state)) {
    for (const auto& [id, source] : imports->sources) {
      if (source.import == import && source.current != nullptr) return {id, source.current.get()};
    }
  }
  return {};
}

const SlotImports::Source* find_import_source(const StateData& state, GroupId source) {
  const SlotImports* imports = imports_of(state);
  if (imports == nullptr) return nullptr;
  const auto found = imports->sources.find(source);
  return found == imports->sources.end() ? nullptr : &found->second;
}

// The Lock of an import names no other slots.
bool is_import_locked(const StateData& state, const SlotImport& import) {
  return std::ranges::any_of(state.shard->locks.all(), [&](const auto& entry) {
    const GroupTransaction& transaction = entry.second;
    return transaction.stage != GroupTransaction::Stage::committed &&
           transaction.locks.slots == import.slots;
  });
}

// A group without slots takes no part in the steps of rules, and gets the rules with its first slots.
bool can_take_keys_under(const StateData& state, const SharedPrefixRules& rules, bool joins) {
  if (rules != nullptr && state.predates(Old::prefix_rules)) return false;
  const uint64_t own = version_of(state.keyspace.prefix_rules());
  if (joins) return version_of(rules) == own + 1;
  return state.shard->owned.any() ? version_of(rules) == own : version_of(rules) >= own;
}

Reply import_is_locked() { return reply_error("TRYAGAIN the slots are being handed over"); }

// A move adds nothing to the cluster, so only the nodes must have room. Like a request, it may cross their
// limit by the working memory: otherwise the slots of a full cache could never move.
Reply refusal_by_node(const StateData& state, uint64_t more_bytes) {
  const BudgetShares& shares = state.budget->shares;
  const uint64_t limit = shares.node.limit > 0 ? shares.node.limit : state.settings.memory_ceiling;
  const uint64_t used = own_bytes(state) - bytes_beside_ceiling(state) + arriving_bytes(state) +
                        shares.node.elsewhere + shares.claimed_elsewhere;
  if (limit == 0 || more_bytes <= bytes_above(limit + working_bytes(state), used)) return {};
  return reply_error("OOM the target has no room for the slots: its fullest node holds " +
                     std::to_string(used) + " bytes, " + std::to_string(more_bytes) +
                     " more are coming, and the memory ceiling is " + std::to_string(limit) +
                     ". Delete keys, or give its nodes more memory");
}

// The group's share of maxmemory is no limit here. It grows only as slots arrive, so a large key in one
// of the first would never fit. Nor is maxmemory, if keys can be evicted to keep it. Empty: there is room.
Reply refusal_of_import(const StateData& state, uint64_t more_bytes) {
  if (state.budget != nullptr) return refusal_by_node(state, more_bytes);
  const uint64_t ceiling = state.settings.memory_ceiling;
  const uint64_t maxmemory = state.shard->maxmemory_of_cluster;
  const bool by_maxmemory = maxmemory > 0 && (ceiling == 0 || maxmemory < ceiling) &&
                            state.settings.policy() == EvictionPolicy::noeviction;
  const uint64_t limit = by_maxmemory ? maxmemory : ceiling;
  const Footprint arriving = import_footprint(state);
  const uint64_t used = counted_bytes(state) +
                        (by_maxmemory ? charged_bytes(state, arriving)
                                      : credit_bytes(state) + arriving.at(state.feature_level) -
                                            tiered_bytes(state, arriving));
  if (limit == 0 || more_bytes <= limit - std::min(limit, used)) return {};
  return reply_error("OOM the target has no room for the slots: it holds " + std::to_string(used) +
                     " bytes, " + std::to_string(more_bytes) + " more are coming, and " +
                     (by_maxmemory ? "maxmemory" : "the memory ceiling of its nodes") + " is " +
                     std::to_string(limit) + ". Delete keys, or " +
                     (by_maxmemory ? "raise maxmemory" : "give its nodes more memory"));
}

void drop_keys_of(Keyspace& keyspace, const SlotSet& dropped) {
  std::vector<uint16_t> ascending;
  for (auto slot = next_slot_in(dropped, 0); slot; slot = next_slot_in(dropped, *slot + 1u))
    ascending.push_back(*slot);
  keyspace.drop_slots(ascending);
}

void show_imported_keys(StateData& state, const SlotImport& import) {
  drop_keys_of(state.keyspace, slot_set_of(import.slots));
  state.keyspace.take_slots(import.receiver.keyspace());
}

}  // namespace

Reply begin_import(StateData& state, const BeginImport& begin) {
  if (state.shard == nullptr) return reply_error("TRYAGAIN the group has no catalog yet");
  const SlotImports::Source* source = find_import_source(state, begin.from);
  if (source != nullptr && begin.import <= source->import)
    return reply_integer(static_cast<int64_t>(source->import));
  const SlotSet arriving = slot_set_of(begin.slots);
  if (!begin.from || begin.import == 0 || arriving.none() ||
      find_slot_import(state, begin.import).import != nullptr)
    return reply_error("ERR malformed import of slots");
  if (!begin.joins && (arriving & state.shard->owned).any())
    return reply_error("TRYAGAIN the group owns some of these slots");
  const SharedPrefixRules rules = decode_prefix_rules(begin.prefix_rules);
  if (!can_take_keys_under(state, rules, begin.joins))
    return reply_error("TRYAGAIN the group does not have the same prefix rules yet");
  if (source != nullptr && source->current != nullptr && is_import_locked(state, *source->current))
    return import_is_locked();
  SlotImports::Source& own = import_source_for_write(state, begin.from);
  own = {begin.import, nullptr};
  if (Reply refusal = refusal_of_import(state, begin.bytes); !refusal.empty()) return refusal;
  own.current = std::make_shared<SlotImport>(arriving, rules);
  return reply_ok();
}

Reply import_records(StateData& state, const ImportRecords& records) {
  const FoundImport found = find_slot_import(state, records.import);
  if (found.import == nullptr) return reply_error("TRYAGAIN the import has ended");
  if (found.import->failed || records.sequence != found.import->sequence + 1)
    return reply_error("TRYAGAIN the import lacks earlier records");
  if (Reply refusal = refusal_of_import(state, records.changes.size()); !refusal.empty())
    return refusal;
  SlotImport& import = import_for_write(state, found.source);
  ++import.sequence;
  if (!import.receiver.take(records.changes.view(), state.now_ms,
                            state.settings.tiering ? state.stored_values.get() : nullptr)) {
    import.failed = true;
    import.receiver = SlotReceiver(slot_set_of(import.slots));
    return reply_error("ERR malformed records in an import of slots");
  }
  return reply_integer(static_cast<int64_t>(import.receiver.digest()));
}

Reply cancel_import(StateData& state, const CancelImport& cancel) {
  const FoundImport found = find_slot_import(state, cancel.import);
  if (found.import == nullptr) return reply_ok();
  if (is_import_locked(state, *found.import)) return import_is_locked();
  import_source_for_write(state, found.source).current = nullptr;
  return reply_ok();
}

const SlotRanges* slots_of_import(const StateData& state, uint64_t import) {
  const FoundImport found = find_slot_import(state, import);
  return found.import == nullptr ? nullptr : &found.import->slots;
}

void adopt_slots(StateData& state, uint64_t import) {
  const FoundImport found = find_slot_import(state, import);
  if (found.import == nullptr) return;
  const auto arrived = std::exchange(import_source_for_write(state, found.source).current, nullptr);
  show_imported_keys(state, *arrived);
  shard_for_write(state).owned |= slot_set_of(arrived->slots);
  state.revision = std::max(state.revision, arrived->receiver.highest_revision());
}

void adopt_keys(StateData& state, uint64_t import) {
  const FoundImport found = find_slot_import(state, import);
  if (found.import == nullptr) return;
  const auto arrived = std::exchange(import_source_for_write(state, found.source).current, nullptr);
  state.keyspace.take_keys(arrived->receiver.keyspace());
  state.revision = std::max(state.revision, arrived->receiver.highest_revision());
}

void give_up_slots(StateData& state, const SlotSet& given) {
  drop_keys_of(state.keyspace, given);
  shard_for_write(state).owned &= ~given;
}

Footprint import_footprint(const StateData& state) {
  Footprint bytes;
  if (const SlotImports* imports = imports_of(state)) {
    for (const auto& [id, source] : imports->sources)
      bytes += source.current == nullptr ? Footprint() : source.current->receiver.footprint();
  }
  return bytes;
}

uint64_t arriving_bytes(const StateData& state) {
  const Footprint arriving = import_footprint(state);
  return arriving.heap_at(state.feature_level) - tiered_bytes(state, arriving);
}

void add_imports_to(Digest& digest, const StateData& state) {
  const SlotImports* imports = imports_of(state);
  if (imports == nullptr) return;
  for (const auto& [id, source] : imports->sources) {
    digest.add(id.value);
    digest.add(source.import);
    if (source.current == nullptr) continue;
    digest.add(slot_ranges_text(source.current->slots));
    digest.add(source.current->sequence);
    digest.add(source.current->failed ? 1 : 0);
    source.current->receiver.add_to(digest);
  }
}

ImportFrames::ImportFrames(const StateData& frozen) {
  if (frozen.shard != nullptr) imports_ = frozen.shard->imports;
}

bool ImportFrames::write_next(snapshot::FrameWriter& frame) {
  const auto begin = [&](ImportFramePart part) {
    frame.begin(snapshot::FrameKind::slot_import);
    frame.put(static_cast<uint8_t>(part));
    frame.put(source_.value);
  };
  if (const auto edits =
          copier_ ? copier_->next(snapshot::FrameWriter::tail_bytes_least) : std::nullopt) {
    begin(ImportFramePart::edits);
    frame.put_bytes(edits->view());
    return frame.end(), true;
  }
  copier_.reset();
  if (imports_ == nullptr) return false;
  const auto next = imports_->sources.upper_bound(source_);
  if (next == imports_->sources.end()) return false;
  source_ = next->first;
  const SlotImport* import = next->second.current.get();
  const Payload rules = import == nullptr
                            ? Payload()
                            : encode_prefix_rules(import->receiver.keyspace().prefix_rules());
  begin(import == nullptr ? ImportFramePart::ended
        : rules.empty()   ? ImportFramePart::current
                          : ImportFramePart::current_with_rules);
  frame.put(next->second.import);
  if (!rules.empty()) frame.put_bytes(rules.view());
  if (import != nullptr) {
    frame.put(import->sequence);
    frame.put<uint8_t>(import->failed ? 1 : 0);
    frame.put(import->receiver.highest_revision().value);
    for (const SlotRange& range : import->slots) {
      frame.put(range.first);
      frame.put(range.last);
    }
    copier_.emplace(import->receiver);
  }
  return frame.end(), true;
}

bool read_import_frame(StateData& state, snapshot::FrameReader& in, StoredValues* values) {
  const auto part = static_cast<ImportFramePart>(in.get<uint8_t>());
  const GroupId from(in.get<uint64_t>());
  if (state.shard == nullptr || !from) return false;
  const SlotImports::Source* known = find_import_source(state, from);
  if (part == ImportFramePart::edits) {
    return known != nullptr && known->current != nullptr &&
           import_for_write(state, from)
               .receiver.take(in.get_bytes(), state.now_ms,
                              state.settings.tiering ? values : nullptr);
  }
  if (known != nullptr) return false;
  SlotImports::Source& source = import_source_for_write(state, from);
  source.import = in.get<uint64_t>();
  const SharedPrefixRules rules = part == ImportFramePart::current_with_rules
                                      ? decode_prefix_rules(Payload::copy_of(in.get_bytes()))
                                      : nullptr;
  if (part != ImportFramePart::current && rules == nullptr) return part == ImportFramePart::ended;
  const auto sequence = in.get<uint64_t>();
  const bool failed = in.get<uint8_t>() != 0;
  const Revision highest(in.get<uint64_t>());
  SlotRanges ranges;
  while (!in.at_end() && ranges.size() < slots)
    ranges.push_back({in.get<uint16_t>(), in.get<uint16_t>()});
  source.current = std::make_shared<SlotImport>(slot_set_of(ranges), rules);
  source.current->sequence = sequence;
  source.current->failed = failed;
  source.current->receiver.note_revision(highest);
  return !ranges.empty() && source.current->slots == ranges;
}

}  // namespace coterie::state
