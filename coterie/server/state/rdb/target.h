// The server that an RDB file is written for, and what that server can load (docs/operate/export.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>

#include "coterie/server/state/rdb/dump_stream.h"

namespace coterie::state::rdb {

class Target {
 public:
  static constexpr std::string_view json_suffix = "+json";
  static constexpr std::string_view names_hint =
      "redis-X.Y from 6.0 on, valkey-X.Y from 7.2 on, or coterie";

  // The unnamed target of `redis-cli --rdb`. It gets everything, in Redis' form where there is one.
  Target() = default;
  static Target coterie();  // gets each value as DUMP writes it
  // One of `names_hint`, and `json_suffix` if it has the JSON module. A third part of the version is
  // ignored. A version that is newer than all known ones gets the file of the newest.
  static std::optional<Target> parse(std::string_view name);

  // For messages between nodes (docs/formats/rdb.md). The unnamed target has the number 0.
  uint32_t number() const;
  static Target of_number(uint32_t number);

  bool is_named() const { return family_ != Family::unnamed; }
  bool is_coterie() const { return family_ == Family::coterie; }
  // None: the file has the oldest version that holds its data.
  std::optional<uint16_t> file_version() const;

  StreamFormat stream_format(const Stream& stream) const;
  BackLength back_length() const;
  bool has_field_deadlines() const { return is_from(704, 900); }
  bool has_functions() const { return is_from(700, 0); }
  bool has_lua_table_server() const { return is_from(never, 0); }
  bool has_documents() const { return has_json_ || takes_everything(); }
  bool has_vector_sets() const { return is_from(800, never); }
  bool has_bloom_filters() const { return takes_everything(); }

 private:
  enum class Family : uint8_t { unnamed, coterie, redis, valkey };  // the numbers are format
  static constexpr uint16_t never = UINT16_MAX;

  bool takes_everything() const { return family_ <= Family::coterie; }
  bool is_from(uint16_t redis, uint16_t valkey) const {
    return takes_everything() || release_ >= (family_ == Family::redis ? redis : valkey);
  }

  Family family_ = Family::unnamed;
  bool has_json_ = false;
  uint16_t release_ = 0;  // 704 stands for 7.4
};

}  // namespace coterie::state::rdb
