// See slot_leaders.h.
#include "coterie/client/slot_leaders.h"

#include <boost/crc.hpp>
#include <boost/json.hpp>
#include <strings.h>

namespace coterie::client {

namespace {

const boost::json::value* field_of(const boost::json::value& object, std::string_view name) {
  return object.is_object() ? object.get_object().if_contains(name) : nullptr;
}

std::span<const boost::json::value> elements_of(const boost::json::value* array) {
  if (array == nullptr || !array->is_array()) return {};
  return {array->get_array().data(), array->get_array().size()};
}

}  // namespace

std::optional<uint16_t> likely_slot(std::span<const std::string> command) {
  const auto begins_with = [&](const std::string& name) {
    return ::strncasecmp(command[0].c_str(), name.c_str(), name.size()) == 0;
  };
  if (command.size() < 2 || begins_with("publish") || begins_with("spublish")) return std::nullopt;
  const bool is_script = begins_with("eval") || begins_with("fcall");
  if (is_script && (command.size() < 4 || command[2] == "0")) return std::nullopt;
  std::string_view key = command[is_script ? 3 : 1];
  const size_t open = key.find('{'), close = key.find('}', open);
  if (close != key.npos && close > open + 1) key = key.substr(open + 1, close - open - 1);
  boost::crc_optimal<16, 0x1021> crc;
  crc.process_bytes(key.data(), key.size());
  return static_cast<uint16_t>(crc.checksum() % 16'384);
}

SlotLeaders::SlotLeaders(std::string_view shards) {
  boost::system::error_code error;
  const boost::json::value parsed = boost::json::parse(shards, error);
  for (const boost::json::value& group : elements_of(field_of(parsed, "groups"))) {
    const boost::json::value* leader = field_of(group, "leader");
    if (leader == nullptr || !leader->is_int64()) continue;
    for (const boost::json::value& range : elements_of(field_of(group, "slot_ranges"))) {
      const auto ends = elements_of(&range);
      if (ends.size() != 2 || !ends[0].is_int64() || !ends[1].is_int64()) continue;
      by_last_slot_[ends[1].get_int64()] = {ends[0].get_int64(),
                                            static_cast<uint64_t>(leader->get_int64())};
    }
  }
}

uint64_t SlotLeaders::leader_of(uint16_t slot) const {
  const auto found = by_last_slot_.lower_bound(slot);
  return found != by_last_slot_.end() && found->second.first <= slot ? found->second.leader : 0;
}

}  // namespace coterie::client
