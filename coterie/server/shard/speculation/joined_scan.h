// A group ends a SCAN where its slots end. One server would go on until it has looked at COUNT keys, and programs
// with few keys rely on that. So the next group is asked too, and the pages are joined.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/reply.h"

namespace coterie::shard {

Reply end_of_scan();  // a last page without keys

class JoinedScan {
 public:
  // `args`: those of the SCAN. A reply of more than `bytes_max` becomes an error.
  JoinedScan(std::span<const std::string_view> args, uint64_t bytes_max);

  // Adds a group's reply to cursor(), which is no error. Returns a slot if the page ends just before it and
  // more keys are wanted. The scan should go on if the owner changes there.
  std::optional<uint16_t> add(const Reply& page);
  const std::string& cursor() const { return cursor_; }
  Reply reply() const;

 private:
  std::string cursor_;
  uint64_t bytes_max_;
  uint64_t wanted_;
  uint64_t found_ = 0;
  std::string keys_;  // as the elements of a reply
};

}  // namespace coterie::shard
