// See list_append.h.
#include "coterie/tools/checker/list_append/list_append.h"

#include <algorithm>
#include <set>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/tools/checker/list_append/dependency_graph.h"
#include "coterie/tools/checker/list_append/list_orders.h"
#include "coterie/tools/checker/timeline.h"

namespace coterie::checker {

namespace {

// Draws the edges between the transactions that have committed.
class GraphBuilder {
 public:
  GraphBuilder(const ListHistory& history, const ListOrders& orders)
      : history_(history),
        transactions_(history.transactions()),
        orders_(orders),
        graph_(static_cast<uint32_t>(history.size())),
        tails_(history.keys().size()) {}

  DependencyGraph build() {
    add_appends();
    add_reads();
    add_tails();
    add_pipelines();
    add_real_time();
    return std::move(graph_);
  }

 private:
  static constexpr uint32_t absent = ListHistory::absent;

  // The committed items after the known beginning of a list. Their order may be unknown, but all
  // follow that beginning and its readers.
  struct Tail {
    std::vector<uint32_t> items, readers;
  };

  uint32_t writer(uint32_t item) const { return history_.items()[item].writer; }

  void add_appends() {
    for (const ListOrder& order : orders_.of_key) {
      if (order.broken) continue;
      uint32_t previous = absent;
      for (const uint32_t item : order.items) {
        if (item == absent) continue;
        if (previous != absent)
          graph_.add(writer(previous), writer(item), Dependency::write_write, item);
        previous = item;
      }
    }
    for (uint32_t item = 0; item < history_.items().size(); ++item) {
      const uint32_t key = history_.items()[item].key;
      const ListOrder& order = orders_.of_key[key];
      if (order.broken || orders_.position[item] < order.gapless ||
          !orders_.committed[writer(item)])
        continue;
      tails_[key].items.push_back(item);
      if (order.gapless > 0)
        graph_.add(writer(order.items[order.gapless - 1]), writer(item), Dependency::write_write,
                   item);
    }
  }

  void add_reads() {
    for (const ExternalRead& read : orders_.reads) {
      const ListOrder& order = orders_.of_key[read.key];
      if (order.broken) continue;
      if (read.length > 0) {
        const uint32_t last = order.items[read.length - 1];
        graph_.add(writer(last), read.transaction, Dependency::write_read, last);
      }
      if (read.length < order.gapless) {
        const uint32_t missed = order.items[read.length];
        graph_.add(read.transaction, writer(missed), Dependency::read_write, missed);
      } else if (!tails_[read.key].items.empty()) {
        tails_[read.key].readers.push_back(read.transaction);
      }
    }
  }

  // A junction leads from the readers to the writers. A reader that is one of the writers must not
  // reach itself that way: it is the first writer, and the junction leads to the others only.
  void add_tails() {
    for (const Tail& tail : tails_) {
      if (tail.readers.empty()) continue;
      const auto has_read = [&](uint32_t item) {
        return std::binary_search(tail.readers.begin(), tail.readers.end(), writer(item));
      };
      const auto found = std::find_if(tail.items.begin(), tail.items.end(), has_read);
      const uint32_t first = found == tail.items.end() ? absent : writer(*found);
      const uint32_t junction = graph_.add_junction();
      std::set<uint32_t> others;
      for (const uint32_t item : tail.items) {
        if (writer(item) != first && others.insert(writer(item)).second)
          graph_.add(junction, writer(item), Dependency::onward, item);
      }
      for (const uint32_t reader : tail.readers) {
        if (first != absent) graph_.add(reader, first, Dependency::read_write, *found);
        if (!others.contains(reader)) graph_.add(reader, junction, Dependency::read_write);
      }
    }
  }

  // A command whose outcome is unknown may take effect later than those behind it.
  void add_pipelines() {
    std::vector<std::tuple<uint32_t, int64_t, uint32_t, uint32_t>> sent;
    for (uint32_t index = 0; index < history_.size(); ++index) {
      const ListHistory::Transaction& one = transactions_[index];
      if (one.pipeline != absent && orders_.committed[index])
        sent.emplace_back(one.client, one.called_ns, one.pipeline, index);
    }
    std::sort(sent.begin(), sent.end());
    uint32_t ahead = absent;
    for (const auto& [client, called_ns, place, index] : sent) {
      if (ahead != absent && transactions_[ahead].client == client &&
          transactions_[ahead].called_ns == called_ns && transactions_[ahead].pipeline < place)
        graph_.add(ahead, index, Dependency::pipeline);
      if (transactions_[index].outcome == Outcome::ok) ahead = index;
    }
  }

  // The answers form a chain of junctions, and a call hangs on the last answer before it. That takes
  // three edges for a transaction, however many overlap.
  void add_real_time() {
    std::vector<std::pair<int64_t, uint32_t>> answers;  // when, and the transaction or its junction
    for (uint32_t index = 0; index < history_.size(); ++index) {
      if (transactions_[index].outcome == Outcome::ok)
        answers.emplace_back(transactions_[index].returned_ns, index);
    }
    std::sort(answers.begin(), answers.end());
    for (size_t i = 0; i < answers.size(); ++i) {
      const uint32_t junction = graph_.add_junction();
      graph_.add(std::exchange(answers[i].second, junction), junction, Dependency::real_time);
      if (i > 0) graph_.add(answers[i - 1].second, junction, Dependency::onward);
    }
    for (uint32_t index = 0; index < history_.size(); ++index) {
      const auto later = std::lower_bound(answers.begin(), answers.end(),
                                          std::pair(transactions_[index].called_ns, uint32_t{0}));
      if (orders_.committed[index] && later != answers.begin())
        graph_.add(std::prev(later)->second, index, Dependency::onward);
    }
  }

  const ListHistory& history_;
  const std::vector<ListHistory::Transaction>& transactions_;
  const ListOrders& orders_;
  DependencyGraph graph_;
  std::vector<Tail> tails_;  // by key
};

// The fewer kinds of edges a cycle needs, the more models of consistency it violates.
DependencyGraph::Cycle gravest_cycle(const DependencyGraph& graph) {
  constexpr Dependencies writes = only(Dependency::write_write),
                         flow = writes | only(Dependency::write_read),
                         data = flow | only(Dependency::read_write),
                         pipelines = only(Dependency::pipeline),
                         time = pipelines | only(Dependency::real_time);
  if (!graph.has_cycle(data | time)) return {};
  for (const Dependencies order : {Dependencies{0}, pipelines, time}) {
    for (const Dependencies dependencies : {writes, flow, data}) {
      DependencyGraph::Cycle cycle = graph.short_cycle(order | dependencies);
      if (!cycle.empty()) return cycle;
    }
  }
  return {};
}

Anomaly name_of_cycle(const DependencyGraph::Cycle& cycle) {
  const auto count = [&](Dependency kind) {
    return std::ranges::count(cycle, kind, &DependencyGraph::Link::kind);
  };
  Anomaly anomaly;
  using Words = std::pair<const char*, const char*>;
  std::tie(anomaly.name, anomaly.meaning) =
      count(Dependency::read_write) > 1
          ? Words("G2", "a cycle in which several reads miss an append")
      : count(Dependency::read_write) == 1
          ? Words("G-single", "a cycle in which one read misses an append")
      : count(Dependency::write_read) > 0
          ? Words("G1c", "a cycle of appends and reads that see them")
          : Words("G0", "a cycle of appends");
  if (count(Dependency::real_time) > 0) {
    anomaly.name += "-realtime";
    anomaly.meaning += ", closed by real time";
  } else if (count(Dependency::pipeline) > 0) {
    anomaly.name += "-pipeline";
    anomaly.meaning += ", closed by the order of a pipeline";
  }
  return anomaly;
}

// In the text, {0} and {1} are the two transactions, {2} is the key and {3} the item.
std::string_view reason_of(Dependency kind) {
  switch (kind) {
    case Dependency::write_write:
      return "{1} appended {3} to {2} after an item of {0}";
    case Dependency::write_read:
      return "{1} read {3} in {2}, which {0} appended";
    case Dependency::read_write:
      return "{0} read {2} without {3}, which {1} appended";
    case Dependency::pipeline:
      return "{0} was sent ahead of {1} on the same connection";
    default:
      return "{0} was answered before {1} began";
  }
}

Anomaly anomaly_of_cycle(const ListHistory& history, const DependencyGraph::Cycle& cycle) {
  Anomaly anomaly = name_of_cycle(cycle);
  std::set<std::string_view> keys;
  for (size_t i = 0; i < cycle.size(); ++i) {
    const DependencyGraph::Link& link = cycle[i];
    std::string key, item;
    if (link.kind < Dependency::pipeline) {
      const uint32_t number = history.items()[link.item].key;
      keys.insert(history.keys()[number].name);
      key = shown_key(history, number);
      item = shown_item(history, link.item);
    }
    const std::string first = fmt::format("T{}", i + 1),
                      second = fmt::format("T{}", (i + 1) % cycle.size() + 1);
    anomaly.operations.push_back(link.from);
    anomaly.reasons.push_back(
        fmt::format("{} comes before {}, because {}", first, second,
                    fmt::format(fmt::runtime(reason_of(link.kind)), first, second, key, item)));
  }
  anomaly.key = fmt::format("{}", fmt::join(keys, " "));
  return anomaly;
}

CheckResult verdict_of(const ListHistory& history, const std::vector<Anomaly>& anomalies) {
  CheckResult checked;
  if (anomalies.empty()) return checked;
  const Anomaly& first = anomalies[0];
  checked.verdict = Verdict::violated;
  checked.key = first.key;
  checked.why =
      fmt::format("{} ({}): {}", first.name, first.meaning, fmt::join(first.reasons, "; "));
  for (size_t i = 0; i < first.operations.size(); ++i) {
    const ListHistory::Transaction& one = history.transactions()[first.operations[i]];
    checked.why += fmt::format("{} T{} by client {} at {:.3f} ms", i == 0 ? "; with" : ",", i + 1,
                               one.client, static_cast<double>(one.called_ns) / 1e6);
  }
  const std::set<size_t> distinct(first.operations.begin(), first.operations.end());
  checked.operations.assign(distinct.begin(), distinct.end());
  std::ranges::stable_sort(checked.operations, {},
                           [&](size_t i) { return history.transactions()[i].called_ns; });
  return checked;
}

}  // namespace

std::vector<Anomaly> find_anomalies(const ListHistory& history) {
  ListOrders orders = infer_orders(history);
  const DependencyGraph::Cycle cycle = gravest_cycle(GraphBuilder(history, orders).build());
  if (!cycle.empty()) orders.anomalies.push_back(anomaly_of_cycle(history, cycle));
  return std::move(orders.anomalies);
}

CheckResult check_list_append(const History& history) {
  ListHistory lists;
  for (const Operation& operation : history) {
    if (const Result<void> added = lists.add(operation); !added)
      return not_in_vocabulary(
          fmt::format("operation {}: {}", lists.size(), added.error().message));
  }
  return verdict_of(lists, find_anomalies(lists));
}

std::string explain(const ListHistory& history, const std::vector<Anomaly>& anomalies) {
  std::string text;
  for (const Anomaly& anomaly : anomalies) {
    text += fmt::format("{}{}: {}\n", text.empty() ? "" : "\n", anomaly.name, anomaly.meaning);
    for (size_t i = 0; i < anomaly.operations.size(); ++i)
      text += fmt::format("  T{} is {}\n", i + 1,
                          printable(describe(history.operation(anomaly.operations[i]))));
    for (const std::string& reason : anomaly.reasons)
      text += fmt::format("  {}.\n", printable(reason));
  }
  return text;
}

Excerpt excerpt_of(const ListHistory& history, const std::vector<Anomaly>& anomalies,
                   size_t around) {
  Excerpt excerpt{{}, verdict_of(history, anomalies)};
  std::vector<size_t>& shown = excerpt.checked.operations;
  const size_t last = shown.empty() ? history.size() : shown.back();
  const size_t end = std::min(history.size(), std::max(around, last + around / 2));
  std::set<size_t> chosen(shown.begin(), shown.end());
  for (size_t index = end - std::min(end, around); index < end; ++index) chosen.insert(index);
  const std::vector<size_t> indices(chosen.begin(), chosen.end());
  excerpt.history.reserve(indices.size());
  for (const size_t index : indices) excerpt.history.push_back(history.operation(index));
  for (size_t& index : shown)
    index = static_cast<size_t>(std::ranges::lower_bound(indices, index) - indices.begin());
  return excerpt;
}

}  // namespace coterie::checker
