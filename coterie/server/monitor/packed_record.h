// Reads the records that the recipes' functions write with cmsgpack.pack (MessagePack, https://msgpack.org).
// Any client can put other bytes there, so all input is acceptable: what is malformed reads as zero or empty.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace coterie::monitor {

// Within 0 and 2^53, so that sums and differences cannot overflow.
int64_t bounded_number(double number);

class PackedRecord {
 public:
  explicit PackedRecord(std::string_view bytes) : rest_(bytes) {}  // they outlive it

  // Each takes one value of any type. The last takes only the head of a map, and returns its pairs.
  int64_t number() { return whole().number; }  // as bounded_number(); 0 if it is negative
  std::string_view text() { return whole().text; }
  void skip(size_t count = 1);
  uint64_t map();

  bool ok() const { return ok_; }  // all values so far were there

 private:
  struct Head {
    int64_t number = 0;
    std::string_view text = {};
    uint64_t children = 0;
    bool is_map = false;
  };

  std::string_view take(uint64_t bytes);
  uint64_t big_endian(size_t bytes);
  Head head();
  Head whole();

  std::string_view rest_;
  bool ok_ = true;
};

}  // namespace coterie::monitor
