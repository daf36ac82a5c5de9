// See vectors.h.
#include "coterie/server/state/search/vectors.h"

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>
#include <tuple>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/server/state/search/dot_product.h"

namespace coterie::state::search {

namespace {

// The two formats of 16 bits differ only in where the exponent ends.
struct HalfFormat {
  explicit HalfFormat(NumberType type) : fraction_bits(type == NumberType::float16 ? 10 : 7) {}

  double decode(unsigned bits) const {
    const unsigned magnitude = bits & 0x7fff,
                   exponent = std::max(magnitude >> fraction_bits, 1u) - 1;
    if (magnitude >= infinity) return HUGE_VAL;
    const double value = std::ldexp(magnitude - (exponent << fraction_bits),
                                    static_cast<int>(exponent) + least_exponent - fraction_bits);
    return bits == magnitude ? value : -value;
  }
  uint16_t encode(double value) const {
    const int exponent = value == 0 ? least_exponent : std::max(std::ilogb(value), least_exponent);
    const auto digits = static_cast<unsigned>(
        std::nearbyint(std::ldexp(std::abs(value), fraction_bits - exponent)));
    const unsigned magnitude =
        (static_cast<unsigned>(exponent - least_exponent) << fraction_bits) + digits;
    return static_cast<uint16_t>(std::min(magnitude, infinity) | (value < 0 ? 0x8000u : 0u));
  }

  int fraction_bits;
  int least_exponent = 2 - (1 << (14 - fraction_bits));
  unsigned infinity = 0x7fffu >> fraction_bits << fraction_bits;
};

double double_at(const char* bytes) { return std::bit_cast<double>(load_le<uint64_t>(bytes)); }
float nearest_float(double value) {
  return static_cast<float>(std::clamp<double>(value, -FLT_MAX, FLT_MAX));
}

// Four sums run side by side. Their order is format.
template <class Term>
double ordered_sum(size_t count, const Term& term) {
  double a = 0, b = 0, c = 0, d = 0;
  size_t i = 0;
  for (; i + 4 <= count; i += 4) a += term(i), b += term(i + 1), c += term(i + 2), d += term(i + 3);
  for (; i < count; ++i) a += term(i);
  return (a + b) + (c + d);
}

// Returns what one step of the codes is worth, and the length of what rounding has lost.
template <class Code>
std::pair<double, double> quantize(const Vector& vector, double code_max, Code* codes) {
  double largest = DBL_MIN * code_max;
  for (const double number : vector) largest = std::max(largest, std::abs(number));
  const double scale = largest / code_max, inverse = 1 / scale;
  const double lost = ordered_sum(vector.size(), [&](size_t i) {
    const auto code = static_cast<int>(vector[i] * inverse + std::copysign(0.5, vector[i]));
    codes[i] = static_cast<Code>(code);
    const double rest = vector[i] - code * scale;
    return rest * rest;
  });
  return {scale, std::sqrt(lost)};
}

}  // namespace

size_t bytes_of(NumberType type) {
  if (type >= NumberType::int8) return 1;
  return type == NumberType::float64 ? 8 : type == NumberType::float32 ? 4 : 2;
}

std::optional<Vector> decode_vector(std::string_view bytes, NumberType type) {
  const size_t width = bytes_of(type);
  const HalfFormat half(type);
  Vector vector(bytes.size() / width);
  const char* at = bytes.data();
  for (double& number : vector) {
    number = width == 4                 ? double{std::bit_cast<float>(load_le<uint32_t>(at))}
             : width == 8               ? double_at(at)
             : width == 2               ? half.decode(load_le<uint16_t>(at))
             : type == NumberType::int8 ? static_cast<int8_t>(*at)
                                        : static_cast<uint8_t>(*at);
    if (!(std::abs(number) <= double{FLT_MAX})) return std::nullopt;
    if (std::abs(number) < double{FLT_TRUE_MIN}) number = 0;  // so that no square underflows
    at += width;
  }
  return vector;
}

std::string encode_vector(const Vector& vector, NumberType type) {
  std::string bytes(vector.size() * bytes_of(type), '\0');
  char* at = bytes.data();
  for (const double number : vector) {
    if (type == NumberType::float64) {
      store_le(at, std::bit_cast<uint64_t>(number));
    } else if (type == NumberType::float32) {
      store_le(at, std::bit_cast<uint32_t>(std::abs(number) > double{FLT_MAX}
                                               ? HUGE_VALF
                                               : static_cast<float>(number)));
    } else if (type >= NumberType::int8) {
      const double least = type == NumberType::int8 ? INT8_MIN : 0;
      *at = static_cast<char>(std::lround(std::clamp(number, least, least + UINT8_MAX)));
    } else {
      store_le(at, HalfFormat(type).encode(number));
    }
    at += bytes_of(type);
  }
  return bytes;
}

double length_of(const Vector& vector) {
  return std::sqrt(ordered_sum(vector.size(), [&](size_t i) { return vector[i] * vector[i]; }));
}

std::string sketch_of(const Vector& vector) {
  std::string codes(vector.size(), '\0');
  const auto [scale, error] = quantize(vector, INT8_MAX, codes.data());
  return encode_vector({scale, error, length_of(vector)}, NumberType::float64) + codes;
}

Vector vector_of_sketch(std::string_view sketch) {
  const double scale = double_at(sketch.data());
  Vector vector(sketch.size() - sketch_bytes(0));
  for (size_t i = 0; i < vector.size(); ++i)
    vector[i] = scale * static_cast<int8_t>(sketch[sketch_bytes(i)]);
  return vector;
}

Probe::Probe(Vector vector, Metric metric)
    : vector_(std::move(vector)),
      metric_(metric),
      codes_(vector_.size()),
      length_(length_of(vector_)) {
  std::tie(scale_, error_) = quantize(vector_, wide_code_max, codes_.data());
}

std::optional<Probe> Probe::for_outlines() const {
  if (dimensions() < outlined_dimensions_least) return std::nullopt;
  const Outline outline = outline_of(vector_);
  if (!is_telling(outline)) return std::nullopt;
  return Probe({outline.begin(), outline.end()}, metric_);
}

double Probe::distance_by(double product, double other_length) const {
  if (metric_ == Metric::inner_product) return 1 - product;
  const double lengths = length_ * other_length;
  if (lengths == 0) return 1;
  constexpr double rounding = 1e-12;  // so that a vector is at the distance 0 from itself
  const double distance = 1 - product / lengths;
  return distance < rounding ? 0 : distance;
}

float Probe::distance(const Vector& other) const {
  const auto square = [&](size_t i) { return (vector_[i] - other[i]) * (vector_[i] - other[i]); };
  if (metric_ == Metric::l2) return nearest_float(ordered_sum(dimensions(), square));
  const double product = ordered_sum(dimensions(), [&](size_t i) { return vector_[i] * other[i]; });
  return nearest_float(distance_by(product, length_of(other)));
}

int64_t Probe::product_of_codes(const char* sketch) const {
  static const DotProduct dot_product = dot_products().back();
  int64_t codes = 0;
  for (size_t at = 0; at < dimensions(); at += dot_product_size_max)
    codes += dot_product(&codes_[at], sketch + sketch_bytes(at),
                         std::min(dimensions() - at, dot_product_size_max));
  return codes;
}

[[gnu::flatten]] float Probe::distance_least(std::string_view sketch) const {
  return distance_least(sketch.data(), product_of_codes(sketch.data()));
}

// In a loop of their own, the bounds of several sketches are computed side by side.
[[gnu::flatten]] uint32_t Probe::possibly_within(std::string_view sketches, double distance,
                                                 uint32_t among) const {
  constexpr size_t ahead_bytes = 3'072;
  const size_t each = sketch_bytes(dimensions());
  const auto sketch_at = [&](uint32_t bits) {
    return &sketches[static_cast<size_t>(std::countr_zero(bits)) * each];
  };
  among &= static_cast<uint32_t>((uint64_t{1} << sketches.size() / each) - 1);
  int64_t codes[32];
  size_t count = 0, fetched_bytes = 0;
  for (uint32_t left = among, unfetched = among; left != 0; left &= left - 1) {
    for (; unfetched != 0 && fetched_bytes < count * each + ahead_bytes;
         unfetched &= unfetched - 1, fetched_bytes += each) {
      for (size_t at = 0; at < each; at += 64) __builtin_prefetch(sketch_at(unfetched) + at);
    }
    codes[count++] = product_of_codes(sketch_at(left));
  }
  uint32_t found = 0;
  count = 0;
  for (uint32_t left = among; left != 0; left &= left - 1) {
    const bool is_far = double{distance_least(sketch_at(left), codes[count++])} > distance;
    found |= (is_far ? 0u : 1u) << std::countr_zero(left);
  }
  return found;
}

// By Cauchy and Schwarz, each rounding error changes the product by at most its length times the other vector's.
float Probe::distance_least(const char* sketch, int64_t codes) const {
  constexpr double slack = 1e-9;  // for the rounding of doubles
  const double scale = double_at(sketch), length = double_at(&sketch[16]);
  const double error = double_at(&sketch[8]);
  const double product_most = scale_ * scale * static_cast<double>(codes) +
                              length_ * (error + slack * length) + error_ * (length + error);
  if (metric_ != Metric::l2) return nearest_float(distance_by(product_most, length));
  return nearest_float((length_ * length_ + length * length) * (1 - slack) - 2 * product_most);
}

}  // namespace coterie::state::search
