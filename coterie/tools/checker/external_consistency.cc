// See external_consistency.h.
#include "coterie/tools/checker/external_consistency.h"

#include <algorithm>
#include <numeric>
#include <optional>
#include <utility>

#include <fmt/format.h>

namespace coterie::checker {

namespace {

using Transactions = std::vector<StampedTransaction>;

// A read comes after the writes of its own timestamp.
std::pair<int64_t, bool> position(const StampedTransaction& one) {
  return {one.timestamp, one.read_only};
}

template <class Key>
std::vector<size_t> ordered_by(const Transactions& history, Key key) {
  std::vector<size_t> order(history.size());
  std::iota(order.begin(), order.end(), size_t{0});
  std::stable_sort(order.begin(), order.end(),
                   [&](size_t a, size_t b) { return key(history[a]) < key(history[b]); });
  return order;
}

CheckResult check_order(const Transactions& history) {
  const std::vector<size_t> ends = ordered_by(history, [](const auto& one) { return one.ended; });
  auto next_end = ends.begin();
  std::optional<size_t> highest;  // of the writes that have ended
  for (const size_t i : ordered_by(history, [](const auto& one) { return one.began; })) {
    for (; next_end != ends.end() && history[*next_end].ended <= history[i].began; ++next_end) {
      const StampedTransaction& ended = history[*next_end];
      if (!ended.read_only && (!highest || ended.timestamp > history[*highest].timestamp))
        highest = *next_end;
    }
    if (!highest || position(history[*highest]) < position(history[i])) continue;
    std::string why = fmt::format(
        "a write with timestamp {} was confirmed before a {} with timestamp {} began",
        history[*highest].timestamp, history[i].read_only ? "read" : "write", history[i].timestamp);
    return {Verdict::violated, std::move(why), {*highest, i}, Bound::none, ""};
  }
  return {};
}

CheckResult check_reads(const Transactions& history) {
  std::map<std::string, int64_t> balances;
  for (const size_t i : ordered_by(history, position)) {
    for (const auto& [account, amount] : history[i].amounts) {
      int64_t& balance = balances[account];
      if (!history[i].read_only) {
        balance += amount;
      } else if (amount != balance) {
        std::string why =
            fmt::format("a read at {} saw {} in {}, but the writes until then make {}",
                        history[i].timestamp, amount, account, balance);
        return {Verdict::violated, std::move(why), {i}, Bound::none, account};
      }
    }
  }
  return {};
}

}  // namespace

CheckResult check_external_consistency(const Transactions& history) {
  const CheckResult order = check_order(history);
  return order.verdict == Verdict::holds ? check_reads(history) : order;
}

}  // namespace coterie::checker
