// See key_specification.h.
#include "coterie/server/state/execution/key_specification.h"

#include <algorithm>

#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

using Words = std::span<const std::string_view>;

// The word at which the specification begins. None: its keyword is not there, which is no mistake.
std::optional<size_t> begin_of(const KeySpecification& keys, Words words) {
  const auto size = static_cast<int64_t>(words.size());
  if (keys.keyword.empty()) return static_cast<size_t>(keys.begin);
  const int64_t step = keys.begin < 0 ? -1 : 1;
  for (int64_t i = keys.begin < 0 ? size + keys.begin : keys.begin; i > 0 && i < size; i += step) {
    if (same_word(words[static_cast<size_t>(i)], keys.keyword)) return static_cast<size_t>(i) + 1;
  }
  return std::nullopt;
}

bool take_counted(const KeySpecification& keys, size_t begin, Words words,
                  std::vector<size_t>& places) {
  const size_t count_at = begin + static_cast<size_t>(keys.count_at);
  const auto count = count_at < words.size() ? parse_integer(words[count_at]) : std::nullopt;
  const size_t first = begin + static_cast<size_t>(keys.first_at);
  const auto step = static_cast<size_t>(keys.step);
  const size_t most = first < words.size() ? (words.size() - first + step - 1) / step : 0;
  if (!count || *count < 0 || static_cast<uint64_t>(*count) > most) return false;
  for (size_t i = 0; i < static_cast<size_t>(*count); ++i) places.push_back(first + i * step);
  return true;
}

void take_range(const KeySpecification& keys, size_t begin, Words words,
                std::vector<size_t>& places) {
  const auto size = static_cast<int64_t>(words.size()), first = static_cast<int64_t>(begin);
  int64_t last = keys.last < 0 ? size + keys.last : first + keys.last;
  if (keys.last == -1 && keys.limit > 1) last = first + (size - first) / keys.limit - 1;
  last = std::min(last, size - 1);
  for (int64_t i = first; i <= last; i += keys.step) places.push_back(static_cast<size_t>(i));
}

}  // namespace

std::optional<std::vector<size_t>> find_keys(std::span<const KeySpecification> specifications,
                                             Words words) {
  std::vector<size_t> places;
  for (const KeySpecification& keys : specifications) {
    const auto begin = begin_of(keys, words);
    if (!begin || (keys.flags & key_not_key) != 0) continue;
    if (keys.find != nullptr) {
      if (const auto place = keys.find(words)) places.push_back(*place);
    } else if (!keys.counted) {
      take_range(keys, *begin, words, places);
    } else if (!take_counted(keys, *begin, words, places)) {
      return std::nullopt;
    }
  }
  return places;
}

uint16_t key_flags_for(const KeySpecification& keys, Words words) {
  const uint16_t lesser = keys.lesser_flags != nullptr ? keys.lesser_flags(words) : 0;
  if (lesser != 0) return lesser;
  return static_cast<uint16_t>(keys.flags & ~(key_variable_flags | key_incomplete));
}

bool has_keyword(Words words, std::string_view option) {
  return std::ranges::any_of(words, [&](std::string_view word) { return same_word(word, option); });
}

KeyRange plain_key_range(std::span<const KeySpecification> specifications) {
  KeyRange range;
  for (const KeySpecification& keys : specifications) {
    const bool plain = keys.keyword.empty() && !keys.counted && keys.find == nullptr;
    const bool goes_on = range.first == 0 || (keys.step == 1 && keys.begin == range.last + 1);
    if (!plain || !goes_on || (keys.flags & key_incomplete) != 0) range.whole = false;
    if (!plain || !goes_on) continue;
    if (range.first == 0) range.first = keys.begin;
    range.last = keys.last < 0 ? keys.last : keys.begin + keys.last;
    range.step = keys.step;
  }
  return range;
}

}  // namespace coterie::state
