// The reply to a request that does not fit onto the disks of its group. It was not executed.
#pragma once

#include <string_view>

namespace coterie::node {

inline constexpr std::string_view disks_full_error =
    "DISKFULL the disks of a majority are full: delete keys or make room, then write again";

}  // namespace coterie::node
