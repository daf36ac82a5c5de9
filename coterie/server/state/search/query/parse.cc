// Query::parse() of query.h, by recursive descent. The value of a parameter is never parsed as a query.
#include <algorithm>
#include <cmath>
#include <utility>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/query.h"
#include "coterie/server/state/search/query/text_reader.h"
#include "coterie/server/state/search/words.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state::search {

namespace {

class QueryParser {
 public:
  QueryParser(std::string_view text, const Schema& schema, const Query::Options& options)
      : in_(text), schema_(schema), options_(options), bytes_(text.size()) {
    std::vector<uint16_t> all;
    for (size_t i = 0; i < schema.fields.size(); ++i) {
      if (schema.fields[i].type == FieldType::text) all.push_back(static_cast<uint16_t>(i));
    }
    texts_ = std::make_shared<const std::vector<uint16_t>>(std::move(all));
  }

  Result<Query> parse() && {
    count_part();
    if (!in_.at_end()) query_.condition = whole();
    if (!options_.similarity && in_.take("=>")) nearest();
    if (!in_.at_end()) in_.refuse("expected the end of the query");
    if (options_.similarity) similarity(*options_.similarity);
    COTERIE_CHECK(in_.outcome());
    for (const Query::Filter& one : options_.filters) COTERIE_CHECK(filter(one));
    if (!required_.empty()) {
      required_.insert(required_.begin(), std::move(query_.condition));
      query_.condition = {all_of, std::move(required_)};
    }
    query_.is_replay = options_.is_replay, query_.is_exact = options_.is_exact;
    return std::move(query_);
  }

 private:
  using enum Condition::Kind;
  using Form = Pattern::Form;

  void count_part() {
    if (++query_.parts > limits::query_parts || bytes_ > limits::query_bytes ||
        wildcards_ + query_.vectors.size() > limits::patterns) {
      in_.refuse(
          fmt::format(
              "a query has at most {} bytes, {} parts, and {} wildcards, fuzzy terms or vectors",
              limits::query_bytes, limits::query_parts, limits::patterns),
          "ERR the query is too large");
    }
  }

  static Condition joined(Condition::Kind kind, std::vector<Condition> parts) {
    std::erase_if(parts, [](const Condition& part) { return part.kind == stop_word; });
    if (parts.size() == 1) return std::move(parts[0]);
    return {parts.empty() ? stop_word : kind, std::move(parts)};
  }
  template <class Part, class GoesOn>
  static Condition series(Condition::Kind kind, const Part& part, const GoesOn& goes_on) {
    std::vector<Condition> parts;
    do parts.push_back(part());
    while (goes_on());
    return joined(kind, std::move(parts));
  }

  // Other punctuation only parts words, as it does in the texts.
  bool has_operand() {
    constexpr std::string_view meaningful = "()|-~@*%$\"{}[]:;";
    while (!in_.at_end() && is_separator(in_.rest[0]) &&
           meaningful.find(in_.rest[0]) == meaningful.npos && !in_.sees("=>") && !sees_phrase())
      in_.rest.remove_prefix(1);
    return !in_.at_end() && !in_.sees(")") && !in_.sees("|") && !in_.sees("=>");
  }
  bool sees_phrase() {
    return in_.sees("\"") ||
           (options_.dialect > 1 && in_.sees("'") && in_.rest.find('\'', 1) != in_.rest.npos);
  }

  bool take_bar() { return !has_operand() && in_.take("|"); }
  // As in Redis, it belongs to the number, and negates nothing.
  bool is_at_sign_of_number() const {
    return !options_.is_replay && in_.rest.size() > 1 && in_.rest[0] == '-' && in_.rest[1] >= '0' &&
           in_.rest[1] <= '9';
  }

  Condition whole() {
    if (options_.dialect == 1) return sequence_up_to("");
    const auto one = [&] { return operand(); };
    const auto has_more = [&] { return has_operand(); };
    return series(
        any_of, [&] { return series(all_of, one, has_more); }, [&] { return take_bar(); });
  }

  // In dialect 1, `|` binds more tightly than a sequence, except for one of plain words. A field covers
  // all alternatives after it, and `-` and `~` cover a whole sequence.
  bool has_wide_prefixes() const { return options_.dialect == 1 && !options_.is_replay; }
  Condition alternatives() {
    return series(
        any_of, [&] { return operand(); }, [&] { return take_bar(); });
  }
  Condition sequence_up_to(std::string_view ends) {
    return series(
        all_of, [&] { return alternatives(); },
        [&] { return has_operand() && ends.find(in_.rest[0]) == ends.npos; });
  }

  Condition operand() {
    count_part();
    if (!has_operand()) in_.refuse("expected a word, a field or '('");
    if (in_.at_end() || !in_.enter()) return {};
    Condition result;
    if (const bool negates = !is_at_sign_of_number() && in_.take("-"); negates || in_.take("~")) {
      result.parts.push_back(has_wide_prefixes() ? sequence_up_to(negates ? "-~\"" : "~")
                                                 : operand());
      if (result.parts[0].kind != stop_word) result.kind = negates ? negation : optional;
    } else {
      result = atom();
      attributes(result);
    }
    in_.leave();
    return result;
  }

  Condition atom() {
    if (in_.take("(")) {
      Condition inner = whole();
      in_.expect(")");
      return inner;
    }
    if (in_.take("@")) return of_field();
    if (in_.take("ismissing(")) return missing_field();
    refuse_wildcard();
    if (sees_phrase()) return quoted(in_.take_quoted());
    if (in_.sees("%")) return fuzzy();
    const bool begins_run = is_at_word_of_run(0);
    size_t position = 0;
    return series(
        all_of, [&] { return plain_word(); },
        [&] {
          // As in a text, covid-19 is two words.
          if (is_at_sign_of_number()) return take_adjacent('-');
          return begins_run && has_operand() && !is_separator(in_.rest[0]) &&
                 is_at_word_of_run(++position);
        });
  }
  // In dialect 1, a run of words without wildcards is one operand. Its first two are no stop words.
  bool is_at_word_of_run(size_t position) const {
    if (!has_wide_prefixes()) return options_.dialect == 1;
    std::string_view rest = in_.rest;
    const bool is_stop_word = schema_.is_stop_word(lower_case(take_letters(rest)));
    return !rest.starts_with('*') && (position > 1 || !is_stop_word);
  }
  void refuse_wildcard() {
    if (in_.sees("w'") ||
        (!options_.is_replay && in_.sees("w\"") && in_.rest.find('"', 2) != in_.rest.npos))
      in_.refuse("w'...' is not supported: use * at the ends of a word");
  }
  void require_indexed_empty(std::span<const uint16_t> fields) {
    if (!options_.is_replay && options_.dialect > 1 &&
        std::ranges::none_of(fields,
                             [&](uint16_t one) { return schema_.fields[one].indexes_empty; }))
      in_.refuse(
          "Use `INDEXEMPTY` in field creation in order to index and query for empty strings");
  }
  Condition no_words() {
    if (in_field_) require_indexed_empty(*texts_);
    return {empty_text, {}, texts_};
  }

  std::string_view parameter(std::string_view name) {
    const auto found = options_.parameters.find(name);
    if (found == options_.parameters.end())
      return in_.refuse("PARAMS has no " + shown(name), "No such parameter"), "";
    bytes_ += found->second.size();
    count_part();
    return in_.outcome() ? found->second : "";
  }
  std::string_view value() {
    const std::string_view text = in_.take_up_to("]),;}|");
    return text.starts_with('$') ? parameter(text.substr(1)) : text;
  }
  double number() {
    const std::string_view text = value();
    const auto parsed =
        parse_double(same_word(text.substr(std::max<size_t>(text.size(), 8) - 8), "infinity")
                         ? text.substr(0, text.size() - 5)
                         : text);
    if (!parsed) in_.refuse("expected a number instead of " + shown(text));
    in_.take(",");
    return parsed.value_or(0);
  }
  bool take_adjacent(char letter) {
    return in_.rest.starts_with(letter) && (in_.rest.remove_prefix(1), true);
  }
  std::string letters() {
    return normal_form(
        take_adjacent('$') ? parameter(take_letters(in_.rest)) : take_letters(in_.rest),
        schema_.rules);
  }
  static Form form_of(bool star_before, bool star_after) {
    return star_before ? (star_after ? Form::infix : Form::suffix)
                       : (star_after ? Form::prefix : Form::exact);
  }

  Condition with_pattern(Pattern pattern) {
    if (!options_.is_replay && pattern.form != Form::exact && pattern.text.empty())
      in_.refuse("a wildcard or fuzzy term needs at least one letter");
    if (pattern.form != Form::exact && (++wildcards_, pattern.text.size() > limits::pattern_bytes))
      in_.refuse(
          fmt::format("a wildcard or fuzzy term has at most {} bytes", limits::pattern_bytes));
    count_part();
    const Pattern& added = query_.patterns.emplace_back(std::move(pattern));
    return {added.space == Space::tag ? tag : word,
            {},
            texts_,
            added.field,
            query_.patterns.size() - 1};
  }

  Condition plain_word() {
    const bool star_before = take_adjacent('*'), is_parameter = in_.rest.starts_with('$');
    std::string text = is_at_sign_of_number() && take_adjacent('-') ? "-" : "";
    const std::string_view before = in_.rest;
    text += letters();
    const std::string_view written = before.substr(0, before.size() - in_.rest.size());
    const bool needs_cutting =
        schema_.rules.knows_unicode && !is_ascii(is_parameter ? text : written);
    if (needs_cutting && !is_parameter)
      return all_words_of(written, star_before, take_adjacent('*'));
    if (text.empty() && !is_parameter) {
      if (!star_before) in_.refuse("expected a word: put a backslash before punctuation");
      if (in_field_ && !options_.is_replay)
        in_.refuse("* matches every key, and cannot follow a field");
      return {all_of};
    }
    if (const Form form = form_of(star_before, take_adjacent('*')); form != Form::exact)
      return with_pattern({.text = text, .form = form});
    if (in_.rest.size() > 1 && !is_separator(in_.rest[1])) take_adjacent('\'');  // an apostrophe
    if (text.empty()) return no_words();
    if (!is_parameter || options_.is_replay || std::ranges::none_of(text, is_separator))
      return needs_cutting ? all_words_of(text) : forms_of(text);
    // It is one word only in a text that has escaped its punctuation.
    return joined(any_of, {forms_of(text), all_words_of(text)});
  }

  // Ideographs in a row are a phrase, in which a wildcard would change nothing.
  Condition all_words_of(std::string_view text, bool star_before = false, bool star_after = false) {
    std::vector<std::vector<std::string>> runs;
    Tokenizer in(text, schema_.rules);
    size_t count = 0;
    for (std::string_view one; count++ <= limits::query_parts && !(one = in.next()).empty();)
      (in.continues_run() ? runs.back() : runs.emplace_back()).emplace_back(one);
    if (count > limits::query_parts) query_.parts = limits::query_parts, count_part();
    std::vector<Condition> parts;
    for (size_t i = 0; i < runs.size() && in_.outcome(); ++i) {
      const Form form = form_of(star_before && i == 0, star_after && i + 1 == runs.size());
      parts.push_back(runs[i].size() > 1    ? phrase_of(runs[i])
                      : form == Form::exact ? forms_of(runs[i][0])
                                            : with_pattern({.text = runs[i][0], .form = form}));
    }
    return joined(all_of, std::move(parts));
  }

  Condition phrase_of(const std::vector<std::string>& texts) {
    std::vector<Condition> words;
    for (const std::string& one : texts) {
      if (!schema_.is_stop_word(one)) words.push_back(with_pattern({.text = one}));
    }
    Condition result = joined(phrase, std::move(words));
    result.texts = texts_;
    return result;
  }

  Condition forms_of(const std::string& text) {
    if (schema_.is_stop_word(text)) return {};
    std::vector<Condition> forms{with_pattern({.text = text})};
    if (!options_.is_verbatim &&
        std::ranges::any_of(*texts_, [&](uint16_t one) { return schema_.fields[one].stems; })) {
      const std::string stem = stem_of(text);
      forms.push_back(with_pattern({.space = Space::stem, .text = stem}));
      if (stem != text) forms.push_back(with_pattern({.text = stem}));
    }
    return joined(any_of, std::move(forms));
  }

  Condition fuzzy() {
    size_t edits = 0;
    while (edits < 3 && take_adjacent('%')) ++edits;
    Condition result = with_pattern({.text = letters(), .form = Form::fuzzy, .edits = edits});
    in_.expect(std::string(edits, '%'));
    return result;
  }

  Condition quoted(std::string_view text) {
    if (text.empty()) return no_words();
    std::vector<Condition> phrases;
    std::vector<std::string> words;
    Tokenizer in(text, schema_.rules);
    for (std::string_view one;
         query_.parts + words.size() <= limits::query_parts && !(one = in.next()).empty();) {
      if (in.follows_gap()) phrases.push_back(phrase_of(std::exchange(words, {})));
      if (!schema_.is_stop_word(one)) words.emplace_back(one);
    }
    phrases.push_back(phrase_of(words));
    return joined(all_of, std::move(phrases));
  }

  std::optional<uint16_t> field_name(bool must_exist) {
    const std::string_view before = in_.rest;
    std::string name = take_letters(in_.rest);
    // LangChain does not escape them.
    while (take_adjacent('.')) name += "." + take_letters(in_.rest);
    const std::optional<uint16_t> field = schema_.field_named(name);
    if (!field && must_exist) {
      in_.rest = before;
      in_.refuse("the index has no field " + shown(name), "Unknown field");
    }
    return field;
  }
  bool require(uint16_t field, FieldType type) {
    const Field& own = schema_.fields[field];
    if (own.type != type)
      in_.refuse(fmt::format("{} is a {} field", shown(own.name),
                             field_type_names[static_cast<size_t>(own.type)]));
    return own.type == type;
  }

  Condition missing_field() {
    in_.expect("@");
    const uint16_t field = field_name(true).value_or(0);
    if (!schema_.fields[field].indexes_missing)
      in_.refuse("ismissing() needs a field with INDEXMISSING");
    in_.expect(")");
    return {.kind = missing, .field = field};
  }

  Condition of_field() {
    // Without the checks, a wrong field finds nothing.
    const bool checks = options_.dialect > 1 || options_.is_exact;
    std::vector<uint16_t> fields;
    do {
      if (const auto field = field_name(checks)) fields.push_back(searched(*field));
      if (fields.size() > 1) count_part();
    } while (in_.take("|"));
    if (fields.size() == 1 && !in_.sees(":")) return if_indexed(fields[0], comparison(fields[0]));
    in_.expect(":");
    if (fields.empty() && in_.take("{")) return tags(0), Condition{any_of};
    if (fields.empty() && in_.take("[")) return range_of(0), Condition{any_of};
    if (fields.size() == 1 && in_.take("{") && require(fields[0], FieldType::tag))
      return tags(fields[0]);
    if (fields.size() == 1 && in_.sees("({") && require(fields[0], FieldType::tag))
      return lists_of_tags(fields[0]);
    if (fields.size() == 1 && in_.take("[")) return if_indexed(fields[0], bracket(fields[0]));
    if (!checks)
      std::erase_if(fields,
                    [&](uint16_t one) { return schema_.fields[one].type != FieldType::text; });
    for (const uint16_t field : fields) require(field, FieldType::text);
    if (in_field_ && (has_wide_prefixes() || options_.is_exact))
      std::erase_if(fields, [&](uint16_t one) { return std::ranges::count(*texts_, one) == 0; });
    const bool was_in_field = std::exchange(in_field_, true);
    const auto outer =
        std::exchange(texts_, std::make_shared<const std::vector<uint16_t>>(std::move(fields)));
    Condition inner = has_wide_prefixes() ? after_wide_field() : operand();
    in_field_ = was_in_field;
    texts_ = outer;
    return inner;
  }
  // The field also covers the words that follow its first, whatever their form.
  Condition after_wide_field() {
    constexpr std::string_view others = "@(-~\"";
    const bool is_word = has_operand() && others.find(in_.rest[0]) == others.npos;
    return options_.is_exact && is_word ? sequence_up_to(others) : alternatives();
  }
  uint16_t searched(uint16_t field) {
    const Field& own = schema_.fields[field];
    if (options_.is_exact && !own.is_indexed) in_.refuse(unindexed_field_error(own));
    return field;
  }
  Condition if_indexed(uint16_t field, Condition condition) const {
    return schema_.fields[field].is_indexed ? std::move(condition) : Condition{any_of};
  }

  Condition tags(uint16_t field) {
    Condition any = series(
        any_of, [&] { return one_tag(field); }, [&] { return in_.take("|"); });
    in_.expect("}");
    return any;
  }
  Condition lists_of_tags(uint16_t field) {
    in_.expect("(");
    Condition any = series(
        any_of, [&] { return in_.expect("{"), tags(field); }, [&] { return in_.take("|"); });
    in_.expect(")");
    return any;
  }
  // A backslash before a letter or a digit is a part of the tag.
  std::string unescaped_tag(std::string_view text) const {
    if (options_.is_replay) return unescaped(text);
    const auto needs_escape = [](char one) {
      return is_separator(one) || one == '\\' || one == '_';
    };
    std::string plain;
    for (size_t i = 0; i < text.size(); ++i)
      plain += text[text[i] == '\\' && i + 1 < text.size() && needs_escape(text[i + 1]) ? ++i : i];
    return plain;
  }
  Condition one_tag(uint16_t field) {
    if (!options_.is_replay) refuse_wildcard();
    const bool star_before = in_.take("*");
    std::string text;
    if (in_.sees_quote()) {
      text = unescaped_tag(in_.take_quoted());
    } else if (in_.take("$")) {
      text = parameter(take_letters(in_.rest));
    } else {
      size_t end = 0;  // of the last character that is no blank
      for (size_t at = 0; at < in_.rest.size() && in_.rest[at] != '|' && in_.rest[at] != '}' &&
                          in_.rest[at] != '*';
           ++at) {
        if (!is_blank(in_.rest[at]))
          end = std::min((at += in_.rest[at] == '\\' ? 1u : 0u) + 1, in_.rest.size());
      }
      if (options_.is_exact && end > 2 && in_.rest[0] == '%' && in_.rest[end - 1] == '%')
        return in_.refuse("a tag cannot be fuzzy: use *, or a backslash before %"), Condition();
      text = unescaped_tag(std::exchange(in_.rest, in_.rest.substr(end)).substr(0, end));
      if (text.empty() && !star_before) in_.refuse("expected a tag");
    }
    if (text.empty() && !star_before) require_indexed_empty({&field, 1});
    return with_pattern({Space::tag, field,
                         schema_.fields[field].is_case_sensitive ? text : lower_case(text),
                         form_of(star_before, in_.take("*"))});
  }

  Condition range_of(uint16_t field) {
    const auto bound = [&](double inward) {
      return in_.take("(") ? std::nextafter(number(), inward) : number();
    };
    Condition result{.kind = range, .field = field, .least = bound(HUGE_VAL)};
    result.most = in_.sees("]") ? result.least : bound(-HUGE_VAL);
    in_.expect("]");
    return result;
  }
  Condition comparison(uint16_t field) {
    Condition result{.kind = range, .field = field, .least = -HUGE_VAL, .most = HUGE_VAL};
    const bool differs = in_.take("!=");
    if (differs || in_.take("==")) {
      result.least = result.most = number();
    } else if (in_.take(">")) {
      result.least = take_adjacent('=') ? number() : std::nextafter(number(), HUGE_VAL);
    } else if (in_.take("<")) {
      result.most = take_adjacent('=') ? number() : std::nextafter(number(), -HUGE_VAL);
    } else {
      in_.expect(":");
    }
    require(field, FieldType::numeric);
    return differs ? Condition{negation, {result}} : result;
  }

  Condition bracket(uint16_t field) {
    Condition result{.field = field};
    if (in_.take_keyword("VECTOR_RANGE")) {
      result.most = number();
      result.number = query_.vectors.size();
      if (add_vector(field)) result.kind = near;
    } else if (schema_.fields[field].type == FieldType::geo) {
      result.kind = circle;
      result.center = {number(), number()};
      result.most = number();
      result.most *= meters_of(value());
      if (!geo::is_on_map(result.center) || !(result.most >= 0))
        in_.refuse("expected a longitude, a latitude and a radius");
    } else {
      return require(field, FieldType::numeric), range_of(field);
    }
    in_.expect("]");
    return result;
  }
  double meters_of(std::string_view unit) {
    for (const auto& [name, meters] :
         {std::pair("m", 1.0), {"km", 1'000.0}, {"mi", 1'609.34}, {"ft", 0.3048}}) {
      if (same_word(unit, name)) return meters;
    }
    return in_.refuse("expected m, km, mi or ft"), 1;
  }

  bool add_vector(uint16_t field) {
    if (!require(field, FieldType::vector)) return false;
    if (!in_.sees("$")) in_.refuse("expected a parameter with the vector");
    return add_vector(field, value());
  }
  bool add_vector(uint16_t field, std::string_view bytes) {
    const Field& own = schema_.fields[field];
    std::optional<Vector> vector = decode_vector(bytes, own.number_type);
    if (!vector || bytes.size() != own.vector_bytes()) {
      in_.refuse(fmt::format("it has {} bytes, and {} needs {} finite numbers in {} bytes",
                             bytes.size(), shown(own.name), own.dimensions, own.vector_bytes()),
                 "ERR wrong vector");
      return false;
    }
    query_.vectors.push_back({field, Probe(*std::move(vector), own.metric)});
    return true;
  }

  void nearest() {
    in_.expect("[");
    if (!in_.take_keyword("KNN")) in_.refuse("expected KNN");
    if (!parse_unsigned(value(), query_.nearest.emplace()) || *query_.nearest > limits::results)
      in_.refuse(fmt::format("KNN takes a number of results up to {}", limits::results));
    in_.expect("@");
    const std::optional<uint16_t> field = field_name(true);
    if (!field || !add_vector(*field)) return;
    query_.vectors.back().name = "__" + schema_.fields[*field].name + "_score";
    Condition stand_in{.kind = near, .number = query_.vectors.size() - 1};
    while (!in_.at_end() && !in_.sees("]")) attribute(in_.take_up_to("]"), stand_in);
    in_.expect("]");
    attributes(stand_in);
  }

  std::optional<uint16_t> field_of_option(std::string_view name) {
    const auto field = schema_.field_named(name.substr(name.starts_with('@') ? 1 : 0));
    if (!field) in_.refuse("the index has no field " + shown(name), "Unknown field");
    return field;
  }

  // Its bounds are read like those within brackets.
  Result<void> filter(const Query::Filter& filter) {
    const std::string text = fmt::format("{}]", fmt::join(filter.bounds, " "));
    in_ = TextReader(text);
    count_part();
    const auto field = field_of_option(filter.field);
    if (field && require(*field, filter.bounds.size() == 2 ? FieldType::numeric : FieldType::geo))
      required_.push_back(if_indexed(*field, bracket(searched(*field))));
    if (!in_.at_end()) in_.refuse("expected the end of the filter");
    return in_.outcome();
  }

  void similarity(const Query::Similarity& to) {
    const auto field = field_of_option(to.field);
    if (!field || !require(*field, FieldType::vector)) return;
    const bool is_parameter =
        to.vector.starts_with('$') && (options_.parameters.contains(to.vector.substr(1)) ||
                                       to.vector.size() != schema_.fields[*field].vector_bytes());
    if (!add_vector(*field, is_parameter ? parameter(to.vector.substr(1)) : to.vector)) return;
    query_.nearest = to.count;
    if (to.radius)
      required_.push_back(
          {.kind = near, .field = *field, .number = query_.vectors.size() - 1, .most = *to.radius});
  }

  void attributes(Condition& of) {
    const std::string_view before = in_.rest;
    if (!in_.take("=>") || !in_.take("{")) return void(in_.rest = before);
    for (; in_.take("$"); in_.take(";")) {
      const std::string name = take_letters(in_.rest);
      in_.expect(":");
      attribute(name, of);
    }
    in_.expect("}");
  }
  void attribute(std::string_view name, Condition& of) {
    const auto is = [&](std::string_view keyword) { return same_word(name, keyword); };
    if (is("weight")) {
      of.weight = number();
      if (of.weight < 0 || of.weight > 1e9) in_.refuse("a weight is from 0 to 1e9");
    } else if (of.kind == near && (is("AS") || is("YIELD_DISTANCE_AS"))) {
      query_.vectors[of.number].name = value();
    } else if (of.kind == near &&
               (is("EF_RUNTIME") || is("EPSILON") || is("HYBRID_POLICY") || is("BATCH_SIZE"))) {
      value();  // the search is exact
    } else {
      in_.refuse("the attribute " + shown(name) + " is not supported here");
    }
  }

  TextReader in_;
  const Schema& schema_;
  const Query::Options& options_;
  std::shared_ptr<const std::vector<uint16_t>> texts_;  // the fields that a word is sought in
  Query query_;
  std::vector<Condition> required_;  // by options of the command
  size_t bytes_, wildcards_ = 0;
  bool in_field_ = false;
};

}  // namespace

Result<Query> Query::parse(std::string_view text, const Schema& schema, const Options& options) {
  return QueryParser(text, schema, options).parse();
}

}  // namespace coterie::state::search
