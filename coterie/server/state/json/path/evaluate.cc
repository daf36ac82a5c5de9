// Path::find(): RFC 9535, sections 2.3 to 2.5. Each selected node goes through the rest of the query
// at once, depth first. That gives the RFC's order without lists in between, and lets a test for
// existence stop at its first match. Every segment goes a level down, so the recursion is bounded by
// the depth of the document times the nesting of filters.
#include <algorithm>
#include <bit>
#include <deque>
#include <limits>

#include <fmt/format.h>

#include "coterie/server/state/json/path/characters.h"
#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/json/path/pattern.h"

namespace coterie::state::json {

namespace {

constexpr size_t compiled_patterns_max = 8;

uint64_t steps_to_read(std::string_view text) { return 1 + text.size() / 16; }
uint64_t steps_to_find_child(const Node& container) {
  return 1 + static_cast<uint64_t>(std::bit_width(container.size()));
}

// Integers of 64 bits and doubles are compared without rounding.
static_assert(std::numeric_limits<long double>::digits >= 64);
long double exact_number(const Node& number) {
  if (number.is(Kind::integer)) return static_cast<long double>(number.as_integer());
  if (const auto large = number.as_large_natural()) return static_cast<long double>(*large);
  return static_cast<long double>(number.as_real());
}

// Takes the nodes that a query selects.
struct Selection {
  std::vector<Match>* matches = nullptr;  // nullptr: they are only counted
  std::deque<NodeRef>* nodes = nullptr;   // the same without their locations
  uint64_t wanted = UINT64_MAX;           // the query stops when it has so many
  uint64_t count = 0;
  NodeRef last = nullptr;
  Location location = {};  // of the node that is looked at; only with `matches`
};

// The functions that select return false when the query must stop: it has enough, or has failed.
// After a failure the results of tests mean nothing.
class PathEvaluator {
 public:
  using Rest = std::span<const Selector>;  // begins with a segment

  PathEvaluator(const Node& root, Budget& budget) : root_(root), budget_(budget) {}

  const std::optional<Error>& error() const { return error_; }

  bool select(const Node& node, Rest query, Selection& selection) {
    if (query.empty()) return accept(node, selection);
    if (!node.is_container()) return true;
    const Rest rest = query.subspan(query[0].segment_size);
    for (const Selector& selector : query.first(query[0].segment_size)) {
      if (!spend(1) || !select_children(node, selector, rest, selection)) return false;
    }
    return !query[0].descends ||
           node.visit(0, [&](uint32_t rank, const std::string_view*, const Node& child) {
             return enter(rank, child, query, selection);
           });
  }

 private:
  using Form = Expression::Form;

  struct CompiledPattern {
    std::string text;
    PatternUse use;
    Matcher matches = {};  // none: the text is no pattern
    bool ignores_case = false;
    uint64_t weight = 0;
  };

  // Holds the values of one side of a comparison.
  struct Side {
    NodeRef single;
    std::optional<std::deque<NodeRef>> several;  // a growing vector takes thrice the memory

    size_t size() const { return several ? several->size() : 1; }
    const NodeRef& at(size_t i) const { return several ? (*several)[i] : single; }
  };

  bool spend(uint64_t steps) {
    if (error_) return false;
    budget_.used += steps;
    if (budget_.used <= budget_.steps_max) return true;
    error_ = {Fault::refused, fmt::format("the path needs more than {} steps; use a path that "
                                          "searches or selects less of the document",
                                          budget_.steps_max)};
    return false;
  }

  bool accept(const Node& node, Selection& selection) {
    if (selection.matches != nullptr) {
      if (!spend(8 + 2 * selection.location.size())) return false;
      selection.matches->push_back({NodeRef(node), selection.location});
    }
    if (selection.nodes != nullptr) selection.nodes->emplace_back(node);
    selection.last = NodeRef(node);
    return ++selection.count < selection.wanted;
  }

  bool enter(uint32_t rank, const Node& child, Rest query, Selection& selection) {
    if (!spend(1)) return false;
    if (selection.matches == nullptr) return select(child, query, selection);
    selection.location.push_back(rank);
    const bool goes_on = select(child, query, selection);
    selection.location.pop_back();
    return goes_on;
  }

  bool enter_rank(const Node& node, int64_t place, Rest query, Selection& selection) {
    const auto rank = static_cast<uint32_t>(place);
    return spend(steps_to_find_child(node) / 2) &&
           enter(rank, *node.child_at(rank), query, selection);
  }

  bool select_children(const Node& node, const Selector& selector, Rest rest,
                       Selection& selection) {
    if (selector.form == Selector::Form::name) {
      if (!node.is(Kind::object)) return true;
      if (!spend(steps_to_find_child(node) * steps_to_read(selector.name))) return false;
      const auto rank = node.rank_of(selector.name);
      return !rank || enter_rank(node, *rank, rest, selection);
    }
    if (selector.form == Selector::Form::index) {
      const int64_t size = node.is(Kind::array) ? node.size() : 0;
      const int64_t place = *selector.start < 0 ? *selector.start + size : *selector.start;
      return place < 0 || place >= size || enter_rank(node, place, rest, selection);
    }
    if (selector.form == Selector::Form::slice)
      return !node.is(Kind::array) || select_slice(node, selector, rest, selection);
    return node.visit(0, [&](uint32_t rank, const std::string_view*, const Node& child) {
      if (selector.filter && !holds(*selector.filter, child)) return !error_;
      return enter(rank, child, rest, selection);
    });
  }

  bool select_slice(const Node& array, const Selector& slice, Rest rest, Selection& selection) {
    if (slice.step == 0) return true;
    const bool forward = slice.step > 0;
    const int64_t size = array.size(), low = forward ? 0 : -1, high = low + size;
    const auto bound = [&](std::optional<int64_t> given, int64_t otherwise) {
      return given ? std::clamp(*given < 0 ? *given + size : *given, low, high) : otherwise;
    };
    const int64_t end = bound(slice.end, forward ? high : low);
    for (int64_t place = bound(slice.start, forward ? low : high);
         forward ? place < end : place > end; place += slice.step) {
      if (!enter_rank(array, place, rest, selection)) return false;
    }
    return true;
  }

  Selection selected(const Expression& query, const Node& current, uint64_t wanted) {
    Selection selection{.wanted = wanted};
    select(query.from_root ? root_ : current, query.query, selection);
    return selection;
  }

  // nullptr: what the RFC calls Nothing. A computed number lies in the NodeRef itself.
  NodeRef value_of(const Expression& expression, const Node& current) {
    if (expression.form == Form::literal) return NodeRef(expression.literal);
    if (!spend(1)) return nullptr;
    if (expression.form == Form::query) return selected(expression, current, 1).last;
    const Expression& argument = expression.operands[0];
    if (expression.form == Form::value) {
      const Selection selection = selected(argument, current, 2);
      return selection.count == 1 ? selection.last : nullptr;
    }
    if (expression.form == Form::count)
      return NodeRef(Node::natural(selected(argument, current, UINT64_MAX).count));
    const NodeRef node = value_of(argument, current);
    if (node != nullptr && node->is_container()) return NodeRef(Node::natural(node->size()));
    if (node == nullptr || !node->is(Kind::string)) return nullptr;
    const std::string_view text = node->as_string();
    if (!spend(steps_to_read(text))) return nullptr;
    const auto begins_character = [](char letter) { return (letter & 0xc0) != 0x80; };
    return NodeRef(Node::integer(std::count_if(text.begin(), text.end(), begins_character)));
  }

  bool holds(const Expression& test, const Node& current) {
    if (!spend(1)) return false;
    if (test.form == Form::query) return selected(test, current, 1).count > 0;
    if (test.form == Form::negation) return !holds(test.operands[0], current);
    if (test.form == Form::any || test.form == Form::all) {
      const bool decisive = test.form == Form::any;
      for (const Expression& operand : test.operands) {
        if (holds(operand, current) == decisive || error_) return decisive;
      }
      return !decisive;
    }
    return finds_pair(test, current) != (test.form == Form::unequal);
  }

  bool finds_pair(const Expression& test, const Node& current) {
    const Side left = values_of(test.operands[0], current);
    const Side right = values_of(test.operands[1], current);
    const uint64_t steps_per_pair = left.size() > 1 || right.size() > 1 ? 1 : 0;
    for (size_t a = 0; a < left.size(); ++a) {
      for (size_t b = 0; b < right.size(); ++b) {
        if (!spend(steps_per_pair)) return false;
        if (are_related(test, left.at(a), right.at(b))) return true;
      }
    }
    return false;
  }

  // One at least: a query that selects no node gives Nothing.
  Side values_of(const Expression& operand, const Node& current) {
    Side side;
    if (operand.form == Form::several) {
      std::deque<NodeRef>& nodes = side.several.emplace();
      Selection selection{.nodes = &nodes};
      select(operand.from_root ? root_ : current, operand.query, selection);
      if (nodes.empty()) side.several.reset();
    } else {
      side.single = value_of(operand, current);
    }
    return side;
  }

  // `!=` holds if no pair is equal, so it looks for the same pairs as `==`.
  bool are_related(const Expression& test, const NodeRef& left, const NodeRef& right) {
    if (test.form == Form::equal || test.form == Form::unequal) return equal(left, right);
    if (test.form == Form::less) return less(left, right);
    if (test.form == Form::greater) return less(right, left);
    if (test.form == Form::less_or_equal) return less(left, right) || equal(left, right);
    if (test.form == Form::greater_or_equal) return less(right, left) || equal(left, right);
    return are_strings(left, right) && is_matched(test, left->as_string(), right->as_string());
  }

  static bool are_strings(const NodeRef& a, const NodeRef& b) {
    return a != nullptr && b != nullptr && a->is(Kind::string) && b->is(Kind::string);
  }

  bool spend_to_compare(std::string_view a, std::string_view b) {
    return spend(steps_to_read(a.size() < b.size() ? a : b));
  }

  // The order of UTF-8 bytes is that of the characters.
  bool less(const NodeRef& a, const NodeRef& b) {
    if (are_strings(a, b))
      return spend_to_compare(a->as_string(), b->as_string()) && a->as_string() < b->as_string();
    return a != nullptr && b != nullptr && a->is_number() && b->is_number() &&
           exact_number(*a) < exact_number(*b);
  }

  // Whether two nodes share their memory differs between replicas, so that must save no steps.
  bool equal(const NodeRef& a, const NodeRef& b) {
    if (a == nullptr || b == nullptr) return a == nullptr && b == nullptr;
    if (a->is_number() && b->is_number()) return exact_number(*a) == exact_number(*b);
    if (a->kind() != b->kind() || a->size() != b->size()) return false;
    if (a->is(Kind::string))
      return spend_to_compare(a->as_string(), b->as_string()) && a->as_string() == b->as_string();
    if (a->is(Kind::boolean)) return a->as_boolean() == b->as_boolean();
    return a->is(Kind::null) ||
           a->visit(0, [&](uint32_t rank, const std::string_view* name, const Node& child) {
             return spend(steps_to_find_child(*b) * (name ? steps_to_read(*name) : 1)) &&
                    equal(NodeRef(child), name ? b->find(*name) : b->child_at(rank));
           });
  }

  bool is_matched(const Expression& test, std::string_view text, std::string_view pattern_text) {
    const CompiledPattern* const pattern = compiled(test, pattern_text);
    if (pattern == nullptr || !pattern->matches) return false;
    // The price is that of a search without RE2's cache of states, which may be full.
    const uint64_t steps_for_2_bytes = pattern->weight + (pattern->ignores_case ? 4 : 0);
    if (!spend(8 + (uint64_t{text.size()} + 1) * steps_for_2_bytes / 2)) return false;
    return pattern->ignores_case ? pattern->matches(folded(text)) : pattern->matches(text);
  }

  // nullptr after a failure.
  const CompiledPattern* compiled(const Expression& test, std::string_view text) {
    const PatternUse use = test.form == Form::match    ? PatternUse::match
                           : test.form == Form::search ? PatternUse::search
                                                       : PatternUse::redis;
    for (const CompiledPattern& known : patterns_) {
      if (!spend_to_compare(text, known.text)) return nullptr;
      if (known.use == use && known.text == text) return &known;
    }
    uint64_t steps = 0;
    const Result<Pattern> pattern = translate_pattern(text, use, steps);
    if (!spend(steps)) return nullptr;
    if (patterns_.size() == compiled_patterns_max) patterns_.pop_back();
    if (!pattern) {
      // By the RFC a text that is no pattern matches nothing. After `=~` the user can be told.
      const bool is_told = use == PatternUse::redis && test.operands[1].form == Form::literal;
      if (pattern.error().fault == Fault::invalid && !is_told)
        return &patterns_.emplace_back(CompiledPattern{std::string(text), use});
      error_ = pattern.error();
      return nullptr;
    }
    Result<Matcher> matcher = compile_pattern(*pattern);
    if (!matcher) {
      error_ = matcher.error();
      return nullptr;
    }
    return &patterns_.emplace_back(CompiledPattern{std::string(text), use, *std::move(matcher),
                                                   pattern->ignores_case, pattern->weight});
  }

  const Node& root_;
  Budget& budget_;
  std::optional<Error> error_;
  std::vector<CompiledPattern> patterns_;  // for one evaluation only, so that prices never vary
};

}  // namespace

Result<std::vector<Match>> Path::find(const Node& root, Budget& budget) const {
  std::vector<Match> matches;
  Selection selection{&matches};
  selection.location.reserve(std::min(query_.size(), depth_max));
  PathEvaluator evaluator(root, budget);
  evaluator.select(root, query_, selection);
  if (evaluator.error()) return std::unexpected(*evaluator.error());
  return matches;
}

}  // namespace coterie::state::json
