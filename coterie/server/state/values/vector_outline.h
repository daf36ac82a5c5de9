// An outline stands for a vector of many dimensions by a few: the sums of neighbouring numbers, and the length of
// what those leave out. Lengths stay the same and products only grow, so distances can only shrink. That bound is
// close for images and signals, and useless for most embeddings of text.
#pragma once

#include <array>
#include <cstddef>
#include <span>
#include <string_view>

namespace coterie::state {

inline constexpr size_t outline_dimensions = 64, outlined_dimensions_least = 256;
using Outline = std::array<double, outline_dimensions>;
// In the form of a sketch (docs/formats/search.md).
using OutlineSketch = std::array<char, 3 * sizeof(double) + outline_dimensions>;

// REQUIRES for both: there are at least outline_dimensions numbers
Outline outline_of(std::span<const double> vector);
// Its error includes that of `sketch`, so it bounds the distances of the vector that the sketch was made of.
OutlineSketch outline_of_sketch(std::string_view sketch);

// Whether the sums hold most of the vector, so that outlines are worth reading.
bool is_telling(const Outline& outline);
bool is_telling(const OutlineSketch& outline);

}  // namespace coterie::state
