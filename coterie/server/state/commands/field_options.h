// The arguments of the commands that name fields of a hash as FIELDS count field ...
// (commands/hash_expiry.cc). Options may stand before or after that list, as in Redis 8.6, whose
// errors these are.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "coterie/base/entry.h"
#include "coterie/base/result.h"
#include "coterie/server/state/commands/options.h"

namespace coterie::state {

struct FieldOptions {
  std::span<const std::string_view> fields;  // one at least; of HSETEX, each before its value
  std::optional<int64_t> deadline_ms;  // from 0 to HashValue::deadline_ms_max; PERSIST: no_deadline
  ExpireOptions condition;             // NX, XX, GT, LT
  std::optional<bool> must_exist;      // FXX, FNX
  std::optional<bool> key_must_exist;  // XX, NX of HSETEX, as in Valkey
  bool keep_ttl = false;
};

// `words`: what follows the key; the result points into them. The error is the reply's text.
// REQUIRES: there are three at least, as the arity of each command demands.
Result<FieldOptions> parse_field_list(std::span<const std::string_view> words);  // without options
Result<FieldOptions> parse_hexpire(std::span<const std::string_view> words, DeadlineUnit unit,
                                   DeadlineBase base, DeadlineClock clock,
                                   std::string_view command);
Result<FieldOptions> parse_hgetex(std::span<const std::string_view> words, DeadlineClock clock);
Result<FieldOptions> parse_hsetex(std::span<const std::string_view> words, DeadlineClock clock,
                                  uint16_t feature_level = feature_level_known);

}  // namespace coterie::state
