// The error of a system call that has just failed.
#pragma once

#include <cerrno>
#include <cstring>
#include <string_view>

#include <fmt/format.h>

#include "coterie/base/result.h"

namespace coterie::real {

// Fault::io, from errno: "cannot open a socket: Too many open files".
inline std::unexpected<Error> cannot(std::string_view what) {
  return fail(Fault::io, fmt::format("cannot {}: {}", what, std::strerror(errno)));
}

}  // namespace coterie::real
