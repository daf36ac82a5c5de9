// A string that has outgrown one piece of memory (Limits::value_bytes_max), or a large bitmap under tiering. It
// lies in pages in a counted tree, so a change copies one page at most, whoever shares the string,
// and snapshots and digests take it a page at a time. Pages that were never written take no memory.
//
// To clients it is a string. It is a type of its own here so that no code can mistake it for one
// piece; commands read and change both kinds through string_handlers.h.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>

#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/values/leaf_storage.h"

namespace coterie::state {

class CollectionTrees;  // collection_trees.h

class PagedString {
 public:
  static constexpr std::string_view type_name = "string";

  // These numbers are format. With the header of its allocation, a page stays within 32 KiB.
  static constexpr uint64_t bytes_max = uint64_t{512} << 20;
  static constexpr uint64_t page_bytes = 32 * 1024 - 128;

  struct PageTraits {
    using Element = Bytes;  // page_bytes of them, or none for a page of zeros
    using Storage = LeafStorage;
    static constexpr bool ordered = false;
    static constexpr unsigned leaf_max = 16;  // after a change, the digest reads its whole leaf
    static uint64_t digest(const Bytes& page);
  };

  uint64_t size() const { return size_; }
  const CowTree<PageTraits>& pages() const { return pages_; }
  bool has_stored_leaves() const { return pages_.has_stored_leaves(); }
  // From an offset to the end of its page or of the string. Valid until the next change.
  // REQUIRES: offset < size()
  std::string_view piece_at(uint64_t offset) const;
  // The string grows if it has to, with zeros before the offset.
  // REQUIRES: offset + bytes.size() <= bytes_max
  void overwrite(uint64_t offset, std::string_view bytes);

  // Every page counts, so the estimate also covers the zeros that a client may read or overwrite.
  static uint64_t content_bytes_of(uint64_t size) { return pages_for(size) * (page_bytes + 256); }

  // What each type of value has; see value.h. The elements are the pages.
  uint64_t elements() const { return pages_.size(); }
  uint64_t content_bytes() const { return content_bytes_of(size_); }
  uint64_t heap_bytes() const { return pages_for(size_) * (estimate::slab_bytes(page_bytes) + 64); }
  uint64_t digest() const;
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool read_element(snapshot::FrameReader& in);
  bool defragment(Mover& mover);

 private:
  friend class CollectionTrees;

  static uint64_t pages_for(uint64_t size) { return (size + page_bytes - 1) / page_bytes; }

  CowTree<PageTraits> pages_;  // behind the end of the string, the last one holds zeros
  uint64_t size_ = 0;
};

}  // namespace coterie::state
