// See list_orders.h.
#include "coterie/tools/checker/list_append/list_orders.h"

#include <algorithm>
#include <span>

#include <fmt/format.h>

namespace coterie::checker {

namespace {

struct AnomalyName {
  std::string_view name, meaning;
};
constexpr AnomalyName lost_append{"lost-append", "an acknowledged append is missing at the end"},
    unwritten_item{"unwritten-item", "a list holds an item that nobody appended"},
    aborted_read{"G1a", "a read saw the append of a transaction that failed"},
    intermediate_read{"G1b", "a read saw a transaction half done"},
    duplicate_item{"duplicate", "an append took effect twice"},
    incompatible_order{"incompatible-order", "transactions disagree about the order of a list"},
    internal_inconsistency{"internal", "a transaction contradicts its own reads or appends"};

class OrderInference {
 public:
  explicit OrderInference(const ListHistory& history)
      : history_(history),
        items_(history.items()),
        prefixes_(history.prefixes()),
        transactions_(history.transactions()),
        witness_(items_.size(), absent),
        next_own_(items_.size(), absent) {
    orders_.of_key.resize(history.keys().size());
    orders_.position.assign(items_.size(), absent);
    orders_.committed.resize(history.size());
  }

  ListOrders run() {
    find_lost_appends();
    place_what_was_read();
    place_by_lengths();
    for (ListOrder& order : orders_.of_key) {
      order.gapless = static_cast<uint32_t>(
          std::find(order.items.begin(), order.items.end(), absent) - order.items.begin());
    }
    for (uint32_t transaction = 0; transaction < history_.size(); ++transaction) {
      if (acknowledged(transaction)) orders_.committed[transaction] = true;
      if (orders_.committed[transaction]) follow(transaction);
    }
    find_intermediate_reads();
    return std::move(orders_);
  }

 private:
  using Access = ListHistory::Access;
  static constexpr uint32_t absent = ListHistory::absent;

  bool acknowledged(uint32_t transaction) const {
    return transaction != absent && transactions_[transaction].outcome == Outcome::ok;
  }
  std::string item_text(uint32_t item) const { return shown_item(history_, item); }

  // In `reason`, {0} is the key, {1} and {2} are the items, and {3} is the number.
  void report(const AnomalyName& what, uint32_t key, std::initializer_list<size_t> operations,
              std::string_view reason, uint32_t item = absent, uint32_t other = absent,
              uint32_t number = 0) {
    for (const Anomaly& earlier : orders_.anomalies) {
      if (earlier.name == what.name) return;
    }
    orders_.anomalies.push_back({std::string(what.name),
                                 std::string(what.meaning),
                                 {fmt::format(fmt::runtime(reason), shown_key(history_, key),
                                              item == absent ? "" : item_text(item),
                                              other == absent ? "" : item_text(other), number)},
                                 operations,
                                 std::string(history_.keys()[key].name)});
  }

  void find_lost_appends() {
    struct LastRead {
      uint32_t transaction = absent, prefix = absent;
    };
    std::vector<LastRead> last_reads(history_.keys().size());
    for (uint32_t reader = 0; reader < history_.size(); ++reader) {
      for (const Access& access : history_.accesses(reader)) {
        if (access.appends() || access.result == absent) continue;
        LastRead& last = last_reads[access.key];
        if (last.transaction == absent ||
            transactions_[last.transaction].called_ns <= transactions_[reader].called_ns)
          last = {reader, access.result};
      }
    }
    std::vector<bool> survives(items_.size());
    for (const LastRead& last : last_reads) {
      for (uint32_t at = last.prefix; at != absent && prefixes_[at].length > 0;) {
        survives[prefixes_[at].item] = true;
        at = prefixes_[at].parent;
      }
    }
    for (uint32_t item = 0; item < items_.size(); ++item) {
      const uint32_t writer = items_[item].writer,
                     reader = last_reads[items_[item].key].transaction;
      if (survives[item] || !acknowledged(writer) || reader == absent ||
          transactions_[writer].returned_ns >= transactions_[reader].called_ns)
        continue;
      return report(lost_append, items_[item].key, {writer, reader},
                    "T1 appended {1} to {0} and was answered before T2 began, but T2, the last "
                    "read of {0}, does not have it",
                    item);
    }
  }

  void place_what_was_read() {
    for (const ListHistory::Prefix& prefix : prefixes_) {
      if (prefix.length == 0) continue;
      const uint32_t key = items_[prefix.item].key, writer = items_[prefix.item].writer;
      if (writer == absent) {
        orders_.of_key[key].broken = true;
        report(unwritten_item, key, {prefix.reader},
               "T1 read {1} in {0}, which no transaction appended", prefix.item);
      } else if (transactions_[writer].outcome == Outcome::failed) {
        orders_.of_key[key].broken = true;
        report(aborted_read, key, {writer, prefix.reader},
               "T1 failed, but T2 read its item {1} in {0}", prefix.item);
      } else {
        orders_.committed[writer] = true;
      }
      // While the key is not broken its prefixes form one chain, so this one holds all placed items.
      if (!orders_.of_key[key].broken && orders_.position[prefix.item] != absent &&
          orders_.of_key[key].items.size() < prefix.length) {
        orders_.of_key[key].broken = true;
        report(duplicate_item, key, {prefix.reader}, "T1 read {1} twice in {0}", prefix.item);
      }
      place(prefix.item, prefix.length - 1, prefix.reader);
    }
  }

  void place_by_lengths() {
    std::vector<uint32_t> appended(history_.keys().size());
    for (const ListHistory::Item& item : items_) {
      if (item.writer != absent && transactions_[item.writer].outcome != Outcome::failed)
        ++appended[item.key];
    }
    for (uint32_t writer = 0; writer < history_.size(); ++writer) {
      for (const Access& access : history_.accesses(writer)) {
        // follow() reports a length of 0.
        if (!access.appends() || access.result == absent || access.result == 0) continue;
        if (access.result <= appended[access.key]) {
          place(access.item, access.result - 1, writer);
        } else if (!std::exchange(orders_.of_key[access.key].broken, true)) {
          report(unwritten_item, access.key, {writer},
                 "T1 appended {1} to {0} as item {3}, but there were not as many appends",
                 access.item, absent, access.result);
        }
      }
    }
  }

  void place(uint32_t item, uint32_t position, uint32_t witness) {
    const uint32_t key = items_[item].key;
    ListOrder& order = orders_.of_key[key];
    if (order.broken || orders_.position[item] == position) return;
    if (order.items.size() <= position) order.items.resize(position + 1, absent);
    if (const uint32_t other = order.items[position]; other != absent) {
      order.broken = true;
      return report(incompatible_order, key, {witness_[other], witness},
                    "item {3} of {0} is {1} for T1, but {2} for T2", other, item, position + 1);
    }
    if (orders_.position[item] != absent) {
      order.broken = true;
      return report(incompatible_order, key, {witness_[item], witness},
                    "{1} is item {3} of {0} for T2, but has another place for T1", item, absent,
                    position + 1);
    }
    order.items[position] = item;
    orders_.position[item] = position;
    witness_[item] = witness;
  }

  // Goes through the calls of a transaction, key by key.
  void follow(uint32_t transaction) {
    const std::span<const Access> accesses = history_.accesses(transaction);
    by_key_.assign(accesses.begin(), accesses.end());
    std::ranges::stable_sort(by_key_, {}, &Access::key);
    for (size_t first = 0, end = 0; first < by_key_.size(); first = end) {
      while (end < by_key_.size() && by_key_[end].key == by_key_[first].key) ++end;
      follow_on_key(transaction, std::span(by_key_).subspan(first, end - first));
    }
  }

  // Every result must be that of one earlier list, followed by the transaction's own appends.
  void follow_on_key(uint32_t transaction, std::span<const Access> accesses) {
    const uint32_t key = accesses[0].key;
    uint32_t length_before = absent;
    bool has_read = false;
    own_.clear();
    for (const Access& access : accesses) {
      if (access.appends()) {
        if (!own_.empty()) link_own_items(transaction, own_.back(), access.item);
        own_.push_back(access.item);
      }
      if (access.result == absent) continue;
      if (!access.appends() && !ends_with_own_items(access.result))
        return report(internal_inconsistency, key, {transaction},
                      "T1 appended {1} to {0}, and then read a list that does not end with its "
                      "appends",
                      own_.back());
      const uint32_t length = access.appends() ? access.result : prefixes_[access.result].length;
      const auto own = static_cast<uint32_t>(own_.size());
      if (length < own || (length_before != absent && length_before != length - own))
        return report(internal_inconsistency, key, {transaction},
                      "T1 found {3} items in {0}, which does not fit its earlier calls", absent,
                      absent, length);
      length_before = length - own;
      has_read = has_read || !access.appends();
    }
    if (has_read) orders_.reads.push_back({transaction, key, length_before});
  }

  bool ends_with_own_items(uint32_t prefix) const {
    for (auto item = own_.rbegin(); item != own_.rend(); ++item) {
      if (prefixes_[prefix].item != *item) return false;
      prefix = prefixes_[prefix].parent;
    }
    return true;
  }

  void link_own_items(uint32_t transaction, uint32_t earlier, uint32_t later) {
    next_own_[earlier] = later;
    const ListOrder& order = orders_.of_key[items_[later].key];
    if (!order.broken && orders_.position[later] < order.gapless &&
        orders_.position[earlier] > orders_.position[later])
      report(internal_inconsistency, items_[later].key, {transaction},
             "T1 appended {1} and then {2} to {0}, but the list does not have {1} before {2}",
             earlier, later);
  }

  void find_intermediate_reads() {
    for (const ExternalRead& read : orders_.reads) {
      if (read.length == 0 || orders_.of_key[read.key].broken) continue;
      const uint32_t last = orders_.of_key[read.key].items[read.length - 1];
      if (items_[last].writer == read.transaction) {
        report(internal_inconsistency, read.key, {read.transaction},
               "T1 read {1} in {0} before it appended that item", last);
      } else if (next_own_[last] != absent) {
        report(intermediate_read, read.key, {items_[last].writer, read.transaction},
               "T1 appended {1} and {2} to {0}, but T2 read the list up to {1} only", last,
               next_own_[last]);
      }
    }
  }

  const ListHistory& history_;
  const std::vector<ListHistory::Item>& items_;
  const std::vector<ListHistory::Prefix>& prefixes_;
  const std::vector<ListHistory::Transaction>& transactions_;
  ListOrders orders_;
  std::vector<uint32_t> witness_;   // by item: the transaction that has shown its position
  std::vector<uint32_t> next_own_;  // by item: what its writer appended to the same key next
  std::vector<Access> by_key_;      // of the transaction that is followed
  std::vector<uint32_t> own_;       // what that has appended to the key so far
};

}  // namespace

ListOrders infer_orders(const ListHistory& history) { return OrderInference(history).run(); }

std::string shown_key(const ListHistory& history, uint32_t key) {
  return describe(Value::of(std::string(history.keys()[key].name)));
}

std::string shown_item(const ListHistory& history, uint32_t item) {
  return describe(Value::of(std::string(history.items()[item].text)));
}

}  // namespace coterie::checker
