// See dump_fields.h.
#include "coterie/server/state/rdb/dump_fields.h"

#include <bit>
#include <cmath>
#include <string>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/vector_element.h"
#include "coterie/server/state/values/bloom_filter.h"

namespace coterie::state::rdb {

namespace {

constexpr uint64_t own_vector_sets = module_id_named("coterie-v"),
                   own_bloom_filters = module_id_named("coterie-b");

uint64_t module_number(Reader& in) {
  return in.require(in.length() == module_number_mark) ? in.length() : 0;
}
std::string module_string(Reader& in) {
  return in.require(in.length() == module_string_mark) ? in.string() : "";
}

// Redis keeps a vector of the length 1. `factors`: the original length, and the largest number of a quantized one.
std::optional<search::Vector> vector_of_redis(std::string_view raw, size_t dimensions,
                                              search::Quantization quantization, uint64_t factors) {
  using enum search::Quantization;
  if (raw.size() != (quantization == none    ? 4 * dimensions
                     : quantization == signs ? (dimensions + 63) / 64 * 8
                                             : dimensions))
    return std::nullopt;
  const double length = std::bit_cast<float>(static_cast<uint32_t>(factors)),
               largest = std::bit_cast<float>(static_cast<uint32_t>(factors >> 32));
  auto vector = quantization == none ? search::decode_vector(raw, search::NumberType::float32)
                                     : search::Vector(dimensions);
  for (size_t i = 0; vector && i < dimensions; ++i) {
    double& number = (*vector)[i];
    number =
        quantization == signs
            ? raw[i / 8] >> i % 8 & 1
            : length * (quantization == none ? number
                                             : largest * static_cast<int8_t>(raw[i]) / INT8_MAX);
  }
  return vector ? search::decode_vector(search::encode_vector(*vector, search::NumberType::float32),
                                        search::NumberType::float32)
                : vector;
}

// As Redis 8.8 was seen to write it. The numbers behind each vector are its links, and at last its factors.
void read_vector_set_of_redis(Reader& in, VectorSetValue& fields) {
  const uint64_t dimensions = module_number(in), count = module_number(in);
  const auto quantization = static_cast<search::Quantization>(module_number(in) % 256);
  const uint64_t flags = module_number(in);
  in.require(dimensions - 1 < search::limits::dimensions &&
             quantization <= search::Quantization::signs &&
             (flags & ~vectors_have_attributes) == 0);
  for (uint64_t i = 0; i < count && in.ok(); ++i) {
    const std::string name = module_string(in),
                      attributes = flags == vectors_have_attributes ? module_string(in) : "",
                      packed = module_string(in);
    uint64_t factors = 0;
    for (uint64_t left = module_number(in); left > 0 && in.ok(); --left)
      factors = module_number(in);
    const auto vector =
        vector_of_redis(packed, static_cast<size_t>(dimensions), quantization, factors);
    in.require(vector && in.require_memory(dimensions) &&
               fields.set(name, search::VectorElement::encode(*vector, quantization, attributes)));
  }
}

bool is_like_the_others(const HashValue& set, std::string_view bytes) {
  const search::VectorElement element(bytes);
  return element.is_sound() &&
         (set.size() == 0 ||
          search::VectorElement(set.at(0).value.view()).dimensions == element.dimensions);
}

}  // namespace

bool is_module_of_fields(uint64_t module_id) {
  return module_id == own_vector_sets || module_id == own_bloom_filters ||
         module_id == vector_sets_of_redis;
}

uint64_t module_id_of(ValueType type) {
  return type == ValueType::vector_set ? own_vector_sets : own_bloom_filters;
}

Value read_module_of_fields(Reader& in, uint64_t module_id) {
  const bool is_filter = module_id == own_bloom_filters;
  Value value(is_filter ? ValueType::bloom_filter : ValueType::vector_set);
  if (module_id == vector_sets_of_redis) read_vector_set_of_redis(in, value.as<VectorSetValue>());
  for (uint64_t left = module_id == vector_sets_of_redis ? 0 : module_number(in);
       left > 0 && in.ok(); --left) {
    const std::string name = module_string(in), text = module_string(in);
    in.require((is_filter || is_like_the_others(value.fields(), text)) &&
               value.set_field(name, text));
  }
  in.require(in.length() == module_end_mark && (!is_filter || BloomFilter::read(value.fields())));
  return value;
}

}  // namespace coterie::state::rdb
