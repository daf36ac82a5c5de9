// VSIM, which looks at every element or its outline in slices, and VRANGE (vector_sets.h).
#include <algorithm>
#include <array>
#include <set>
#include <tuple>
#include <utility>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/search/vector_sets.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/search/query/expression.h"
#include "coterie/server/state/text/errors.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/text/replies.h"

namespace coterie::state::search {

namespace {

struct ElementChoice {
  uint64_t count = 10;
  std::optional<Probe> probe = {};
  float distance_most = 2;
  std::optional<Expression> filter = {};
  bool with_scores = false, with_attributes = false;
};

// None: the filter cannot use it.
std::optional<Datum> datum_of_attribute(const Expression& filter, const json::Node& node) {
  if (node.is_number()) return Datum::of(node.as_real());
  if (node.is(json::Kind::boolean)) return Datum::of(node.as_boolean() ? 1 : 0.0);
  if (node.is(json::Kind::string)) return Datum::of(node.as_string());
  if (node.is(json::Kind::object) && filter.coerces()) return std::nullopt;
  if (!node.is(json::Kind::array)) return Datum();
  Datum list{Datum::Kind::list};
  const bool is_usable =
      node.visit(0, [&](uint32_t, const std::string_view*, const json::Node& child) {
        const std::optional<Datum> element = datum_of_attribute(filter, child);
        if (element) list.list.push_back(filter.element_of(*element));
        return element.has_value();
      });
  return is_usable ? std::optional(std::move(list)) : std::nullopt;
}

// As in Redis, an element fails if it lacks any attribute that the filter names.
bool passes_filter(const Expression& filter, std::string_view attributes) {
  const Result<json::Node> root = json::parse(attributes);
  if (!root) return false;
  Row row;
  for (const std::string& name : filter.names()) {
    const json::NodeRef node = root->find(name);
    if (node == nullptr) return false;
    if (!row[name].is_null()) continue;
    std::optional<Datum> datum = datum_of_attribute(filter, *node);
    if (!datum) return false;
    row.set(name, *std::move(datum));
  }
  return filter.holds_for(row);
}

class ElementScan final : public LargeReply {
 public:
  ElementScan(const VectorSetValue& set, ElementChoice choice)
      : set_(set.fields()),
        outlines_(set.outlines()),
        choice_(std::move(choice)),
        outline_(outlines_.empty() ? std::nullopt : choice_.probe->for_outlines()) {}
  ElementScan(const ElementScan&) = delete;
  ElementScan& operator=(const ElementScan&) = delete;

  static uint64_t work_of_each(const HashValue& set, const ElementChoice& choice) {
    return 1 + set.content_bytes() / (set.size() + 1) / 512 +
           (choice.filter ? 8 + choice.filter->size() : 0);
  }
  Cost cost() const override { return {set_.size() * work_of_each(set_, choice_), 0}; }
  bool write(uint64_t elements, ReplyBuilder& reply) override {
    const uint64_t count = std::max<uint64_t>(elements / work_of_each(set_, choice_), 1);
    outline_ ? examine_by_outlines(count) : examine_all(std::min(count, set_.size() - next_));
    for (const std::optional<FieldText>& one : std::exchange(waiting_, {})) {
      if (one) examine(one->field.view(), one->value.view());
    }
    if (next_ == set_.size()) write_best(reply);
    return next_ == set_.size();
  }

 private:
  // It is examined a little later, so that several are on their way into the processor's cache at once.
  void queue(const FieldText& one) {
    constexpr size_t line_bytes = 64;
    std::optional<FieldText>& place = waiting_[queued_++ % waiting_.size()];
    if (place) examine(place->field.view(), place->value.view());
    place = one;
    const std::string_view sketch =
        one.value.view().substr(0, sketch_bytes(choice_.probe->dimensions()));
    for (size_t at = 0; at < sketch.size(); at += line_bytes) __builtin_prefetch(&sketch[at]);
  }

  void examine_all(uint64_t count) {
    set_.visit(next_, count, [&](const FieldText& one) { queue(one); });
    next_ += count;
  }

  // `count`: of elements, each of which takes as long as many outlines.
  void examine_by_outlines(uint64_t count) {
    constexpr int64_t outlines_an_element = 16;
    int64_t work =
        static_cast<int64_t>(std::min<uint64_t>(count, UINT32_MAX)) * outlines_an_element;
    outlines_.visit(next_, [&](const OutlinedElement& one) {
      if (outline_->possibly_within({one.outline.data(), one.outline.size()},
                                    choice_.distance_most) != 0) {
        queue({ElementText(one.name.view()), *set_.find(one.name.view(), 0)});
        work -= 2 * outlines_an_element;
      }
      return ++next_, --work > 0;
    });
  }

  void examine(std::string_view name, std::string_view bytes) {
    const Probe& probe = *choice_.probe;
    const VectorElement element(bytes);
    if (element.dimensions != probe.dimensions() ||
        probe.distance_least(element.sketch) > choice_.distance_most ||
        (choice_.filter && !passes_filter(*choice_.filter, element.attributes)))
      return;
    const float distance = probe.distance(element.vector());
    if (!(distance <= choice_.distance_most)) return;
    best_.emplace(distance, name);
    if (best_.size() > choice_.count) best_.erase(std::prev(best_.end()));
    if (best_.size() < choice_.count) return;
    choice_.distance_most = best_.rbegin()->first;
  }

  void write_best(ReplyBuilder& reply) const {
    const size_t extras = (choice_.with_scores ? 1u : 0u) + (choice_.with_attributes ? 1u : 0u);
    const auto write_all = [&](ReplyBuilder& out, bool as_map) {
      as_map ? out.map(best_.size()) : out.array(best_.size() * (1 + extras));
      for (const auto& [distance, name] : best_) {
        out.bulk(name);
        if (as_map && extras == 2) out.array(2);
        if (choice_.with_scores) out.real(1 - double{distance} / 2);
        if (!choice_.with_attributes) continue;
        const std::string_view attributes = VectorElement(set_.find(name, 0)->view()).attributes;
        attributes.empty() ? out.null() : out.bulk(attributes);
      }
    };
    if (extras < 2 || set_.size() == 0) return write_all(reply, extras == 1 && set_.size() > 0);
    ReplyBuilder resp2(64, reply.bytes_max()), resp3(64, reply.bytes_max());
    write_all(resp2, false);
    write_all(resp3, true);
    reply_by_protocol(reply, resp2, resp3);
  }

  const HashValue set_;
  const CowTree<OutlinedElementTraits> outlines_;
  ElementChoice choice_;  // its bounds narrow as better elements are found
  const std::optional<Probe> outline_;
  std::array<std::optional<FieldText>, 8> waiting_;
  uint64_t next_ = 0, queued_ = 0;
  std::set<std::pair<float, std::string>> best_;
};

// False: the error has been answered.
bool pay_for_scan(Execution& x, const HashValue& set, const ElementChoice& choice) {
  constexpr uint64_t bytes_of_any_result = 96;
  if (!x.may_use(std::min(choice.count, set.size()) * bytes_of_any_result)) return false;
  x.note_work(16 * set.size() * ElementScan::work_of_each(set, choice));
  if (x.has(Feature::charged_work))  // for the vector that the others are compared with
    x.note_work(2 * set.content_bytes() / std::max<uint64_t>(set.size(), 1));
  return true;
}

void write_element_names(const Value& set, const Range& range, ReplyBuilder& reply) {
  uint64_t left = range.count;
  set.as<VectorSetValue>().names().visit(
      range.first, [&](const Bytes& name) { return reply.bulk(name.view()), --left > 0; });
}

void take_similarity_option(Arguments& in, ElementChoice& choice, bool is_replay) {
  if (in.option("WITHSCORES")) {
    choice.with_scores = true;
  } else if (in.option("WITHATTRIBS")) {
    choice.with_attributes = true;
  } else if (in.option("COUNT")) {
    choice.count = in.number("COUNT", 1, INT64_MAX);
  } else if (in.option("EPSILON")) {
    choice.distance_most = static_cast<float>(2 * in.real("EPSILON", 0, 1e9));
  } else if (in.option("FILTER")) {
    auto filter =
        Expression::parse(in.word("FILTER"), Expression::Language::vector_filter, is_replay);
    filter ? void(choice.filter = *std::move(filter)) : in.refuse("ERR " + filter.error().message);
  } else if (in.option("EF") || in.option("FILTER-EF")) {
    in.number("EF", 0, UINT32_MAX);  // the search is exact
  } else if (!in.option("TRUTH") && !in.option("NOTHREAD")) {
    in.refuse_option();
  }
}

// The first name that is within a lower bound, or beyond an upper one. None: there is no such name.
Result<std::optional<std::string>> name_at_bound(std::string_view bound, char skips_name) {
  if (bound == "-" || bound == "+")
    return bound == "-" ? std::optional(std::string()) : std::nullopt;
  if (!bound.starts_with('[') && !bound.starts_with('('))
    return refusal("ERR invalid range: a bound is -, +, [name or (name");
  return std::string(bound.substr(1)).append(bound[0] == skips_name ? 1 : 0, '\0');
}

}  // namespace

Result<void> vsim(Execution& x) {
  COTERIE_TRY(value, find_vector_value(x));
  const HashValue* set = &value->fields();
  Arguments in(x.args().subspan(1));
  Vector vector;
  if (!in.option("ELE")) {
    vector = take_vector(in);
  } else if (const auto element = set->find(in.word("ELE"), 0)) {
    vector = VectorElement(element->view()).vector();
  } else if (set->size() > 0) {
    return refusal("ERR element not found in set");
  }
  ElementChoice choice;
  while (!in.at_end()) take_similarity_option(in, choice, x.predates(Old::strict_queries));
  COTERIE_CHECK(in.outcome());
  COTERIE_CHECK(check_dimensions(*set, vector));
  const bool has_signs =
      set->size() > 0 && VectorElement(set->at(0).value.view()).quantization == Quantization::signs;
  choice.probe.emplace(has_signs ? signs_of(vector) : vector, Metric::cosine);
  if (pay_for_scan(x, *set, choice))
    x.reply_large<ElementScan>(value->as<VectorSetValue>(), std::move(choice));
  return {};
}

Result<void> vrange(Execution& x) {
  COTERIE_TRY(from, name_at_bound(x.arg(1), '('));
  COTERIE_TRY(below, name_at_bound(x.arg(2), '['));
  const std::optional<int64_t> count = x.argc() > 3 ? parse_integer(x.arg(3)) : -1;
  if (!count || x.argc() > 4)
    return refusal(std::string(count ? errors::syntax : errors::not_an_integer));
  COTERIE_TRY(value, find_vector_value(x));
  const uint64_t most = from ? static_cast<uint64_t>(*count) : 0;
  if (x.predates(Old::ordered_vector_sets) && !pay_for_scan(x, value->fields(), {.count = most}))
    return {};
  if (most == 0) return x.reply().array(0), Result<void>();
  const auto& names = value->as<VectorSetValue>().names();
  const uint64_t first = names.rank_of(std::string_view(*from)),
                 end = below ? names.rank_of(std::string_view(*below)) : names.size();
  reply_elements(x, *value, {first, std::min(most, std::max(first, end) - first)},
                 &ReplyBuilder::array, write_element_names);
  return {};
}

}  // namespace coterie::state::search
