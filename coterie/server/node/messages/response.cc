// See response.h.
#include "coterie/server/node/messages/response.h"

#include <string>

#include "coterie/server/state/text/replies.h"

namespace coterie::node {

Response Response::unknown(std::string_view detail) {
  return {Failure::unknown,
          reply_error("UNKNOWN the outcome of this command is not known" + std::string(detail))};
}

void Response::decode_error() {
  constexpr std::pair<std::string_view, Failure> codes[] = {{"UNBLOCKED", Failure::withdrawn},
                                                            {"CLUSTERDOWN", Failure::unreachable},
                                                            {"DISKFULL", Failure::disks_full},
                                                            {"OOM", Failure::out_of_memory},
                                                            {"ERR", Failure::rejected}};
  const std::string_view own = view().substr(1, view().find_first_of(" \r") - 1);
  failure_ = Failure::other;
  for (const auto& [code, failure] : codes) {
    if (own == code) failure_ = failure;
  }
}

Cause Response::cause() const {
  constexpr std::pair<std::string_view, Cause> beginnings[] = {
      {"CLUSTERDOWN not executed: a value is damaged", Cause::damaged_value},
      {"CLUSTERDOWN not executed: ", Cause::no_majority},
      {"DISKFULL the disks of a majority", Cause::full_disks},
      {"STALE ", Cause::staleness},
      {"ERR the reply is too large", Cause::large_reply},
      {state::too_large_across_groups, Cause::large_request},
      {"ONCE", Cause::once_table}};
  if (!is_error(*this)) return Cause::other;
  for (const auto& [beginning, cause] : beginnings) {
    if (view().substr(1).starts_with(beginning)) return cause;
  }
  return Cause::other;
}

}  // namespace coterie::node
