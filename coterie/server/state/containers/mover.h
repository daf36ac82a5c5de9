// One step of a walk that moves pieces of memory to better places (base/heap.h).
//
// Whatever owns memory has `defragment(Mover&)`. It offers the pieces that nobody else can reach, and
// gives back spare room; it neither enters nor copies what is shared. If it may take long, it returns a
// bool: false says that the step is used up, and its caller must return false at once. Each level leaves
// its position in the bookmark on the way out, and takes it back on the next step's way in.
//
// The data change between steps, so a position may be any number. At worst, some pieces are offered
// twice, or wait for the next pass.
#pragma once

#include <cstdint>
#include <iterator>
#include <vector>

#include "coterie/base/heap.h"
#include "coterie/base/payload.h"

namespace coterie::state {

class Mover {
 public:
  using Bookmark = std::vector<uint64_t>;  // the outermost position is the last

  Mover(Heap& heap, size_t pieces, Bookmark& bookmark)
      : heap_(heap), pieces_max_(pieces), bookmark_(bookmark) {}

  // REQUIRES: `piece` is the only pointer to `bytes` from std::malloc, which memcpy may move
  template <class Piece>
  void offer(Piece*& piece, size_t bytes = sizeof(Piece)) {
    piece = static_cast<Piece*>(place_for(piece, bytes));
  }
  void offer(Payload& payload);  // its slab, unless that is shared
  // A copy in a better place, for a piece that others still point to. nullptr: there is none.
  void* better_copy(const void* piece, size_t bytes);
  // For other work, which takes about as long as offering so many pieces.
  void count(size_t pieces) { pieces_ += pieces; }
  void count_copy(size_t bytes) { count(1 + bytes / copied_bytes_per_piece); }

  // Calls part(index) -> bool for the indexes below `parts`, from where the last step has stopped.
  template <class Part>
  bool each(uint64_t parts, Part&& part) {
    for (uint64_t index = resume(); index < parts;) {
      if (!part(index)) return stop_at(index);
      end_part();
      if (++index < parts && is_used_up()) return stop_at(index);
    }
    return true;
  }
  // The same for the values of a small std::map.
  template <class Map, class Part>
  bool each_value(Map& map, Part&& part) {
    return each(map.size(), [&](uint64_t index) {
      count(1 + index / 16);
      return part(std::next(map.begin(), static_cast<ptrdiff_t>(index))->second);
    });
  }
  // The same for parts of different kinds, each a function () -> bool.
  template <class... Part>
  bool in_turn(Part&&... part) {
    return each(sizeof...(part), [&](uint64_t index) {
      uint64_t at = 0;
      return ((at++ != index || part()) && ...);
    });
  }

  // For loops that each() does not fit. They stop only after a part, so that every step gets ahead.
  uint64_t resume();  // 0: the last step did not stop here
  bool is_resuming() const { return !bookmark_.empty(); }
  void end_part() { bookmark_.clear(); }  // what is left in it was meant for something that is gone
  bool is_used_up() const { return pieces_ >= pieces_max_; }
  bool stop_at(uint64_t position);  // returns false

 private:
  static constexpr size_t copied_bytes_per_piece = 512;

  void* place_for(void* piece, size_t bytes);

  Heap& heap_;
  size_t pieces_ = 0;
  size_t pieces_max_;
  Bookmark& bookmark_;
};

}  // namespace coterie::state
