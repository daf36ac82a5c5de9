// See busy_watch.h.
#include "coterie/server/world/busy_watch.h"

namespace coterie::world {

BusyWatch::Finding BusyWatch::look(const Look& look, Duration limit) {
  if (look.turn == 0 || look.turn != progress_.turn) {
    progress_ = look;
    began_ = look.now;
    return {};
  }
  if (look.processor == progress_.processor) return {};
  const Duration gap = look.now - progress_.now;
  progress_ = look;
  return {.worked = gap <= standstill ? gap : Duration(), .sign = look.now - began_ < limit};
}

}  // namespace coterie::world
