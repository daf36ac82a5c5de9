// Visits the nodes of a document in the order of its text, and can stop and go on later. The place
// at which it stopped is only a Location, so nothing else has to be kept between two steps.
//
//   struct Visitor {
//     // Before the children. `name`: nullptr unless it is a member. False: stop before this node.
//     bool enter(const Node& node, const std::string_view* name, const Location& location);
//     void leave(const Node& container, size_t level);  // after the children, if any
//   };
#pragma once

#include <cstddef>
#include <cstdint>

#include "coterie/server/state/json/node.h"

namespace coterie::state::json {

template <class Visitor>
bool walk_from_level(const Node& node, const std::string_view* name, size_t level,
                     Location& location, Visitor& visitor) {
  if (level == location.size()) {  // else it was entered in an earlier step
    if (!visitor.enter(node, name, location)) return false;
    if (!node.is_container()) return true;
    location.push_back(0);
  }
  const bool complete = node.visit(
      location[level], [&](uint32_t rank, const std::string_view* child_name, const Node& child) {
        location[level] = rank;
        return walk_from_level(child, child_name, level + 1, location, visitor);
      });
  if (!complete) return false;
  location.pop_back();
  visitor.leave(node, level);
  return true;
}

// Begins with the node at `next`. True: the end was reached. Otherwise `next` is the node before
// which the visitor stopped. REQUIRES: there is a node at `next`
template <class Visitor>
bool walk(const Node& root, Location& next, Visitor& visitor) {
  return walk_from_level(root, nullptr, 0, next, visitor);
}

}  // namespace coterie::state::json
