// See values.h.
#include "coterie/operate/import/values.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/operate/import/documents.h"
#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/format/limits.h"
#include "coterie/server/state/keyspace/keyspace.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/search/vector_element.h"
#include "coterie/server/state/values/stream.h"

namespace coterie::importer {

namespace {

using state::Value;
using state::ValueType;

// Every node applies a command in one piece while its clients wait, so the parts are far smaller
// than RESTORE allows.
constexpr size_t part_bytes = 256u << 10, string_part_bytes = 4u << 20;
constexpr size_t whole_bytes_max = 1u << 20;
constexpr size_t surely_whole_bytes = 16u << 10;  // however well it is compressed

constexpr std::string_view huge_element = "keys with an element or entry above 32 MiB";

class Decoded {
 public:
  explicit Decoded(const EncodedValue& encoded) : in_(encoded.bytes) {
    in_.lift_totals();
    value = state::read_value(in_, encoded.encoding, encoded.version, INT64_MAX);
    in_.require(in_.remaining() == 0);
  }
  // Large values are only queued to be freed, for an event loop that this program does not have.
  ~Decoded() {
    value = Value();
    state::reclaim_all();
  }
  Decoded(const Decoded&) = delete;
  Decoded& operator=(const Decoded&) = delete;

  bool ok() const { return in_.ok(); }
  bool too_large() const { return in_.too_large(); }

  Value value;

 private:
  state::rdb::Reader in_;
};

std::string id_text(state::StreamId id) { return fmt::format("{}-{}", id.ms, id.sequence); }

// Writes a value as commands. The first error of the sink is latched.
class ValueWriter {
 public:
  ValueWriter(std::string_view key, const CommandSink& sink) : key_(key), sink_(sink) {}

  Result<void> write(const Value& value, int64_t deadline_ms) {
    send({"DEL", key_});
    const auto element = [&](std::string_view command) {
      return [this, command](const state::ElementText& one) { gather(command, {one.view()}); };
    };
    switch (value.type()) {
      case ValueType::string:
        send({"SET", key_, value.string()});
        break;
      case ValueType::paged_string:
        write_pages(value.as<state::PagedString>());
        break;
      case ValueType::list:
        value.list().visit(0, value.elements(), element("RPUSH"));
        break;
      case ValueType::set:
        value.set().visit(0, value.elements(), element("SADD"));
        break;
      case ValueType::sorted_set:
        value.sorted_set().visit(0, [&](state::ScoredView one) {
          gather("ZADD", {fmt::format("{}", one.score), one.member});
          return true;
        });
        break;
      case ValueType::hash:
        write_hash(value.hash());
        break;
      case ValueType::stream:
        write_stream(value.stream().get());
        break;
      case ValueType::vector_set:
        value.fields().visit(0, value.elements(),
                             [&](const state::FieldText& one) { write_vector(one); });
        break;
      case ValueType::bloom_filter:
        return fail(Fault::refused, "a Bloom filter cannot be written in parts");
      case ValueType::json:
        if (result_) result_ = write_document(key_, value.json().root(), part_bytes, sink_);
    }
    send_gathered();
    if (deadline_ms != state::no_deadline) send({"PEXPIREAT", key_, std::to_string(deadline_ms)});
    return result_;
  }

 private:
  void send(std::initializer_list<std::string_view> words) {
    if (result_) result_ = sink_({words.begin(), words.size()});
  }
  void gather(std::string_view command, std::initializer_list<std::string_view> words) {
    const size_t bytes = request_bytes({words.begin(), words.size()});
    if (gathered_bytes_ + bytes > part_bytes) send_gathered();
    if (gathered_.empty()) gathered_ = {std::string(command), std::string(key_)};
    gathered_.insert(gathered_.end(), words.begin(), words.end());
    gathered_bytes_ += bytes;
  }
  void send_gathered() {
    if (result_ && !gathered_.empty())
      result_ = sink_(std::vector<std::string_view>(gathered_.begin(), gathered_.end()));
    gathered_.clear();
    gathered_bytes_ = 0;
  }

  void write_pages(const state::PagedString& string) {
    for (uint64_t offset = 0; offset < string.size() && result_;) {
      std::string part;
      while (part.size() < string_part_bytes && offset + part.size() < string.size())
        part += string.piece_at(offset + part.size());
      send({"SETRANGE", key_, std::to_string(offset), part});
      offset += part.size();
    }
  }

  void write_vector(const state::FieldText& one) {
    namespace search = state::search;
    const search::VectorElement element(one.value.view());
    send({"VADD", key_, "FP32",
          search::encode_vector(element.vector(), search::NumberType::float32), one.field.view(),
          search::quantization_options[static_cast<size_t>(element.quantization)], "SETATTR",
          element.attributes});
  }

  void write_hash(const state::HashValue& hash) {
    hash.visit(0, hash.size(), [&](const state::FieldText& one) {
      const int64_t deadline_ms = hash.deadline_ms(one.field.view());
      if (deadline_ms == state::no_deadline)
        return gather("HSET", {one.field.view(), one.value.view()});
      send({"HSETEX", key_, "PXAT", std::to_string(deadline_ms), "FIELDS", "1", one.field.view(),
            one.value.view()});
    });
  }

  static bool can_be_claimed(const state::Stream& stream, const state::PendingEntry& pending) {
    return !pending.is_released() && stream.entries.find(pending.id);
  }

  // RESTORE brings all that commands cannot: producers, and pending entries that were deleted.
  static std::string payload_without_entries(const state::Stream& stream) {
    Value value(ValueType::stream);
    state::Stream& empty = value.stream().change();
    empty.producers = stream.producers;
    stream.groups.all().visit(0, [&](const state::StreamGroup& group) {
      state::StreamGroup rest = group;
      group.pending().visit(0, [&](const state::PendingEntry& pending) {
        if (can_be_claimed(stream, pending)) rest.acknowledge(pending.id);
        return true;
      });
      return empty.groups.add(std::move(rest));
    });
    state::Dump dump(std::move(value), 0);
    while (!dump.advance(1)) continue;
    return dump.take();
  }

  void write_stream(const state::Stream& stream) {
    send({"RESTORE", key_, "0", payload_without_entries(stream)});
    stream.entries.visit({}, state::StreamOrder::rising, [&](const state::StreamEntry& entry) {
      gathered_ = {"XADD", std::string(key_), id_text(entry.id)};
      entry.visit([&](std::string_view field, std::string_view text) {
        gathered_.emplace_back(field), gathered_.emplace_back(text);
      });
      send_gathered();
      return result_.has_value();
    });
    send({"XSETID", key_, id_text(stream.last_id), "ENTRIESADDED",
          std::to_string(stream.entries_added), "MAXDELETEDID", id_text(stream.highest_deleted)});
    stream.groups.all().visit(0, [&](const state::StreamGroup& group) {
      group.pending().visit(0, [&](const state::PendingEntry& pending) {
        if (!can_be_claimed(stream, pending)) return true;
        send({"XCLAIM", key_, group.name.view(), pending.consumer.view(), "0", id_text(pending.id),
              "TIME", std::to_string(pending.delivered_ms), "RETRYCOUNT",
              std::to_string(pending.deliveries), "FORCE", "JUSTID"});
        return true;
      });
      return true;
    });
  }

  std::string_view key_;
  const CommandSink& sink_;
  std::vector<std::string> gathered_;
  size_t gathered_bytes_ = 0;
  Result<void> result_;
};

Result<void> restore_whole(const RdbItem& item, const CommandSink& sink) {
  const std::string payload = payload_of(item.value);
  const std::string deadline =
      std::to_string(item.deadline_ms == state::no_deadline ? 0 : item.deadline_ms);
  const std::string_view words[] = {"RESTORE", item.name, deadline, payload, "REPLACE", "ABSTTL"};
  return sink(words);
}

Result<void> write_decoded(const RdbItem& item, const Value& value, const CommandSink& sink) {
  if (std::max<uint64_t>(value.content_bytes(), item.value.bytes.size()) <= whole_bytes_max)
    return restore_whole(item, sink);
  return ValueWriter(item.name, sink).write(value, item.deadline_ms);
}

void add_stream_to(Digest& digest, const state::Stream& stream) {
  stream.entries.visit({}, state::StreamOrder::rising, [&](const state::StreamEntry& entry) {
    entry.id.add_to(digest);
    entry.visit([&](std::string_view field, std::string_view text) {
      digest.add(field), digest.add(text);
    });
    return true;
  });
  stream.last_id.add_to(digest);
  stream.groups.all().visit(0, [&](const state::StreamGroup& group) {
    digest.add(group.name.view());
    group.last_delivered.add_to(digest);
    group.pending().visit(0, [&](const state::PendingEntry& pending) {
      if (!stream.entries.find(pending.id)) return true;  // Redis 7 drops it when it is claimed
      pending.id.add_to(digest);
      digest.add(pending.consumer.view());
      return true;
    });
    return true;
  });
}

Content content_of_hash(const state::HashValue& hash, int64_t horizon_ms) {
  Content content{.is_empty = true};
  hash.visit(0, hash.size(), [&](const state::FieldText& one) {
    const int64_t deadline_ms = hash.deadline_ms(one.field.view());
    if (deadline_ms <= horizon_ms) return;
    content.is_empty = false;
    content.digest +=
        hash_of(one.value.view(), hash_of(one.field.view(), static_cast<uint64_t>(deadline_ms)));
  });
  return content;
}

}  // namespace

size_t request_bytes(Words words) {
  constexpr size_t framing_bytes = 16;
  size_t bytes = 0;
  for (const std::string_view word : words) bytes += word.size() + framing_bytes;
  return bytes;
}

bool fits_a_step(Words words) {
  const auto fits = [](std::string_view word) {
    return word.size() <= state::Limits::value_bytes_max;
  };
  return request_bytes(words) <= step_bytes_max && std::ranges::all_of(words, fits);
}

Examination examine_key(const RdbItem& item) {
  if (item.db >= state::databases) return {.obstacle = "keys in databases above 15"};
  if (std::string type = foreign_type_of(item.value); !type.empty()) return {.obstacle = type};
  Decoded decoded(item.value);
  if (decoded.too_large() && decoded.value.is(ValueType::json))
    return {.obstacle = "JSON documents that take more than 512 MiB"};
  if (decoded.too_large()) return {.obstacle = std::string(huge_element)};
  if (!decoded.ok()) return {.obstacle = "values that Coterie cannot decode", .malformed = true};
  if (decoded.value.elements() == 0) return {.obstacle = "", .is_empty = true};
  const CommandSink check = [](Words words) -> Result<void> {
    if (fits_a_step(words)) return {};
    return fail(Fault::refused, "");
  };
  const bool may_overflow = item.name.size() + decoded.value.content_bytes() > string_part_bytes;
  if (may_overflow && !write_decoded(item, decoded.value, check))
    return {.obstacle = std::string(huge_element)};
  state::SharedRecord record;
  record.assign(item.name, Value(decoded.value), item.deadline_ms);
  const state::Footprint bytes = state::Keyspace::footprint_of(*record);
  return {.obstacle = "", .bytes = bytes.heap, .storable_bytes = bytes.storable};
}

Result<void> write_key(const RdbItem& item, const CommandSink& sink) {
  if (item.value.bytes.size() <= surely_whole_bytes) return restore_whole(item, sink);
  return write_decoded(item, Decoded(item.value).value, sink);
}

std::optional<Content> content_of(const EncodedValue& encoded, int64_t horizon_ms) {
  const Decoded decoded(encoded);
  if (!decoded.ok()) return std::nullopt;
  const Value& value = decoded.value;
  if (value.is(ValueType::hash)) return content_of_hash(value.hash(), horizon_ms);
  if (!value.is(ValueType::stream)) return Content{.digest = value.digest()};
  Digest digest;
  add_stream_to(digest, value.stream().get());
  return Content{.digest = digest.value()};
}

}  // namespace coterie::importer
