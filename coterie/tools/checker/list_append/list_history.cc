// See list_history.h.
#include "coterie/tools/checker/list_append/list_history.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/tools/checker/operation_table.h"

namespace coterie::checker {

namespace {

// So that all numbers, those of the dependency graph included, have 32 bits.
constexpr size_t list_entries_max = 500'000'000;

const Value& result_of_call(const Operation& operation, size_t call) {
  return operation.calls.size() == 1 ? operation.result : operation.result.list[call];
}

bool is_text(const Value& value) { return value.kind == Value::Kind::text; }

Result<void> check_list_call(const Call& call, const Value* result) {
  const auto refuse = [](std::string why) { return fail(Fault::invalid, std::move(why)); };
  const bool appends = call.name == "rpush";
  if (!appends && call.name != "lrange")
    return refuse(fmt::format("the model list-append knows 'rpush' and 'lrange', but not '{}'",
                              describe(Value::of(call.name))));
  if (call.args.size() != (appends ? 1u : 0u))
    return refuse(fmt::format("'{}' takes {} besides its key, not {}", call.name,
                              appends ? "1 argument" : "0 arguments", call.args.size()));
  if (result == nullptr) return {};
  const auto wrong_result = [&](std::string_view expected) {
    return refuse(fmt::format("'{}' returns {}, not {}", call.name, expected,
                              result->is_null() ? "null" : describe(*result)));
  };
  if (appends) {
    const int64_t length = number_of(result->text).value_or(-1);
    if (result->text == "OK" || (length >= 0 && length < ListHistory::absent)) return {};
    return wrong_result("the new length or \"OK\"");
  }
  if (result->kind == Value::Kind::list &&
      std::all_of(result->list.begin(), result->list.end(), is_text))
    return {};
  return wrong_result("a list of strings");
}

Result<void> check_list_calls(const Operation& operation) {
  const bool known = operation.outcome == Outcome::ok;
  const size_t calls = operation.calls.size();
  if (calls == 0) return fail(Fault::invalid, "a transaction has no operations");
  if (known && operation.returned_ns < operation.called_ns)
    return fail(Fault::invalid, "it returns before it is called");
  if (known && calls > 1 && operation.result.list.size() != calls)
    return fail(
        Fault::invalid,
        fmt::format("a transaction of {} operations returns a list of as many results", calls));
  for (size_t i = 0; i < calls; ++i)
    COTERIE_CHECK(
        check_list_call(operation.calls[i], known ? &result_of_call(operation, i) : nullptr));
  return {};
}

}  // namespace

Result<void> ListHistory::check_items_are_new(const Operation& operation) const {
  if (operation.outcome == Outcome::failed) return {};
  const auto repeated = [](std::string_view key, std::string_view item) {
    return fail(
        Fault::invalid,
        fmt::format("{} is appended to {} a second time: give each 'rpush' an item of its own",
                    describe(Value::of(std::string(item))), describe(Value::of(std::string(key)))));
  };
  std::vector<std::pair<std::string_view, std::string_view>> appended;
  for (const Call& call : operation.calls) {
    if (call.args.empty()) continue;
    appended.emplace_back(call.key, call.args[0]);
    const auto key = key_numbers_.find(call.key);
    if (key == key_numbers_.end()) continue;
    const auto item = item_numbers_.find({key->second, call.args[0]});
    const uint32_t writer = item == item_numbers_.end() ? absent : items_[item->second].writer;
    if (writer != absent && transactions_[writer].outcome != Outcome::failed)
      return repeated(call.key, call.args[0]);
  }
  std::sort(appended.begin(), appended.end());
  const auto twice = std::adjacent_find(appended.begin(), appended.end());
  if (twice != appended.end()) return repeated(twice->first, twice->second);
  return {};
}

Result<void> ListHistory::add(const Operation& operation) {
  COTERIE_CHECK(check_list_calls(operation));
  COTERIE_CHECK(check_items_are_new(operation));
  if (accesses_.size() + prefixes_.size() > list_entries_max)
    return fail(Fault::invalid, "the history has more than 500 million calls and items");
  const bool known = operation.outcome == Outcome::ok;
  const auto first_access = static_cast<uint32_t>(accesses_.size());
  for (size_t i = 0; i < operation.calls.size(); ++i) {
    const Call& call = operation.calls[i];
    Access access{.key = key_of(call.key)};
    if (call.args.empty()) {
      if (known) access.result = prefix_of(access.key, result_of_call(operation, i));
    } else {
      access.item = item_of(access.key, call.args[0]);
      uint32_t& writer = items_[access.item].writer;
      if (writer == absent || operation.outcome != Outcome::failed)
        writer = static_cast<uint32_t>(size());
      if (known)
        access.result =
            static_cast<uint32_t>(number_of(result_of_call(operation, i).text).value_or(absent));
    }
    accesses_.push_back(access);
  }
  transactions_.push_back({.called_ns = operation.called_ns,
                           .returned_ns = operation.returned_ns,
                           .client = operation.client,
                           .pipeline = operation.pipeline.value_or(absent),
                           .first_access = first_access,
                           .accesses = static_cast<uint32_t>(operation.calls.size()),
                           .outcome = operation.outcome});
  return {};
}

uint32_t ListHistory::key_of(std::string_view name) {
  if (const auto found = key_numbers_.find(name); found != key_numbers_.end()) return found->second;
  const auto number = static_cast<uint32_t>(keys_.size());
  keys_.push_back({texts_.emplace_back(name), static_cast<uint32_t>(prefixes_.size())});
  prefixes_.emplace_back();
  key_numbers_.emplace(keys_.back().name, number);
  return number;
}

uint32_t ListHistory::item_of(uint32_t key, std::string_view text) {
  if (const auto found = item_numbers_.find({key, text}); found != item_numbers_.end())
    return found->second;
  const auto number = static_cast<uint32_t>(items_.size());
  items_.push_back({.text = texts_.emplace_back(text), .key = key});
  item_numbers_.emplace(std::pair(key, items_.back().text), number);
  return number;
}

uint32_t ListHistory::prefix_of(uint32_t key, const Value& list) {
  uint32_t at = keys_[key].empty;
  for (const Value& element : list.list) {
    const uint32_t first = prefixes_[at].first_child;
    if (first != absent && items_[prefixes_[first].item].text == element.text) {
      at = first;
      continue;
    }
    const uint32_t item = item_of(key, element.text);
    const auto next = static_cast<uint32_t>(prefixes_.size());
    if (first == absent) {
      prefixes_[at].first_child = next;
    } else if (const auto [child, added] = later_children_.try_emplace({at, item}, next); !added) {
      at = child->second;
      continue;
    }
    prefixes_.push_back({.parent = at,
                         .item = item,
                         .length = prefixes_[at].length + 1,
                         .reader = static_cast<uint32_t>(size())});
    at = next;
  }
  return at;
}

std::span<const ListHistory::Access> ListHistory::accesses(uint32_t transaction) const {
  const Transaction& one = transactions_[transaction];
  return std::span(accesses_).subspan(one.first_access, one.accesses);
}

Value ListHistory::result_of(const Access& access) const {
  if (access.appends())
    return access.result == absent ? Value::of(std::string("OK"))
                                   : Value::of(int64_t{access.result});
  std::vector<Value> list(prefixes_[access.result].length);
  for (const Prefix* at = &prefixes_[access.result]; at->length > 0; at = &prefixes_[at->parent])
    list[at->length - 1] = Value::of(std::string(items_[at->item].text));
  return Value::of(std::move(list));
}

Operation ListHistory::operation(size_t index) const {
  const Transaction& transaction = transactions_[index];
  Operation whole;
  whole.client = transaction.client;
  whole.called_ns = transaction.called_ns;
  whole.returned_ns = transaction.returned_ns;
  whole.outcome = transaction.outcome;
  if (transaction.pipeline != absent) whole.pipeline = transaction.pipeline;
  std::vector<Value> results;
  for (const Access& access : accesses(static_cast<uint32_t>(index))) {
    Call call{access.appends() ? "rpush" : "lrange", std::string(keys_[access.key].name), {}};
    if (access.appends()) call.args.emplace_back(items_[access.item].text);
    whole.calls.push_back(std::move(call));
    if (transaction.outcome == Outcome::ok) results.push_back(result_of(access));
  }
  if (!results.empty())
    whole.result = results.size() == 1 ? std::move(results[0]) : Value::of(std::move(results));
  return whole;
}

}  // namespace coterie::checker
