// See inverted_lists.h.
#include "coterie/server/state/search/inverted_lists.h"

#include <algorithm>
#include <array>
#include <utility>

#include "coterie/server/state/containers/defragment.h"

namespace coterie::state::search {

namespace {

constexpr size_t full_block_bytes = 116, recent_slots_least = 16, recent_slots_most = 32'768;
constexpr uint64_t beyond_all_ids = uint64_t{1} << 32;

// A posting is the distance from the id before it, with two flags for what follows.
constexpr uint64_t has_field = 1, has_count = 2;

[[gnu::always_inline]] inline void take_posting(const char*& at, Occurrences& posting) {
  const uint64_t head = take_varint(at);
  posting.id += static_cast<uint32_t>(head >> 2);
  if ((head & has_field) != 0) posting.field = static_cast<uint16_t>(take_varint(at));
  posting.count = (head & has_count) != 0 ? static_cast<uint32_t>(take_varint(at)) : 1;
}

void decode_block(const PostingBlock& block, std::vector<Occurrences>& out) {
  const std::string_view bytes = block.postings.view();
  Occurrences posting{.id = block.first_id};
  for (const char* at = bytes.data(); at != bytes.data() + bytes.size(); out.push_back(posting))
    take_posting(at, posting);
}

char* put_posting(char* at, const Occurrences& posting, bool is_first, PostingBlock& block) {
  const bool changes_field = posting.field != block.last_field;
  at = put_varint(at, uint64_t{posting.id - block.last_id} << 2 | (changes_field ? has_field : 0) |
                          (posting.count != 1 ? has_count : 0));
  if (changes_field) at = put_varint(at, posting.field);
  if (posting.count != 1) at = put_varint(at, posting.count);
  if (is_first || posting.id != block.last_id) ++block.documents;
  block.last_id = posting.id;
  block.last_field = posting.field;
  return at;
}

// Appends postings from `next` on until the block has `bytes_most`, and returns the first that is left.
size_t fill_block(PostingBlock& block, const std::vector<Occurrences>& postings, size_t next,
                  size_t bytes_most) {
  constexpr size_t posting_bytes_max = 16;
  char buffer[256];
  size_t size = block.postings.size(), used = 0;
  for (; next < postings.size() && (size + used < bytes_most || postings[next].id == block.last_id);
       ++next) {
    used = static_cast<size_t>(put_posting(&buffer[used], postings[next], size + used == 0, block) -
                               buffer);
    if (used + posting_bytes_max > sizeof buffer)
      block.postings.append({buffer, used}), size += std::exchange(used, 0);
  }
  block.postings.append({buffer, used});
  return next;
}

void add_blocks(CowTree<PostingBlockTraits>& blocks, TermId term,
                const std::vector<Occurrences>& postings, size_t next, size_t bytes_most) {
  while (next < postings.size()) {
    PostingBlock block{term, postings[next].id, postings[next].id};
    next = fill_block(block, postings, next, bytes_most);
    blocks.insert(std::move(block));
  }
}

}  // namespace

bool are_varints(std::string_view bytes) {
  unsigned continued = 0;
  for (const char byte : bytes) {
    continued = (continued + 1) * (static_cast<uint8_t>(byte) >> 7);
    if (continued == 5) return false;
  }
  return continued == 0;
}

bool PostingBlock::check_and_decode(std::vector<Occurrences>& all) {
  const std::string_view bytes = postings.view();
  if (bytes.empty() || bytes.size() > UINT16_MAX || !are_varints(bytes)) return false;
  // A last posting that is cut short then ends within the copy.
  std::array<char, 256> usual;
  std::vector<char> large(bytes.size() + 2 > usual.size() ? bytes.size() + 2 : 0);
  char* padded = large.empty() ? usual.data() : large.data();
  std::fill_n(std::ranges::copy(bytes, padded).out, 2, '\0');
  all.clear();
  Occurrences posting{.id = first_id};
  const char *at = padded, *end = at + bytes.size();
  for (uint64_t least = uint64_t{first_id} << 16; at < end; all.push_back(posting)) {
    take_posting(at, posting);
    const uint64_t order = uint64_t{posting.id} << 16 | posting.field;
    if (order < least || posting.count == 0) return false;
    least = order + 1;
    if (all.empty() || posting.id != last_id) ++documents;
    last_id = posting.id;
  }
  last_field = posting.field;
  return at == end && all[0].id == first_id;
}

void PostingBlock::append(const Occurrences& posting) {
  char bytes[32];
  postings.append({bytes, put_posting(bytes, posting, postings.empty(), *this)});
}

// The copy is the one that will be written, so it gets the table.
InvertedLists::InvertedLists(const InvertedLists& other) {
  other.settle();
  blocks_ = other.blocks_;
  recent_.swap(other.recent_);
}

InvertedLists& InvertedLists::operator=(InvertedLists other) noexcept {
  std::swap(blocks_, other.blocks_);
  recent_.swap(other.recent_);
  used_slots_.swap(other.used_slots_);
  return *this;
}

const PostingBlock* InvertedLists::block_up_to(TermId term, uint64_t id, uint64_t& rank) const {
  rank = blocks_.rank_of_place((uint64_t{term} << 32) + id + 1);
  const PostingBlock* block = rank > 0 ? blocks_.at(rank - 1) : nullptr;
  return block != nullptr && block->term == term ? block : nullptr;
}

void InvertedLists::flush(PostingBlock& recent) const {
  if (recent.postings.empty()) return;
  std::vector<Occurrences> postings;
  postings.reserve(recent.postings.size());
  decode_block(recent, postings);
  uint64_t rank = 0;
  const size_t next =
      block_up_to(recent.term, UINT32_MAX, rank) != nullptr
          ? fill_block(*blocks_.at_for_write(rank - 1), postings, 0, full_block_bytes)
          : 0;
  add_blocks(blocks_, recent.term, postings, next, full_block_bytes);
  recent.postings = Bytes();
}

void InvertedLists::settle() const {
  for (const uint32_t slot : used_slots_) flush(recent_[slot]), recent_[slot].term = 0;
  used_slots_.clear();
}

void InvertedLists::append(TermId term, const Occurrences& posting) {
  if (2 * used_slots_.size() >= recent_.size() && recent_.size() < recent_slots_most) {
    settle();
    recent_.resize(std::max(2 * recent_.size(), recent_slots_least));
  }
  const auto slot = static_cast<uint32_t>(term & (recent_.size() - 1));
  PostingBlock& recent = recent_[slot];
  if (recent.term == 0) used_slots_.push_back(slot);
  if (recent.term != term || recent.postings.size() >= full_block_bytes) flush(recent);
  if (recent.postings.empty()) recent = {term, posting.id, posting.id};
  recent.append(posting);
}

bool InvertedLists::set(TermId term, const Occurrences& posting) {
  if (!recent_.empty()) flush(recent_[term & (recent_.size() - 1)]);
  std::vector<Occurrences> postings;
  postings.reserve(2 * full_block_bytes);
  uint64_t rank = 0;
  if (block_up_to(term, posting.id, rank) != nullptr)
    decode_block(blocks_.erase_at(--rank), postings);
  // A small block joins the next one.
  if (postings.size() < full_block_bytes / 8 && rank < blocks_.size() &&
      blocks_.at(rank)->term == term)
    decode_block(blocks_.erase_at(rank), postings);
  const auto order = [](const Occurrences& one) { return uint64_t{one.id} << 16 | one.field; };
  auto at = std::ranges::lower_bound(postings, order(posting), {}, order);
  if (at != postings.end() && order(*at) == order(posting)) at = postings.erase(at);
  if (posting.count > 0) postings.insert(at, posting);
  const bool splits = postings.size() > 3 * full_block_bytes / 2;
  add_blocks(blocks_, term, postings, 0, (splits ? 1 : 4) * full_block_bytes);
  return !postings.empty() || block_up_to(term, UINT32_MAX, rank) != nullptr;
}

std::vector<TermId> InvertedLists::remove(std::span<const uint32_t> ids) {
  settle();
  std::vector<TermId> emptied;
  std::vector<Occurrences> postings;
  for (uint64_t rank = blocks_.size(), other = 0; rank-- > 0;) {
    const PostingBlock& block = *blocks_.at(rank);
    const uint32_t* gone = std::lower_bound(ids.data(), ids.data() + ids.size(), block.first_id);
    const uint32_t* end = std::upper_bound(gone, ids.data() + ids.size(), block.last_id);
    if (gone == end) continue;
    postings.clear();
    decode_block(block, postings);
    const auto is_gone = [&](const Occurrences& one) {
      return std::binary_search(gone, end, one.id);
    };
    if (std::erase_if(postings, is_gone) == 0) continue;
    const TermId term = blocks_.erase_at(rank).term;
    add_blocks(blocks_, term, postings, 0, 4 * full_block_bytes);
    if (postings.empty() && block_up_to(term, UINT32_MAX, other) == nullptr)
      emptied.push_back(term);
  }
  return emptied;
}

uint64_t InvertedLists::documents_with(TermId term) const {
  settle();
  uint64_t sum = 0;
  blocks_.visit(blocks_.rank_of_place(uint64_t{term} << 32), [&](const PostingBlock& block) {
    return block.term == term && (sum += block.documents, true);
  });
  return sum;
}

bool InvertedLists::defragment(Mover& mover) {
  settle();
  return blocks_.defragment(mover, [&](PostingBlock& one) { one.postings.defragment(mover); });
}

// The first that has this id or a later one.
bool InvertedLists::Cursor::enter_block_with(uint64_t id) {
  uint64_t rank = 0;
  block_ = id < beyond_all_ids ? lists_->block_up_to(term_, id, rank) : nullptr;
  if (block_ == nullptr || block_->last_id < id)
    block_ =
        id < beyond_all_ids && rank < lists_->blocks_.size() ? lists_->blocks_.at(rank) : nullptr;
  if (block_ == nullptr || block_->term != term_) return next_id_ = beyond_all_ids, false;
  at_ = block_->postings.view().data();
  posting_ = {.id = block_->first_id};
  take_posting(at_, posting_);
  return true;
}

void InvertedLists::Cursor::read(uint64_t first, uint64_t end, std::vector<Occurrences>& out) {
  if (next_id_ >= end) return;
  if ((block_ == nullptr || block_->last_id < first) && !enter_block_with(first)) return;
  do {
    const std::string_view bytes = block_->postings.view();
    for (;; take_posting(at_, posting_)) {
      if (posting_.id >= end) return void(next_id_ = posting_.id);
      if (posting_.id >= first) out.push_back(posting_);
      if (at_ == bytes.data() + bytes.size()) break;
    }
  } while (enter_block_with(uint64_t{block_->last_id} + 1));
}

}  // namespace coterie::state::search
