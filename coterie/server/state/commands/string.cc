// Commands on strings: SET and its kin, reading, appending. Counters are in commands/counter.cc.
#include <vector>

#include <fmt/format.h>

#include "coterie/base/hash_pieces.h"
#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/options.h"
#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

// Answers with the string at a key, or null. False: another type, which has been answered.
bool reply_string_at(Execution& x, std::string_view key) {
  const auto record = find_string(x, key);
  if (!record) return false;
  if (*record == nullptr) {
    x.reply().null();
  } else {
    write_whole_string((*record)->value, x.reply());
  }
  return true;
}

void get(Execution& x) { reply_string_at(x, x.arg(0)); }

// XXH3, as in Redis.
constexpr size_t digest_digits = 16;
std::string digest_of(const Record& string) {
  const StringText text(string.value);
  const uint64_t hash = string.value.is(ValueType::string)
                            ? hash_of(string.value.string())
                            : hash_of_pieces([&](uint64_t at) { return text.piece_at(at); });
  return fmt::format("{:0{}x}", hash, digest_digits);
}

void digest(Execution& x) {
  const auto record = find_string(x, x.arg(0));
  if (!record) return;
  *record == nullptr ? x.reply().null() : x.reply().bulk(digest_of(**record));
}

// Whether the key can be compared as the options ask. False: the error has been answered.
bool can_compare(Execution& x, const SetOptions& options) {
  const auto record = find_string(x, x.arg(0));
  if (!record) return false;
  if (*record != nullptr && options.compares_digest()) x.note_work(StringText(*record).size() / 16);
  if (*record == nullptr || !options.compares_digest() || options.expected.size() == digest_digits)
    return true;
  x.reply().error("ERR must be exactly 16 hexadecimal characters");
  return false;
}

bool condition_holds(const SetOptions& options, const Record* old) {
  switch (options.condition) {
    case SetOptions::Condition::always:
      return true;
    case SetOptions::Condition::absent:
      return old == nullptr;
    case SetOptions::Condition::present:
      return old != nullptr;
    case SetOptions::Condition::equal:
      return old != nullptr && StringText(old) == options.expected;
    case SetOptions::Condition::unequal:
      return old == nullptr || StringText(old) != options.expected;
    case SetOptions::Condition::digest_equal:
      return old != nullptr && same_word(digest_of(*old), options.expected);
    case SetOptions::Condition::digest_unequal:
      return old == nullptr || !same_word(digest_of(*old), options.expected);
  }
  return false;
}

// That of EX and its kin, or no_deadline. None: the error has been answered.
inline std::optional<int64_t> deadline_of(Execution& x, const SetOptions& options) {
  if (!options.deadline) return no_deadline;
  const auto parsed = parse_deadline(*options.deadline, options.unit, options.base, true,
                                     deadline_clock(x), x.command().name);
  if (parsed) return *parsed;
  reply_error(x, parsed.error());
  return std::nullopt;
}

// The answer of SET ... GET is the old value whether it sets or not; it is written before the key
// is changed.
void set(Execution& x) {
  const auto options = parse_set_options(x.args().subspan(2));
  if (!options) return x.reply().error(errors::syntax);
  const std::string_view key = x.arg(0);
  auto deadline = deadline_of(x, *options);
  if (!deadline || (options->compares() && !can_compare(x, *options))) return;
  if (options->get && !reply_string_at(x, key)) return;
  if (options->condition != SetOptions::Condition::always || options->keep_ttl) {
    const Record* old = x.find(key);
    if (!condition_holds(*options, old)) {
      if (!options->get) x.reply().null();
      return;
    }
    if (options->keep_ttl && old != nullptr) deadline = old->deadline_ms();
  }
  x.put(key, x.arg(1), *deadline);
  x.notify(EventClass::string, "set", key);
  if (options->deadline) x.notify(EventClass::generic, "expire", key);
  if (options->token) return x.reply().integer(static_cast<int64_t>(x.take_revision().value));
  if (!options->get) x.reply().simple("OK");
}

void setnx(Execution& x) {
  if (x.find(x.arg(0)) != nullptr) return x.reply().integer(0);
  x.put(x.arg(0), x.arg(1));
  x.reply().integer(1);
  x.notify(EventClass::string, "set", x.arg(0));
}

void set_with_ttl(Execution& x, DeadlineUnit unit) {
  const auto deadline =
      parse_deadline(x.arg(1), unit, DeadlineBase::relative, true, x.now_ms(), x.command().name);
  if (!deadline) return reply_error(x, deadline.error());
  x.put(x.arg(0), x.arg(2), *deadline);
  x.reply().simple("OK");
  x.notify(EventClass::string, "set", x.arg(0));
  x.notify(EventClass::generic, "expire", x.arg(0));
}
void setex(Execution& x) { set_with_ttl(x, DeadlineUnit::seconds); }
void psetex(Execution& x) { set_with_ttl(x, DeadlineUnit::milliseconds); }

void getset(Execution& x) {
  if (!reply_string_at(x, x.arg(0))) return;
  x.put(x.arg(0), x.arg(1));
  x.notify(EventClass::string, "set", x.arg(0));
}

void getdel(Execution& x) {
  if (reply_string_at(x, x.arg(0))) x.delete_key(x.arg(0));
}

class StringsReply final : public LargeReply {
 public:
  explicit StringsReply(Execution& x) {
    records_.reserve(x.argc());
    for (std::string_view key : x.args()) {
      const Record* record = x.find(key);
      const bool is_string = record != nullptr && holds_string(record->value);
      records_.emplace_back(is_string ? record : nullptr);
      if (is_string) bytes_ += length_of_string(record);
    }
  }

  Cost cost() const override { return {records_.size(), bytes_}; }
  bool keeps_long_strings() const override { return true; }
  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (written_ == 0) reply.array(records_.size());
    for (; elements > 0 && written_ < records_.size(); --elements) {
      SharedRecord& record = records_[written_++];
      if (record.get() == nullptr) {
        reply.null();
      } else if (record->value.is(ValueType::paged_string)) {
        write_whole_string(record->value, reply);
      } else {
        reply.bulk(record->value.string());
        if (record->value.string().size() <= slice_bytes) record = {};
      }
    }
    return written_ == records_.size();
  }

 private:
  std::vector<SharedRecord> records_;
  uint64_t bytes_ = 0;
  size_t written_ = 0;
};

void mget(Execution& x) { x.reply_large<StringsReply>(x); }

void mset(Execution& x) {
  if (x.argc() % 2 != 0) return reply_wrong_arity(x);
  for (size_t i = 0; i < x.argc(); i += 2) {
    x.put(x.arg(i), x.arg(i + 1));
    x.notify(EventClass::string, "set", x.arg(i));
  }
  x.reply().simple("OK");
}

void msetnx(Execution& x) {
  if (x.argc() % 2 != 0) return reply_wrong_arity(x);
  for (size_t i = 0; i < x.argc(); i += 2) {
    if (x.find(x.arg(i)) != nullptr) return x.reply().integer(0);
  }
  for (size_t i = 0; i < x.argc(); i += 2) {
    x.put(x.arg(i), x.arg(i + 1));
    x.notify(EventClass::string, "set", x.arg(i));
  }
  x.reply().integer(1);
}

// All keys are set or none.
void msetex(Execution& x) {
  constexpr std::string_view bad_count = "ERR invalid numkeys value";
  const auto count = integer_arg(x, 0, bad_count);
  if (!count) return;
  if (*count < 1 || *count > INT32_MAX) return x.reply().error(bad_count);
  const size_t end = 1 + 2 * static_cast<size_t>(*count);
  if (end > x.argc()) return x.reply().error("ERR wrong number of key-value pairs");
  const auto options = parse_set_options(x.args().subspan(end));
  if (!options || options->compares() || options->get || options->token)
    return x.reply().error(errors::syntax);
  const auto deadline = deadline_of(x, *options);
  if (!deadline) return;
  for (size_t i = 1; i < end; i += 2) {
    if (!condition_holds(*options, x.peek(x.arg(i)))) return x.reply().integer(0);
  }
  for (size_t i = 1; i < end; i += 2) {
    const Record* kept = options->keep_ttl ? x.peek(x.arg(i)) : nullptr;
    x.put(x.arg(i), x.arg(i + 1), kept != nullptr ? kept->deadline_ms() : *deadline);
    x.notify(EventClass::string, "set", x.arg(i));
    if (options->deadline) x.notify(EventClass::generic, "expire", x.arg(i));
  }
  x.reply().integer(1);
}

// The value, and with an option another deadline.
void getex(Execution& x) {
  const std::string_view key = x.arg(0);
  const auto options = parse_set_options(x.args().subspan(1));
  const bool persist = x.argc() == 2 && same_word(x.arg(1), "PERSIST");
  const bool plain = options && options->condition == SetOptions::Condition::always &&
                     !options->get && !options->token && !options->keep_ttl;
  if (!persist && !plain) return x.reply().error(errors::syntax);
  const auto record = find_string(x, key);
  if (!record) return;
  if (*record == nullptr) return x.reply().null();
  const bool had_deadline = (*record)->deadline_ms() != no_deadline;
  const auto deadline = persist ? no_deadline : deadline_of(x, *options);
  if (!deadline) return;
  write_whole_string((*record)->value, x.reply());
  if (*deadline != no_deadline || (persist && had_deadline)) x.set_deadline(key, *deadline);
}

void append(Execution& x) {
  const std::string_view more = x.arg(1);
  const auto record = find_string(x, x.arg(0));
  if (!record) return;
  const uint64_t size = StringText(*record).size();
  if (*record == nullptr) {
    x.put(x.arg(0), more);
  } else {
    if (!may_extend_string(x, size, size + more.size())) return;
    overwrite_string(x, x.arg(0), size, size, more);
  }
  x.reply().integer(static_cast<int64_t>(size + more.size()));
  x.notify(EventClass::string, "append", x.arg(0));
}

void strlen(Execution& x) {
  const auto record = find_string(x, x.arg(0));
  if (!record) return;
  x.reply().integer(static_cast<int64_t>(length_of_string(*record)));
}

void delifeq(Execution& x) {
  const auto record = find_string(x, x.arg(0));
  if (!record) return;
  const bool equal = *record != nullptr && StringText(*record) == x.arg(1);
  if (equal) x.delete_key(x.arg(0));
  x.reply().integer(equal ? 1 : 0);
}

void delex(Execution& x) {
  if (x.argc() != 1 && x.argc() != 3) return reply_wrong_arity(x);
  const Record* record = x.find(x.arg(0));
  if (record == nullptr) return x.reply().integer(0);
  if (x.argc() == 3) {
    if (!holds_string(record->value))
      return x.reply().error("ERR Key should be of string type if conditions are specified");
    const auto options = parse_set_options(x.args().subspan(1));
    if (!options || !options->compares())
      return x.reply().error("ERR Invalid condition. Use IFEQ, IFNE, IFDEQ, or IFDNE");
    if (!can_compare(x, *options)) return;
    if (!condition_holds(*options, record)) return x.reply().integer(0);
  }
  x.delete_key(x.arg(0));
  x.reply().integer(1);
}

constexpr KeySpecification keys_of_msetex[] = {
    {.flags = key_ow | key_update, .step = 2, .counted = true}};

constexpr KeySpecification keys_and_values[] = {
    {.flags = key_ow | key_update, .last = -1, .step = 2}};

constexpr KeySpecification keys_of_msetnx[] = {
    {.flags = key_ow | key_insert, .last = -1, .step = 2}};

uint16_t lesser_flags_of_set(std::span<const std::string_view> words) {
  return has_keyword(words.subspan(3), "GET") ? 0 : key_ow | key_update;
}

constexpr KeySpecification key_of_set[] = {
    {.flags = key_rw | key_access | key_update | key_variable_flags,
     .lesser_flags = lesser_flags_of_set}};

constexpr CommandDefinition string_definitions[] = {
    {.number = 100,
     .name = "get",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .family = Family::string,
     .summary = "The value of a key.",
     .arguments = "key",
     .run = get},
    {.number = 101,
     .name = "set",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = key_of_set,
     .parse_keys = key_grammar::set,
     .needs = Needs::value_by_option,
     .family = Family::string,
     .summary = "Sets the value of a key; with TOKEN the reply is a fencing token.",
     .arguments = "key value [NX | XX | IFEQ old | IFNE old | IFDEQ digest | IFDNE digest] [GET | "
                  "TOKEN] [EX seconds | PX milliseconds | EXAT "
                  "unix-seconds | PXAT unix-milliseconds | KEEPTTL]",
     .run = set},
    {.number = 102,
     .name = "setnx",
     .arity = 3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_ow | key_insert>,
     .family = Family::string,
     .summary = "Sets the value of a key that does not exist.",
     .arguments = "key value",
     .run = setnx},
    {.number = 103,
     .name = "setex",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_ow | key_update>,
     .family = Family::string,
     .summary = "Sets a value and its time to live in seconds.",
     .arguments = "key seconds value",
     .run = setex},
    {.number = 104,
     .name = "psetex",
     .arity = 4,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_ow | key_update>,
     .family = Family::string,
     .summary = "Sets a value and its time to live in milliseconds.",
     .arguments = "key milliseconds value",
     .run = psetex},
    {.number = 105,
     .name = "getset",
     .arity = 3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .family = Family::string,
     .summary = "Sets the value of a key and returns the old one.",
     .arguments = "key value",
     .run = getset},
    {.number = 106,
     .name = "getdel",
     .arity = 2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .family = Family::string,
     .summary = "Returns the value of a key and deletes the key.",
     .arguments = "key",
     .run = getdel},
    {.number = 107,
     .name = "mget",
     .arity = -2,
     .flags = flag_readonly | flag_fast | flag_large_reply,
     .keys = all_keys<key_ro | key_access>,
     .split = Split::array,
     .family = Family::string,
     .tips = tip_request_multi_shard,
     .summary = "The values of several keys.",
     .arguments = "key [key ...]",
     .run = mget},
    {.number = 108,
     .name = "mset",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = keys_and_values,
     .split = Split::pairs,
     .family = Family::string,
     .tips = tip_request_multi_shard | tip_response_all_succeeded,
     .summary = "Sets several keys at once.",
     .arguments = "key value [key value ...]",
     .run = mset},
    {.number = 113,
     .name = "append",
     .arity = 3,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_insert>,
     .family = Family::string,
     .summary = "Appends to the value of a key.",
     .arguments = "key value",
     .run = append},
    {.number = 114,
     .name = "strlen",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro>,
     .needs = Needs::key_only,
     .family = Family::string,
     .summary = "The length in bytes of the value of a key.",
     .arguments = "key",
     .run = strlen},
    {.number = 1200,
     .name = "delifeq",
     .arity = 3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .family = Family::coterie,
     .summary = "Deletes a key if its value equals the given one.",
     .arguments = "key value",
     .run = delifeq},
    {.number = 115,
     .name = "getex",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .family = Family::string,
     .summary = "The value of a key, whose deadline may be changed.",
     .arguments = "key [EX seconds | PX milliseconds | EXAT unix-seconds | PXAT unix-milliseconds "
                  "| PERSIST]",
     .run = getex},
    {.number = 116,
     .name = "msetnx",
     .arity = -3,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_msetnx,
     .split = Split::pairs_if_absent,
     .family = Family::string,
     .summary = "Sets keys if none of them exists.",
     .arguments = "key value [key value ...]",
     .run = msetnx},
    {.number = 129,
     .name = "digest",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .family = Family::string,
     .script_cost = {CostUnit::values, 4},
     .summary = "A hash of the value of a key, for IFDEQ and IFDNE.",
     .arguments = "key",
     .run = digest},
    {.number = 130,
     .name = "delex",
     .arity = -2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_delete | key_variable_flags>,
     .family = Family::string,
     .summary = "Deletes a key if its value meets a condition.",
     .arguments = "key [IFEQ value | IFNE value | IFDEQ digest | IFDNE digest]",
     .run = delex},
    {.number = 131,
     .name = "msetex",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_msetex,
     .family = Family::string,
     .summary = "Sets several keys with one deadline, all or none.",
     .arguments = "count key value [key value ...] [NX | XX] [EX seconds | PX milliseconds | EXAT "
                  "unix-seconds | PXAT unix-milliseconds | KEEPTTL]",
     .run = msetex},
};

}  // namespace

std::span<const CommandDefinition> string_commands() { return string_definitions; }

}  // namespace coterie::state
