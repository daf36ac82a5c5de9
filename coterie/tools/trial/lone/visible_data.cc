// See visible_data.h.
#include "coterie/tools/trial/lone/visible_data.h"

#include <cmath>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/search/vector_element.h"
#include "coterie/server/state/values/stream.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"

namespace coterie::trial::lone {

namespace {

constexpr unsigned of_7_2 = has_libraries | has_active_times, of_7_4 = of_7_2 | has_field_deadlines,
                   of_8_0 = of_7_4 | has_vector_sets, of_8_6 = of_8_0 | has_producers,
                   of_8_8 = of_8_6 | has_released_entries,
                   of_dumps = (of_8_8 | has_documents | has_filters) & ~has_active_times;

constexpr OtherServer other_server_table[] = {{"redis-6.2", 9, 0},
                                              {"redis-7.0.15", 10, has_libraries},
                                              {"redis-7.2+json", 11, of_7_2 | has_documents},
                                              {"redis-7.4", 12, of_7_4},
                                              {"redis-8", 12, of_8_0},
                                              {"redis-8.4+json", 12, of_8_0 | has_documents},
                                              {"redis-8.6", 13, of_8_6},
                                              {"redis-8.8+json", 14, of_8_8 | has_documents},
                                              {"valkey-8.1", 11, of_7_2},
                                              {"valkey-9.0", 80, of_7_4},
                                              {"coterie", 0, of_dumps},
                                              {"coterie", 0, of_dumps},
                                              {"", 0, of_dumps}};

class Viewer {
 public:
  Viewer(int64_t now_ms, unsigned abilities, bool with_times)
      : now_ms_(now_ms), abilities_(abilities), with_times_(with_times) {}

  VisibleData look_at(const state::State& state) && {
    visit_records(state, [&](uint8_t db, const state::Record& record) {
      using enum state::ValueType;
      const state::Value& value = record.value;
      if (record.expired(now_ms_)) return;
      if ((value.is(vector_set) && !can(has_vector_sets)) ||
          (value.is(bloom_filter) && !can(has_filters)))
        return void(++data_.left_out);
      const std::string key(record.key());
      uint64_t& digest = data_.digests[fmt::format("key {} of database {} until {}", key, db,
                                                   record.deadline_ms())];
      if (value.is(json) && !can(has_documents)) {
        ++data_.changed;
        digest = state::Value(value_from(state, db, {"JSON.GET", key}).text).digest();
      } else {
        digest = value.is(stream)     ? of_stream(value.stream().get())
                 : value.has_fields() ? of_fields(value)
                                      : value.digest();
      }
    });
    const state::Libraries& libraries = state.data().libraries;
    for (uint64_t rank = 0; rank < libraries.size(); ++rank) {
      if (can(has_libraries)) {
        data_.digests[fmt::format("library {}", libraries.at(rank).name.view())] =
            hash_of(libraries.at(rank).source.view());
      } else {
        ++data_.left_out;
      }
    }
    return std::move(data_);
  }

 private:
  bool can(Ability ability) const { return (abilities_ & ability) != 0; }

  // In any order. The vectors have whole numbers, which survive all rounding.
  uint64_t of_fields(const state::Value& value) {
    const state::HashValue& fields = value.fields();
    auto sum = static_cast<uint64_t>(value.type());
    bool loses_deadline = false;
    fields.visit(fields.expired(now_ms_), fields.size(), [&](const state::FieldText& one) {
      Digest digest;
      digest.add(one.field.view());
      const int64_t deadline_ms = fields.deadline_ms(one.field.view());
      if (deadline_ms != state::no_deadline) {
        loses_deadline = !can(has_field_deadlines);
        if (!loses_deadline) digest.add(static_cast<uint64_t>(deadline_ms));
      }
      if (value.is(state::ValueType::vector_set)) {
        const state::search::VectorElement element(one.value.view());
        digest.add(element.attributes);
        digest.add(static_cast<uint64_t>(element.quantization));
        for (const double number : element.vector())
          digest.add(static_cast<uint64_t>(std::llround(number)));
      } else {
        digest.add(one.value.view());
      }
      sum += digest.value();
    });
    data_.changed += loses_deadline ? 1 : 0;
    return sum;
  }

  uint64_t of_stream(const state::Stream& stream) {
    Digest digest;
    stream.last_id.add_to(digest);
    if (can(has_libraries)) stream.highest_deleted.add_to(digest), digest.add(stream.entries_added);
    stream.entries.visit({}, state::StreamOrder::rising, [&](const state::StreamEntry& entry) {
      return entry.id.add_to(digest), digest.add(entry.names), digest.add(entry.values), true;
    });
    bool has_released = false;
    stream.groups.all().visit(0, [&](const state::StreamGroup& group) {
      has_released |= group.released() > 0;
      return add_group(group, digest), true;
    });
    if (has_released && !can(has_released_entries)) ++data_.changed;
    if (stream.producers.in_use() && !can(has_producers)) ++data_.changed;
    if (!can(has_producers) || !with_times_) return digest.value();
    uint64_t messages = 0;
    stream.producers.messages().visit(0, [&](const state::StreamProducers::Message& one) {
      Digest own;
      own.add(one.producer.view()), own.add(one.name.view()), one.entry.add_to(own);
      own.add(stream.producers.retention().duration_s),
          own.add(stream.producers.retention().messages);
      return messages += own.value(), true;
    });
    digest.add(messages), digest.add(stream.producers.added),
        digest.add(stream.producers.duplicates);
    return digest.value();
  }

  void add_group(const state::StreamGroup& group, Digest& digest) const {
    constexpr std::string_view keeper = "coterie-released";
    digest.add(group.name.view()), group.last_delivered.add_to(digest);
    if (can(has_libraries)) digest.add(group.entries_read.value_or(UINT64_MAX));
    group.consumers().visit(0, [&](const state::StreamConsumer& one) {
      if (one.name.view() == keeper) return true;
      digest.add(one.name.view()), digest.add(one.pending.size());
      if (with_times_) digest.add(static_cast<uint64_t>(one.seen_ms));
      if (with_times_ && can(has_active_times)) digest.add(static_cast<uint64_t>(one.active_ms));
      return true;
    });
    group.pending().visit(0, [&](const state::PendingEntry& one) {
      const bool is_kept = one.is_released() && !can(has_released_entries);
      one.id.add_to(digest), digest.add(one.deliveries);
      digest.add(is_kept ? keeper : one.consumer.view());
      if (with_times_) digest.add(static_cast<uint64_t>(one.is_released() ? 0 : one.delivered_ms));
      return true;
    });
  }

  const int64_t now_ms_;
  const unsigned abilities_;
  const bool with_times_;
  VisibleData data_;
};

}  // namespace

std::span<const OtherServer> other_servers() { return other_server_table; }

VisibleData visible_data(const state::State& state, int64_t now_ms, unsigned abilities,
                         bool with_times) {
  return Viewer(now_ms, abilities, with_times).look_at(state);
}

Wrong wrong_copy(const VisibleData& expected, const state::State& copy, int64_t now_ms,
                 unsigned abilities, bool with_times) {
  const VisibleData held = visible_data(copy, now_ms, abilities, with_times);
  if (held.left_out + held.changed > 0) return "has data that this server cannot load";
  for (const auto& [key, digest] : expected.digests) {
    const auto found = held.digests.find(key);
    if (found == held.digests.end()) return fmt::format("lacks the {}", key);
    if (found->second != digest) return fmt::format("has another value for the {}", key);
  }
  for (const auto& [key, digest] : held.digests) {
    if (!expected.digests.contains(key)) return fmt::format("has the {} in excess", key);
  }
  return {};
}

}  // namespace coterie::trial::lone
