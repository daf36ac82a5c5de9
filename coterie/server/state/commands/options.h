// The options of SET and of EXPIRE, and the deadlines that both name. Arguments are taken without
// the command's name, as everywhere in the log.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/result.h"
#include "coterie/server/state/format/log_time.h"

namespace coterie::state {

// How a client says when a key expires.
enum class DeadlineUnit : uint8_t { seconds, milliseconds };
enum class DeadlineBase : uint8_t { relative, absolute };  // from now, or from 1970

// The present, against which a deadline is read.
struct DeadlineClock {
  // NOLINTNEXTLINE(*-explicit-*): a log time alone is one that agrees with the clocks
  DeadlineClock(int64_t now, int64_t ahead = 0) : now_ms(now), ahead_ms(ahead) {}

  // While log time is ahead of the clocks, it would reach a point in time between these two too early.
  int64_t clocks_ms() const { return now_ms - ahead_ms; }
  int64_t caught_up_ms() const { return add_ms(now_ms, ahead_ms); }
  std::unexpected<Error> refusal() const;

  int64_t now_ms;    // log time
  int64_t ahead_ms;  // as in TimeResets
};

struct SetOptions {
  enum class Condition : uint8_t {
    always,
    absent,
    present,
    equal,
    unequal,
    digest_equal,
    digest_unequal
  };
  Condition condition = Condition::always;
  std::string_view expected;  // of the conditions that compare
  bool get = false;           // reply with the old value
  bool token = false;         // reply with the revision
  bool keep_ttl = false;
  std::optional<std::string_view> deadline;  // as given
  DeadlineUnit unit = DeadlineUnit::seconds;
  DeadlineBase base = DeadlineBase::relative;

  bool compares() const { return condition >= Condition::equal; }
  bool compares_digest() const { return condition >= Condition::digest_equal; }
};

// `options`: what follows key and value. None: a syntax error. An option may be repeated, one that
// contradicts may not.
std::optional<SetOptions> parse_set_options(std::span<const std::string_view> options);

struct ExpireOptions {
  bool absent = false, present = false;  // NX, XX: whether there is a deadline already
  bool greater = false, less = false;  // GT, LT than the deadline there is; none counts as infinite
};

bool take_expire_option(ExpireOptions& options, std::string_view word);  // false: it is none
bool option_forbids(const ExpireOptions& options, int64_t now_deadline, int64_t new_deadline);

// `options`: what follows key and time. The error is the reply's text.
Result<ExpireOptions> parse_expire_options(std::span<const std::string_view> options);

// The deadline in log time that the text means. The error is the reply's text; `command` is named
// in it. `positive`: SET and its kin refuse times of zero and below; EXPIRE takes them, and deletes
// the key.
Result<int64_t> parse_deadline(std::string_view text, DeadlineUnit unit, DeadlineBase base,
                               bool positive, DeadlineClock clock, std::string_view command);

}  // namespace coterie::state
