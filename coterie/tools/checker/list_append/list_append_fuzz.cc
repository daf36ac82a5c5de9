// Any bytes as a history of transactions on lists: it is kept without loss, and gets a verdict that
// can be explained.
#include "coterie/base/assert.h"
#include "coterie/tools/checker/list_append/list_append.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie::checker;
  size_t at = 0;
  const auto below = [&](int bound) -> uint32_t { return at < size ? data[at++] % bound : 0; };
  ListHistory lists;
  while (at < size) {
    Operation one;
    one.outcome = static_cast<Outcome>(below(3));
    one.called_ns = below(8);
    one.returned_ns = one.called_ns + below(8);
    if (below(2) == 1) one.pipeline = below(4);
    std::vector<Value> results(1 + below(3), Value::of(std::vector<Value>()));
    for (Value& result : results) {
      const std::string key = std::to_string(below(2));
      if (below(2) == 1) {
        one.calls.push_back({"rpush", key, {std::to_string(below(8))}});
        result = below(2) == 1 ? Value::of(below(6)) : Value::of(std::string("OK"));
        continue;
      }
      one.calls.push_back({"lrange", key, {}});
      result.list.resize(below(5));
      for (Value& item : result.list) item = Value::of(below(8));
    }
    if (one.outcome == Outcome::ok)
      one.result = results.size() == 1 ? results[0] : Value::of(results);
    if (lists.add(one)) COTERIE_ASSERT(lists.operation(lists.size() - 1) == one);
  }
  const std::vector<Anomaly> anomalies = find_anomalies(lists);
  COTERIE_ASSERT(explain(lists, anomalies).empty() == anomalies.empty());
  const Excerpt part = excerpt_of(lists, anomalies, 2);
  for (const size_t index : part.checked.operations) COTERIE_ASSERT(index < part.history.size());
  return 0;
}
