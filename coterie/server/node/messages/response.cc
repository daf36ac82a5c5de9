// See response.h.
#include "coterie/server/node/messages/response.h"

#include <string>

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

}  // namespace coterie::node
