// See vector_element.h.
#include "coterie/server/state/search/vector_element.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/codec.h"
#include "coterie/server/state/search/limits.h"

namespace coterie::state::search {

static_assert(limits::dimensions == VectorParts::dimensions_max);

Vector signs_of(Vector vector) {
  for (double& number : vector) number = number > 0 ? 1 : -1;
  return vector;
}

std::string VectorElement::encode(const Vector& vector, Quantization quantization,
                                  std::string_view attributes) {
  std::string bytes(header_bytes, static_cast<char>(quantization));
  store_le(&bytes[1], static_cast<uint16_t>(vector.size()));
  if (quantization == Quantization::none) {
    bytes.append(sketch_of(vector)).append(encode_vector(vector, NumberType::float32));
  } else {
    bytes += sketch_of(quantization == Quantization::signs ? signs_of(vector)
                                                           : vector_of_sketch(sketch_of(vector)));
  }
  return bytes.append(attributes);
}

VectorElement::VectorElement(std::string_view bytes) : VectorParts(bytes) {
  if (bytes.size() >= header_bytes)
    quantization = std::min(static_cast<Quantization>(bytes[0]), Quantization::signs);
}

Vector VectorElement::vector() const {
  if (quantization != Quantization::none && dimensions > 0) return vector_of_sketch(sketch);
  return decode_vector(exact, NumberType::float32).value_or(Vector(dimensions));
}

bool VectorElement::is_sound() const {
  return dimensions > 0 && std::ranges::all_of(vector(), [](double number) {
           return number == 0 || (std::abs(number) < 1e39 && std::abs(number) > 1e-50);
         });
}

}  // namespace coterie::state::search
