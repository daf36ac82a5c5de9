// A whole value (value_commands.h) is sent as an export writes it, with RESTORE. One that may not fit into
// memory is sent element by element. So is a vector set, which leaves the work of linking its graph to Redis.
// Of a string that is mostly zeros, as SETBIT and SETRANGE make them, only the other bytes are sent.
#include <algorithm>
#include <deque>
#include <optional>
#include <string>

#include "coterie/server/state/follow/value_commands.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/values/collection_trees.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state::follow {

namespace {

constexpr uint64_t dump_step_bytes = 16'384;

class WholeValue : public ValueCommands {
 public:
  WholeValue(std::string_view key, const Value& value, int64_t now_ms, rdb::Target target)
      : key_(key), value_(value), now_ms_(now_ms), target_(target) {}

  Progress write(CommandWriter& out) override {
    // The length of the payload stands first, so all of it is made before any is sent.
    while (!is_dumped_) {
      if (!out.has_room() || !has_next_values(out)) return Progress::paused;
      if (value_.is(ValueType::string) && value_.string_size() <= dump_step_bytes)
        return out.command("SET", key_, value_.string()), Progress::done;
      dump_some(out);
    }
    while (!parts_.empty()) {
      if (!out.has_room()) return Progress::paused;
      out.raw(std::string_view(parts_.front()).substr(sent_of_part_, dump_step_bytes));
      sent_of_part_ += dump_step_bytes;
      if (sent_of_part_ >= parts_.front().size()) parts_.pop_front(), sent_of_part_ = 0;
    }
    out.raw("\r\n");
    out.words("REPLACE");
    return Progress::done;
  }

 private:
  bool has_next_values(CommandWriter& out) const {
    return out.has_values([&](WantedValues& wanted) {
      want_content(value_, 0, 0, wanted);  // a stream ends with the id of its first entry
      if (dump_) want_listing(value_, dump_->next_rank(), dump_step_bytes, wanted);
    });
  }

  void dump_some(CommandWriter& out) {
    if (!dump_) dump_.emplace(value_, now_ms_, feature_level_known, target_);
    const uint64_t element_bytes = 1 + value_.content_bytes() / value_.elements();
    is_dumped_ = dump_->advance(std::clamp<uint64_t>(dump_step_bytes / element_bytes, 1, 256));
    add_part(dump_->take_part());
    out.charge(1 + parts_.back().size());
    if (!is_dumped_) return;
    add_number(dump_->version(), sizeof(uint16_t));
    add_number(checksum_, sizeof checksum_);
    out.begin(5);
    out.words("RESTORE", key_, "0");
    out.header('$', bytes_);
  }

  void add_part(std::string part) {
    checksum_ = rdb::checksum(part, checksum_);
    bytes_ += part.size();
    parts_.push_back(std::move(part));
  }
  void add_number(uint64_t number, uint8_t bytes) {
    rdb::Writer part;
    part.little_endian(number, bytes);
    add_part(part.take());
  }

  const std::string_view key_;
  const Value& value_;
  const int64_t now_ms_;
  const rdb::Target target_;
  std::optional<Dump> dump_;
  bool is_dumped_ = false;
  std::deque<std::string> parts_;
  size_t sent_of_part_ = 0;
  uint64_t bytes_ = 0, checksum_ = 0;
};

class AllElements : public ValueCommands {
 public:
  AllElements(std::string_view key, const Value& value, rdb::Target target)
      : key_(key), value_(value), target_(target) {}

  Progress write(CommandWriter& out) override {
    const auto want = [&](WantedValues& wanted) {
      want_listing(value_, rank_, dump_step_bytes, wanted);
    };
    const uint64_t step = 1 + dump_step_bytes / CollectionTrees::of(value_).average_element_bytes();
    for (uint64_t end = rank_; rank_ < value_.elements(); ++rank_) {
      if (!out.has_room() || (rank_ == end && !out.has_values(want))) return Progress::paused;
      if (rank_ == end) end += step;
      if (rank_ == 0) out.command("UNLINK", key_);
      write_next(out);
    }
    return Progress::done;
  }

 private:
  void write_next(CommandWriter& out) const {
    if (value_.is(ValueType::list))
      return out.join({"RPUSH", key_}, value_.list().at(rank_).view());
    if (value_.is(ValueType::set)) return out.join({"SADD", key_}, value_.set().at(rank_).view());
    if (value_.is(ValueType::sorted_set)) {
      const ScoredMember one = value_.sorted_set().at(rank_);
      return out.join({"ZADD", key_}, one.score, one.member.view());
    }
    if (value_.is(ValueType::paged_string)) {
      const uint64_t offset = rank_ * PagedString::page_bytes;
      return out.command("SETRANGE", key_, offset, value_.as<PagedString>().piece_at(offset));
    }
    const HashValue& hash = value_.fields();
    const auto write = [&](const FieldText& one, int64_t = 0) {
      const std::string_view name = one.field.view();
      write_element(out, key_, value_.type(), {name, {{one.value.view(), hash.deadline_ms(name)}}},
                    target_);
    };
    hash.is_listed_by_place() ? hash.visit_by_place(rank_, 1, write) : write(hash.at(rank_));
  }

  const std::string_view key_;
  const Value& value_;
  const rdb::Target target_;
  uint64_t rank_ = 0;
};

bool seems_mostly_zeros(const Value& value) {
  constexpr uint64_t samples = 8, sample_bytes = 32;
  if ((!value.is(ValueType::string) && !value.is(ValueType::paged_string)) || value.is_stored() ||
      value.has_stored_leaves() || length_of_string(value) < samples * sample_bytes)
    return false;
  uint64_t empty = 0;
  for (uint64_t i = 0; i < samples; ++i) {
    const std::string_view sample =
        piece_of_string(value, length_of_string(value) / samples * i).substr(0, sample_bytes);
    empty += sample.find_first_not_of('\0') == sample.npos ? 1 : 0;
  }
  return empty > samples / 2;
}

}  // namespace

std::unique_ptr<ValueCommands> whole_value(std::string_view key, const Value& value, int64_t now_ms,
                                           rdb::Target target) {
  if (!target.is_coterie() && seems_mostly_zeros(value))
    return string_commands(key, nullptr, value);
  if (value.is(ValueType::vector_set) ||
      (value.is(ValueType::bloom_filter) && !value.fields().is_packed()) ||
      (value.has_stored_leaves() && !value.can_be_stored()))
    return std::make_unique<AllElements>(key, value, target);
  return std::make_unique<WholeValue>(key, value, now_ms, target);
}

}  // namespace coterie::state::follow
