// See staged_value.h.
#include "coterie/operate/undo/staged_value.h"

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/operate/import/values.h"
#include "coterie/operate/undo/plan.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/rdb/dump.h"

namespace coterie::undo {

namespace {

constexpr std::string_view staged_life_ms = "60000";  // after the last part

// One in 16,384 names has the slot. If none is found, RENAME still works, at a higher cost.
std::string staged_name(const std::string& key, uint32_t random) {
  constexpr uint64_t hashed_bytes_max = 64u << 20;
  const std::string stem = fmt::format("{}{}{:08x}-", key, unfinished_value_mark, random);
  const uint16_t slot = state::key_slot(key);
  for (uint64_t number = 0;; ++number) {
    std::string name = stem + std::to_string(number);
    if (state::key_slot(name) == slot || number * stem.size() > hashed_bytes_max) return name;
  }
}

}  // namespace

std::string dump_of(const state::Value& value, int64_t now_ms) {
  state::Dump dump(value, now_ms);
  while (!dump.advance(1'024)) continue;
  return dump.take();
}

Result<bool> StagedValue::watch() {
  if (!is_whole_) return false;
  COTERIE_CHECK(cluster_.ask({"WATCH", name_}));
  COTERIE_TRY(existing, cluster_.ask({"EXISTS", name_}));
  return existing.integer == 1;
}

// A part whose reply was lost may still arrive, so the old name is of no further use.
Result<void> StagedValue::build(const state::Record& record, int64_t now_ms) {
  if (!name_.empty()) COTERIE_CHECK(cluster_.ask({"UNLINK", name_}));
  name_ = staged_name(key_, cluster_.random());
  parts_.reset();
  exists_ = is_whole_ = false;
  const std::string payload = dump_of(record.value, now_ms);
  // No other command sets the bits of a filter, and VADD would quantize the vectors a second time.
  if (record.value.has_fields() && !record.value.is(state::ValueType::hash) &&
      payload.size() <= state::Limits::value_bytes_max) {
    const std::string_view words[] = {"RESTORE", name_, "0", payload};
    COTERIE_CHECK(add_part(words));
  } else {
    importer::RdbItem item;
    item.name = name_;
    item.value = *value_in_dump(payload);
    COTERIE_CHECK(
        importer::write_key(item, [this](importer::Words words) { return add_part(words); }));
  }
  COTERIE_CHECK(end_parts());
  is_whole_ = true;
  return {};
}

Result<void> StagedValue::add_part(std::span<const std::string_view> words) {
  if (!importer::fits_a_step(words)) {
    return fail(Fault::refused,
                fmt::format("an element of '{}' does not fit into a request", readable(key_)));
  }
  if (parts_bytes_ + importer::request_bytes(words) > batch_bytes_max) COTERIE_CHECK(end_parts());
  if (!parts_) {
    parts_bytes_ = 0;
    COTERIE_CHECK(parts_.emplace(cluster_).add({"EXISTS", name_}));
  }
  parts_bytes_ += importer::request_bytes(words);
  return parts_->add(words);
}

Result<void> StagedValue::end_parts() {
  if (!parts_) return {};
  COTERIE_CHECK(parts_->add({"PEXPIRE", name_, staged_life_ms}));
  COTERIE_TRY(replies, parts_->execute());
  parts_.reset();
  if (replies.elements.empty() || (replies.elements.front().integer == 1) != exists_) {
    return fail(Fault::timed_out,
                fmt::format("the first parts of '{}' were deleted or evicted", readable(key_)));
  }
  exists_ = replies.elements.back().integer == 1;
  return {};
}

// The deadline comes first, because it must not reach the old key if RENAME is refused.
Result<void> StagedValue::add_rename(int64_t deadline_ms, Transaction& transaction) const {
  COTERIE_CHECK(deadline_ms == state::no_deadline
                    ? transaction.add({"PERSIST", name_})
                    : transaction.add({"PEXPIREAT", name_, std::to_string(deadline_ms)}));
  return transaction.add({"RENAME", name_, key_});
}

void StagedValue::discard() {
  if (name_.empty()) return;
  (void)cluster_.retry([this] { return cluster_.run({"UNLINK", name_}); });
}

}  // namespace coterie::undo
