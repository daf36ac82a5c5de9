// See congestion_window.h.
#include "coterie/course/algorithms/link/congestion_window.h"

#include <algorithm>

#include "coterie/base/assert.h"

namespace coterie::link {

namespace {

constexpr double first_window = 10;  // RFC 6928
constexpr double threshold_min = 2;

}  // namespace

CongestionWindow::CongestionWindow(bool adaptive, uint32_t most)
    : adaptive_(adaptive),
      most_(most),
      window_(adaptive ? std::min(first_window, most_) : most_),
      threshold_(most_) {
  COTERIE_ASSERT(most > 0);
}

void CongestionWindow::grow() {
  window_ = std::min(most_, window_ + (window_ < threshold_ ? 1 : 1 / window_));
}

void CongestionWindow::halve(uint32_t in_flight) {
  if (!adaptive_) return;
  threshold_ = std::max(in_flight / 2.0, threshold_min);
  window_ = std::min(threshold_, most_);
}

void CongestionWindow::collapse(uint32_t in_flight) {
  if (!adaptive_) return;
  // A second timeout in a row says nothing new of how much the path can carry.
  if (window_ > 1) threshold_ = std::max(in_flight / 2.0, threshold_min);
  window_ = 1;
}

void CongestionWindow::rest() {
  if (adaptive_) window_ = std::min(window_, first_window);
}

}  // namespace coterie::link
