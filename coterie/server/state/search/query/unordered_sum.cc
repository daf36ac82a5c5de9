// See unordered_sum.h.
#include "coterie/server/state/search/query/unordered_sum.h"

#include <algorithm>
#include <bit>
#include <cmath>

namespace coterie::state::search {

namespace {

__extension__ using BinContent = unsigned __int128;  // in two's complement

BinContent content_of(const UnorderedSum::Bin& bin) { return BinContent{bin.high} << 64 | bin.low; }

void add_to_bin(std::vector<UnorderedSum::Bin>& bins, uint8_t place, BinContent more) {
  auto bin = std::ranges::lower_bound(bins, place, {}, &UnorderedSum::Bin::place);
  if (bin == bins.end() || bin->place != place) bin = bins.insert(bin, {place});
  const BinContent sum = content_of(*bin) + more;
  bin->low = static_cast<uint64_t>(sum), bin->high = static_cast<uint64_t>(sum >> 64);
}

}  // namespace

void UnorderedSum::add(double number) {
  if (!std::isfinite(number)) {
    not_finite |= std::isnan(number) ? 4 : number > 0 ? 1 : 2;
    return;
  }
  const auto bits = std::bit_cast<uint64_t>(number);
  const uint64_t exponent = bits >> 52 & 0x7ff, one = uint64_t{1} << 52;
  const uint64_t digits = exponent == 0 ? 2 * (bits % one) : one + bits % one;
  const BinContent size = BinContent{digits} << exponent % 32;
  if (digits != 0) add_to_bin(bins, static_cast<uint8_t>(exponent / 32), number < 0 ? -size : size);
}

void UnorderedSum::add(const UnorderedSum& other) {
  not_finite |= other.not_finite;
  for (const Bin& bin : other.bins) add_to_bin(bins, bin.place, content_of(bin));
}

double UnorderedSum::value() const {
  if (not_finite != 0)
    return not_finite == 1 ? HUGE_VAL : not_finite == 2 ? -HUGE_VAL : std::nan("");
  double sum = 0;
  for (const Bin& bin : bins) {
    const bool is_negative = bin.high >> 63 != 0;
    const auto size = static_cast<double>(is_negative ? -content_of(bin) : content_of(bin));
    sum += std::ldexp(is_negative ? -size : size, 32 * bin.place - 1'075);
  }
  return sum;
}

}  // namespace coterie::state::search
