// See crossing.h.
#include "coterie/server/state/crossing.h"

#include <algorithm>

#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/executor.h"
#include "coterie/server/state/sharding/record_codec.h"
#include "coterie/server/state/sharding/scope.h"

namespace coterie::state {

namespace {

// Only a few commands have keys in several groups, and these are their events.
EventClass class_of_crossing_event(std::string_view event, const Record* record) {
  const bool generic = record == nullptr || event == "del" || event == "expire" ||
                       event == "copy_to" || event.starts_with("rename");
  return generic ? EventClass::generic : event_class_of(record->value.type());
}

void fill_result(ResultStep& step, const Record* record, const std::vector<Published>& events) {
  PayloadBuilder encoded;
  if (record != nullptr) encode_record(encoded, step.db, *record);
  step.record = encoded.take();
  for (const Published& published : events) {
    const std::string_view channel = published.channel.view();
    const std::string_view event = channel.substr(channel.find(':') + 1);
    if (published.message.view() != step.key || event == "expired") continue;
    if (event == "new") {
      step.replaces = true;
    } else {
      step.events.push_back(
          {static_cast<uint16_t>(class_of_crossing_event(event, record)), std::string(event)});
    }
  }
}

}  // namespace

Crossed cross(Execution& x, Keyspace keys, uint64_t bytes_max) {
  Execution::Context& context = x.context();
  const Keyspace earlier = keys;
  const Revision before = context.revision != nullptr ? *context.revision : Revision();
  Revision revision = before;
  std::vector<Published> events;
  const Execution::Context original = context;
  context.keyspace = &keys;
  if (context.writable != nullptr) context.writable = &keys;
  if (context.revision != nullptr) context.revision = &revision;
  context.published = &events;
  context.event_classes = ~(static_cast<int64_t>(EventClass::keyspace_channel) |
                            static_cast<int64_t>(EventClass::key_miss));
  context.pushed = nullptr;
  context.creations = nullptr;
  context.undo = nullptr;
  context.journal = nullptr;
  const IndexCharge charge(x.state(), keys, IndexCharge::Excess::discarded);
  run_handler(x);
  context = original;
  Crossed crossed{.reply = x.reply().take()};
  if (revision == before) return crossed;
  std::vector<std::string_view> names;
  add_named_keys(x.command(), x.args(), names);
  std::ranges::sort(names);
  names.erase(std::unique(names.begin(), names.end()), names.end());
  uint64_t bytes = 0;
  for (const std::string_view name : names) {
    const KeyPlace place(name);
    for (uint8_t db = 0; db < databases; ++db) {
      // A key that was written with a past deadline is a result too, because it has events.
      const Record* record = keys.find(db, place, INT64_MIN);
      if (record != nullptr && record->revision <= before)
        record = keys.find(db, place, x.expiry_ms());
      const bool changed = record != nullptr ? record->revision > before
                                             : earlier.find(db, place, x.expiry_ms()) != nullptr;
      if (!changed) continue;
      bytes += record != nullptr ? Keyspace::record_bytes(*record) : 0;
      if (bytes > bytes_max) return {.too_large = true};
      crossed.results.push_back({.db = db,
                                 .key = std::string(name),
                                 .time_ms = x.now_ms(),
                                 .revision = before,
                                 .imported = context.holds_expiry});
      fill_result(crossed.results.back(), record, events);
    }
  }
  return crossed;
}

void apply_result(const Execution::Context& context, const ResultStep& step) {
  const std::string_view args[] = {step.key, ""};
  ReplyBuilder reply;
  Execution x(context, *command_by_number(number::set), step.db, args, reply);
  x.context().holds_expiry = step.imported;
  if (step.record.empty()) x.erase(step.key);
  decode_records(step.record.view(), [&](DecodedRecord&& record) {
    if (step.replaces) x.erase(step.key);
    x.put(step.key, std::move(record.value), record.deadline_ms);
    x.pushed(step.key);
  });
  for (const StepEvent& event : step.events)
    x.notify(static_cast<EventClass>(event.event_class), event.event, step.key);
}

void copy_key(const Keyspace& from, std::string_view key, Keyspace& to) {
  const KeyPlace place(key);
  for (uint8_t db = 0; db < databases; ++db) {
    if (from.records(db) == 0) continue;
    if (const Record* record = from.find(db, place, INT64_MIN))
      to.put(db, place, record->value, record->revision, record->deadline_ms());
  }
}

void put_records(std::string_view records, Keyspace& to) {
  decode_records(records, [&](DecodedRecord&& record) {
    to.put(record.db, KeyPlace(record.key), std::move(record.value), record.revision,
           record.deadline_ms);
  });
}

Fetched fetch_records(const Keyspace& from, std::span<const std::string> keys, uint64_t key_bytes,
                      int64_t time_ms) {
  // Many small keys may take this much together. A key that is asked for by its size may take more.
  const uint64_t bytes_max = std::max<uint64_t>(key_bytes, 4u << 20);
  Fetched fetched;
  PayloadBuilder out;
  for (uint32_t i = 0; i < keys.size(); ++i) {
    const KeyPlace place(keys[i]);
    const Record* records[databases] = {};
    uint64_t bytes = 0;
    for (uint8_t db = 0; db < databases; ++db) {
      if (from.records(db) > 0) records[db] = from.find(db, place, time_ms);
      if (records[db] != nullptr) bytes += Keyspace::record_bytes(*records[db]);
    }
    if (bytes > 0 && (bytes > key_bytes || out.size() + bytes > bytes_max)) {
      fetched.large.push_back(i);
      fetched.large_bytes.push_back(bytes);
      continue;
    }
    for (uint8_t db = 0; db < databases; ++db) {
      if (records[db] != nullptr) encode_record(out, db, *records[db]);
    }
  }
  fetched.records = out.take();
  return fetched;
}

}  // namespace coterie::state
