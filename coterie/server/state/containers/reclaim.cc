// See reclaim.h and reclaim_pace.h.
#include "coterie/server/state/containers/reclaim.h"

#include <vector>

#include "coterie/server/state/containers/reclaim_pace.h"

namespace coterie::state {

namespace {

struct Piece {
  void* garbage;
  void (*free)(void* garbage);  // this
  bool (*step)(void* garbage);  // or this
};

// Work on a piece pauses after so many elements. A piece that is put aside meanwhile counts too, or
// the backlog, and with it the share of one turn, would grow with the size of the first.
constexpr size_t reclaim_work_max = 2'048, work_of_new_piece = 32;
thread_local size_t reclaim_work = 0;

// Objects of static storage may be freed after the thread's own: then nothing is put aside any
// more.
thread_local bool thread_has_ended = false;

struct Backlog {
  std::vector<Piece> pieces;
  ~Backlog() {
    while (free_one()) continue;
    thread_has_ended = true;
  }
  bool free_one() {
    if (pieces.empty()) return false;
    const Piece piece = pieces.back();
    pieces.pop_back();
    if (piece.free != nullptr) return piece.free(piece.garbage), true;
    const auto position = std::ssize(pieces);  // below what it puts aside, which is freed first
    for (reclaim_work = 0; reclaim_work < reclaim_work_max;) {
      if (piece.step(piece.garbage)) return true;
    }
    pieces.insert(pieces.begin() + position, piece);
    return true;
  }
};
thread_local Backlog unfreed;

// So a backlog of n pieces is gone after about this many times log(n) entries, however fast it
// grows.
constexpr size_t backlog_share = 64;

}  // namespace

void reclaim_later(void* garbage, void (*free)(void* garbage)) {
  if (thread_has_ended) return free(garbage);
  unfreed.pieces.push_back({garbage, free, nullptr});
  reclaim_work += work_of_new_piece;
}

void reclaim_in_steps(void* garbage, bool (*step)(void* garbage)) {
  if (thread_has_ended) {
    while (!step(garbage)) continue;
    return;
  }
  unfreed.pieces.push_back({garbage, nullptr, step});
  reclaim_work += work_of_new_piece;
}

void note_freed(size_t elements) { reclaim_work += elements; }

void reclaim_some() {
  for (size_t count = 1 + unfreed.pieces.size() / backlog_share; count > 0 && unfreed.free_one();
       --count)
    continue;
}

void reclaim_all() {
  while (unfreed.free_one()) continue;
}

void pace_reclaiming(size_t pieces_before, int64_t growth, uint64_t growth_max) {
  constexpr int64_t large_bytes_least = 1 << 20;
  thread_local uint64_t grown_bytes = 0;
  if (pieces_before == 0) grown_bytes = 0;
  if (growth > 0) grown_bytes += static_cast<uint64_t>(growth);
  if (grown_bytes > growth_max) return reclaim_all();
  if (growth <= -large_bytes_least) return;
  while (unfreed.pieces.size() > pieces_before) unfreed.free_one();
}

size_t reclaim_backlog() { return unfreed.pieces.size(); }

}  // namespace coterie::state
