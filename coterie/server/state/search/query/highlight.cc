// See highlight.h.
#include "coterie/server/state/search/query/highlight.h"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

namespace {

struct PlacedWord {
  size_t begin = 0, end = 0;         // in the text
  const Pattern* pattern = nullptr;  // that accepts it
  bool continues_run = false;
};

struct Passage {
  size_t first = 0, end = 0;  // of the words
  size_t patterns = 0, hits = 0;
};

// What a query seeks in one field.
class SoughtWords {
 public:
  SoughtWords(const SearchRequest& request, uint16_t field) : request_(request), field_(field) {
    add(request.query.condition);
  }

  const Pattern* accepting(std::string_view word) const {
    if (request_.schema->is_stop_word(word)) return nullptr;
    if (const auto found = words_.find(word); found != words_.end()) return found->second;
    if (const auto found = stems_.find(stems_.empty() ? "" : stem_of(std::string(word)));
        found != stems_.end())
      return found->second;
    const auto found =
        std::ranges::find_if(wildcards_, [&](const Pattern* one) { return one->accepts(word); });
    return found != wildcards_.end() ? *found : nullptr;
  }
  size_t work_of_each() const { return 2 + wildcards_.size(); }

 private:
  void add(const Condition& condition) {
    if (condition.kind == Condition::Kind::negation) return;
    for (const Condition& part : condition.parts) add(part);
    if (condition.kind != Condition::Kind::word ||
        std::ranges::count(*condition.texts, field_) == 0)
      return;
    const Pattern& pattern = request_.query.patterns[condition.number];
    if (pattern.form != Pattern::Form::exact) {
      wildcards_.insert(&pattern);
    } else if (pattern.space != Space::stem || request_.schema->fields[field_].stems) {
      (pattern.space == Space::stem ? stems_ : words_).emplace(pattern.text, &pattern);
    }
  }

  const SearchRequest& request_;
  const uint16_t field_;
  std::map<std::string_view, const Pattern*> words_, stems_;
  std::set<const Pattern*> wildcards_;
};

// Takes what they and their marks need from `room`, and stops when that is used up.
std::vector<PlacedWord> placed_words(const SearchRequest& request, uint16_t field,
                                     std::string_view text, int64_t& room, int64_t& work) {
  const Highlights& options = *request.highlights;
  const size_t bytes_of_marks =
      options.opening.size() + options.closing.size() + options.separator.size();
  const SoughtWords sought(request, field);
  std::vector<PlacedWord> words;
  Tokenizer in(text, request.schema->rules);
  for (std::string_view word; room >= 0 && !(word = in.next()).empty();) {
    const auto begin = static_cast<size_t>(in.source().data() - text.data());
    words.push_back(
        {begin, begin + in.source().size(), sought.accepting(word), in.continues_run()});
    room -= static_cast<int64_t>(32 + (words.back().pattern != nullptr ? bytes_of_marks : 0));
  }
  work -= static_cast<int64_t>(request.query.parts + words.size() * sought.work_of_each());
  return words;
}

// Those with the most different words of the query, in the order of the text. Without a hit, the beginning.
std::vector<Passage> best_passages(const std::vector<PlacedWord>& words,
                                   const Highlights& options) {
  std::vector<Passage> all;
  for (size_t i = 0; i < words.size(); ++i) {
    if (words[i].pattern == nullptr) continue;
    const size_t first =
        std::max(all.empty() ? 0 : all.back().end, i - std::min(i, options.words / 2));
    Passage passage{first, std::min(first + options.words, words.size())};
    std::set<const Pattern*> found;
    for (; i < passage.end; ++i) {
      if (words[i].pattern != nullptr) found.insert(words[i].pattern), ++passage.hits;
    }
    passage.patterns = found.size();
    all.push_back(passage);
    i = passage.end - 1;
  }
  if (all.empty() && !words.empty()) all.push_back({0, std::min(options.words, words.size())});
  std::ranges::stable_sort(all, std::greater(),
                           [](const Passage& one) { return std::pair(one.patterns, one.hits); });
  all.resize(std::min(all.size(), options.passages));
  std::ranges::sort(all, {}, &Passage::first);
  return all;
}

// From `begin` up to `end` of the text. Ideographs in a row share one pair of marks.
void append_marked(std::string_view text, size_t begin, size_t end,
                   std::span<const PlacedWord> words, const Highlights& options, std::string& out) {
  for (size_t i = 0; i < words.size(); ++i) {
    if (words[i].pattern == nullptr) continue;
    const size_t first = words[i].begin;
    while (i + 1 < words.size() && words[i + 1].continues_run && words[i + 1].pattern != nullptr)
      ++i;
    out.append(text, begin, first - begin).append(options.opening);
    out.append(text, first, words[i].end - first).append(options.closing);
    begin = words[i].end;
  }
  out.append(text, begin, end - begin);
}

std::optional<uint16_t> text_field_of(const SearchRequest& request, const Cell& cell) {
  const auto source = std::ranges::find(request.sources, cell.name, &Source::name);
  const std::string& identifier = source != request.sources.end() ? source->identifier : cell.name;
  const std::vector<Field>& fields = request.schema->fields;
  const auto found = std::ranges::find_if(fields, [&](const Field& one) {
    return one.type == FieldType::text && one.identifier == identifier;
  });
  if (found == fields.end() || cell.value.kind != Datum::Kind::text || !cell.value.list.empty())
    return std::nullopt;
  return static_cast<uint16_t>(found - fields.begin());
}

}  // namespace

bool highlight(const SearchRequest& request, Row& row, uint64_t bytes_max, int64_t& work) {
  auto room = static_cast<int64_t>(bytes_max);
  const Highlights& options = *request.highlights;
  for (Cell& cell : row.cells) {
    const std::optional<uint16_t> field = text_field_of(request, cell);
    const auto is_among = [&](const std::optional<std::vector<uint16_t>>& fields) {
      return field && fields && (fields->empty() || std::ranges::count(*fields, *field) > 0);
    };
    const bool marks = is_among(options.marked), shortens = is_among(options.shortened);
    if (!marks && !shortens) continue;
    const std::string_view text = cell.value.text;
    const std::vector<PlacedWord> words = placed_words(request, *field, text, room, work);
    if (room < 0) return false;
    std::string out;
    if (!shortens) append_marked(text, 0, text.size(), words, options, out);
    for (const Passage& passage :
         shortens ? best_passages(words, options) : std::vector<Passage>()) {
      const auto own = std::span(words).subspan(passage.first, passage.end - passage.first);
      append_marked(text, own.front().begin, own.back().end, own.first(marks ? own.size() : 0),
                    options, out);
      out += options.separator;
    }
    cell.value.text = std::move(out);
  }
  return true;
}

}  // namespace coterie::state::search
