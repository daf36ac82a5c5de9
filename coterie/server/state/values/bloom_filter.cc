// See bloom_filter.h. All numbers here are format.
#include "coterie/server/state/values/bloom_filter.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <numbers>

#include "coterie/base/codec.h"
#include "coterie/base/digest.h"
#include "coterie/base/portable_math.h"
#include "coterie/base/random.h"

namespace coterie::state {

namespace {
constexpr std::string_view shape_field = "shape";

uint64_t bit_in_block(uint64_t hash, size_t layer, uint64_t number, uint64_t block_bytes) {
  return mix_seed(hash, (layer + 1) << 16 | number) % (8 * block_bytes);
}
}  // namespace

BloomFilter::BloomFilter(Shape shape, uint64_t items) : shape_(shape), items_(items) {
  while (add_layer() && capacity_ < items_) continue;
}

bool BloomFilter::add_layer() {
  if (layers_.size() == (shape_.expansion == 0 ? 1 : layers_max)) return false;
  const uint64_t capacity =
      layers_.empty() ? shape_.capacity
                      : std::min(layers_.back().capacity * shape_.expansion, capacity_max);
  const double halvings = -portable::log(shape_.error_rate) / std::numbers::ln2 +
                          static_cast<double>(shape_.expansion == 0 ? 0 : layers_.size() + 1);
  // Blocks fill unevenly, which takes a few more bits.
  const double bits_for_each =
      std::max(halvings, 1.0) / std::numbers::ln2 * (1.02 + halvings / 250);
  const auto bytes = static_cast<uint64_t>(static_cast<double>(capacity) * bits_for_each / 8) + 8;
  const uint64_t blocks = (bytes + block_bytes_max - 1) / block_bytes_max;
  layers_.push_back({capacity, blocks, (bytes + blocks - 1) / blocks,
                     static_cast<uint64_t>(std::max(std::round(halvings), 1.0))});
  capacity_ += capacity;
  return true;
}

std::optional<BloomFilter> BloomFilter::read(const HashValue& fields) {
  const auto text = fields.find(shape_field, 0);
  if (!text || text->size() != 32) return std::nullopt;
  const auto number = [&](size_t i) { return load_le<uint64_t>(&text->view()[8 * i]); };
  const Shape shape{std::bit_cast<double>(number(0)), number(1), number(2)};
  if (!(shape.error_rate >= error_rate_least && shape.error_rate < 1) ||
      shape.capacity - 1 >= capacity_max || shape.expansion > expansion_max)
    return std::nullopt;
  return BloomFilter(shape, number(3));
}

void BloomFilter::write(HashValue& fields) const {
  const uint64_t numbers[] = {std::bit_cast<uint64_t>(shape_.error_rate), shape_.capacity,
                              shape_.expansion, items_};
  char text[sizeof numbers];
  for (size_t i = 0; i < std::size(numbers); ++i) store_le(text + 8 * i, numbers[i]);
  fields.set(shape_field, {text, sizeof text});
}

std::string BloomFilter::block_name(size_t layer, uint64_t hash) const {
  return std::to_string(layer) + "." +
         std::to_string(mix_seed(hash, layer) % layers_[layer].blocks);
}

bool BloomFilter::contains(const HashValue& fields, std::string_view item) const {
  const uint64_t hash = hash_of(item);
  for (size_t layer = layers_.size(); layer-- > 0;) {
    const auto block = fields.find(block_name(layer, hash), 0);
    bool has_all = block && block->size() == layers_[layer].block_bytes;
    for (uint64_t i = 0; has_all && i < layers_[layer].hashes; ++i) {
      const uint64_t bit = bit_in_block(hash, layer, i, block->size());
      has_all = (block->view()[bit / 8] >> bit % 8 & 1) != 0;
    }
    if (has_all) return true;
  }
  return false;
}

bool BloomFilter::make_room() { return items_ < capacity_ || add_layer(); }

void BloomFilter::add(HashValue& fields, std::string_view item) {
  const uint64_t hash = hash_of(item);
  const std::string name = block_name(layers_.size() - 1, hash);
  const auto old = fields.find(name, 0);
  std::string block(old ? old->view() : "");
  block.resize(layers_.back().block_bytes);
  for (uint64_t i = 0; i < layers_.back().hashes; ++i) {
    const uint64_t bit = bit_in_block(hash, layers_.size() - 1, i, block.size());
    block[bit / 8] = static_cast<char>(block[bit / 8] | 1 << bit % 8);
  }
  fields.set(name, block);
  ++items_;
}

uint64_t BloomFilter::bytes() const {
  uint64_t sum = 0;
  for (const Layer& layer : layers_) sum += layer.blocks * layer.block_bytes;
  return sum;
}

}  // namespace coterie::state
