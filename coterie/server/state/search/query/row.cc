// See row.h.
#include "coterie/server/state/search/query/row.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <limits>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/text/numbers.h"

namespace coterie::state::search {

// Processors differ in the sign of a NaN.
Datum Datum::of(double number) {
  return {Kind::number,
          std::bit_cast<uint64_t>(std::isnan(number) ? std::numeric_limits<double>::quiet_NaN()
                                                     : number)};
}

std::optional<double> Datum::number() const {
  if (kind == Kind::number) return std::bit_cast<double>(bits);
  return kind == Kind::text ? parse_double(text) : std::nullopt;
}

std::string Datum::printed() const {
  if (kind != Kind::number) return text;
  const auto value = std::bit_cast<double>(bits);
  if (std::abs(value) < 9e18 && value == std::floor(value))
    return std::to_string(static_cast<int64_t>(value));
  return fmt::format("{:.12g}", value);
}

void Datum::write(ReplyBuilder& reply) const {
  if (kind != Kind::list && !list.empty()) return reply.bulk(list[0]);
  if (kind == Kind::text) return reply.bulk(text);
  if (kind != Kind::list) return is_null() ? reply.null() : reply.bulk(printed());
  reply.array(list.size());
  for (const std::string& one : list) reply.bulk(one);
}

uint64_t Datum::bytes() const {
  uint64_t sum = 80 + text.size();
  for (const std::string& one : list) sum += 32 + one.size();
  return sum;
}

int compare(const Datum& one, const Datum& other, bool descending) {
  const auto order = [](const auto& a, const auto& b) { return a < b ? -1 : b < a ? 1 : 0; };
  if (one.kind != other.kind) return order(one.kind, other.kind);
  if (descending) return compare(other, one);
  if (one.kind != Datum::Kind::number)
    return one.kind == Datum::Kind::list ? order(one.list, other.list)
                                         : one.text.compare(other.text);
  const auto a = std::bit_cast<double>(one.bits), b = std::bit_cast<double>(other.bits);
  return std::isnan(a) || std::isnan(b) ? order(std::isnan(a), std::isnan(b)) : order(a, b);
}

bool ByValues::operator()(const std::vector<Datum>& one, const std::vector<Datum>& other) const {
  for (size_t i = 0; i < one.size(); ++i) {
    const bool descends = descending != nullptr && i < descending->size() && (*descending)[i];
    if (const int order = compare(one[i], other[i], descends)) return order < 0;
  }
  return false;
}

const Datum& Row::operator[](std::string_view name) const {
  static const Datum null;
  const auto found = std::ranges::find(cells, name, &Cell::name);
  return found == cells.end() ? null : found->value;
}

void Row::set(std::string_view name, Datum value) {
  const auto found = std::ranges::find(cells, name, &Cell::name);
  if (found == cells.end()) return cells.push_back({std::string(name), std::move(value)});
  found->value = std::move(value);
}

uint64_t Row::bytes() const {
  uint64_t sum = 64 + key.size() + rank.bytes() + sorted.bytes() + score.bytes();
  for (const Cell& cell : cells) sum += 32 + cell.name.size() + cell.value.bytes();
  return sum;
}

std::string too_many_results_error(uint64_t bytes_max) {
  return fmt::format(
      "OOM the results need more than the {} bytes of working memory that the smallest node "
      "allows: narrow the query, or ask for fewer rows or fields",
      bytes_max);
}

}  // namespace coterie::state::search
