// See linked_vectors.h.
#include "coterie/server/state/rdb/linked_vectors.h"

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>
#include <utility>
#include <vector>

#include "coterie/server/state/rdb/dump_fields.h"

namespace coterie::state::rdb {

namespace {

void write_module_number(uint64_t number, Writer& out) {
  out.length(module_number_mark), out.length(number);
}
void write_module_string(std::string_view bytes, Writer& out) {
  out.length(module_string_mark), out.string(bytes);
}

// The quotient, rounded so that its product with the length is still a float.
float share_of_length(double number, double length) {
  if (length == 0) return 0;
  const auto share = static_cast<float>(std::clamp<double>(number, -FLT_MAX, FLT_MAX) / length);
  return std::abs(double{share} * length) > double{FLT_MAX} ? std::nextafter(share, 0.0F) : share;
}

// Writes the vector at the length 1, and returns the factors that bring it back.
uint64_t write_unit_vector(search::Vector vector, search::Quantization quantization, Writer& out) {
  const auto length = static_cast<float>(std::min(search::length_of(vector), double{FLT_MAX}));
  float largest = 0;
  std::string bytes;
  if (quantization == search::Quantization::none) {
    for (double& number : vector) number = double{share_of_length(number, double{length})};
    bytes = search::encode_vector(vector, search::NumberType::float32);
  } else if (quantization == search::Quantization::bytes) {
    for (const double number : vector)
      largest = std::max(largest, share_of_length(std::abs(number), double{length}));
    bytes = search::sketch_of(vector).substr(search::sketch_bytes(0));
  } else {
    bytes.resize((vector.size() + 63) / 64 * 8);
    for (size_t i = 0; i < vector.size(); ++i)
      bytes[i / 8] = static_cast<char>(bytes[i / 8] | (vector[i] > 0 ? 1 << i % 8 : 0));
  }
  write_module_string(bytes, out);
  return uint64_t{std::bit_cast<uint32_t>(largest)} << 32 | std::bit_cast<uint32_t>(length);
}

}  // namespace

LinkedVectors::LinkedVectors(VectorSetValue set, std::string prefix)
    : set_(std::move(set)), prefix_(std::move(prefix)) {
  const FieldText field = set_.fields().at(0);
  const search::VectorElement first(field.value.view());
  dimensions_ = std::max<size_t>(first.dimensions, 1);
  quantization_ = first.quantization;
  zeros_.resize(dimensions_);
}

uint64_t LinkedVectors::advance(Writer& out) {
  if (graph_.size() < set_.elements()) return link_next();
  const size_t before = out.size();
  if (written_ == 0) write_beginning(out);
  write_next(out);
  if (complete()) out.length(module_end_mark);
  return out.size() - before + dimensions_;
}

uint64_t LinkedVectors::link_next() {
  const FieldText field = set_.fields().at(graph_.size());
  const VectorParts element(field.value.view());
  const std::string_view codes = element.dimensions == dimensions_
                                     ? element.sketch.substr(search::sketch_bytes(0))
                                     : std::string_view(zeros_);
  const uint64_t work_of_distance = 16 + dimensions_ / 32;
  return graph_.add(codes) * work_of_distance;
}

void LinkedVectors::write_beginning(Writer& out) const {
  out.raw(prefix_);
  out.length(vector_sets_of_redis);
  write_module_number(dimensions_, out);
  write_module_number(set_.elements(), out);
  write_module_number(VectorGraph::usual_links << 8 | static_cast<uint64_t>(quantization_), out);
  write_module_number(set_.with_attributes() > 0 ? vectors_have_attributes : 0, out);
}

void LinkedVectors::write_next(Writer& out) {
  const FieldText field = set_.fields().at(written_);
  const search::VectorElement element(field.value.view());
  write_module_string(field.field.view(), out);
  if (set_.with_attributes() > 0) write_module_string(element.attributes, out);
  search::Vector vector = element.vector();
  vector.resize(dimensions_);
  const uint64_t factors = write_unit_vector(std::move(vector), quantization_, out);

  const std::vector<VectorGraph::Links> layers = graph_.take_links(written_);
  std::vector<uint64_t> numbers{++written_, layers.size() - 1};  // Redis' ids begin with 1
  for (size_t layer = 0; layer < layers.size(); ++layer) {
    const size_t usual_room = (layer == 0 ? 2 : 1) * VectorGraph::usual_links;
    numbers.push_back(layers[layer].size());
    numbers.push_back(std::max(layers[layer].size(), usual_room));
    for (const uint64_t other : layers[layer]) numbers.push_back(other + 1);
  }
  numbers.push_back(factors);
  write_module_number(numbers.size(), out);
  for (const uint64_t number : numbers) write_module_number(number, out);
}

}  // namespace coterie::state::rdb
