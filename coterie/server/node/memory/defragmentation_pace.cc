// See defragmentation_pace.h.
#include "coterie/server/node/memory/defragmentation_pace.h"

#include <algorithm>

namespace coterie::node {

namespace {

constexpr Duration time_between_steps = milliseconds(1);
constexpr Duration pause_between_passes_min = seconds(2), pause_between_passes_max = seconds(120);
constexpr uint64_t harmless_scattered_bytes = 12u << 20;
constexpr uint64_t bytes_of_usual_piece = 96;
constexpr uint64_t steps_of_calm_pass = 14'000, pieces_of_step_min = 50;

// By pressure.
constexpr uint64_t pieces_of_step_max[] = {2 * DefragmentationPace::usual_pieces, 20'000, 100'000};

}  // namespace

bool DefragmentationPace::is_due(const HeapUse& use, const PressureGauge& gauge,
                                 Instant now) const {
  const bool is_short = gauge.pressure() != MemoryPressure::none;
  const uint64_t usual = std::max(use.allocated / 10, harmless_scattered_bytes);
  const uint64_t worthwhile = std::min(usual, gauge.notch() * (is_short ? 1 : 3));
  if (use.scattered <= worthwhile) return false;
  return use.scattered > scattered_after_ + worthwhile || now >= retry_at_ ||
         (is_short && use.taken > taken_after_ + gauge.notch());
}

void DefragmentationPace::observe(const HeapUse& use, const PressureGauge& gauge, Instant now) {
  if (!in_pass()) {
    scattered_after_ = std::min(scattered_after_, use.scattered);
    taken_after_ = std::min(taken_after_, use.taken);
    if (!is_due(use, gauge, now)) return;
    next_step_ = now;
    owed_pieces_ = 0;
    paid_up_to_ = use.taken;
    scattered_before_ = use.scattered;
  }
  const uint64_t all_pieces = use.allocated / bytes_of_usual_piece;
  calm_pieces_ =
      std::clamp<uint64_t>(all_pieces / steps_of_calm_pass, pieces_of_step_min, usual_pieces);
  if (gauge.pressure() != MemoryPressure::none) calm_pieces_ = usual_pieces;
  if (use.taken <= paid_up_to_) return;
  const uint64_t growth = use.taken - paid_up_to_;
  const uint64_t room = std::max(gauge.critical_mark(), use.taken + 1) - paid_up_to_;
  owed_pieces_ += all_pieces / (room / growth);
  paid_up_to_ = use.taken;
}

size_t DefragmentationPace::take_step(MemoryPressure pressure, Instant now) {
  const bool hurries = pressure == MemoryPressure::critical;
  if (!in_pass() || (now < next_step_ && owed_pieces_ == 0 && !hurries)) return 0;
  const uint64_t most = pieces_of_step_max[static_cast<size_t>(pressure)];
  const uint64_t pieces = hurries ? most : std::clamp<uint64_t>(owed_pieces_, calm_pieces_, most);
  owed_pieces_ -= std::min(owed_pieces_, pieces);
  next_step_ = now + time_between_steps;
  return static_cast<size_t>(pieces);
}

void DefragmentationPace::end_pass(const HeapUse& use, Instant now) {
  const bool helped = use.scattered < scattered_before_ / 4 * 3;
  pause_ = std::clamp(helped ? Duration() : pause_ * 2, pause_between_passes_min,
                      pause_between_passes_max);
  retry_at_ = now + pause_;
  scattered_after_ = use.scattered;
  taken_after_ = use.taken;
  next_step_ = Instant::never();
}

}  // namespace coterie::node
