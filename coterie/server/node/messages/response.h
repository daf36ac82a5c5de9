// A reply together with the fate of its request. Whoever gives up on a request says so by a type, and
// the router and the connections decide by that type, never by the words of an error.
#pragma once

#include <string_view>
#include <utility>

#include "coterie/base/reply.h"

namespace coterie::node {

enum class Failure : uint8_t {
  none,
  withdrawn,    // not executed: its wait was ended, or the group was removed
  unreachable,  // not executed: the group did not answer in time
  unknown,      // it may have been executed
  disks_full,
  out_of_memory,
  rejected,  // the request itself is at fault
  other,
};

class Response : public Reply {  // NOLINT(cppcoreguidelines-slicing): of its own assignment
 public:
  Response() = default;
  Response(Failure failure, Reply reply) : Reply(std::move(reply)), failure_(failure) {}
  // Of a reply as sessions store it and frames carry it. That format has only the code of an error,
  // and it is never Failure::unknown, whatever a script has answered.
  // NOLINTNEXTLINE(google-explicit-constructor): most replies are just what a command has answered
  Response(Reply stored) : Reply(std::move(stored)) {
    if (is_error(*this)) [[unlikely]]
      decode_error();
  }
  // `detail` follows the usual sentence.
  static Response unknown(std::string_view detail = {});

  Failure failure() const { return failure_; }

 private:
  void decode_error();

  Failure failure_ = Failure::none;
};

}  // namespace coterie::node
