// See values/paged_string.h. The elements in a snapshot are described in
// docs/formats/state-snapshot.md.
#include "coterie/server/state/values/paged_string.h"

#include <algorithm>
#include <cstring>

#include "coterie/base/assert.h"
#include "coterie/base/digest.h"
#include "coterie/server/state/containers/defragment.h"

namespace coterie::state {

namespace {

constexpr char zeros[PagedString::page_bytes] = {};
constexpr std::string_view zero_page(zeros, sizeof zeros);

bool is_zero(std::string_view bytes) { return zero_page.starts_with(bytes); }

}  // namespace

std::string_view PagedString::piece_at(uint64_t offset) const {
  COTERIE_ASSERT(offset < size_);
  const Bytes& page = *pages_.at(offset / page_bytes);
  return (page.empty() ? zero_page : page.view()).substr(offset % page_bytes, size_ - offset);
}

void PagedString::overwrite(uint64_t offset, std::string_view bytes) {
  COTERIE_ASSERT(offset + bytes.size() <= bytes_max);
  size_ = std::max(size_, offset + bytes.size());
  for (uint64_t count = pages_.size(); count < pages_for(size_); ++count) pages_.push_back(Bytes());
  while (!bytes.empty()) {
    const uint64_t rank = offset / page_bytes, within = offset % page_bytes;
    const std::string_view part = bytes.substr(0, page_bytes - within);
    if (!pages_.at(rank)->empty() || !is_zero(part)) {
      Bytes& page = *pages_.at_for_write(rank);
      if (page.empty()) page = Bytes(zero_page);
      std::memcpy(page.mutable_data() + within, part.data(), part.size());
    }
    offset += part.size();
    bytes.remove_prefix(part.size());
  }
}

uint64_t PagedString::PageTraits::digest(const Bytes& page) {
  return is_zero(page.view()) ? 1 : hash_of(page.view());
}

uint64_t PagedString::digest() const {
  Digest digest;
  digest.add(size_);
  digest.add(pages_.digest());
  return digest.value();
}

uint64_t PagedString::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  uint64_t rank = first;
  pages_.visit(first, [&](const Bytes& page) {
    if (!out.has_room()) return false;
    const uint64_t length = std::min(page_bytes, size_ - rank++ * page_bytes);
    const size_t last_set = page.view().find_last_not_of('\0');
    out.put_number(static_cast<uint32_t>(length));
    out.put(page.view().substr(0, last_set == std::string_view::npos ? 0 : last_set + 1));
    return true;
  });
  return rank - first;
}

bool PagedString::read_element(snapshot::FrameReader& in) {
  const uint64_t first = size_, length = in.get<uint32_t>();
  const std::string_view bytes = in.get_bytes();
  if (first % page_bytes != 0 || length == 0 || length > page_bytes || bytes.size() > length ||
      first + length > bytes_max)
    return false;
  overwrite(first + length, {});
  overwrite(first, bytes);
  return true;
}

bool PagedString::defragment(Mover& mover) {
  return pages_.defragment(mover, [&](Bytes& page) { page.defragment(mover); });
}

}  // namespace coterie::state
