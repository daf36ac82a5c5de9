// A reply together with the fate of its request. Whoever gives up on a request says so by a type, and
// the router and the connections decide by that type. Logs and frames hold a reply only as RESP, so
// response.cc is the one place that finds the type of such an error again: a Failure by its code, and a
// Cause by its first words where several causes share a code.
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

// Tells some failures apart, for the few callers that have a remedy for one of them.
enum class Cause : uint8_t {
  other,
  no_majority,
  damaged_value,  // the group has answered, and would only do the same again
  full_disks,
  staleness,  // no replica is as recent as the read demands
  large_reply,
  large_request,  // for a transaction across groups
  once_table,     // ONCE has refused the number, or no longer has its reply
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
  Cause cause() const;

 private:
  void decode_error();

  Failure failure_ = Failure::none;
};

}  // namespace coterie::node
