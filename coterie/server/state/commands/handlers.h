// Helpers that the functions of commands (commands_*.cc) share.
#pragma once

#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/text/errors.h"

namespace coterie::state {

// The record at a key if it is of that type. A null pointer: the key is absent. None: it holds
// another type, and WRONGTYPE has been answered.
std::optional<const Record*> find_typed(Execution& execution, std::string_view key, ValueType type);

// True when the key is there with another type: WRONGTYPE has been answered.
bool refuse_other_type(Execution& execution, const Edit& edit, ValueType type);

// The argument as an integer. None: the error has been answered.
std::optional<int64_t> integer_arg(Execution& execution, size_t i,
                                   std::string_view complaint = errors::not_an_integer);

// How many LPOP, SPOP and their kin take: the second argument, or one. None: the error has been
// answered.
std::optional<uint64_t> count_to_pop(Execution& execution);

// Answers the error, for a function that then returns none.
std::nullopt_t refuse_with(Execution& execution, std::string_view error);

void reply_wrong_arity(Execution& execution);
void reply_error(Execution& execution, const Error& error);
using coterie::reply_error;  // which the other one would hide from all sources of a joined unit

// A range as Redis' clients give it, both ends included, negative ones counted from the end.
struct Range {
  uint64_t first = 0;
  uint64_t count = 0;
};
Range clip_range(int64_t start, int64_t stop, uint64_t size);
// The same for parts of strings, where an end before the first place is cut off at that place, not
// before it: of "abc" 0 to -100 is "a".
Range clip_part(int64_t start, int64_t end, uint64_t size);
// The rank an index means, negative ones counted from the end. None: outside.
std::optional<uint64_t> clip_index(int64_t index, uint64_t size);

// Answers with elements of a value, at once or in slices. `header` takes their number (an array, a
// set, a map), then `write` writes some of them after the other. REQUIRES: flag_large_reply.
using ReplyHeader = void (ReplyBuilder::*)(size_t elements);
using WriteElements = void (*)(const Value& value, const Range& range, ReplyBuilder& reply);
void reply_elements(Execution& execution, const Value& value, const Range& range,
                    ReplyHeader header, WriteElements write);
// With all of them; with none when the key is absent (nullptr). `write` leaves out about `omitted_bytes` of the content.
void reply_elements(Execution& execution, const Record* record, ReplyHeader header,
                    WriteElements write, uint64_t omitted_bytes = 0);

// As many keys as an argument says, behind it: SINTERCARD, LMPOP. None: the error has been
// answered.
std::optional<std::span<const std::string_view>> counted_keys_at(Execution& execution,
                                                                 size_t count_at);

// Puts what a command has made under a key, whatever was there, and answers the number of its
// elements; with none the key is deleted. `event`: to be notified; empty: the name of the command. REQUIRES: `key` is an argument
void store_result(Execution& execution, std::string_view key, Value result,
                  std::string_view event = {});

// Elements of a value at random: SRANDMEMBER, HRANDFIELD, ZRANDMEMBER.
struct PickOptions {
  std::optional<int64_t> count;  // negative: with repetitions
  bool with_values = false;
};
// `with_word`: the option for the values; empty: there is none. None: the error has been answered.
std::optional<PickOptions> parse_pick_options(Execution& execution, std::string_view with_word);

// Writes the element of a rank, and its value if asked for.
using WriteElement = void (*)(const Value& value, uint64_t rank, bool with_value,
                              ReplyBuilder& reply);
// REQUIRES: flag_large_reply. `record`: nullptr if the key is absent.
void reply_picked(Execution& execution, const Record* record, const PickOptions& options,
                  WriteElement write);

// The numbers below `size` in an order that follows from the seed, each once, without a list of
// them: a Feistel network over the next even number of bits, whose results beyond `size` are put in
// again (Black & Rogaway 2002, "Ciphers with Arbitrary Finite Domains").
class RandomOrder {
 public:
  RandomOrder(uint64_t size, uint64_t seed);  // REQUIRES: size > 0
  uint64_t at(uint64_t i) const;              // REQUIRES: i < size

 private:
  uint64_t size_;
  uint64_t seed_;
  unsigned half_bits_ = 1;
};

}  // namespace coterie::state
