// BITOP combines strings bit by bit; a shorter one counts as if zeros followed it. The work is done
// a page at a time.
#include <algorithm>
#include <functional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

// What is known of some bits of the first source, and of the same bits of the others.
struct Tally {
  uint64_t first = 0;
  uint64_t any = 0;           // of the others, one at least is set
  uint64_t several = 0;       // two at least
  uint64_t all = UINT64_MAX;  // each
  uint64_t odd = 0;           // an odd number

  void add_other(uint64_t bits) {
    several |= any & bits;
    any |= bits;
    all &= bits;
    odd ^= bits;
  }
};

// What an operation needs to know of the other sources.
enum class Folding : uint8_t { any, all, odd, several };

struct BitOperation {
  std::string_view name;
  size_t sources_least;
  uint64_t (*result)(const Tally& of);
  Folding folding = Folding::any;
};

constexpr BitOperation operations[] = {
    {"AND", 1, [](const Tally& of) { return of.first & of.all; }, Folding::all},
    {"OR", 1, [](const Tally& of) { return of.first | of.any; }},
    {"XOR", 1, [](const Tally& of) { return of.first ^ of.odd; }, Folding::odd},
    {"NOT", 1, [](const Tally& of) { return ~of.first; }},
    {"DIFF", 2, [](const Tally& of) { return of.first & ~of.any; }},
    {"DIFF1", 2, [](const Tally& of) { return ~of.first & of.any; }},
    {"ANDOR", 2, [](const Tally& of) { return of.first & of.any; }},
    {"ONE", 1, [](const Tally& of) { return (of.first ^ of.any) & ~of.several; }, Folding::several},
};

// Strings that stand for several sources in a Tally. Stored sources need not fit into memory together.
class FoldedSources {
 public:
  FoldedSources(Folding folding, const std::vector<const Value*>& sources) {
    size_t size = 0;
    for (const Value* source : sources) size = std::max(size, source->string_size());
    folded_ = std::string(size, folding == Folding::all ? '\xff' : '\0');
    if (folding == Folding::several) repeated_ = std::string(size, '\0');
    for (const Value* source : sources) fold(folding, source->string());
  }

  void add_to(std::vector<StringText>& sources) const {
    sources.emplace_back(folded_);
    if (repeated_.string_size() > 0) sources.emplace_back(repeated_);
  }

 private:
  void fold(Folding folding, std::string_view source) {
    char* const folded = folded_.string_for_write();
    char* const repeated = repeated_.string_for_write();
    for (size_t i = 0; folding == Folding::several && i < source.size(); ++i)
      repeated[i] = static_cast<char>(repeated[i] | (folded[i] & source[i]));
    const auto fold_with = [&](auto operation) {
      return std::transform(source.begin(), source.end(), folded, folded, operation);
    };
    if (folding == Folding::all) {
      std::fill(fold_with(std::bit_and<char>()), folded + folded_.string_size(), '\0');
    } else {
      folding == Folding::odd ? fold_with(std::bit_xor<char>()) : fold_with(std::bit_or<char>());
    }
  }

  Value folded_, repeated_;
};

// Calls write(offset, bytes) for one page of the result after the other.
template <class Write>
void combine_bits(const BitOperation& operation, const std::vector<StringText>& sources,
                  uint64_t size, Write&& write) {
  std::vector<uint64_t> words;
  std::vector<Tally> tallies;
  for (uint64_t offset = 0; offset < size; offset += PagedString::page_bytes) {
    const uint64_t count = std::min(PagedString::page_bytes, size - offset);
    words.resize((count + 7) / 8);
    tallies.assign(words.size(), {});
    char* const bytes = reinterpret_cast<char*>(words.data());
    bool has_ended_source = false;  // one of them stands for all: they are zeros alike
    for (const StringText& source : std::span(sources).subspan(1)) {
      if (source.size() <= offset && std::exchange(has_ended_source, true)) continue;
      source.copy(offset, count, bytes);
      for (size_t i = 0; i < words.size(); ++i) tallies[i].add_other(words[i]);
    }
    sources[0].copy(offset, count, bytes);
    for (size_t i = 0; i < words.size(); ++i) {
      tallies[i].first = words[i];
      words[i] = operation.result(tallies[i]);
    }
    write(offset, std::string_view(bytes, count));
  }
}

void store_combined_bits(Execution& x, const BitOperation& operation,
                         const std::vector<const Record*>& records, uint64_t size) {
  std::vector<StringText> sources;
  std::vector<const Value*> stored;
  for (const Record* record : std::span(records).subspan(1)) {
    if (record != nullptr && record->value.is_stored()) {
      stored.push_back(&record->value);
    } else {
      sources.emplace_back(record);
    }
  }
  const FoldedSources folded(operation.folding, stored);
  if (!stored.empty()) folded.add_to(sources);
  sources.emplace(sources.begin(), records[0]);  // read last, so that it stays in memory
  if (size > Limits::value_bytes_max && !x.predates(Old::long_strings)) {
    Value result(ValueType::paged_string);
    combine_bits(operation, sources, size, [&](uint64_t offset, std::string_view bytes) {
      result.as<PagedString>().overwrite(offset, bytes);
    });
    return x.put(x.arg(1), std::move(result));
  }
  std::string result;
  result.reserve(size);
  combine_bits(operation, sources, size,
               [&](uint64_t, std::string_view bytes) { result += bytes; });
  x.put(x.arg(1), result);
}

void bitop(Execution& x) {
  const BitOperation* operation = std::ranges::find_if(
      operations, [&](const BitOperation& one) { return same_word(x.arg(0), one.name); });
  if (operation == std::end(operations)) return x.reply().error(errors::syntax);
  const auto keys = x.args().subspan(2);
  if (operation->name == "NOT" && keys.size() != 1)
    return x.reply().error("ERR BITOP NOT must be called with a single source key.");
  if (keys.size() < operation->sources_least) {
    return x.reply().error(
        fmt::format("ERR BITOP {} must be called with at least two source keys.", operation->name));
  }
  std::vector<const Record*> sources;
  uint64_t size = 0;
  for (const std::string_view key : keys) {
    const auto record = find_string(x, key);
    if (!record) return;
    size = std::max(size, length_of_string(sources.emplace_back(*record)));
  }
  if (size == 0) {
    x.delete_key(x.arg(1));
  } else {
    // A result in one piece is made first, and then copied into its key.
    if (!x.may_grow(estimate_of_string(size))) return;
    if (size <= Limits::value_bytes_max && !x.may_use(size)) return;
    if (x.has(Feature::charged_work)) x.note_work(size / 4);
    store_combined_bits(x, *operation, sources, size);
    x.notify(EventClass::string, "set", x.arg(1));
  }
  x.reply().integer(static_cast<int64_t>(size));
}

constexpr KeySpecification keys_of_bitop[] = {
    {.flags = key_ow | key_update, .begin = 2},
    {.flags = key_ro | key_access, .begin = 3, .last = -1}};

constexpr CommandDefinition bitop_definitions[] = {
    {.number = 125,
     .name = "bitop",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = keys_of_bitop,
     .traits = trait_reads_in_turn,
     .family = Family::bitmap,
     .script_cost = {CostUnit::values, 4},
     .summary = "Combines strings bit by bit, and stores the result.",
     .arguments = "AND | OR | XOR | NOT | DIFF | DIFF1 | ANDOR | ONE destination key [key ...]",
     .run = bitop},
};

}  // namespace

std::span<const CommandDefinition> bitop_commands() { return bitop_definitions; }

}  // namespace coterie::state
