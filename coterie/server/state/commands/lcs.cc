// LCS: the longest common subsequence of two strings. Of the usual table of lengths it keeps one bit
// a cell, and computes 64 cells with one addition (Hyyrö 2004, "Bit-Parallel LCS-length Computation
// Revisited").
#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/format/work_limits.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

class LengthTable {
 public:
  LengthTable(std::string_view a, std::string_view b)
      : words_((b.size() + 63) / 64), rows_((a.size() + 1) * words_, UINT64_MAX) {
    std::vector<uint64_t> places(256 * words_);  // of each byte in b
    for (size_t j = 0; j < b.size(); ++j)
      places[static_cast<uint8_t>(b[j]) * words_ + j / 64] |= uint64_t{1} << j % 64;
    for (size_t i = 0; i < a.size(); ++i) {
      bool carry = false;
      for (size_t word = 0; word < words_; ++word) {
        const uint64_t above = rows_[i * words_ + word];
        const uint64_t matches = above & places[static_cast<uint8_t>(a[i]) * words_ + word];
        const uint64_t sum = above + matches + (carry ? 1 : 0);
        carry = carry ? sum <= above : sum < above;
        rows_[(i + 1) * words_ + word] = sum | (above - matches);
      }
    }
  }

  // Whether the first i bytes of a have more in common with j bytes of b than with j - 1.
  bool rises_at(size_t i, size_t j) const {
    return (rows_[i * words_ + (j - 1) / 64] >> (j - 1) % 64 & 1) == 0;
  }

 private:
  size_t words_;  // of a row
  std::vector<uint64_t> rows_;
};

// Bytes of the subsequence that are neighbours in both strings.
struct Match {
  size_t in_a = 0, in_b = 0, length = 0;
};

// From the last to the first. Of several longest subsequences it is the one that Redis finds.
std::vector<Match> find_matches(std::string_view a, std::string_view b) {
  const LengthTable table(a, b);
  std::vector<Match> matches;
  for (size_t i = a.size(), j = b.size(); i > 0 && j > 0;) {
    size_t length = 0;
    while (i > 0 && j > 0 && a[i - 1] == b[j - 1]) --i, --j, ++length;
    if (length > 0) {
      matches.push_back({i, j, length});
    } else {
      --(table.rises_at(i, j) ? i : j);
    }
  }
  return matches;
}

struct LcsOptions {
  bool length = false, places = false, with_lengths = false;
  int64_t length_least = 0;
};

// None: the error has been answered.
std::optional<LcsOptions> parse_lcs_options(Execution& x) {
  LcsOptions options;
  for (size_t i = 2; i < x.argc(); ++i) {
    if (same_word(x.arg(i), "LEN")) {
      options.length = true;
    } else if (same_word(x.arg(i), "IDX")) {
      options.places = true;
    } else if (same_word(x.arg(i), "WITHMATCHLEN")) {
      options.with_lengths = true;
    } else if (same_word(x.arg(i), "MINMATCHLEN") && i + 1 < x.argc()) {
      const auto least = integer_arg(x, ++i);
      if (!least) return std::nullopt;
      options.length_least = *least;
    } else {
      return refuse_with(x, errors::syntax);
    }
  }
  if (!options.length || !options.places) return options;
  return refuse_with(x, "ERR If you want both the length and indexes, please just use IDX.");
}

void write_matches(std::vector<Match> matches, const LcsOptions& options, ReplyBuilder& reply) {
  std::erase_if(matches,
                [&](const Match& one) { return std::cmp_less(one.length, options.length_least); });
  reply.array(matches.size());
  for (const Match& match : matches) {
    reply.array(options.with_lengths ? 3 : 2);
    for (const size_t first : {match.in_a, match.in_b}) {
      reply.array(2);
      reply.integer(static_cast<int64_t>(first));
      reply.integer(static_cast<int64_t>(first + match.length - 1));
    }
    if (options.with_lengths) reply.integer(static_cast<int64_t>(match.length));
  }
}

// None: the key holds another type.
std::optional<StringText> string_at(const Execution& x, std::string_view key) {
  const Record* record = x.find(key);
  if (record != nullptr && !holds_string(record->value)) return std::nullopt;
  return StringText(record);
}

void lcs(Execution& x) {
  const auto a = string_at(x, x.arg(0)), b = string_at(x, x.arg(1));
  if (!a || !b) return x.reply().error("ERR The specified keys must contain string values");
  const auto options = parse_lcs_options(x);
  if (!options) return;
  constexpr uint64_t least = WorkLimits::lcs_length_least, most = WorkLimits::lcs_cells_max;
  if (std::max<uint64_t>(a->size(), least) * std::max<uint64_t>(b->size(), least) > most) {
    return x.reply().error(fmt::format(
        "ERR String too long for LCS: at most {} bytes each, and {} as the product of both lengths",
        most / least, most));
  }
  // The rows of the table, and one more for the places of each byte.
  if (!x.may_use((a->size() + 1 + 256) * ((b->size() + 63) / 64) * 8)) return;
  auto matches = find_matches(a->piece_at(0), b->piece_at(0));  // short ones are one piece
  std::string common;
  for (auto match = matches.rbegin(); match != matches.rend(); ++match)
    common += a->piece_at(match->in_a, match->length);
  if (!options->length && !options->places) return x.reply().bulk(common);
  if (options->places) {
    x.reply().map(2);
    x.reply().bulk("matches");
    write_matches(std::move(matches), *options, x.reply());
    x.reply().bulk("len");
  }
  x.reply().integer(static_cast<int64_t>(common.size()));
}

constexpr KeySpecification two_keys[] = {{.flags = key_ro | key_access, .last = 1}};

constexpr CommandDefinition lcs_definitions[] = {
    {.number = 128,
     .name = "lcs",
     .arity = -3,
     .flags = flag_readonly,
     .keys = two_keys,
     .family = Family::string,
     .script_cost = {CostUnit::product, 1'000},
     .summary = "The longest common subsequence of two strings.",
     .arguments = "key key [LEN] [IDX] [MINMATCHLEN length] [WITHMATCHLEN]",
     .run = lcs},
};

}  // namespace

std::span<const CommandDefinition> lcs_commands() { return lcs_definitions; }

}  // namespace coterie::state
