// See value_store.h.
#include "coterie/server/node/tiering/value_store.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/mutant.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::node {

namespace {
constexpr uint64_t values_sync_bytes = 8u << 20;
constexpr std::string_view damage_mark_suffix = ".damaged";

// An empty file with these in its name tells the next process which place to distrust.
constexpr uint64_t marked_bits(const state::StoredValue& value) {
  return uint64_t{value.place.file} << 32 | value.place.offset;
}
}  // namespace

ValueStore::ValueStore(const TieringIo& io, const TieringOptions& options, uint64_t reserve_bytes)
    : io_(io), options_(options), reserve_bytes_(reserve_bytes) {}

ValueStore::~ValueStore() { values_->close(); }

Result<void> ValueStore::open(std::span<const world::FileInfo> directory) {
  for (const world::FileInfo& file : directory) {
    if (file.name.ends_with(damage_mark_suffix)) marks_.push_back(file.name);
  }
  COTERIE_CHECK(files_.open(directory));
  knows_checkpoint_ = files_.all().empty();
  return {};
}

// Of two copies the newer counts, since it may repair the older. But a copy without an index may be one
// whose sync has failed.
void ValueStore::locate() {
  for (auto& [number, file] : files_.all()) {
    if (file.is_being_removed) continue;
    for (const store::IndexEntry& entry : files_.entries_of(file)) {
      state::StoredValue* value = values_->find({entry.name[0], entry.name[1]});
      const state::FilePlace place{number, entry.offset, entry.bytes};
      if (value == nullptr ||
          std::pair(value->place.file, value->place.offset) >= std::pair(place.file, place.offset))
        continue;
      if (file.index_offset == 0 &&
          files_.content_of(files_.read_now(value->place), value->place, value->name))
        continue;
      set_place(*value, place);
      value->is_missing = false;
      damaged_.erase(value->name);
    }
  }
}

void ValueStore::find_values(bool is_whole) {
  knows_checkpoint_ |= is_whole;
  if (!values_->empty()) locate();
  std::set<uint64_t> marked;
  for (const std::string& mark : std::exchange(marks_, {})) {
    uint64_t bits = 0;
    if (!state::parse_unsigned(mark.substr(0, mark.size() - damage_mark_suffix.size()), bits, 16))
      continue;
    if (!COTERIE_MUTANT("tiering-halt-forgotten")) marked.insert(bits);
    io_.disk.remove(mark, [](const Result<void>&) {});
  }
  values_->visit([&](state::StoredValue& value) {
    if (value.is_missing && value.references > 0) damaged_.insert(value.name);
    if (marked.contains(marked_bits(value)) && !try_load(value)) fatal_ = value.name;
  });
  if (damaged_.empty()) return;
  io_.log(world::LogLevel::error,
          fmt::format(
              "{} values are missing from the value files, or are damaged: asks its peers for them",
              damaged_.size()));
}

void ValueStore::when_durable(const Done& done) {
  if (files_.durable() == files_.appended() || COTERIE_MUTANT("tiering-checkpoint-before-sync"))
    return done({});
  until_durable_.emplace_back(files_.appended(), done);
}

void ValueStore::when_complete(uint32_t checkpoint, const Done& done) {
  if (!knows_checkpoint_ && !values_->empty()) locate();
  values_->visit([&](const state::StoredValue& value) {
    if (value.is_missing && value.checkpoint >= checkpoint) awaited_.push_back(value.name);
  });
  if (COTERIE_MUTANT("tiering-transfer-without-values")) awaited_.clear();
  if (awaited_.empty()) return when_durable(done);
  io_.log(world::LogLevel::info,
          fmt::format("fetches the {} values of the snapshot that it lacks", awaited_.size()));
  until_complete_ = done;
}

void ValueStore::give_up_waiting(const std::string& reason) {
  awaited_.clear();
  if (until_complete_) std::exchange(until_complete_, nullptr)(fail(Fault::not_found, reason));
}

void ValueStore::drop_supplied() {
  std::erase_if(awaited_, [this](const state::ValueName& name) { return !is_missing(name); });
  if (awaited_.empty() && until_complete_) when_durable(std::exchange(until_complete_, nullptr));
}

void ValueStore::put_in_force(uint32_t checkpoint) {
  knows_checkpoint_ = true;
  values_->keep_checkpoints_from(checkpoint);
}

void ValueStore::end_turn(bool more_follows) {
  const bool can_wait = more_follows && until_durable_.empty() &&
                        files_.appended() - files_.durable() < values_sync_bytes;
  const bool has_room = can_wait || files_.sync();
  while (!until_durable_.empty()) {
    const bool is_durable = until_durable_.front().first <= files_.durable();
    if (!is_durable && has_room) return;
    const Done done = std::move(until_durable_.front().second);
    until_durable_.pop_front();
    done(is_durable ? Result<void>()
                    : fail(Fault::no_space, "the disk has no room for its values"));
  }
}

bool ValueStore::is_missing(const state::ValueName& name) const {
  const state::StoredValue* value = values_->find(name);
  return value != nullptr && value->is_missing;
}

bool ValueStore::supply(std::string_view content) {
  state::StoredValue* value = values_->find(state::name_of_content(content));
  if (value == nullptr || !value->is_missing || !move(*value, content)) return false;
  ++counters.fetched_values;
  return true;
}

void ValueStore::read_damaged_again() {
  constexpr size_t at_once_max = 16;
  for (size_t i = 0; i < std::min(at_once_max, damaged_.size()); ++i) {
    const auto next = damaged_.upper_bound(last_read_again_);
    last_read_again_ = next == damaged_.end() ? *damaged_.begin() : *next;
    read_content(last_read_again_, [](const std::optional<Payload>&) {});
  }
}

void ValueStore::read_content(const state::ValueName& name,
                              const std::function<void(std::optional<Payload>)>& done) {
  const state::StoredValue* wanted = values_->find(name);
  if (wanted == nullptr || wanted->place.file == 0) return done({});
  files_.read(wanted->place,
              [this, name, place = wanted->place, done](const Result<Payload>& record) {
                state::StoredValue* value = values_->find(name);
                if (value == nullptr || value->place != place) return read_content(name, done);
                done(check(*value, record));
              });
}

std::optional<Payload> ValueStore::check(state::StoredValue& value, const Result<Payload>& record) {
  std::optional<Payload> content = files_.content_of(record, value.place, value.name);
  if (content) {
    note_whole(value, content->view());
  } else {
    note_damage(value, record ? "it fails its check" : record.error().message);
  }
  return content;
}

void ValueStore::note_whole(state::StoredValue& value, std::string_view content) {
  if (value.cached != nullptr && !values_->fill(value, content))  // somebody waits for it
    return note_damage(value, "its content is malformed");
  if (!value.is_missing) return;
  value.is_missing = false;
  if (damaged_.erase(value.name) == 0) return;
  ++counters.repaired_values;
  if (damaged_.empty()) io_.log(world::LogLevel::warning, "all damaged values are repaired");
}

void ValueStore::note_damage(state::StoredValue& value, const std::string& reason) {
  if (damaged_.empty())
    io_.log(world::LogLevel::error,
            fmt::format("{} is damaged ({}): check the disk", describe(value.place), reason));
  damaged_.insert(value.name);
  value.is_missing = true;
  if (value.is_cached()) move(value, state::encode_cached_content(value).view());
}

std::string ValueStore::describe(const state::FilePlace& place) const {
  if (place.file == 0) return "a value that is in no file";
  return fmt::format("the value at offset {} of {}{}", place.offset, io_.file_prefix,
                     store::value_file_name(place.file));
}

void ValueStore::leave(const state::FilePlace& place) {
  if (place.file == 0) return;
  files_.all().at(place.file).live_bytes -= place.bytes;
  counters.stored_bytes -= place.bytes;
}

void ValueStore::set_place(state::StoredValue& value, const state::FilePlace& place) {
  if (value.place.file != 0) files_.all().at(value.place.file).needed_until = files_.appended();
  leave(std::exchange(value.place, place));
  files_.all().at(place.file).live_bytes += place.bytes;
  counters.stored_bytes += place.bytes;
}

bool ValueStore::append(state::StoredValue& value, std::string_view content,
                        uint64_t free_bytes_least) {
  const auto place = files_.append(value.name, content, free_bytes_least);
  if (!place) return false;
  if (options_.on_write) options_.on_write(value.name, content);
  set_place(value, *place);
  note_whole(value, content);
  return true;
}

// New values leave room for moving those of one file, without which deletions would free nothing.
// An older record may be damaged, and only an earlier process may have known. Writing the content
// again makes nobody wait for the disk, so that record is read only if there is no room.
bool ValueStore::write(state::StoredValue& value, std::string_view content) {
  const bool has_record = !value.is_missing;
  if (has_record && files_.is_open(files_.all().at(value.place.file))) return true;
  return append(value, content, reserve_bytes_ + options_.file_bytes) ||
         (has_record && try_load(value));
}

uint64_t ValueStore::room_bytes() const {
  const uint64_t free_bytes = io_.disk.free_bytes().value_or(INT64_MAX);
  return free_bytes - std::min(free_bytes, reserve_bytes_ + options_.file_bytes);
}

bool ValueStore::move(state::StoredValue& value, std::string_view content) {
  return append(value, content, reserve_bytes_ / 2);
}

bool ValueStore::try_load(state::StoredValue& value) {
  if (value.is_cached()) return true;
  ++counters.reads;
  ++counters.blocking_reads;
  state::ValueCache::hold(value);
  check(value, files_.read_now(value.place));
  values_->cache.let_go(value);
  return value.is_cached();
}

void ValueStore::load(state::StoredValue& value) {
  if (try_load(value)) return;
  (void)io_.disk.write_now(fmt::format("{:016x}{}", marked_bits(value), damage_mark_suffix), 0, {});
  const std::string reason = fmt::format(
      "{} cannot be read, and a request that has begun needs it. Start the node again: "
      "it then asks its peers for the value (docs/operate/tiering.md)",
      describe(value.place));
  COTERIE_ASSERT(options_.halt != nullptr);
  const bool is_simulated = values_->fill(value, options_.halt(value.name, reason).view());
  COTERIE_ASSERT(is_simulated);
}

void ValueStore::fetch(state::StoredValue& value) {
  ++counters.reads;
  read_content(value.name, [](const std::optional<Payload>&) {});
}

void ValueStore::forget(const state::StoredValue& value) {
  leave(value.place);
  if (value.is_missing) damaged_.erase(value.name);
}

}  // namespace coterie::node
