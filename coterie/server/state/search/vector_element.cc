// See vector_element.h.
#include "coterie/server/state/search/vector_element.h"

#include <algorithm>
#include <cmath>

#include "coterie/base/codec.h"
#include "coterie/server/state/search/limits.h"

namespace coterie::state::search {

namespace {
constexpr size_t element_header_bytes = 3;
}

Vector signs_of(Vector vector) {
  for (double& number : vector) number = number > 0 ? 1 : -1;
  return vector;
}

std::string VectorElement::encode(const Vector& vector, Quantization quantization,
                                  std::string_view attributes) {
  std::string bytes(element_header_bytes, static_cast<char>(quantization));
  store_le(&bytes[1], static_cast<uint16_t>(vector.size()));
  if (quantization == Quantization::none) {
    bytes.append(sketch_of(vector)).append(encode_vector(vector, NumberType::float32));
  } else {
    bytes += sketch_of(quantization == Quantization::signs ? signs_of(vector)
                                                           : vector_of_sketch(sketch_of(vector)));
  }
  return bytes.append(attributes);
}

VectorElement::VectorElement(std::string_view bytes) {
  if (bytes.size() < element_header_bytes) return;
  quantization = std::min(static_cast<Quantization>(bytes[0]), Quantization::signs);
  const size_t count = load_le<uint16_t>(&bytes[1]),
               exact_bytes = quantization == Quantization::none ? 4 * count : 0;
  bytes.remove_prefix(element_header_bytes);
  if (count > limits::dimensions || bytes.size() < sketch_bytes(count) + exact_bytes) return;
  dimensions = count;
  sketch = bytes.substr(0, sketch_bytes(count));
  exact = bytes.substr(sketch.size(), exact_bytes);
  attributes = bytes.substr(sketch.size() + exact_bytes);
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
