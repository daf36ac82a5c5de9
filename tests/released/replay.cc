// replay FOLDER INDEX: applies what a data directory holds up to that entry, as a start does, and
// prints the digest of the state there. So the effect of old entries is compared with what the
// version had that wrote them.
#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/compression/zstd_codec.h"
#include "coterie/server/journal/journal_format.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/node/snapshots/snapshots.h"

using namespace coterie;

namespace {

std::vector<world::FileInfo> files_in(const std::string& folder) {
  std::vector<world::FileInfo> files;
  for (const auto& file : std::filesystem::directory_iterator(folder))
    files.push_back({.name = file.path().filename(), .size_bytes = file.file_size()});
  std::sort(files.begin(), files.end(),
            [](const auto& one, const auto& other) { return one.name < other.name; });
  return files;
}

int fail_with(const std::string& message) {
  fmt::print(stderr, "{}\n", message);
  return EXIT_FAILURE;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return fail_with("usage: replay FOLDER INDEX");
  const std::string folder = argv[1];
  const Index until(std::stoull(argv[2]));
  if (std::filesystem::exists(std::filesystem::path(folder) / journal::journal_file))
    return fail_with("its log may go on in the shared journal: stop the node cleanly first");
  node::StateTaker taker(&compression::zstd_codec());
  const auto load = [&](std::string_view name, uint64_t offset, uint64_t size) -> Result<Payload> {
    std::ifstream in(folder + "/" + std::string(name), std::ios::binary);
    std::string bytes(size, '\0');
    in.seekg(static_cast<std::streamoff>(offset));
    if (!in.read(bytes.data(), static_cast<std::streamsize>(size)))
      return fail(Fault::io, "cannot read " + std::string(name));
    return Payload::copy_of(bytes);
  };
  const auto found = store::recover_directory(files_in(folder), load, &taker);
  if (!found) return fail_with(found.error().message);
  state::State state;
  if (found->recovery.snapshot) state = taker.loaded()->state;
  state::ApplyEffects effects;
  for (const Entry& entry : found->recovery.entries) {
    if (entry.index > state.applied() && entry.index <= until) state.apply(entry, effects);
  }
  if (state.applied() != until) return fail_with("the log does not hold that entry");
  fmt::print("{:016x}\n", state.digest());
  return EXIT_SUCCESS;
}
