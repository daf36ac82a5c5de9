// See link_journal.h.
#include "cli/local/link_journal.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>

#include <fcntl.h>
#include <fmt/format.h>

#include "coterie/os/files.h"

namespace coterie::cli {

Result<void> append_link_rule(const ClusterFolder& folder, std::string line) {
  std::ranges::replace(line, '\n', ' ');
  const std::string path = folder.link_rules();
  const os::Descriptor file(
      ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0640));
  const int error = file.is_open() ? os::write_all(file.fd(), line + '\n') : errno;
  if (error == 0) return {};
  return fail(Fault::io, fmt::format("cannot write {}: {}", path, std::strerror(error)));
}

GivenLinkRules read_link_rules(const ClusterFolder& folder, uint64_t nodes) {
  GivenLinkRules given;
  std::ifstream file(folder.link_rules());
  for (std::string line; std::getline(file, line) && !file.eof();) {
    const Result<relay::LinkRule> rule = relay::parse_link_rule(line, nodes);
    if (!rule) continue;
    given.table.apply(*rule);
    ++given.count;
  }
  return given;
}

}  // namespace coterie::cli
