// The commands that give a key of a following Redis a new value. None of them can fail there, and none
// depends on chance. They may or may not keep the key's deadline.
#pragma once

#include <cstdint>
#include <memory>
#include <string_view>

#include "coterie/server/state/diff/differ.h"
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
// They encode the changes of diff/differ.h. nullptr: only whole_value() will do, or it is cheaper.
std::unique_ptr<ValueCommands> value_delta(std::string_view key, const Value& before,
                                           const Value& after, int64_t now_ms, rdb::Target target);

// The rest is for the files of this module.

// What stands in for an element while Redis has to find it or refer to it. It is gone when the commands end.
inline constexpr std::string_view placeholder = "coterie:placeholder";

// Resumes `differ` until encode(const ValueChange&) -> Progress is not done with a change.
template <class Encode>
Progress encode_changes(Differ& differ, CommandWriter& out, const Encode& encode) {
  Progress last = Progress::done;
  const bool has_ended = differ.resume(out, [&](const ValueChange& change) {
    last = encode(change);
    return last == Progress::done;
  });
  return has_ended || last != Progress::done ? last : Progress::paused;
}

// Of a plain or a paged string: its length, and its bytes from an offset to the end of a page or of the string.
uint64_t length_of_string(const Value& value);
std::string_view piece_of_string(const Value& value, uint64_t offset);

// Sets or removes one element of a value of this type. REQUIRES: it has named elements
void write_element(CommandWriter& out, std::string_view key, ValueType type,
                   const ElementChange& change, rdb::Target target);

// `before`: nullptr if the key may hold anything. REQUIRES: `after` is not shorter
std::unique_ptr<ValueCommands> string_commands(std::string_view key, const Value* before,
                                               const Value& after);
std::unique_ptr<ValueCommands> list_commands(std::string_view key, const Value& before,
                                             const Value& after);
std::unique_ptr<ValueCommands> stream_commands(std::string_view key, const Value& before,
                                               const Value& after, rdb::Target target);

}  // namespace coterie::state::follow
