// See detector.h.
#include "coterie/course/algorithms/detect/detector.h"

#include <utility>

#include "coterie/base/assert.h"

namespace coterie::detect {

Detector::Detector(Rule rule) : rule_(std::move(rule)) {}

void Detector::heard(uint64_t sequence, Instant at) {
  if (sequence <= newest_) return;
  Heard heard{sequence, at, {}, suspects(at)};
  if (newest_ != 0) heard.previous = heard_at_;
  suspects_at_ = std::visit([&](auto& rule) { return rule.trusted_until(heard); }, rule_);
  newest_ = sequence;
  heard_at_ = at;
}

void Detector::restarted() {
  newest_ = 0;
  suspects_at_ = Instant::never();
}

void Detector::excuse(Duration own_pause) {
  if (newest_ == 0) return;
  heard_at_ = heard_at_ + own_pause;
  suspects_at_ = suspects_at_ + own_pause;
}

Opinion Detector::opinion(Instant now) const {
  if (newest_ == 0) return Opinion::unheard;
  return suspects(now) ? Opinion::suspected : Opinion::trusted;
}

double Detector::phi(Instant now) const {
  const auto* rule = std::get_if<PhiAccrual>(&rule_);
  COTERIE_ASSERT(rule != nullptr && newest_ != 0);
  return rule->phi(now - heard_at_);
}

const char* Detector::name() const {
  return std::visit([](const auto& rule) { return rule.name; }, rule_);
}

}  // namespace coterie::detect
