// See slot_receiver.h.
#include "coterie/server/state/edits/slot_receiver.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/edits/slot_sender.h"
#include "coterie/server/state/edits/value_edits.h"
#include "coterie/server/state/keyspace/value_sweep.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::state {

namespace {

constexpr size_t edit_bytes_max = size_t{1} << 30;  // what Bytes can hold
// An ordinary batch of slots stays in memory, because a snapshot would have to read it back.
constexpr uint64_t arriving_unstored_bytes_max = 32u << 20;

// With its size. While that is incomplete, the size of the size.
uint64_t bytes_of_first_edit(std::string_view bytes) {
  if (bytes.size() < snapshot::frame_size_bytes) return snapshot::frame_size_bytes;
  return uint64_t{load_le<uint32_t>(bytes.data())} + snapshot::frame_size_bytes;
}

uint64_t blocks_in(const Value& value) {
  return value.is(ValueType::stream) ? value.stream().get().entries.blocks().size() : 0;
}

}  // namespace

uint64_t digest_of_key(uint8_t db, const Record& record) {
  Digest digest;
  digest.add(db);
  digest.add(RecordTraits::digest(SharedRecord(&record)));
  return digest.value();
}

uint64_t digest_of_keys(uint64_t keys, uint64_t sum) {
  Digest digest;
  digest.add(keys);
  digest.add(sum);
  return digest.value() >> 1;
}

bool SlotReceiver::take(std::string_view bytes, int64_t now_ms, StoredValues* values) {
  values_ = values;
  while (!cut_.empty() && !bytes.empty()) {
    const auto missing = static_cast<size_t>(bytes_of_first_edit(cut_.view()) - cut_.size());
    cut_.append(bytes.substr(0, missing));
    bytes.remove_prefix(std::min(missing, bytes.size()));
    std::string_view joined = cut_.view();
    if (!take_whole_edits(joined, now_ms)) return false;
    if (joined.empty()) cut_ = Bytes();
  }
  if (!take_whole_edits(bytes, now_ms)) return false;
  if (!bytes.empty()) cut_ = Bytes(bytes);
  keyspace_.take_removed_streams();
  if (open_ && !open_->value.can_be_stored()) store_if_short();
  // Its trees keep their digests, so that closing a large key does not have to read all of it.
  if (open_ && !open_->value.is(ValueType::string)) open_->value.digest();
  return true;
}

bool SlotReceiver::take_whole_edits(std::string_view& bytes, int64_t now_ms) {
  while (bytes.size() >= snapshot::frame_size_bytes) {
    const uint64_t size = bytes_of_first_edit(bytes);
    if (size == snapshot::frame_size_bytes || size > edit_bytes_max) return false;
    if (size > bytes.size()) break;
    snapshot::FrameReader in(
        bytes.substr(snapshot::frame_size_bytes, size - snapshot::frame_size_bytes));
    const auto edit = static_cast<EditKind>(in.get<uint8_t>());
    if (!apply(edit, in, now_ms) || !in.ok() || !in.at_end()) return false;
    bytes.remove_prefix(static_cast<size_t>(size));
  }
  return true;
}

bool SlotReceiver::apply(EditKind edit, snapshot::FrameReader& in, int64_t now_ms) {
  if (open_ && (open_->trees || edit == EditKind::begin_trees)) return fill_trees(edit, in);
  if (open_)
    return edit == EditKind::close_key ? close_key(now_ms) : apply_edit(edit, in, open_->value);
  if (edit == EditKind::rename_key) return rename_key(in, now_ms);
  if (edit != EditKind::remove_key) return open_key(edit, in);
  const auto db = in.get<uint8_t>();
  return db < databases && take_out(db, KeyPlace(in.get_bytes())).has_value();
}

bool SlotReceiver::open_key(EditKind edit, snapshot::FrameReader& in) {
  const auto db = in.get<uint8_t>();
  const KeyPlace place(in.get_bytes());
  const auto type = in.get<uint8_t>();
  const Revision revision(in.get<uint64_t>());
  const auto deadline_ms = in.get<int64_t>();
  if ((edit != EditKind::open_new && edit != EditKind::open_old) || db >= databases ||
      !slots_[keyspace_.slot_of(place)] || type == 0 || type > value_classes ||
      deadline_ms == INT64_MIN)
    return false;
  std::optional<Value> value = take_out(db, place);
  if (edit == EditKind::open_new) value = Value(static_cast<ValueType>(type));
  if (!value || !value->is(static_cast<ValueType>(type))) return false;
  value->load();
  open_ = {db, Bytes(place.key), *std::move(value), revision, deadline_ms};
  note_revision(revision);
  return true;
}

bool SlotReceiver::rename_key(snapshot::FrameReader& in, int64_t now_ms) {
  const auto db = in.get<uint8_t>();
  const KeyPlace from(in.get_bytes()), to(in.get_bytes());
  const Revision revision(in.get<uint64_t>());
  const Record* record = db < databases ? keyspace_.find(db, from, INT64_MIN) : nullptr;
  if (record == nullptr || !slots_[keyspace_.slot_of(to)]) return false;
  const int64_t deadline_ms = record->deadline_ms();
  open_ = {db, Bytes(to.key), *take_out(db, from), revision, deadline_ms};
  take_out(db, to);
  note_revision(revision);
  return close_key(now_ms);
}

bool SlotReceiver::fill_trees(EditKind edit, snapshot::FrameReader& in) {
  Value& value = open_->value;
  std::optional<TreeReader>& trees = open_->trees;
  if (!trees) {
    const auto positions = in.get<uint64_t>();
    return (value.is(ValueType::sorted_set) || value.is(ValueType::hash)) &&
           value.elements() == 0 && positions > 0 &&
           trees.emplace().read_sizes(in, value, positions);
  }
  if (edit != EditKind::leaf_elements || !trees->read_elements(in, value)) return false;
  return trees->positions_missing() > 0 || std::exchange(trees, std::nullopt)->complete(value);
}

bool SlotReceiver::close_key(int64_t now_ms) {
  if (open_->value.elements() == 0) return false;
  store_if_short();
  const Record* stored = nullptr;
  keyspace_.put(open_->db, KeyPlace(open_->key.view()), std::move(open_->value), open_->revision,
                open_->deadline_ms, &stored);
  stored->usage.set(now_ms);
  digest_sum_ += digest_of_key(open_->db, *stored);
  open_.reset();
  return true;
}

void SlotReceiver::store_if_short() {
  const uint64_t first_block = std::exchange(open_->blocks_done, blocks_in(open_->value));
  if (values_ != nullptr && footprint().unstored > std::min(values_->limits.unstored_bytes_max,
                                                            arriving_unstored_bytes_max))
    ValueSweep(*values_, ValueSweep::Goal::store)
        .move_whole(open_->value, first_block, open_->trees.has_value());
}

std::optional<Value> SlotReceiver::take_out(uint8_t db, const KeyPlace& place) {
  const Record* record = keyspace_.find(db, place, INT64_MIN);
  if (record == nullptr) return std::nullopt;
  digest_sum_ -= digest_of_key(db, *record);
  Value value = record->value;
  keyspace_.erase(db, place, INT64_MIN);
  return value;
}

uint64_t SlotReceiver::keys() const {
  uint64_t count = 0;
  for (uint8_t db = 0; db < databases; ++db) count += keyspace_.records(db);
  return count;
}

Footprint SlotReceiver::footprint() const {
  return keyspace_.footprint() + (open_ ? open_->value.footprint() : Footprint()) +
         Footprint{cut_.size(), cut_.size()};
}

uint64_t SlotReceiver::digest() const {
  return digest_of_keys(open_ || !cut_.empty() ? UINT64_MAX : keys(), digest_sum_);
}

void SlotReceiver::add_to(Digest& digest) const {
  digest.add(digest_of_keys(keys(), digest_sum_));
  digest.add(highest_revision_.value);
  digest.add(cut_.size());
  if (!open_) return;
  digest.add(open_->db);
  digest.add(open_->key.view());
  digest.add(open_->revision.value);
  digest.add(static_cast<uint64_t>(open_->deadline_ms));
  digest.add(open_->value.digest());
}

SlotReceiver::Copier::Copier(const SlotReceiver& original)
    : original_(original), keys_(std::make_unique<SlotSender>(original.slots_)) {
  keys_->begin_iteration(original.keyspace_);
}

SlotReceiver::Copier::~Copier() = default;

void SlotReceiver::Copier::want_values(size_t work_max, WantedValues& wanted) const {
  if (!keys_->iteration_ended()) return keys_->want_values(work_max, wanted);
  if (open_value_ != nullptr) open_value_->want_values(original_.open_->value, work_max, wanted);
}

std::optional<Payload> SlotReceiver::Copier::next(size_t work_max) {
  if (!keys_->iteration_ended()) return keys_->next(work_max);
  if (const auto& open = original_.open_; open && !open_key_written_) {
    PayloadBuilder bytes;
    EditWriter out(bytes, work_max);
    if (open_value_ == nullptr) {
      out.put(EditKind::open_new, open->db, open->key.view(),
              static_cast<uint8_t>(open->value.type()), open->revision.value, open->deadline_ms);
      open_value_ = open->trees ? tree_edits(open->value, open->trees->missing())
                                : edits_from_empty(open->value);
      return bytes.take();  // so that its first blocks are fetched ahead too
    }
    open_key_written_ = open_value_->write(out);
    return bytes.take();
  }
  const std::string_view piece = original_.cut_.view().substr(cut_bytes_written_, work_max);
  cut_bytes_written_ += piece.size();
  return piece.empty() ? std::nullopt : std::optional(Payload::copy_of(piece));
}

}  // namespace coterie::state
