// Sets of the ids of documents, as bits in windows of 1,024 ids.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <map>

namespace coterie::state::search {

// Its functions take whole ids, and use only their last ten bits.
struct IdWindow {
  static constexpr uint32_t ids = 1'024, block_ids = 32;
  static constexpr uint32_t base_of(uint32_t id) { return id - id % ids; }

  bool has(uint32_t id) const { return (blocks[id % ids / block_ids] >> id % block_ids & 1) != 0; }
  void add(uint32_t id) { blocks[id % ids / block_ids] |= 1u << id % block_ids; }
  void add(const IdWindow& other) {
    for (size_t i = 0; i < blocks.size(); ++i) blocks[i] |= other.blocks[i];
  }
  void remove(const IdWindow& other) {
    for (size_t i = 0; i < blocks.size(); ++i) blocks[i] &= ~other.blocks[i];
  }
  bool empty() const { return blocks == decltype(blocks){}; }
  uint32_t count() const {
    int sum = 0;
    for (const uint32_t block : blocks) sum += std::popcount(block);
    return static_cast<uint32_t>(sum);
  }
  // In ascending order.
  template <class Visit>
  void each(uint32_t base, const Visit& visit) const {
    for (uint32_t i = 0; i < blocks.size(); ++i) {
      for (uint32_t left = blocks[i]; left != 0; left &= left - 1)
        visit(base + i * block_ids + static_cast<uint32_t>(std::countr_zero(left)));
    }
  }

  std::array<uint32_t, ids / block_ids> blocks = {};
};

class IdSet {
 public:
  IdSet() = default;
  IdSet(const IdSet&) = delete;
  IdSet& operator=(const IdSet&) = delete;
  ~IdSet() = default;

  bool empty() const { return windows_.empty(); }
  void add(uint32_t id) { window_for_write(IdWindow::base_of(id)).add(id); }
  IdWindow& window_for_write(uint32_t base) {
    if (last_ == nullptr || last_base_ != base) last_ = &windows_[last_base_ = base];
    return *last_;
  }
  const IdWindow& window(uint32_t base) const {
    static constexpr IdWindow none;
    const auto found = windows_.find(base);
    return found == windows_.end() ? none : found->second;
  }
  bool has(uint32_t id) const { return window(IdWindow::base_of(id)).has(id); }

  // Removes up to `most` of the lowest ids, all from one window, whose `base` it sets. REQUIRES: !empty()
  IdWindow take_first(uint32_t most, uint32_t& base) {
    auto& [first_base, left] = *windows_.begin();
    base = first_base;
    IdWindow taken;
    if (left.count() <= most) {
      taken = left;
    } else {
      left.each(0, [&](uint32_t id) { most > 0 ? (taken.add(id), void(--most)) : void(); });
    }
    if (left.remove(taken); left.empty()) windows_.erase(windows_.begin()), last_ = nullptr;
    return taken;
  }

 private:
  std::map<uint32_t, IdWindow> windows_;  // by their bases
  IdWindow* last_ = nullptr;
  uint32_t last_base_ = 0;
};

}  // namespace coterie::state::search
