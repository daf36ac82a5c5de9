// Any text as a template. One that is accepted gives commands, within the size that was foretold.
#include "coterie/base/assert.h"
#include "coterie/tools/load/mixture.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::load;
  const auto parsed = parse_request_template({reinterpret_cast<const char*>(data), size});
  if (!parsed) return 0;
  const Mixture mixture{.templates = {*parsed}, .keys = {}};
  RequestSource source(mixture, {});
  uint64_t bytes = 0;
  for (const Command& command : source.next().commands) {
    COTERIE_ASSERT(!command.empty());
    for (const std::string& word : command) bytes += word.size();
  }
  COTERIE_ASSERT(bytes <= mixture.request_bytes_max());
  return 0;
}
