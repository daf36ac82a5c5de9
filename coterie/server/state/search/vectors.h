// Vectors and their distances (docs/decisions/0093-search.md). A distance is summed in doubles in a fixed order
// and then rounded to a float, so it has the same bits on every machine. A sketch of one byte for each
// dimension gives a bound for it, by which a scan passes over most vectors without changing its result.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/values/field_types.h"

namespace coterie::state::search {

// 1 - cosine, the square of L2, 1 - product.
enum class Metric : uint8_t { cosine, l2, inner_product };
enum class NumberType : uint8_t { float32, float64, float16, bfloat16, int8, uint8 };
using Vector = std::vector<double>;

size_t bytes_of(NumberType type);
// Both are little-endian. None: a number is not finite, or is beyond the range of a float.
std::optional<Vector> decode_vector(std::string_view bytes, NumberType type);
std::string encode_vector(const Vector& vector, NumberType type);

double length_of(const Vector& vector);
constexpr size_t sketch_bytes(size_t dimensions) { return VectorParts::sketch_bytes(dimensions); }
std::string sketch_of(const Vector& vector);
Vector vector_of_sketch(std::string_view sketch);  // close to the one that it was made of

// The vector of a query. REQUIRES: the others have as many dimensions
class Probe {
 public:
  Probe(Vector vector, Metric metric);

  size_t dimensions() const { return vector_.size(); }
  std::optional<Probe> for_outlines() const;  // none: they would tell little
  float distance(const Vector& other) const;  // by cosine, 1 if either has the length 0
  float distance_least(std::string_view sketch) const;
  // For up to 32 sketches in a row: those bits of `among` whose vectors may be at most that far away.
  uint32_t possibly_within(std::string_view sketches, double distance,
                           uint32_t among = UINT32_MAX) const;

 private:
  int64_t product_of_codes(const char* sketch) const;
  float distance_least(const char* sketch, int64_t codes) const;
  double distance_by(double product, double other_length) const;

  Vector vector_;
  Metric metric_;
  std::vector<int16_t> codes_;
  double length_, scale_ = 0, error_ = 0;
};

}  // namespace coterie::state::search
