// Types of values that keep their content in named fields without deadlines. So snapshots, slot moves, feeds and
// views treat them as they treat hashes, and only their commands know what the fields mean (docs/formats/search.md).
#pragma once

#include <string_view>
#include <utility>

#include "coterie/server/state/values/hash.h"
#include "coterie/server/state/values/vector_outline.h"

namespace coterie::state {

// The parts of the value of a vector set's field, to which it refers. Malformed bytes have no dimensions.
struct VectorParts {
  static constexpr size_t header_bytes = 3, dimensions_max = 32'768;
  static constexpr size_t sketch_bytes(size_t count) { return 3 * sizeof(double) + count; }

  explicit VectorParts(std::string_view bytes);

  size_t dimensions = 0;
  std::string_view sketch, exact, attributes;
};

struct NameTraits {
  using Element = Bytes;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 84;  // a leaf takes 2 KiB, one of the allocator's sizes
  using Probe = std::string_view;
  static Probe probe(const Bytes& name) { return name.view(); }
  static uint64_t place(Probe name);
  static uint64_t digest(const Bytes&) { return 0; }  // follows from the fields
};

struct OutlinedElement {
  Bytes name;
  OutlineSketch outline;
};
struct OutlinedElementTraits {
  using Element = OutlinedElement;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;
  using Probe = std::string_view;
  static Probe probe(const OutlinedElement& element) { return element.name.view(); }
  static uint64_t place(Probe name) { return NameTraits::place(name); }
};

// Beside its fields it keeps their names in order and their outlines, and counts those with attributes. All
// that follows from the fields, and is in no snapshot or digest.
class VectorSetValue {
 public:
  static constexpr std::string_view type_name = "vectorset";

  VectorSetValue() = default;
  VectorSetValue(const VectorSetValue& other);
  VectorSetValue(VectorSetValue&& other) noexcept
      : shared_(std::exchange(other.shared_, nullptr)) {}
  VectorSetValue& operator=(VectorSetValue other) noexcept {
    std::swap(shared_, other.shared_);
    return *this;
  }
  ~VectorSetValue();

  const HashValue& fields() const;
  const CowTree<NameTraits>& names() const;
  // Of all elements, or of none if that would not pay. Replicas can differ in that.
  const CowTree<OutlinedElementTraits>& outlines() const;
  uint64_t with_attributes() const;

  // As those of a hash.
  bool set(std::string_view name, std::string_view bytes);
  bool erase(std::string_view name);

  // What each type of value has; see value.h.
  uint64_t elements() const { return fields().elements(); }
  uint64_t content_bytes() const { return fields().content_bytes(); }
  uint64_t heap_bytes() const { return fields().heap_bytes(); }
  uint64_t digest() const { return fields().digest(); }
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const {
    return fields().write_elements(first, out);
  }
  bool read_element(snapshot::FrameReader& in);
  bool defragment(Mover& mover);

 private:
  struct Shared;

  const Shared& get() const;
  Shared& change();  // copied first, in constant time, if another value shares it

  Shared* shared_ = nullptr;  // nullptr: never changed
};

struct BloomFilterValue : HashValue {
  static constexpr std::string_view type_name = "MBbloom--";
};

}  // namespace coterie::state
