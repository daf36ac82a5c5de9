// See field_options.h.
#include "coterie/server/state/commands/field_options.h"

#include <string>

#include <fmt/format.h>

#include "coterie/base/features.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/hash.h"

namespace coterie::state {

namespace {

using Words = std::span<const std::string_view>;

auto refuse_fields(std::string_view text) {
  return fail(Fault::invalid, fmt::format("ERR {}", text));
}
auto refuse_unknown(std::string_view word) {
  return refuse_fields(fmt::format("unknown argument: {}", word));
}
constexpr std::string_view fields_twice = "FIELDS keyword specified multiple times";
constexpr std::string_view fields_missing = "missing FIELDS argument";

std::string_view take_word(Words& words) {
  const std::string_view word = words.front();
  words = words.subspan(1);
  return word;
}

// Takes the count, and `each` words for each that it counts.
Result<Words> take_fields(Words& words, size_t each, std::string_view bad_count) {
  const auto count = parse_integer(take_word(words));
  if (!count || *count < 1 || *count > INT32_MAX) return refuse_fields(bad_count);
  const size_t size = static_cast<size_t>(*count) * each;
  if (size > words.size()) return refuse_fields("wrong number of arguments");
  return std::exchange(words, words.subspan(size)).first(size);
}

Result<int64_t> parse_field_deadline(std::string_view text, DeadlineUnit unit, DeadlineBase base,
                                     DeadlineClock clock, std::string_view command) {
  if (parse_integer(text).value_or(0) < 0)
    return refuse_fields("invalid expire time, must be >= 0");
  auto deadline = parse_deadline(text, unit, base, false, clock, command);
  if (deadline && *deadline > HashValue::deadline_ms_max)
    return refuse_fields(fmt::format("invalid expire time in '{}' command", command));
  return deadline;
}

// HGETEX and HSETEX differ in a few words.
class GetOrSetParser {
 public:
  GetOrSetParser(Words words, bool sets, DeadlineClock clock, bool asks_about_key = false)
      : rest_(words), sets_(sets), asks_about_key_(asks_about_key), clock_(clock) {}

  Result<FieldOptions> parse() {
    while (!rest_.empty()) COTERIE_CHECK(take_option(take_word(rest_)));
    if (options_.fields.empty()) return refuse_fields(fields_missing);
    const bool of_hgetex = options_.deadline_ms == no_deadline;
    const bool of_hsetex = options_.keep_ttl || options_.must_exist.has_value();
    if (sets_ ? of_hgetex : of_hsetex) return refuse_fields("unknown argument");
    return options_;
  }

 private:
  std::string_view command() const { return sets_ ? "hsetex" : "hgetex"; }
  std::string_view word_without_time() const { return sets_ ? "KEEPTTL" : "PERSIST"; }

  Result<void> take_option(std::string_view word) {
    using enum DeadlineUnit;
    using enum DeadlineBase;
    if (same_word(word, "FIELDS")) return take_list();
    if (same_word(word, "EX")) return take_time(seconds, relative);
    if (same_word(word, "PX")) return take_time(milliseconds, relative);
    if (same_word(word, "EXAT")) return take_time(seconds, absolute);
    if (same_word(word, "PXAT")) return take_time(milliseconds, absolute);
    if (same_word(word, "PERSIST") || same_word(word, "KEEPTTL")) {
      COTERIE_CHECK(check_no_time_yet());
      options_.keep_ttl = same_word(word, "KEEPTTL");
      if (!options_.keep_ttl) options_.deadline_ms = no_deadline;
      return {};
    }
    if (same_word(word, "FXX") || same_word(word, "FNX")) {
      if (options_.must_exist)
        return refuse_fields("Only one of FXX or FNX arguments can be specified");
      options_.must_exist = same_word(word, "FXX");
      return {};
    }
    if (asks_about_key_ && (same_word(word, "XX") || same_word(word, "NX"))) {
      const bool exists = same_word(word, "XX");
      if (options_.key_must_exist == !exists) return refuse_fields("syntax error");
      options_.key_must_exist = exists;
      return {};
    }
    return refuse_unknown(word);
  }

  Result<void> take_list() {
    if (!options_.fields.empty()) return refuse_fields(fields_twice);
    if (rest_.empty())
      return refuse_fields(fmt::format("wrong number of arguments for '{}' command", command()));
    COTERIE_TRY(fields, take_fields(rest_, sets_ ? 2 : 1, "invalid number of fields"));
    options_.fields = fields;
    return {};
  }

  Result<void> take_time(DeadlineUnit unit, DeadlineBase base) {
    COTERIE_CHECK(check_no_time_yet());
    if (rest_.empty()) return refuse_fields("missing expire time");
    COTERIE_TRY(deadline_ms, parse_field_deadline(take_word(rest_), unit, base, clock_, command()));
    options_.deadline_ms = deadline_ms;
    return {};
  }

  Result<void> check_no_time_yet() const {
    if (!options_.deadline_ms && !options_.keep_ttl) return {};
    return refuse_fields(fmt::format(
        "Only one of EX, PX, EXAT, PXAT or {} arguments can be specified", word_without_time()));
  }

  Words rest_;
  bool sets_;
  bool asks_about_key_;  // NX and XX are options
  DeadlineClock clock_;
  FieldOptions options_;
};

}  // namespace

Result<FieldOptions> parse_field_list(Words words) {
  if (!same_word(take_word(words), "FIELDS"))
    return refuse_fields("Mandatory argument FIELDS is missing or not at the right position");
  const auto count = parse_integer(take_word(words));
  if (!count || *count < 1) return refuse_fields("Number of fields must be a positive integer");
  if (static_cast<uint64_t>(*count) != words.size())
    return refuse_fields("The `numfields` parameter must match the number of arguments");
  FieldOptions options;
  options.fields = words;
  return options;
}

Result<FieldOptions> parse_hexpire(Words words, DeadlineUnit unit, DeadlineBase base,
                                   DeadlineClock clock, std::string_view command) {
  FieldOptions options;
  ExpireOptions& condition = options.condition;
  COTERIE_TRY(deadline_ms, parse_field_deadline(take_word(words), unit, base, clock, command));
  options.deadline_ms = deadline_ms;
  while (!words.empty()) {
    const std::string_view word = take_word(words);
    if (same_word(word, "FIELDS")) {
      if (!options.fields.empty()) return refuse_fields(fields_twice);
      if (words.size() < 2)
        return refuse_fields("FIELDS requires at least numfields and one field argument");
      COTERIE_TRY(fields, take_fields(words, 1, "Parameter `numFields` should be greater than 0"));
      options.fields = fields;
    } else if (!take_expire_option(condition, word)) {
      return refuse_unknown(word);
    }
  }
  if (options.fields.empty()) return refuse_fields(fields_missing);
  if (condition.absent + condition.present + condition.greater + condition.less > 1)
    return refuse_fields("Multiple condition flags specified");
  return options;
}

Result<FieldOptions> parse_hgetex(Words words, DeadlineClock clock) {
  return GetOrSetParser(words, false, clock).parse();
}

Result<FieldOptions> parse_hsetex(Words words, DeadlineClock clock, uint16_t feature_level) {
  return GetOrSetParser(words, true, clock, !predates(feature_level, Old::hsetex_conditions))
      .parse();
}

}  // namespace coterie::state
