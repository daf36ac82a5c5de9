// Key specifications: where the keys stand among the words of a command, and what is done with
// them, as COMMAND INFO of Redis 7 has them (https://redis.io/docs/reference/key-specs/). Word 0 is
// the command's name, of a subcommand word 1 the rest of it.
//
// A specification begins at a word, or behind a keyword; from there on the keys are a range, or as
// many as a word says. A command may have several.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

namespace coterie::state {

enum KeyFlag : uint16_t {
  // What is done with the key; one of them.
  key_ro = 1,  // read
  key_rw = 2,  // read, then changed
  key_ow = 4,  // overwritten, whatever was there
  key_rm = 8,  // removed
  // What is done with the user's data in it.
  key_access = 16,  // answered or copied
  key_update = 32,  // changed
  key_insert = 64,  // added to
  key_delete = 128,
  key_not_key = 256,          // looks like a key (a channel): clients route by it
  key_incomplete = 512,       // there may be keys besides that the specification does not find
  key_variable_flags = 1024,  // the others are the worst case: it depends on the arguments
};

struct KeySpecification {
  uint16_t flags = 0;
  // Where it begins: the word after `keyword` (upper case), which is sought from word `begin` on,
  // from the end back when that is negative. Without a keyword: word `begin` itself.
  std::string_view keyword = {};
  int16_t begin = 1;
  // A range: to the last key, counted from the first one; negative: from the end, -1 is the last
  // word. Every `step`-th word is a key. `limit`, with a `last` of -1: only that part of the rest
  // are keys; 2 is half of it, 0 all.
  int16_t last = 0;
  int16_t step = 1;
  int16_t limit = 0;
  // Instead of a range as many as a word says: that word, and the first key, counted from where the
  // specification begins.
  bool counted = false;
  int16_t count_at = 0;
  int16_t first_at = 1;
  // Instead of all that, where only the command's own grammar tells: the place of its key, if the
  // words have one. To clients such a specification is "unknown".
  std::optional<size_t> (*find)(std::span<const std::string_view> words) = nullptr;
  // With key_variable_flags: the flags for these words, or 0 if they are the worst case.
  uint16_t (*lesser_flags)(std::span<const std::string_view> words) = nullptr;
};

// Those of most commands: the first argument, and all of them.
template <uint16_t flags>
inline constexpr KeySpecification one_key[1] = {{.flags = flags}};
template <uint16_t flags>
inline constexpr KeySpecification all_keys[1] = {{.flags = flags, .last = -1}};
// The second argument on, as many as the first one says: ZUNION, LMPOP.
template <uint16_t flags>
inline constexpr KeySpecification counted_keys[1] = {{.flags = flags, .counted = true}};

// The places of the keys among `words`. None: the words do not fit, as a count that is no number or
// too high.
std::optional<std::vector<size_t>> find_keys(std::span<const KeySpecification> specifications,
                                             std::span<const std::string_view> words);

// What a request with these words does with its keys. REQUIRES: their number fits the arity
uint16_t key_flags_for(const KeySpecification& keys, std::span<const std::string_view> words);
// Whether `option` is among the words, in any case.
bool has_keyword(std::span<const std::string_view> words, std::string_view option);

// The one range in which clients of before Redis 7 look for the keys; all 0: there is none.
struct KeyRange {
  int first = 0;
  int last = 0;  // negative: from the end
  int step = 0;
  bool whole = true;  // false: there are keys besides ("movablekeys")
};
KeyRange plain_key_range(std::span<const KeySpecification> specifications);

}  // namespace coterie::state
