// SORT and SORT_RO: the elements of a list, set or sorted set, in the order of themselves or of
// keys that they name. Text is ordered by its bytes, and no two elements compare equal, so that
// neither the locale nor the algorithm shows in the result.
#include <algorithm>
#include <deque>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/data/cluster_settings.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/value_content.h"

namespace coterie::state {

namespace {

using Words = std::span<const std::string_view>;
using Found = std::optional<std::string_view>;

struct SortOptions {
  bool descending = false;
  bool as_text = false;   // ALPHA
  bool unsorted = false;  // BY a pattern without a star
  int64_t offset = 0, count = -1;
  std::optional<std::string_view> by, destination;
  std::vector<std::string_view> get;
  uint64_t lookups_bytes_max = WorkLimits::sort_lookups_bytes_max;
};

size_t values_of_option(std::string_view word) {
  if (same_word(word, "LIMIT")) return 2;
  return same_word(word, "BY") || same_word(word, "GET") || same_word(word, "STORE") ? 1 : 0;
}

Result<SortOptions> parse_sort_options(Words words, bool may_store) {
  SortOptions options;
  while (!words.empty() && values_of_option(words[0]) < words.size()) {
    const std::string_view word = words[0];
    if (same_word(word, "ASC") || same_word(word, "DESC")) {
      options.descending = same_word(word, "DESC");
    } else if (same_word(word, "ALPHA")) {
      options.as_text = true;
    } else if (same_word(word, "LIMIT")) {
      const auto offset = parse_integer(words[1]), count = parse_integer(words[2]);
      if (!offset || !count) return fail(Fault::invalid, std::string(errors::not_an_integer));
      options.offset = std::max<int64_t>(*offset, 0);
      options.count = *count;
    } else if (same_word(word, "BY")) {
      options.by = words[1];
      options.unsorted |= words[1].find('*') == std::string_view::npos;
    } else if (same_word(word, "GET")) {
      options.get.push_back(words[1]);
    } else if (same_word(word, "STORE") && may_store) {
      options.destination = words[1];
    } else {
      break;
    }
    words = words.subspan(1 + values_of_option(word));
  }
  if (!words.empty()) return fail(Fault::invalid, std::string(errors::syntax));
  return options;
}

// What views point into where the keyspace has no text that lasts: packed values hold integers in binary, and
// stored ones leave memory again.
struct Texts {
  std::deque<ElementText> printed;
  std::deque<Bytes> copied;
  std::vector<ScoredMember> members;

  std::string_view keep(const ElementText& text, bool leaves_memory) {
    if (leaves_memory) return copied.emplace_back(text.view()).view();
    return text.is_printed() ? printed.emplace_back(text).view() : text.view();
  }
};

// False: the pattern names no key.
bool expand_pattern(std::string_view pattern, std::string_view element, std::string& key,
                    std::string_view& field) {
  const size_t star = pattern.find('*');
  if (star == pattern.npos) return false;
  std::string_view suffix = pattern.substr(star + 1);
  if (const size_t arrow = suffix.find("->"); arrow != suffix.npos && arrow + 2 < suffix.size()) {
    field = suffix.substr(arrow + 2);
    suffix = suffix.substr(0, arrow);
  }
  key.assign(pattern, 0, star).append(element).append(suffix);
  return true;
}

// What patterns name: "#" the element, "user:*" a string, "user:*->age" a field of a hash.
class Lookups {
 public:
  Lookups(const Execution& x, Texts& texts, uint64_t bytes_max)
      : x_(x), texts_(texts), bytes_max_(bytes_max) {}

  Result<Found> find(std::string_view pattern, std::string_view element) {
    const Found found = pattern == "#" ? element : value_at(pattern, element);
    if (met_paged_string_) {
      return fail(Fault::refused, fmt::format("ERR BY and GET take strings of at most {} MiB",
                                              Limits::value_bytes_max >> 20));
    }
    bytes_ +=
        WorkLimits::sort_lookup_bytes + pattern.size() + element.size() + found.value_or("").size();
    x_.note_work((pattern.size() + found.value_or("").size()) / 4);
    x_.note_exact_work(40 + element.size() / 4);
    if (bytes_ <= bytes_max_) return found;
    return fail(
        Fault::refused,
        fmt::format(
            "ERR BY and GET would look up more than {} MiB: sort fewer elements, or use LIMIT",
            bytes_max_ >> 20));
  }

 private:
  Found value_at(std::string_view pattern, std::string_view element) {
    std::string_view field;
    if (!expand_pattern(pattern, element, key_, field)) return std::nullopt;
    const Record* record = x_.find(key_);
    if (field.empty() && record != nullptr && record->value.is(ValueType::paged_string))
      return joined_pages(StringText(record));
    if (record == nullptr || !record->value.is(field.empty() ? ValueType::string : ValueType::hash))
      return std::nullopt;
    const Value& value = record->value;
    if (!field.empty() && x_.settings().tiering && x_.predates(Old::bounded_loads))
      bytes_ += tiered_bytes(x_.state(), record->footprint());
    const auto text =
        field.empty() ? ElementText(value.string()) : value.hash().find(field, x_.expiry_ms());
    if (!text) return std::nullopt;
    return texts_.keep(*text, value.is_stored() || value.has_stored_leaves());
  }

  Found joined_pages(const StringText& text) {
    met_paged_string_ = text.size() > Limits::value_bytes_max;
    if (met_paged_string_) return std::nullopt;
    std::string whole(text.size(), '\0');
    text.copy(0, whole.size(), whole.data());
    return texts_.keep(ElementText(whole), true);
  }

  const Execution& x_;
  Texts& texts_;
  const uint64_t bytes_max_;
  std::string key_;
  uint64_t bytes_ = 0;
  bool met_paged_string_ = false;
};

struct Item {
  std::string_view element;
  // What it is ordered by, one after the other.
  double number = 0;
  Found text;
  uint64_t position = 0;
};

std::vector<Item> items_of(const Execution& x, const Value& value, const Range& range,
                           Texts& texts) {
  std::vector<Item> items;
  items.reserve(range.count);
  const auto add = [&](std::string_view element) {
    x.note_exact_work(60 + element.size() / 2);
    items.push_back({element, 0, element, items.size()});
  };
  const bool leaves_memory = value.has_stored_leaves();
  const auto keep_and_add = [&](const ElementText& one) { add(texts.keep(one, leaves_memory)); };
  if (value.is(ValueType::list)) {
    value.list().visit(range.first, range.count, keep_and_add);
  } else if (value.is(ValueType::set)) {
    value.set().visit(range.first, range.count, keep_and_add);
  } else {
    texts.members = value.sorted_set().range(range.first, range.count);
    for (const ScoredMember& one : texts.members) add(one.member.view());
  }
  return items;
}

// As C reads a number: up to a zero byte, after any white space, and nothing at all is zero.
std::optional<double> parse_weight(std::string_view text) {
  text = text.substr(0, text.find('\0'));
  if (text.empty()) return 0;
  return parse_double(text.substr(std::min(text.find_first_not_of(" \t\n\v\f\r"), text.size())));
}

Result<void> weigh(Item& item, const SortOptions& options, Lookups& lookups) {
  COTERIE_TRY(weight,
              options.by ? lookups.find(*options.by, item.element) : Result<Found>(item.text));
  if (options.as_text) {
    item.text = weight;
  } else if (const auto number = parse_weight(weight.value_or(""))) {
    item.number = *number;
  } else {
    return fail(Fault::invalid, "ERR One or more scores can't be converted into double");
  }
  return {};
}

// Those that LIMIT asks for, in order.
Result<std::vector<Item>> ordered_items(const Execution& x, const Value& value,
                                        const SortOptions& options, Lookups& lookups,
                                        Texts& texts) {
  const uint64_t size = value.elements();
  const uint64_t first = std::min(static_cast<uint64_t>(options.offset), size);
  const uint64_t count = std::min(static_cast<uint64_t>(options.count), size - first);
  if (options.unsorted && !value.is(ValueType::set)) {
    auto items =
        items_of(x, value, {options.descending ? size - first - count : first, count}, texts);
    if (options.descending) std::reverse(items.begin(), items.end());
    return items;
  }
  auto items = items_of(x, value, {0, size}, texts);
  if (!options.unsorted) {  // a set has no order to keep: it gets that of its members' text
    for (Item& item : items) {
      COTERIE_CHECK(weigh(item, options, lookups));
    }
  }
  const auto before = [&](const Item& a, const Item& b) {
    if (a.number != b.number) return (a.number < b.number) != options.descending;
    if (a.text != b.text) return (a.text < b.text) != options.descending;
    return a.position < b.position;
  };
  const auto begin = items.begin() + static_cast<ptrdiff_t>(first);
  const auto end = begin + static_cast<ptrdiff_t>(count);
  std::nth_element(items.begin(), end, items.end(), before);
  std::sort(items.begin(), end, before);
  return std::vector<Item>(begin, end);
}

// Views into the keyspace, valid until it is changed, and into `texts`.
Result<std::vector<Found>> sorted(const Execution& x, const SortOptions& options, Texts& texts) {
  std::vector<Found> results;
  const Record* record = x.find(x.arg(0));
  if (record == nullptr) return results;
  const Value& value = record->value;
  if (!value.is(ValueType::list) && !value.is(ValueType::set) && !value.is(ValueType::sorted_set))
    return fail(Fault::invalid, std::string(errors::wrong_type));
  Lookups lookups(x, texts, options.lookups_bytes_max);
  COTERIE_TRY(items, ordered_items(x, value, options, lookups, texts));
  for (const Item& item : items) {
    if (options.get.empty()) results.emplace_back(item.element);
    for (const std::string_view pattern : options.get) {
      COTERIE_TRY(found, lookups.find(pattern, item.element));
      results.push_back(found);
    }
  }
  return results;
}

// False: the error has been answered.
bool has_room_to_sort(Execution& x, const SortOptions& options) {
  const Record* record = x.keyspace().find(x.db(), KeyPlace(x.arg(0)), x.expiry_ms());
  if (record == nullptr || record->value.can_be_stored()) return true;
  const Value& value = record->value;
  if (!value.is(ValueType::list) && !value.is(ValueType::set) && !value.is(ValueType::sorted_set))
    return true;
  const uint64_t size = value.elements();
  const bool takes_range = options.unsorted && !value.is(ValueType::set);
  const uint64_t count = takes_range ? std::min(static_cast<uint64_t>(options.count), size) : size;
  const Footprint bytes = value.footprint();
  return x.may_gather(count * (bytes.heap / size + sizeof(Item)), bytes);
}

void sort(Execution& x) {
  auto options = parse_sort_options(x.args().subspan(1), x.command().kind == CommandClass::write);
  if (!options) return reply_error(x, options.error());
  if (const StateData* state = x.context().state)
    options->lookups_bytes_max = std::min(options->lookups_bytes_max, working_bytes(*state));
  if (!has_room_to_sort(x, *options)) return;
  Texts texts;
  const auto results = sorted(x, *options, texts);
  if (!results) return reply_error(x, results.error());
  if (options->destination) {
    Value list(ValueType::list);
    for (const Found& found : *results) list.list().push_back(found.value_or(""));
    return store_result(x, *options->destination, std::move(list), "sortstore");
  }
  x.reply().array(results->size());
  for (const Found& found : *results) found ? x.reply().bulk(*found) : x.reply().null();
}

// It ignores LIMIT, since the order is not known yet.
void want_sorted_values(const StateData& state, uint8_t db, Words args, WantedValues& wanted) {
  constexpr uint64_t name_bytes_max = 1u << 20;
  const auto want = [&](std::string_view key) {
    const Record* record = state.keyspace.find(db, KeyPlace(key), state.now_ms);
    if (record != nullptr) want_content(record->value, 0, 0, wanted);
    return record;
  };
  const Record* source = want(args[0]);
  auto options = parse_sort_options(args.subspan(1), true);
  if (source == nullptr || !options) return;
  const Value& value = source->value;
  if (value.has_stored_leaves() && !value.can_be_stored()) return;
  if (!wanted.are_ready()) return wanted.ask_for_second_look();
  if (options->by) options->get.insert(options->get.begin(), *options->by);
  std::string key;
  uint64_t bytes = 0;
  for (const std::string_view pattern : options->get) {
    const auto look_up = [&](const auto& element) {
      std::string_view field;
      bytes += WorkLimits::sort_lookup_bytes + pattern.size() + element.view().size();
      if (bytes <= name_bytes_max && expand_pattern(pattern, element.view(), key, field)) want(key);
    };
    if (bytes > name_bytes_max) return;
    const uint64_t count =
        std::min(value.elements(), name_bytes_max / WorkLimits::sort_lookup_bytes);
    if (value.is(ValueType::list)) value.list().visit(0, count, look_up);
    if (value.is(ValueType::set)) value.set().visit(0, count, look_up);
    if (!value.is(ValueType::sorted_set)) continue;
    for (const ScoredMember& one : value.sorted_set().range(0, count)) look_up(one.member);
  }
}

std::optional<size_t> find_destination(Words words) {
  std::optional<size_t> place;
  for (size_t i = 2; i + 1 < words.size(); i += 1 + values_of_option(words[i])) {
    if (same_word(words[i], "STORE")) place = i + 1;
  }
  return place;
}

// The keys of BY and GET follow from the data.
std::optional<size_t> not_among(Words) { return std::nullopt; }

constexpr KeySpecification keys_of_sort[] = {
    {.flags = key_ro | key_access},
    {.flags = key_ro | key_access, .find = not_among},
    {.flags = key_ow | key_update, .find = find_destination}};

constexpr CommandDefinition sort_definitions[] = {
    {.number = 221,
     .name = "sort",
     .arity = -2,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_sort,
     .parse_keys = key_grammar::sort,
     .traits = trait_looks_keys_up,
     .family = Family::generic,
     .categories = acl_set | acl_sortedset | acl_list | acl_dangerous,
     .script_cost = {CostUnit::value_per_word, 20, true},
     .summary = "Returns or stores the elements of a list, set or sorted set in order.",
     .arguments = "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA] "
                  "[STORE destination]",
     .run = sort,
     .wants_values = want_sorted_values},
    {.number = 222,
     .name = "sort_ro",
     .arity = -2,
     .flags = flag_readonly,
     .keys = std::span(keys_of_sort).first(2),
     .parse_keys = key_grammar::sort_ro,
     .traits = trait_looks_keys_up,
     .family = Family::generic,
     .categories = acl_set | acl_sortedset | acl_list | acl_dangerous,
     .script_cost = {CostUnit::value_per_word, 20, true},
     .summary = "The elements of a list, set or sorted set in order.",
     .arguments = "key [BY pattern] [LIMIT offset count] [GET pattern ...] [ASC | DESC] [ALPHA]",
     .run = sort,
     .wants_values = want_sorted_values},
};

}  // namespace

std::span<const CommandDefinition> sort_commands() { return sort_definitions; }

}  // namespace coterie::state
