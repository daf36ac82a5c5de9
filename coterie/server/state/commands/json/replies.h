// The replies of JSON.* commands that are large, or that differ between RESP2 and RESP3.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/commands/json/request.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state::json {

// How a node is written.
enum class ReplyForm : uint8_t {
  text,      // a bulk string of JSON
  resp,      // as JSON.RESP does it
  names,     // an array of the names of its members
  expanded,  // FORMAT EXPAND: with the maps, arrays and scalars of RESP3
  scalars,   // FORMAT EXPAND1: null, booleans and numbers as above, and the rest as text
};

struct Shown {
  ReplyForm form = ReplyForm::text;
  Layout layout = {};                           // its strings are arguments of the command
  bool in_array = false;                        // false: there is exactly one node
  std::vector<std::optional<Node>> nodes = {};  // none: a null
  std::vector<size_t> groups = {};  // if any, the array holds arrays of so many nodes each
};

// The form that "FORMAT WORD" asks for at this argument. None: something else is there, such as the
// legacy path `format`. `text_word` is the command's word for ReplyForm::text.
std::optional<ReplyForm> format_at(const Execution& x, size_t at, std::string_view text_word);

// At once. REQUIRES: the form is text, expanded or scalars
void reply_node(ReplyBuilder& reply, const Node& node, ReplyForm form);

// At once or in slices. REQUIRES: the command has flag_large_reply
Result<void> reply_nodes(Request& request, Shown shown);

// An integer, or else a double.
void reply_number(ReplyBuilder& reply, const Node& number);

}  // namespace coterie::state::json
