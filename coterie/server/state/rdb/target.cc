// See target.h.
#include "coterie/server/state/rdb/target.h"

#include <algorithm>

#include "coterie/server/state/text/numbers.h"

namespace coterie::state::rdb {

namespace {

constexpr uint16_t version_of_redis_7_2 = 11;

// "7", "7.4" or "7.4.2".
std::optional<uint16_t> release_named(std::string_view text) {
  int64_t release = 0;
  for (const int64_t weight : {100, 1, 0}) {
    const size_t dot = text.find('.');
    const auto part = parse_integer(text.substr(0, dot));
    if (!part || *part < 0 || (*part > 99 && weight > 0)) break;
    release += *part * weight;
    if (dot == text.npos) return static_cast<uint16_t>(release);
    text.remove_prefix(dot + 1);
  }
  return std::nullopt;
}

}  // namespace

Target Target::coterie() {
  Target target;
  target.family_ = Family::coterie;
  return target;
}

std::optional<Target> Target::parse(std::string_view name) {
  Target target;
  target.has_json_ = name.ends_with(json_suffix);
  if (target.has_json_) name.remove_suffix(json_suffix.size());
  if (name == "coterie") return coterie();
  if (!name.starts_with("redis-") && !name.starts_with("valkey-")) return std::nullopt;
  target.family_ = name.starts_with("redis-") ? Family::redis : Family::valkey;
  target.release_ = release_named(name.substr(name.find('-') + 1)).value_or(0);
  return target.is_from(600, 702) ? std::optional(target) : std::nullopt;
}

uint32_t Target::number() const {
  return uint32_t{release_} << 16 | uint32_t{has_json_} << 8 | static_cast<uint32_t>(family_);
}

Target Target::of_number(uint32_t number) {
  Target target;
  target.family_ = static_cast<Family>(number % 4);
  target.has_json_ = (number >> 8 & 1) != 0;
  target.release_ = static_cast<uint16_t>(number >> 16);
  return target;
}

std::optional<uint16_t> Target::file_version() const {
  if (takes_everything()) return std::nullopt;
  if (is_from(never, 900)) return version_of_valkey_9;
  if (is_from(808, never)) return version_of_redis_8_8;
  if (is_from(806, never)) return version_of_redis_8_6;
  if (is_from(704, never)) return version_of_redis_7_4;
  if (is_from(702, 0)) return version_of_redis_7_2;
  return is_from(700, 0) ? version_of_redis_7_0 : version_of_redis_6;
}

StreamFormat Target::stream_format(const Stream& stream) const {
  using enum StreamFormat;
  if (takes_everything()) return format_for(stream);
  if (is_from(806, never))
    return std::clamp(format_for(stream), redis_7_2, is_from(808, never) ? redis_8_8 : redis_8_6);
  if (is_from(702, 0)) return redis_7_2;
  return is_from(700, 0) ? redis_7_0 : redis_5;
}

BackLength Target::back_length() const {
  return is_from(808, 901) ? BackLength::shortest : BackLength::padded;
}

}  // namespace coterie::state::rdb
