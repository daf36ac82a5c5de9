// Any bytes as a source, and as the input of each library that parses: an outcome, never a crash,
// and the same one again.
#include "coterie/base/assert.h"
#include "coterie/server/script/shebang.h"
#include "coterie/server/script/test_script.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::script;
  if (size == 0) return 0;
  const std::string_view given(reinterpret_cast<const char*>(data) + 1, size - 1);
  const size_t cut = std::min(given.find('\n'), given.size());
  const std::vector<std::string_view> arguments = {given, given.substr(0, cut), given.substr(cut)};
  const std::string_view sources[] = {
      given,
      "return cjson.encode(cjson.decode(ARGV[1]))",
      "return cmsgpack.pack(cmsgpack.unpack(ARGV[1]))",
      "return struct.pack(ARGV[2], struct.unpack(ARGV[2], ARGV[3]))",
      "return {ARGV[3]:gsub(ARGV[2], ARGV[3]), ARGV[3]:find(ARGV[2])}",
      "return ARGV[2]:format(ARGV[3], -1e308, 0/0)",
      "return cjson.decode(ARGV[1])"};
  const std::string_view source = sources[data[0] % std::size(sources)];
  const Ran first = run_source(source, 200'000, arguments);
  for (int again = 0; again < 2; ++again)
    COTERIE_ASSERT(run_source(source, 200'000, arguments) == first);
  COTERIE_ASSERT(!(script_flags(given).has_value() && library_name(given).has_value()));
  return 0;
}
