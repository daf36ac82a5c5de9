// See tally.h.
#include "coterie/server/state/search/query/tally.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/digest.h"

namespace coterie::state::search {

namespace {

constexpr uint64_t bytes_of_any_item = 80;

double number_of_bits(uint64_t bits) { return std::bit_cast<double>(bits); }

// Of a sample, as Redis has it.
double deviation_of(const std::vector<uint64_t>& numbers) {
  if (numbers.size() < 2) return 0;
  UnorderedSum sum, squares;
  for (const uint64_t bits : numbers) sum.add(number_of_bits(bits));
  const double mean = sum.value() / static_cast<double>(numbers.size());
  for (const uint64_t bits : numbers)
    squares.add((number_of_bits(bits) - mean) * (number_of_bits(bits) - mean));
  return std::sqrt(squares.value() / static_cast<double>(numbers.size() - 1));
}

// By the nearest rank.
double quantile_of(std::vector<uint64_t>& numbers, double share) {
  if (numbers.empty()) return std::nan("");
  const double rank = std::ceil(share * static_cast<double>(numbers.size()));
  const auto wanted = numbers.begin() + static_cast<ptrdiff_t>(std::max(rank, 1.0)) - 1;
  std::ranges::nth_element(numbers, wanted, {}, number_of_bits);
  return number_of_bits(*wanted);
}

}  // namespace

void Tally::add_item(const Reducer& reducer, std::string item, uint64_t bytes) {
  if (items_.insert(std::move(item)).second) bytes_of_items_ += bytes;
  if (reducer.kind == Reducer::Kind::sample && items_.size() > reducer.sample_size)
    items_.erase(std::prev(items_.end()));
}

void Tally::add_extreme(const Reducer& reducer, double number) {
  const double known = figures_.chosen.number().value_or(number);
  const bool is_beyond = reducer.kind == Reducer::Kind::min ? number < known : number > known;
  figures_.chosen = Datum::of((is_beyond || std::isnan(known) ? number : known) + 0.0);  // no -0
}

void Tally::choose(const Reducer& reducer, const Datum& value, const Datum& by,
                   std::string_view order) {
  const int place = figures_.count == 0 ? -1 : compare(by, figures_.by, reducer.descending);
  if (place < 0 || (place == 0 && order < figures_.order))
    figures_.chosen = value, figures_.by = by, figures_.order = order;
}

void Tally::add(const Reducer& reducer, const Row& row, std::string_view order, bool is_replay) {
  using enum Reducer::Kind;
  const Reducer::Kind kind = reducer.kind;
  const Datum& input = row[reducer.input];
  const std::optional<double> number = kind == count                                ? 1
                                       : kind <= average || reducer.keeps_numbers() ? input.number()
                                                                                    : std::nullopt;
  if (kind == first) {
    choose(reducer, input, row[reducer.by], order);
    figures_.bytes_of_largest =
        std::max(figures_.bytes_of_largest, input.bytes() + row[reducer.by].bytes() + order.size());
  } else if (kind == sample && !input.is_null()) {
    std::string item(sizeof(uint64_t), '\0');
    store_le(item.data(), hash_of(order));
    add_item(reducer, item + input.printed(), 0);
    figures_.bytes_of_largest = std::max(figures_.bytes_of_largest, input.bytes());
  } else if (reducer.keeps_distinct() && !is_replay && input.kind == Datum::Kind::list) {
    for (const std::string& one : input.list)
      add_item(reducer, one, bytes_of_any_item + one.size());
  } else if (reducer.keeps_distinct() && !input.is_null()) {
    const std::string item = input.printed();
    add_item(reducer, item, is_replay ? input.bytes() : bytes_of_any_item + item.size());
  } else if (!number) {
    return;
  } else if (is_replay) {
    const double known = figures_.chosen.number().value_or(0);
    figures_.chosen = Datum::of(figures_.count == 0 ? *number
                                : kind == min       ? std::min(known, *number)
                                : kind == max       ? std::max(known, *number)
                                                    : known + *number);
  } else if (kind == min || kind == max) {
    add_extreme(reducer, *number);
  } else if (kind == sum || kind == average) {
    figures_.sum.add(*number);
  } else if (reducer.keeps_numbers() && !std::isnan(*number)) {
    figures_.numbers.push_back(std::bit_cast<uint64_t>(*number + 0.0));
  }
  ++figures_.count;
}

void Tally::merge(const Reducer& reducer, const Datum& partial) {
  using enum Reducer::Kind;
  const auto other =
      from_wire<TallyFigures>(Payload::copy_of(partial.text)).value_or(TallyFigures());
  if (other.count == 0) return;
  if (reducer.kind == first) choose(reducer, other.chosen, other.by, other.order);
  if (reducer.kind == min || reducer.kind == max)
    add_extreme(reducer, other.chosen.number().value_or(0));
  figures_.count += other.count;
  figures_.bytes_of_largest = std::max(figures_.bytes_of_largest, other.bytes_of_largest);
  figures_.sum.add(other.sum);
  figures_.numbers.insert(figures_.numbers.end(), other.numbers.begin(), other.numbers.end());
  for (const std::string& item : partial.list)
    add_item(reducer, item, reducer.kind == sample ? 0 : bytes_of_any_item + item.size());
}

uint64_t Tally::bytes(const Reducer& reducer) const {
  const uint64_t kept = reducer.kind == Reducer::Kind::first ? 1 : items_.size();
  return bytes_of_items_ + kept * figures_.bytes_of_largest +
         2 * sizeof(double) * figures_.numbers.size();
}

Datum Tally::take_partial() {
  Datum partial{Datum::Kind::list, 0, std::string(to_wire(figures_).view())};
  while (!items_.empty()) partial.list.push_back(std::move(items_.extract(items_.begin()).value()));
  return partial;
}

Datum Tally::take_result(const Reducer& reducer, bool is_replay) {
  using enum Reducer::Kind;
  const Reducer::Kind kind = reducer.kind;
  const auto seen = static_cast<double>(figures_.count);
  if (kind == list || kind == sample) {
    Datum all{Datum::Kind::list};
    for (const std::string& item : items_)
      all.list.push_back(item.substr(std::min(kind == sample ? sizeof(uint64_t) : 0, item.size())));
    return all;
  }
  if (reducer.keeps_distinct()) return Datum::of(static_cast<double>(items_.size()));
  if (kind == deviation) return Datum::of(deviation_of(figures_.numbers));
  if (kind == quantile) return Datum::of(quantile_of(figures_.numbers, reducer.share));
  if (kind == first) return std::move(figures_.chosen);
  if (figures_.count == 0) return reducer.of_nothing;
  if (kind == min || kind == max) return figures_.chosen;
  const double total = is_replay ? figures_.chosen.number().value_or(0) : figures_.sum.value();
  return Datum::of(kind == count ? seen : kind == average ? total / seen : total);
}

}  // namespace coterie::state::search
