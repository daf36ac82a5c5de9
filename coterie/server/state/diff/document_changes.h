// What has changed between two versions of a document (differ.h). Feeds hold these differences in the state, so
// they are format.
//
// Applied in their order, the differences turn the first version into the second. They depend only
// on the contents, not on what the versions share. But what they share is not read, so one changed
// path costs about its depth.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/json/node.h"

namespace coterie::state::json {

struct Difference {
  std::string pointer;  // a JSON Pointer (RFC 6901); empty: the whole document
  // Replaces what is there. A new member or element goes to the end of its object or array. None: the
  // member or element is removed, and later elements move up. A pointer can occur several times.
  std::optional<Node> node;
  bool is_new = false;  // the first version has nothing there
};

// None: the pointers and the texts of the nodes would take more than `bytes_max` together.
std::optional<std::vector<Difference>> differences(const Node& before, const Node& after,
                                                   uint64_t bytes_max);

// Takes the first step off a JSON Pointer. REQUIRES: it begins with a slash
std::string take_pointer_step(std::string_view& pointer);
// size(): the child would be a new one. None: the node can have no such child.
std::optional<uint32_t> rank_of_pointer_step(const Node& node, const std::string& step);

}  // namespace coterie::state::json
