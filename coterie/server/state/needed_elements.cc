// See needed_elements.h. Arguments that the command will refuse only lead to blocks that nobody needs.
#include "coterie/server/state/needed_elements.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/scan_elements.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/collection_trees.h"

namespace coterie::state {

namespace {

using ElementArgs = std::span<const std::string_view>;

constexpr uint64_t followed_elements_max = 128;  // whose blocks in the other order are fetched too
constexpr int queue_blocks_ahead = 2;

// Every `step`-th of these words names an element.
struct NamedWords {
  ElementArgs words;
  size_t step = 1;
  ElementArgs scores = {};  // at the same indexes, if the command has any

  size_t count() const { return (words.size() + step - 1) / step; }
};

std::optional<NamedWords> named_words(const CommandDefinition& command, ElementArgs args) {
  const ElementArgs rest = args.subspan(1);
  if (command.needs == Needs::named_elements) return NamedWords{rest};
  if (command.needs == Needs::named_pairs) return NamedWords{rest, 2};
  if (command.needs == Needs::last_word) return NamedWords{args.last(1)};
  if (command.needs == Needs::scored_members || command.needs == Needs::raised_member) {
    const size_t step = command.family == Family::geo ? 3 : 2;
    ElementArgs scored = rest;
    while (!scored.empty() && !parse_double(scored.front())) scored = scored.subspan(1);
    if (scored.size() < step) return NamedWords{};
    return NamedWords{scored.subspan(step - 1), step, step == 2 ? scored : ElementArgs()};
  }
  if (command.needs != Needs::listed_fields) return std::nullopt;
  for (size_t i = 0; i + 2 < rest.size(); ++i) {
    if (!same_word(rest[i], "FIELDS")) continue;
    const ElementArgs fields = rest.subspan(i + 2);
    return NamedWords{fields, parse_integer(rest[i + 1]) == std::ssize(fields) ? 1u : 2u};
  }
  return NamedWords{};
}

// The number after the keyword, or else the one that is the only argument after the key.
uint64_t count_asked(const CommandDefinition& command, ElementArgs args, uint64_t otherwise) {
  const bool follows_key =
      args.size() == 2 && !command.has(flag_blocking) && command.needs != Needs::scanned_elements;
  uint64_t count = otherwise;
  if (follows_key) parse_unsigned(args[1], count);
  for (size_t i = 1; i + 1 < args.size(); ++i) {
    if (same_word(args[i], "COUNT")) parse_unsigned(args[i + 1], count);
  }
  return count;
}

// A range of a list or sorted set, as the arguments give it.
struct AskedRange {
  enum class By : uint8_t { rank, score, name };

  static std::optional<AskedRange> of(Needs needs, ElementArgs args);
  // REQUIRES for both: by != rank. It may be too wide by an element at each end.
  std::optional<std::pair<uint64_t, uint64_t>> places(const SortedSetValue& set) const;
  Range ranks(const Value& value) const;

  By by = By::rank;
  bool falls = false;
  std::string_view least = {}, greatest = {};
  uint64_t skipped = 0, limit = UINT64_MAX;
};

std::optional<AskedRange> AskedRange::of(Needs needs, ElementArgs args) {
  using enum Needs;
  AskedRange range;
  if (needs == rising_scores || needs == falling_scores) range.by = By::score;
  if (needs == rising_names || needs == falling_names) range.by = By::name;
  if (args.size() < 3 || (range.by == By::rank && needs != rising_range && needs != falling_range))
    return std::nullopt;
  range.falls = needs == falling_range || needs == falling_scores || needs == falling_names;
  for (size_t i = 3; i < args.size(); ++i) {
    range.falls |= same_word(args[i], "REV");
    if (same_word(args[i], "BYSCORE")) range.by = By::score;
    if (same_word(args[i], "BYLEX")) range.by = By::name;
    if (!same_word(args[i], "LIMIT") || i + 2 >= args.size()) continue;
    range.skipped = static_cast<uint64_t>(parse_integer(args[i + 1]).value_or(0));
    range.limit = static_cast<uint64_t>(parse_integer(args[i + 2]).value_or(-1));
  }
  const bool is_reversed = range.falls && range.by != By::rank;
  range.least = args[is_reversed ? 2 : 1];
  range.greatest = args[is_reversed ? 1 : 2];
  return range;
}

std::optional<std::pair<uint64_t, uint64_t>> AskedRange::places(const SortedSetValue& set) const {
  const auto place_of = [](std::string_view bound, bool is_upper) -> std::optional<uint64_t> {
    const bool is_exclusive = bound.starts_with('(');
    const auto score = parse_double(bound.substr(is_exclusive ? 1 : 0));
    if (!score) return std::nullopt;
    return place_of_score(*score + 0.0) + (is_exclusive != is_upper ? 1 : 0);
  };
  if (by == By::score) {
    const auto first = place_of(least, false), end = place_of(greatest, true);
    return first && end ? std::optional(std::pair(*first, *end)) : std::nullopt;
  }
  const std::optional<double> score = set.only_score();
  if (!score || least.empty() || greatest.empty()) return std::nullopt;
  const uint64_t place = place_of_score(*score);
  return std::pair(place + (least == "+" ? 1 : 0), place + (greatest == "+" ? 1 : 0));
}

Range AskedRange::ranks(const Value& value) const {
  const uint64_t size = value.elements();
  if (by == By::rank) {
    const Range range =
        clip_range(parse_integer(least).value_or(0), parse_integer(greatest).value_or(0), size);
    return {falls ? size - range.first - range.count : range.first, range.count};
  }
  const SortedSetValue& set = value.sorted_set();
  const auto ends = places(set);
  if (!ends) return {0, by == By::name ? size : 0};
  const auto rank_of = [&](uint64_t place, std::string_view bound) {
    if (by == By::score || bound == "+" || bound == "-") return set.by_score().rank_of_place(place);
    return set.rank_of(*set.only_score(), bound.substr(1));
  };
  const uint64_t first = rank_of(ends->first, least);
  const uint64_t end = std::min(rank_of(ends->second, greatest) + (by == By::name ? 1 : 0), size);
  const uint64_t all = end - std::min(end, first), passed = std::min(skipped, all);
  const uint64_t count = std::min(limit, all - passed);
  return {falls ? end - passed - count : first + passed, count};
}

class ElementForecast {
 public:
  ElementForecast(const Value& value, const CommandDefinition& command, ElementArgs args,
                  WantedValues& wanted)
      : value_(value), command_(command), args_(args), wanted_(wanted) {}

  void want() {
    const Needs needs = command_.needs;
    if (value_.is(ValueType::paged_string)) return want_pages();
    if (const auto named = named_words(command_, args_)) return want_named(*named);
    if (const auto range = AskedRange::of(needs, args_)) return want_range(*range);
    if (needs == Needs::all_elements && value_.is(ValueType::hash) &&
        value_.hash().is_listed_by_place())
      return trees_.want_by_place(0, size_, wanted_);
    if (needs == Needs::all_elements) return trees_.want_ranks(0, size_, wanted_);
    if (needs == Needs::scanned_elements) return want_scanned();
    if (value_.is(ValueType::hash) || value_.is(ValueType::set)) return;
    if (needs == Needs::one_rank) {
      if (const auto rank = clip_index(parse_integer(args_[1]).value_or(0), size_))
        trees_.want_ranks(*rank, 1, wanted_);
    } else if (needs == Needs::first_elements || needs == Needs::last_elements) {
      want_popped(needs == Needs::last_elements);
    } else {
      trees_.want_ranks(0, 1, wanted_);
      trees_.want_ranks(size_ - 1, 1, wanted_);
    }
  }

 private:
  bool changes_scores() const {
    return value_.is(ValueType::sorted_set) && command_.has(flag_write);
  }
  const tree::Node* by_score() const { return *trees_.all().back().root; }

  void want_score(double score, std::string_view member) {
    want_leaf(tree::leaf_of_place(by_score(), place_of_score(score + 0.0), member), wanted_);
  }

  void want_named(const NamedWords& named) {
    const bool needs_scores = changes_scores() || command_.needs == Needs::named_pairs;
    for (size_t i = 0; i < named.words.size() && !wanted_.is_full(); i += named.step) {
      const std::string_view name = named.words[i];
      const bool is_there = trees_.want_named(name, wanted_);
      if (value_.is(ValueType::hash) && value_.has_field_deadlines() && command_.has(flag_write))
        is_there ? want_deadline(name) : wanted_.ask_for_second_look();
      if (!value_.is(ValueType::sorted_set) || !needs_scores) continue;
      const std::optional<double> old = is_there ? value_.sorted_set().score(name) : std::nullopt;
      if (!is_there) wanted_.ask_for_second_look();
      if (old) want_score(*old, name);
      if (named.scores.empty() || (command_.needs == Needs::raised_member && !is_there)) continue;
      want_score(parse_double(named.scores[i]).value_or(0) +
                     (command_.needs == Needs::raised_member ? old.value_or(0) : 0),
                 name);
    }
  }

  // Most new deadlines are the latest.
  void want_deadline(std::string_view field) {
    const tree::Node* root = *trees_.all().back().root;
    const uint64_t place = DeadlineTraits::place({value_.hash().deadline_ms(field), field});
    want_leaf(tree::leaf_of_place(root, place, field), wanted_);
    want_leaf(tree::leaf_at(root, tree::size_of(root) - 1).leaf, wanted_);
  }

  void want_range(const AskedRange& range) {
    const bool is_sorted_set = value_.is(ValueType::sorted_set);
    if (!is_sorted_set && (range.by != AskedRange::By::rank || !value_.is(ValueType::list))) return;
    if (range.by != AskedRange::By::rank) {
      const auto ends = range.places(value_.sorted_set());
      if (!ends) return;
      const bool has_first = want_bound(range, ends->first, range.least);
      if (!want_bound(range, ends->second, range.greatest) || !has_first)
        return wanted_.ask_for_second_look();
    }
    const Range ranks = range.ranks(value_);
    if (!is_sorted_set && command_.has(flag_write)) {  // it trims the list
      trees_.want_ranks(ranks.first, 1, wanted_);
      return trees_.want_ranks(ranks.first + ranks.count - 1, 1, wanted_);
    }
    if (command_.has(flag_large_reply) || command_.has(flag_write)) want_members(ranks);
  }

  bool want_bound(const AskedRange& range, uint64_t place, std::string_view bound) {
    std::optional<std::string_view> name;
    if (range.by == AskedRange::By::name && bound != "+" && bound != "-") name = bound.substr(1);
    const tree::Node* leaf = tree::leaf_of_place(by_score(), place, name);
    if (!leaf->is_stored_leaf()) return true;
    const tree::StoredLeaf& stored = tree::stored_leaf(leaf);
    const bool is_outside = place <= stored.first_place || place > stored.last_place;
    return (is_outside && !name) || want_leaf(leaf, wanted_);
  }

  void want_members(Range ranks) {
    trees_.want_ranks(ranks.first, ranks.count, wanted_);
    if (!changes_scores() || command_.has(flag_denyoom)) return;
    for (uint64_t i = 0; i < std::min(ranks.count, followed_elements_max); ++i) {
      const tree::Node* leaf = tree::leaf_at(by_score(), ranks.first + i).leaf;
      if (leaf->is_stored_leaf() && !tree::stored_leaf(leaf).block->is_cached())
        return wanted_.ask_for_second_look();
      trees_.want_named(value_.sorted_set().at(ranks.first + i).member.view(), wanted_);
    }
  }

  // The earlier requests of an entry have not taken their elements yet.
  void want_popped(bool from_end) {
    const uint64_t count = std::min(count_asked(command_, args_, 1), size_);
    const uint64_t taken = wanted_.count_taken(&value_, count);
    if (taken >= size_) return;
    const uint64_t left = std::min(count, size_ - taken);
    want_members({from_end ? size_ - taken - left : taken, left});
    if (value_.is(ValueType::list))
      read_queue_ahead(from_end ? size_ - 1 - taken : taken, from_end);
  }

  // A pop that begins a block is a sign that the next ones will be needed soon.
  void read_queue_ahead(uint64_t rank, bool from_end) const {
    CollectionTrees::Leaf at = trees_.leaf_at(rank);
    if (!at.leaf->is_stored_leaf()) return;
    for (int i = 0; i < queue_blocks_ahead && (from_end ? at.first > 0 : at.end() < size_); ++i) {
      at = trees_.leaf_at(from_end ? at.first - 1 : at.end());
      read_leaf_ahead(at.leaf, wanted_);
    }
  }

  void want_scanned() {
    const uint64_t place = ElementScan::place_of_cursor(parse_cursor(args_[1]).value_or(0));
    const uint64_t count = count_asked(command_, args_, ScanOptions().count);
    for (const CollectionTrees::Tree& one : trees_.all()) {
      if (!one.type->is_ordered || one.type->is_second_order() || one.size() == 0) continue;
      const tree::Node* leaf = tree::leaf_of_place(*one.root, place, {});
      want_leaf(leaf, wanted_);
      // The cursor may stand anywhere in the first leaf.
      for (uint64_t seen = 0; seen <= count && !wanted_.is_full(); seen += leaf->count) {
        const uint64_t last = leaf->is_stored_leaf() ? tree::stored_leaf(leaf).last_place
                                                     : one.type->place(leaf, leaf->count - 1u);
        leaf = tree::leaf_after_place(*one.root, last);
        if (leaf == nullptr) break;
        want_leaf(leaf, wanted_);
      }
    }
  }

  void want_pages() {
    const uint64_t bytes = value_.as<PagedString>().size();
    const auto number = [&](size_t i, int64_t otherwise) {
      return i < args_.size() ? parse_integer(args_[i]).value_or(otherwise) : otherwise;
    };
    Range range{bytes - 1, 1};
    if (command_.needs == Needs::one_rank) range.first = static_cast<uint64_t>(number(1, 0));
    if (command_.needs == Needs::one_bit) range.first = static_cast<uint64_t>(number(1, 0)) / 8;
    if (command_.needs == Needs::rising_range)
      range = clip_part(number(1, 0), number(2, -1), bytes);
    if (command_.needs == Needs::value && !command_.has(flag_write) &&
        command_.reach != Reach::script)
      range = {0, bytes};
    if (range.first >= bytes || range.count == 0) return;
    const uint64_t first = range.first / PagedString::page_bytes;
    trees_.want_ranks(first, (range.first + range.count - 1) / PagedString::page_bytes - first + 1,
                      wanted_);
  }

  const Value& value_;
  const CommandDefinition& command_;
  const ElementArgs args_;
  WantedValues& wanted_;
  const CollectionTrees trees_ = CollectionTrees::of(value_);
  const uint64_t size_ = value_.elements();
};

}  // namespace

void want_elements(const Value& value, const CommandDefinition& command,
                   std::span<const std::string_view> args, WantedValues& wanted) {
  ElementForecast(value, command, args, wanted).want();
}

uint64_t changed_elements(const Value& value, const CommandDefinition& command,
                          std::span<const std::string_view> args) {
  if (command.reach == Reach::script) return 0;  // each of its calls is counted
  if (const auto named = named_words(command, args)) return std::max<uint64_t>(named->count(), 1);
  if (value.is(ValueType::paged_string)) {
    uint64_t pages = args.size();
    for (const std::string_view word : args) pages += word.size() / PagedString::page_bytes;
    return pages;
  }
  if (!value.is(ValueType::list)) {
    const auto range = AskedRange::of(command.needs, args);
    if (range && value.is(ValueType::sorted_set))
      return std::max<uint64_t>(range->ranks(value).count, 1);
    return std::max<uint64_t>(count_asked(command, args, 1), 1);
  }
  if (command.needs == Needs::one_rank) return 1;
  if (command.needs != Needs::matching_elements) return 0;
  const int64_t count = parse_integer(args[1]).value_or(1);
  if (count == 0) return value.elements();
  return count < 0 ? 0 - static_cast<uint64_t>(count) : static_cast<uint64_t>(count);
}

}  // namespace coterie::state
