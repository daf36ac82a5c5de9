// Any words behind HOTKEYS START, one on each line. Options that are accepted keep their limits.
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/connection/commands/hotkeys.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  std::vector<std::string_view> words{"METRICS"};
  for (size_t at = 0; at < size; at += words.back().size() + 1)
    words.push_back(text.substr(at, text.find('\n', at) - at));
  const Result<server::HotKeyOptions> options = server::parse_hot_key_options(words, true);
  if (!options) return 0;
  COTERIE_ASSERT(options->cpu || options->net);
  COTERIE_ASSERT(options->count >= 1 && options->count <= 64 && options->sample >= 1);
  COTERIE_ASSERT(options->duration.ns >= 0);
  COTERIE_ASSERT(options->slots.empty() || options->slots.back().last < state::slots);
  return 0;
}
