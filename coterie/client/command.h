// Commands as they are sent, and what their replies say about whether they were executed.
#pragma once

#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/guard/outcome.h"
#include "coterie/server/resp/value.h"

namespace coterie::client {

using Command = std::vector<std::string>;

void append_word(std::string& bytes, std::string_view word);
// Appends one request in RESP: the words of `first`, and then those of `rest`.
void append_request(std::string& bytes, std::span<const std::string_view> first,
                    std::span<const std::string> rest = {});

bool is_error_with(const resp::Value& reply, std::string_view beginning);

// Outcome::failed: the node could not execute the command, but another node or a later attempt may.
// Outcome::unknown: the node does not know whether it was executed. Otherwise the reply is final.
guard::Outcome outcome_of(const resp::Value& reply);

// Whether the command would change how its connection treats later commands, as SELECT, MULTI and
// READONLY do. REQUIRES: !command.empty()
bool changes_connection(const Command& command);

}  // namespace coterie::client
