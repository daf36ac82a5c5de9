// A scalable Bloom filter (Almeida et al. 2007): when a layer is full, a larger one with half the error rate follows.
// All bits of an item lie in one block of a layer (Putze, Sanders & Singler 2007), so adding it copies only that block.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/values/hash.h"

namespace coterie::state {

class BloomFilter {
 public:
  struct Shape {
    double error_rate = 0.01;
    uint64_t capacity = 100;
    uint64_t expansion = 2;  // 0: it never grows
  };
  static constexpr double error_rate_least = 1e-15;
  static constexpr uint64_t capacity_max = uint64_t{1} << 32, expansion_max = 32'768,
                            layers_max = 64;
  static constexpr uint64_t block_bytes_max = 500;

  // REQUIRES: the shape is within those limits
  explicit BloomFilter(Shape shape, uint64_t items = 0);
  static std::optional<BloomFilter> read(const HashValue& fields);  // none: they are malformed
  void write(HashValue& fields) const;                              // due after add()

  bool contains(const HashValue& fields, std::string_view item) const;
  bool make_room();                                    // for one more item. False: it is full
  void add(HashValue& fields, std::string_view item);  // REQUIRES: make_room()

  const Shape& shape() const { return shape_; }
  uint64_t items() const { return items_; }
  uint64_t capacity() const { return capacity_; }
  uint64_t layers() const { return layers_.size(); }
  uint64_t bytes() const;  // once all blocks are in use

 private:
  struct Layer {
    uint64_t capacity, blocks, block_bytes, hashes;
  };

  bool add_layer();
  std::string block_name(size_t layer, uint64_t hash) const;

  Shape shape_;
  uint64_t items_, capacity_ = 0;
  std::vector<Layer> layers_;
};

}  // namespace coterie::state
