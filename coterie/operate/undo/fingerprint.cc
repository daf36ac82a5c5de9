// See fingerprint.h.
#include "coterie/operate/undo/fingerprint.h"

#include <algorithm>

#include "coterie/base/digest.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::undo {

namespace {

// Page by page, since DUMP does not tell whether a string has pages.
uint64_t digest_of_string(const state::Value& value) {
  constexpr uint64_t page_bytes = state::PagedString::page_bytes;
  const bool is_paged = value.is(state::ValueType::paged_string);
  const uint64_t size = is_paged ? value.as<state::PagedString>().size() : value.string_size();
  Digest digest;
  for (uint64_t offset = 0; offset < size; offset += page_bytes) {
    digest.add(is_paged ? value.as<state::PagedString>().piece_at(offset)
                        : value.string().substr(offset, page_bytes));
  }
  return digest.value();
}

uint64_t digest_of_stream(const state::Stream& stream) {
  Digest digest;
  stream.last_id.add_to(digest);
  digest.add(stream.entries_added);
  stream.entries.visit({}, state::StreamOrder::rising, [&](const state::StreamEntry& entry) {
    entry.id.add_to(digest);
    entry.visit([&](std::string_view field, std::string_view text) {
      digest.add(field), digest.add(text);
    });
    return true;
  });
  stream.groups.all().visit(0, [&](const state::StreamGroup& group) {
    digest.add(group.name.view()), group.last_delivered.add_to(digest);
    group.consumers().visit(
        0, [&](const state::StreamConsumer& one) { return digest.add(one.name.view()), true; });
    group.pending().visit(0, [&](const state::PendingEntry& one) {
      one.id.add_to(digest), digest.add(one.consumer.view()), digest.add(one.deliveries);
      return true;
    });
    return true;
  });
  return digest.value();
}

}  // namespace

Fingerprint::Fingerprint(const state::Value& value, int64_t deadline_ms)
    : deadline_ms_(deadline_ms), end_ms_(deadline_ms) {
  using enum state::ValueType;
  if (value.is(hash)) {
    add_fields(value.hash());
  } else if (value.is(stream)) {
    digest_ = digest_of_stream(value.stream().get());
    is_of_stream_ = true;
  } else {
    digest_ = value.is(string) || value.is(paged_string) ? digest_of_string(value) : value.digest();
  }
  digest_ += hash_of(state::type_name(value.type()));
}

// A sum, because the order of the fields depends on their history.
void Fingerprint::add_fields(const state::HashValue& hash) {
  int64_t last_ms = INT64_MIN;
  hash.visit(0, hash.size(), [&](const state::FieldText& one) {
    // The lookup may push the field's block out of the cache.
    const std::string name(one.field.view());
    const uint64_t of_text = hash_of(one.value.view());
    const int64_t deadline_ms = hash.has_deadlines() ? hash.deadline_ms(name) : state::no_deadline;
    const uint64_t digest = hash_of(name, of_text + static_cast<uint64_t>(deadline_ms));
    last_ms = std::max(last_ms, deadline_ms);
    if (deadline_ms == state::no_deadline) {
      digest_ += digest;
    } else {
      expiring_.push_back({deadline_ms, digest});
    }
  });
  end_ms_ = std::min(end_ms_, last_ms);
}

Fingerprint Fingerprint::of(const state::Record* record) {
  return record == nullptr ? Fingerprint() : Fingerprint(record->value, record->deadline_ms());
}

Fingerprint Fingerprint::of_dump(std::string_view payload, int64_t deadline_ms) {
  const auto encoded = value_in_dump(payload);
  if (!encoded) return unknown();
  state::rdb::Reader in(encoded->bytes);
  in.lift_totals();
  const state::Value value = state::read_value(in, encoded->encoding, encoded->version, INT64_MAX);
  return in.ok() && value.elements() > 0 ? Fingerprint(value, deadline_ms) : unknown();
}

Fingerprint Fingerprint::unknown() {
  Fingerprint fingerprint;
  fingerprint.end_ms_ = state::no_deadline;
  return fingerprint;
}

bool Fingerprint::equals(const Fingerprint& other, int64_t now_ms) const {
  if (!exists(now_ms) || !other.exists(now_ms)) return exists(now_ms) == other.exists(now_ms);
  return deadline_ms_ == other.deadline_ms_ && digest_at(now_ms) == other.digest_at(now_ms);
}

uint64_t Fingerprint::digest_at(int64_t now_ms) const {
  uint64_t digest = digest_;
  for (const ExpiringField& field : expiring_)
    digest += field.deadline_ms > now_ms ? field.digest : 0;
  return digest;
}

std::optional<importer::EncodedValue> value_in_dump(std::string_view payload) {
  constexpr size_t trailer_bytes = sizeof(uint16_t) + sizeof(uint64_t);  // a version and a checksum
  if (payload.size() <= trailer_bytes) return std::nullopt;
  return importer::EncodedValue{load_le<uint16_t>(&payload[payload.size() - trailer_bytes]),
                                static_cast<uint8_t>(payload[0]),
                                payload.substr(1, payload.size() - trailer_bytes - 1)};
}

}  // namespace coterie::undo
