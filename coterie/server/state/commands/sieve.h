// For intersections and differences of sets and sorted sets. The members of the first source are taken in
// batches, and each batch is compared with one other source after the other. So only two sources need to be in
// memory at a time.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/server/state/values/value.h"

namespace coterie::state {

// A set or a sorted set. The members of a set have the score 1.
struct SetSource {
  const Value* value = nullptr;  // nullptr: the key is absent
  double weight = 1;

  bool is_stored() const { return value != nullptr && value->is_stored(); }
  uint64_t size() const { return value == nullptr ? 0 : value->elements(); }
  Footprint footprint() const { return value == nullptr ? Footprint() : value->footprint(); }
  std::optional<double> score(std::string_view member) const {
    if (value == nullptr) return std::nullopt;
    if (value->is(ValueType::set))
      return value->set().contains(member) ? std::optional(1.0) : std::nullopt;
    return value->sorted_set().score(member);
  }
  template <class Visit>  // (member, score) -> bool
  void visit(uint64_t first, Visit&& visit) const {
    if (value == nullptr) return;
    if (value->is(ValueType::set)) {
      value->set().visit_while(
          first, [&](const ElementText& member) { return visit(member.view(), 1.0); });
    } else {
      value->sorted_set().visit(first,
                                [&](ScoredView one) { return visit(one.member, one.score); });
    }
  }
};

// For each member of the first source, start(score) gives a number. For each other source,
// step(source, member, number) gives the next, or none to drop the member. Then finish(member, optional number)
// is called, also for dropped members, until it returns false.
template <class Start, class Step, class Finish>
void sieve(std::span<const SetSource> sources, bool may_stop, const Start& start, const Step& step,
           const Finish& finish) {
  // Each batch reads stored sources again, but a small one wastes less if `finish` may stop early.
  constexpr uint64_t batch_least = 64;
  const uint64_t batch_max =
      std::ranges::any_of(sources, &SetSource::is_stored) ? 1u << 16 : batch_least;
  const SetSource& own = sources.front();
  if (own.value == nullptr) return;
  const ValuePin pin(*own.value);
  std::vector<std::optional<double>> numbers;
  bool goes_on = true;
  for (uint64_t first = 0; goes_on && first < own.size(); first += numbers.size()) {
    const uint64_t batch = may_stop ? std::clamp(8 * first, batch_least, batch_max) : batch_max;
    numbers.resize(std::min(batch, own.size() - first));
    const auto for_batch = [&](const auto& visit) {
      auto number = numbers.begin();
      own.visit(first, [&](std::string_view member, double score) {
        visit(member, score, *number);
        return ++number != numbers.end() && goes_on;
      });
    };
    for_batch([&](std::string_view, double score, auto& number) { number = start(score); });
    for (size_t i = 1, left = numbers.size(); i < sources.size() && left > 0; ++i) {
      for_batch([&](std::string_view member, double, auto& number) {
        if (!number) return;
        number = step(sources[i], member, *number);
        if (!number) --left;
      });
    }
    for_batch(
        [&](std::string_view member, double, auto& number) { goes_on = finish(member, number); });
  }
}

// Calls add(member, score) -> bool for the members of the first source that no other has, until it returns false.
template <class Add>
void visit_difference(std::span<const SetSource> sources, const Add& add) {
  sieve(
      sources, false, std::identity(),
      [](const SetSource& other, std::string_view member, double score) {
        return other.score(member) ? std::nullopt : std::optional(score);
      },
      [&](std::string_view member, std::optional<double> score) {
        return !score || add(member, *score);
      });
}

}  // namespace coterie::state
