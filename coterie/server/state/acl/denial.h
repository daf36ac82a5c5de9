// Why a user was refused something: what ACL LOG records.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace coterie::state {

struct CommandDefinition;

struct DeniedRequest {
  enum class Reason : uint8_t { command, key, channel, auth };
  enum class Context : uint8_t { toplevel, multi, lua };

  Reason reason = Reason::command;
  Context context = Context::toplevel;
  std::string user = {};
  std::string object = {};                     // the command's name, the key or the channel
  const CommandDefinition* command = nullptr;  // nullptr: of a login
  std::string error = {};                      // what the client is answered

  std::string_view reason_name() const {
    constexpr std::string_view names[] = {"command", "key", "channel", "auth"};
    return names[static_cast<size_t>(reason)];
  }
  std::string_view context_name() const {
    constexpr std::string_view names[] = {"toplevel", "multi", "lua"};
    return names[static_cast<size_t>(context)];
  }
};

}  // namespace coterie::state
