// See handlers.h.
#include "coterie/server/state/commands/handlers.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

// Expired fields of a hash may still be there, with the lowest ranks.
Range live_ranks(const Value& value, int64_t now_ms) {
  const uint64_t expired = value.is(ValueType::hash) ? value.hash().expired(now_ms) : 0;
  return {expired, value.elements() - expired};
}

class ElementsReply final : public LargeReply {
 public:
  ElementsReply(const Value& value, const Range& range, ReplyHeader header, WriteElements writer,
                uint64_t omitted_bytes = 0)
      : value_(value),
        rest_(range),
        header_(header),
        write_elements_(writer),
        omitted_bytes_(omitted_bytes) {}

  Cost cost() const override {
    if (rest_.count < 2) return {rest_.count, 0};
    return {rest_.count,
            (value_.content_bytes() - omitted_bytes_) / value_.elements() * rest_.count};
  }
  bool keeps_long_strings() const override { return true; }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (header_ != nullptr) (reply.*std::exchange(header_, nullptr))(rest_.count);
    const uint64_t count = std::min(elements, rest_.count);
    if (count > 0) write_elements_(value_, {rest_.first, count}, reply);
    rest_.first += count;
    rest_.count -= count;
    return rest_.count == 0;
  }

 private:
  Value value_;
  Range rest_;
  ReplyHeader header_;  // nullptr: it is written
  WriteElements write_elements_;
  uint64_t omitted_bytes_;
};

class PickedReply final : public LargeReply {
 public:
  PickedReply(const Value& value, const Range& ranks, const PickOptions& options, uint64_t seed,
              WriteElement writer)
      : value_(value),
        options_(options),
        repeats_(options.count && *options.count < 0),
        seed_(seed),
        first_(ranks.first),
        size_(ranks.count),
        order_(std::max<uint64_t>(size_, 1), seed),
        write_element_(writer) {
    const int64_t count = options.count.value_or(1);
    count_ = count < 0 ? 0 - static_cast<uint64_t>(count) : static_cast<uint64_t>(count);
    if (size_ == 0) count_ = 0;
    if (!repeats_) count_ = std::min(count_, size_);
  }

  Cost cost() const override {
    return {count_, count_ == 0 ? 0 : value_.content_bytes() / value_.elements() * count_};
  }
  bool keeps_long_strings() const override { return true; }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (!options_.count) return write_one(reply), true;
    if (written_ == 0 && options_.with_values) reply.pairs(count_);
    if (written_ == 0 && !options_.with_values) reply.array(count_);
    for (; elements > 0 && written_ < count_; --elements, ++written_) {
      if (reply.too_large()) return true;
      if (options_.with_values) reply.pair();
      const uint64_t rank = repeats_ ? mix_seed(seed_, written_) % size_ : order_.at(written_);
      write_element_(value_, first_ + rank, options_.with_values, reply);
    }
    return written_ == count_;
  }

 private:
  void write_one(ReplyBuilder& reply) {
    if (size_ == 0) return reply.null();
    write_element_(value_, first_ + order_.at(0), false, reply);
  }

  Value value_;
  PickOptions options_;
  bool repeats_;
  uint64_t seed_;
  uint64_t first_;
  uint64_t size_;
  RandomOrder order_;
  WriteElement write_element_;
  uint64_t count_ = 0;
  uint64_t written_ = 0;
};

}  // namespace

RandomOrder::RandomOrder(uint64_t size, uint64_t seed) : size_(size), seed_(seed) {
  while (half_bits_ < 32 && (size - 1) >> (2 * half_bits_) != 0) ++half_bits_;
}

uint64_t RandomOrder::at(uint64_t i) const {
  constexpr uint64_t rounds = 4;
  const uint64_t mask = (uint64_t{1} << half_bits_) - 1;
  do {
    uint64_t left = i >> half_bits_, right = i & mask;
    for (uint64_t round = 0; round < rounds; ++round) {
      const uint64_t mixed = mix_seed(seed_ + round, right) & mask;
      left = std::exchange(right, left ^ mixed);
    }
    i = left << half_bits_ | right;
  } while (i >= size_);
  return i;
}

std::optional<PickOptions> parse_pick_options(Execution& x, std::string_view with_word) {
  PickOptions options;
  if (x.argc() == 1) return options;
  if (with_word.empty() && x.argc() > 2) return refuse_with(x, errors::syntax);
  options.count = integer_arg(x, 1);
  if (!options.count) return std::nullopt;
  if (*options.count == INT64_MIN) {
    return refuse_with(x, fmt::format("ERR value is out of range, value must between {} and {}",
                                      -INT64_MAX, INT64_MAX));
  }
  options.with_values = x.argc() == 3 && same_word(x.arg(2), with_word);
  if (x.argc() > 2 && !options.with_values) return refuse_with(x, errors::syntax);
  const bool too_many = *options.count > INT64_MAX / 2 || *options.count < -INT64_MAX / 2;
  if (options.with_values && too_many) return refuse_with(x, errors::out_of_range);
  return options;
}

void reply_picked(Execution& x, const Record* record, const PickOptions& options,
                  WriteElement write) {
  // With repetitions the count alone can show that the reply is too large.
  constexpr uint64_t element_bytes_least = 6;
  if (record != nullptr && options.count.value_or(0) < 0) {
    const uint64_t count = std::min<uint64_t>(static_cast<uint64_t>(-*options.count), UINT32_MAX);
    if (!x.may_reply(count * element_bytes_least)) return;
  }
  const Value none(ValueType::list);
  const Value& value = record == nullptr ? none : record->value;
  x.reply_large<PickedReply>(value, live_ranks(value, x.now_ms()), options, x.chance().value(),
                             write);
}

std::optional<std::span<const std::string_view>> counted_keys_at(Execution& x, size_t count_at) {
  constexpr std::string_view too_few = "ERR numkeys should be greater than 0";
  const auto count = integer_arg(x, count_at, too_few);
  if (!count) return std::nullopt;
  if (*count < 1) return refuse_with(x, too_few);
  if (*count > static_cast<int64_t>(x.argc() - count_at - 1))
    return refuse_with(x, "ERR Number of keys can't be greater than number of args");
  return x.args().subspan(count_at + 1, static_cast<size_t>(*count));
}

void store_result(Execution& x, std::string_view key, Value result, std::string_view event) {
  const uint64_t elements = result.elements();
  if (elements == 0) {
    x.delete_key(key);
  } else {
    const Record* old = x.peek(key);
    if (!x.may_grow(result.footprint(), old == nullptr ? Footprint() : old->value.footprint()))
      return;
    const EventClass event_class = event_class_of(result.type());
    x.put(key, std::move(result));
    x.notify(event_class, event.empty() ? x.command().name : event, key);
    x.pushed(key);
  }
  x.reply().integer(static_cast<int64_t>(elements));
}

void reply_elements(Execution& execution, const Value& value, const Range& range,
                    ReplyHeader header, WriteElements write) {
  execution.reply_large<ElementsReply>(value, range, header, write);
}

void reply_elements(Execution& execution, const Record* record, ReplyHeader header,
                    WriteElements write, uint64_t omitted_bytes) {
  if (record == nullptr) return reply_elements(execution, Value(), {}, header, write);
  execution.reply_large<ElementsReply>(record->value, live_ranks(record->value, execution.now_ms()),
                                       header, write, omitted_bytes);
}

std::optional<const Record*> find_typed(Execution& execution, std::string_view key,
                                        ValueType type) {
  const Record* record = execution.find(key);
  if (record == nullptr || record->value.is(type)) return record;
  return refuse_with(execution, errors::wrong_type);
}

bool refuse_other_type(Execution& execution, const Edit& edit, ValueType type) {
  if (!edit || edit.is(type)) return false;
  execution.reply().error(errors::wrong_type);
  return true;
}

std::optional<int64_t> integer_arg(Execution& execution, size_t i, std::string_view complaint) {
  const auto value = parse_integer(execution.arg(i));
  if (!value) execution.reply().error(complaint);
  return value;
}

std::optional<uint64_t> count_to_pop(Execution& x) {
  if (x.argc() == 1) return 1;
  const auto count = integer_arg(x, 1, errors::must_be_positive);
  if (!count) return std::nullopt;
  if (*count >= 0) return static_cast<uint64_t>(*count);
  return refuse_with(x, errors::must_be_positive);
}

std::nullopt_t refuse_with(Execution& execution, std::string_view error) {
  execution.reply().error(error);
  return std::nullopt;
}

void reply_wrong_arity(Execution& execution) {
  execution.reply().error(
      fmt::format("ERR wrong number of arguments for '{}' command", execution.command().name));
}

void reply_error(Execution& execution, const Error& error) {
  execution.reply().error(error.message);
}

Range clip_range(int64_t start, int64_t stop, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  if (start < 0) start = start < -length ? 0 : start + length;
  if (stop < 0) stop = stop < -length ? -1 : stop + length;
  if (stop >= length) stop = length - 1;
  if (start > stop) return {};
  return {static_cast<uint64_t>(start), static_cast<uint64_t>(stop - start + 1)};
}

Range clip_part(int64_t start, int64_t end, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  const int64_t first = start < 0 ? std::max<int64_t>(start + length, 0) : start;
  const int64_t last = std::min(end < 0 ? std::max<int64_t>(end + length, 0) : end, length - 1);
  if (first > last) return {};
  return {static_cast<uint64_t>(first), static_cast<uint64_t>(last - first + 1)};
}

std::optional<uint64_t> clip_index(int64_t index, uint64_t size) {
  const auto length = static_cast<int64_t>(size);
  if (index < 0) index = index < -length ? -1 : index + length;
  if (index < 0 || index >= length) return std::nullopt;
  return static_cast<uint64_t>(index);
}

}  // namespace coterie::state
