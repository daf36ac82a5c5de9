// The texts of errors that are given before a command is executed, as Redis 7 words them.
#pragma once

#include <string>
#include <string_view>

#include "coterie/server/connection/clients/pipeline.h"

namespace coterie::server {

inline constexpr std::string_view not_authenticated_error = "NOAUTH Authentication required.";
inline constexpr std::string_view request_late_error =
    "ERR the rest of this request did not come in time, while the requests of all clients were too "
    "large together: send it again, in smaller pieces";
inline constexpr std::string_view syntax_error = "ERR syntax error";

// "ERR unknown command 'foo', with args beginning with: 'a' 'b' "
std::string unknown_command_error(Words words);
std::string unknown_subcommand_error(std::string_view command, std::string_view subcommand);
// For arguments that a subcommand does not take. `words`: the whole request.
std::string subcommand_syntax_error(Words words);
std::string wrong_arity_error(std::string_view command);
std::string subscriber_error(std::string_view command);

std::string upper_case(std::string_view word);

}  // namespace coterie::server
