// Any words as the arguments of HEXPIRE and its kin: an error to answer with, or fields from among
// the words and a deadline that a hash can keep.
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/state/commands/field_options.h"
#include "coterie/server/state/values/hash.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::state;
  std::vector<std::string_view> words;
  for (std::string_view rest(reinterpret_cast<const char*>(data), size); !rest.empty();) {
    words.push_back(rest.substr(0, rest.find(' ')));
    rest.remove_prefix(std::min(rest.size(), words.back().size() + 1));
  }
  if (words.size() < 3) return 0;
  constexpr int64_t now_ms = 1'700'000'000'000;
  for (const auto& options :
       {parse_field_list(words), parse_hgetex(words, now_ms), parse_hsetex(words, now_ms),
        parse_hexpire(words, DeadlineUnit::seconds, DeadlineBase::relative, now_ms, "hexpire")}) {
    if (!options) {
      COTERIE_ASSERT(options.error().message.starts_with("ERR "));
      continue;
    }
    COTERIE_ASSERT(!options->fields.empty() && &options->fields.back() <= &words.back());
    const int64_t deadline = options->deadline_ms.value_or(no_deadline);
    COTERIE_ASSERT(deadline == no_deadline ||
                   (deadline >= 0 && deadline <= HashValue::deadline_ms_max));
  }
  return 0;
}
