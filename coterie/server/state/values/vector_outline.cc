// See vector_outline.h.
#include "coterie/server/state/values/vector_outline.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstdint>

#include "coterie/base/codec.h"

namespace coterie::state {

namespace {

constexpr size_t codes_offset = 3 * sizeof(double);

template <class Sum, class Number>
Outline outline_of_numbers(std::span<const Number> numbers) {
  Outline outline{};
  for (size_t group = 0, groups = outline_dimensions - 1; group < groups; ++group) {
    const size_t first = group * numbers.size() / groups,
                 end = (group + 1) * numbers.size() / groups;
    const auto count = static_cast<Sum>(end - first);
    Sum sum = 0, left_out = 0;
    for (size_t i = first; i < end; ++i) sum += numbers[i];
    for (size_t i = first; i < end; ++i)
      left_out += (count * numbers[i] - sum) * (count * numbers[i] - sum);
    outline[group] = static_cast<double>(sum) / std::sqrt(static_cast<double>(count));
    outline.back() += static_cast<double>(left_out) / static_cast<double>(count * count);
  }
  outline.back() = std::sqrt(outline.back());
  return outline;
}

template <class Number>
bool has_small_rest(std::span<const Number> outline) {
  double sum = 0;
  for (const Number number : outline) sum += static_cast<double>(number) * number;
  return 2.0 * outline.back() * outline.back() < sum;
}

std::span<const int8_t> codes_in(std::string_view sketch) {
  return {reinterpret_cast<const int8_t*>(&sketch[codes_offset]), sketch.size() - codes_offset};
}

}  // namespace

Outline outline_of(std::span<const double> vector) { return outline_of_numbers<double>(vector); }

// Outlines are no farther apart than their vectors, so the two errors add up at most.
OutlineSketch outline_of_sketch(std::string_view sketch) {
  const auto header = [&](size_t i) {
    return std::bit_cast<double>(load_le<uint64_t>(&sketch[8 * i]));
  };
  const Outline outline = outline_of_numbers<int64_t>(codes_in(sketch));
  double largest = 1, lost = 0;
  for (const double number : outline) largest = std::max(largest, std::abs(number));
  const double step = largest / INT8_MAX;
  OutlineSketch result;
  for (size_t i = 0; i < outline_dimensions; ++i) {
    const auto code = static_cast<int8_t>(outline[i] / step + std::copysign(0.5, outline[i]));
    result[codes_offset + i] = static_cast<char>(code);
    lost += (outline[i] - code * step) * (outline[i] - code * step);
  }
  const double own[] = {header(0) * step, header(1) + std::abs(header(0)) * std::sqrt(lost),
                        header(2)};
  for (size_t i = 0; i < std::size(own); ++i)
    store_le(&result[8 * i], std::bit_cast<uint64_t>(own[i]));
  return result;
}

bool is_telling(const Outline& outline) { return has_small_rest<double>(outline); }

bool is_telling(const OutlineSketch& outline) {
  return has_small_rest(codes_in({outline.data(), outline.size()}));
}

}  // namespace coterie::state
