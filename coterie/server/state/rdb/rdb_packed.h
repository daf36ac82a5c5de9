// Redis' compact sequences, which its dumps hold as strings: listpacks (since 7.0, of streams since
// 5.0), ziplists (before) and sets of integers (docs/formats/dump.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/server/state/rdb/rdb.h"

namespace coterie::state::rdb {

enum class Packing : uint8_t { listpack, ziplist, intset };

// Takes the next string of `outer` and reads its elements, front to back. Any fault in them is
// latched in `outer`, and each string() counts towards its limits.
class PackedReader {
 public:
  PackedReader(Reader& outer, Packing packing);
  PackedReader(const PackedReader&) = delete;
  PackedReader& operator=(const PackedReader&) = delete;

  // False at the end, where the number of elements is checked, and after a failure.
  bool has_next();
  std::string string();  // integers in decimal
  int64_t integer();

 private:
  std::string next();
  std::string listpack_element();
  void take_back_length(uint64_t size);
  std::string ziplist_element();
  std::string number_of(size_t bytes) { return std::to_string(in_.signed_little_endian(bytes)); }

  Reader& outer_;
  Packing packing_;
  std::string bytes_;
  Reader in_;
  uint64_t announced_ = 0;
  uint64_t taken_ = 0;
  size_t element_bytes_ = 0;  // intset: of each; ziplist: of the one before
};

// Redis up to 8.6 and Valkey up to 9.0 write the back length of an element of exactly 2^14 - 1 or
// 2^21 - 1 bytes with one byte more than their successors do, and each misreads the other form.
enum class BackLength : uint8_t { padded, shortest };

class ListpackWriter {
 public:
  explicit ListpackWriter(BackLength form = BackLength::shortest) : form_(form) {}

  bool depends_on_form() const { return depends_on_form_; }  // it has an element of such a size
  void string(std::string_view bytes);
  void integer(int64_t value);
  std::string take();

 private:
  void end_element(size_t begin);

  BackLength form_;
  bool depends_on_form_ = false;
  Writer elements_;
  uint64_t count_ = 0;
};

}  // namespace coterie::state::rdb
