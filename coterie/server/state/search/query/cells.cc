// See cells.h.
#include "coterie/server/state/search/query/cells.h"

#include <algorithm>
#include <cmath>
#include <utility>

#include "coterie/server/state/json/text.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state::search {

namespace {

Datum datum_of_node(const json::Node& node, bool is_root, bool keeps_numbers) {
  if (is_root) return Datum::of(json::print(node));
  if (node.is(json::Kind::null)) return {};
  if (node.is(json::Kind::string)) return Datum::of(node.as_string());
  if (node.is(json::Kind::boolean)) return Datum::of(node.as_boolean() ? 1 : 0.0);
  return node.is_number() && keeps_numbers ? Datum::of(node.as_real())
                                           : Datum::of(json::print(node));
}

// Of several matches, the first counts.
Result<Datum> datum_at(const Source& source, const Value& value, int64_t now_ms, bool keeps_numbers,
                       uint64_t bytes_max, json::Budget& budget) {
  if (value.is(ValueType::hash)) {
    const auto text = value.hash().find(source.identifier, now_ms);
    return text ? Datum::of(text->view()) : Datum();
  }
  COTERIE_TRY(matches, source.path.find(value.json().root(), budget));
  if (matches.empty()) return Datum();
  Datum first = datum_of_node(*matches.front().node, source.path.is_root(), keeps_numbers);
  if (!source.shows_all) return first;
  std::string all;
  for (const auto& match : matches) {
    if (all.size() <= bytes_max)
      all.append(all.empty() ? "[" : ",").append(json::print(*match.node));
  }
  first.list = {all + "]"};
  return first;
}

void load_whole(const Source& source, const Value& value, int64_t now_ms, uint64_t bytes_max,
                Row& row) {
  if (value.is(ValueType::json)) {
    const std::string text = json::print(value.json().root());
    return row.set("$", Datum::of(source.shows_all ? "[" + text + "]" : text));
  }
  const size_t named = row.cells.size();
  uint64_t bytes = 0;
  const HashValue& hash = value.hash();
  const HashValue sorted = hash.has_deadlines() ? hash.sorted_by_place() : HashValue();
  for (const HashValue::Part& part : {hash.persistent_fields(), sorted.expiring_fields()}) {
    part.visit(0, part.size(), now_ms, [&](const FieldText& one) {
      if (bytes > bytes_max ||
          std::ranges::count(std::span(row.cells).first(named), one.field.view(), &Cell::name) > 0)
        return;
      row.cells.push_back({std::string(one.field.view()), Datum::of(one.value.view())});
      bytes += one.field.size() + row.cells.back().value.bytes();
    });
  }
}

}  // namespace

Datum indexed_datum(const SearchRequest& request, const Matcher& matcher, const Source& source,
                    const Document& document) {
  if (source.kind == Source::Kind::distance) {
    const auto distance =
        matcher.distance(request.query.vectors[source.number], document, HUGE_VAL);
    return distance ? Datum::of(double{*distance}) : Datum();
  }
  const auto field = static_cast<uint16_t>(source.number);
  if (!document.has(field)) return {};
  if (source.kind == Source::Kind::tags) {
    Datum all{Datum::Kind::list};
    for (Items tags = document.terms(field); !tags.at_end();) all.list.emplace_back(tags.next());
    return all;
  }
  if (request.schema->fields[field].type <= FieldType::text)
    return Datum::of(document.sorted_text(field));
  return document.numbers(field).size() > 0 ? Datum::of(document.numbers(field)[0]) : Datum();
}

Result<void> load_cells(const SearchRequest& request, const Matcher& matcher,
                        const Document& document, const Value* value, int64_t now_ms,
                        uint64_t bytes_max, json::Budget& budget, Row& row) {
  using Kind = Source::Kind;
  uint64_t bytes = 0;
  for (const Source& source : request.sources) {
    if (source.kind == Kind::whole_value)
      return load_whole(source, *value, now_ms, bytes_max, row), Result<void>();
    Result<Datum> loaded =
        source.kind == Kind::key     ? Datum::of(row.key)
        : source.kind == Kind::score ? row.score
        : source.kind == Kind::value
            ? datum_at(source, *value, now_ms, request.kind != SearchRequest::Kind::search,
                       bytes_max, budget)
            : indexed_datum(request, matcher, source, document);
    if (!loaded && request.query.is_exact) {
      return refusal("ERR cannot return " + shown(source.name) + " of the key " + shown(row.key) +
                     ": " + loaded.error().message);
    }
    Datum datum = std::move(loaded).value_or(Datum());
    if (datum.is_null() && datum.list.empty()) continue;
    if (source.folds_case) datum.text = lower_case(datum.text);
    bytes += datum.bytes();
    row.cells.push_back({source.name, std::move(datum)});
    if (bytes > bytes_max) break;
  }
  return {};
}

}  // namespace coterie::state::search
