// The commands that give a key of a following Redis a new value. None of them can fail there, and none
// depends on chance. They may or may not keep the key's deadline.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "coterie/server/state/follow/command_writer.h"
#include "coterie/server/state/rdb/target.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state::follow {

enum class Progress : uint8_t {
  paused,  // the writer has no room, or waits for stored values
  done,
  gave_up,  // no commands make this change, so the whole value must follow
};

// The key and the values outlive it, and do not change.
class ValueCommands {
 public:
  virtual ~ValueCommands() = default;
  virtual Progress write(CommandWriter& out) = 0;
};

// They replace whatever the key holds, and never give up. REQUIRES: the value has not expired, and
// is_exported()
std::unique_ptr<ValueCommands> whole_value(std::string_view key, const Value& value, int64_t now_ms,
                                           rdb::Target target);
// If `after` is a changed copy of `before`, they cost about as much as the changes did. nullptr: only
// whole_value() will do, or it is cheaper.
std::unique_ptr<ValueCommands> value_delta(std::string_view key, const Value& before,
                                           const Value& after, rdb::Target target);

// Sets one field of the hash, with its deadline.
void write_field(CommandWriter& out, std::string_view key, const HashValue& hash,
                 const FieldText& one, rdb::Target target);

// Deltas of the types that have a file of their own. REQUIRES: no list is packed
std::unique_ptr<ValueCommands> list_delta(std::string_view key, const ListValue& before,
                                          const ListValue& after);
std::unique_ptr<ValueCommands> stream_delta(std::string_view key, const Stream& before,
                                            const Stream& after, rdb::Target target);
std::unique_ptr<ValueCommands> vector_set_delta(std::string_view key, const HashValue& before,
                                                const HashValue& after);
// Only for a standby. Without `before`, it replaces the key. REQUIRES: neither is packed
std::unique_ptr<ValueCommands> bloom_filter_delta(std::string_view key, const HashValue* before,
                                                  const HashValue& after);
std::unique_ptr<ValueCommands> whole_vector_set(std::string_view key, const Value& value);

}  // namespace coterie::state::follow
