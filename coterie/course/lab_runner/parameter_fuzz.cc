// Any text as a setting of a lab: refused with what would be right, or taken, and then the flags
// that repeat the run set the same.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/parameter.h"

namespace {

using namespace coterie::lab;

const Settings& sample() {
  static const Settings settings(
      {whole("copies", "machines that hold an item", 3, 0, 1'000'000'000'000'000'000),
       real("loss", "of messages", "0.05", 0, 1), real("rate", "a second", "1", 0, 1e9, "/s"),
       duration("timeout", "until it is given up", "3s", "0s", "30000d"),
       choice("mode", "who answers", {"cp", "ap", "both"})});
  return settings;
}

void check_same(const Settings& one, const Settings& other) {
  COTERIE_ASSERT(one.whole("copies") == other.whole("copies"));
  COTERIE_ASSERT(one.real("loss") == other.real("loss") && one.real("rate") == other.real("rate"));
  COTERIE_ASSERT(one.duration("timeout") == other.duration("timeout"));
  COTERIE_ASSERT(one.choice("mode") == other.choice("mode"));
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  for (const char* name : {"", "copies=", "loss=", "rate=", "timeout=", "mode="}) {
    Settings settings = sample();
    if (const auto set = settings.set(name + std::string(text)); !set) {
      COTERIE_ASSERT(!set.error().message.empty());
      check_same(settings, sample());
      continue;
    }
    COTERIE_ASSERT(settings.real("loss") >= 0 && settings.real("loss") <= 1);
    Settings again = sample();
    std::string flags = settings.flags();
    constexpr std::string_view flag = " --set ";
    COTERIE_ASSERT(flags.empty() || flags.starts_with(flag));
    if (!flags.empty()) {
      // As a shell hands it over: one word.
      COTERIE_ASSERT(flags.find(' ', flag.size()) == std::string::npos);
      COTERIE_ASSERT(again.set(flags.substr(flag.size())).has_value());
    }
    check_same(settings, again);
  }
  return 0;
}
