// A whole value (value_commands.h) is sent as an export writes it, with RESTORE.
#include <algorithm>
#include <deque>
#include <optional>
#include <string>

#include "coterie/server/state/follow/value_commands.h"
#include "coterie/server/state/rdb/dump.h"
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
      if (dump_) want_content(value_, dump_->next_rank(), dump_step_bytes, wanted);
    });
  }

  void dump_some(CommandWriter& out) {
    if (!dump_) dump_.emplace(value_, now_ms_, feature_level_known, target_);
    const uint64_t element_bytes = 1 + value_.content_bytes() / value_.elements();
    is_dumped_ = dump_->advance(std::clamp<uint64_t>(dump_step_bytes / element_bytes, 1, 256));
    add_part(dump_->take_part());
    out.budget().charge(1 + parts_.back().size());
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

}  // namespace

std::unique_ptr<ValueCommands> whole_value(std::string_view key, const Value& value, int64_t now_ms,
                                           rdb::Target target) {
  if (value.is(ValueType::vector_set)) return whole_vector_set(key, value);
  return std::make_unique<WholeValue>(key, value, now_ms, target);
}

}  // namespace coterie::state::follow
