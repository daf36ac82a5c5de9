// Any bytes as a template, and after a zero byte as an instance's values: a refusal that begins with
// the place, or a file whose lines and words do not depend on those values.
#include <algorithm>
#include <string>

#include "cli/recipes/service_template.h"
#include "coterie/base/assert.h"
#include "coterie/base/text/text_decoder.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  const size_t split = std::min(bytes.find('\0'), size);
  const auto written = decode_text(bytes.substr(0, split));
  if (!written) return 0;
  const auto parsed = cli::ServiceTemplate::parse(*written, "t.in");
  if (!parsed) {
    COTERIE_ASSERT(parsed.error().message.starts_with("t.in:"));
    COTERIE_ASSERT(parsed.error().message.find('\n') == std::string::npos);
    return 0;
  }
  const auto punctuation_with = [&](const std::string& value) {
    const recipes::Instance instances[] = {{"10.0.0.1:80", 1, value, {{"a", value}}},
                                           {"[::1]:80", 2}};
    std::string text = parsed->render({value, "", instances});
    std::erase_if(text, [](char c) {
      return std::string_view(" \t\r\n\"'#\\${};").find(c) == std::string_view::npos;
    });
    return text;
  };
  const std::string hostile = punctuation_with(std::string(bytes.substr(split)) + "x");
  if (written->find("raw") == std::string::npos && written->find("json") == std::string::npos)
    COTERIE_ASSERT(hostile == punctuation_with("x"));
  const std::string without_instances = parsed->render({"web", "", {}});
  COTERIE_ASSERT(without_instances.empty() || without_instances.ends_with('\n'));
  return 0;
}
