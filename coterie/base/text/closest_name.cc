// See closest_name.h. The distance is that of optimal string alignment (Damerau 1964, Levenshtein
// 1966).
#include "coterie/base/text/closest_name.h"

#include <algorithm>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"

namespace coterie {

namespace {

constexpr size_t name_bytes_max = 64;

std::string folded(std::string_view name) {
  std::string text = in_lower_case(name);
  std::replace(text.begin(), text.end(), '_', '-');
  return text;
}

size_t slips_between(const std::string& a, const std::string& b) {
  std::vector<size_t> before(b.size() + 1), last(b.size() + 1), row(b.size() + 1);
  for (size_t j = 0; j <= b.size(); ++j) last[j] = j;
  for (size_t i = 1; i <= a.size(); ++i) {
    row[0] = i;
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t wrong = a[i - 1] == b[j - 1] ? 0 : 1;
      row[j] = std::min({last[j] + 1, row[j - 1] + 1, last[j - 1] + wrong});
      if (i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
        row[j] = std::min(row[j], before[j - 2] + 1);
    }
    std::swap(before, last);
    std::swap(last, row);
  }
  return last[b.size()];
}

}  // namespace

std::string closest_name(std::string_view given, std::span<const std::string> names) {
  if (given.size() > name_bytes_max) return "";
  const std::string meant = folded(given);
  std::string closest;
  size_t fewest = std::max<size_t>(1, meant.size() / 3) + 1;
  for (const std::string& name : names) {
    if (name.size() > name_bytes_max) continue;
    const size_t slips = slips_between(meant, folded(name));
    if (slips >= fewest) continue;
    fewest = slips;
    closest = name;
  }
  return closest;
}

std::string did_you_mean(std::string_view given, std::span<const std::string> names) {
  const std::string closest = closest_name(given, names);
  return closest.empty() ? "" : fmt::format("; did you mean '{}'?", closest);
}

}  // namespace coterie
