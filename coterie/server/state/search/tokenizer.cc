// See tokenizer.h.
#include "coterie/server/state/search/tokenizer.h"

#include <algorithm>
#include <array>
#include <span>
#include <utility>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/path/characters.h"
#include "coterie/server/state/search/accents.h"
#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

namespace {

// Soft hyphens, joiners, marks of direction and selectors of variants. These lists are in ascending order.
constexpr json::CharacterRange invisible_characters[] = {
    {0xad, 0xad}, {0x200c, 0x200f}, {0x202a, 0x202e}, {0x2060, 0x2069}, {0xfe00, 0xfe0f}};
// Han, with its marks of repetition, and both kinds of kana.
constexpr json::CharacterRange ideographs[] = {{0x3005, 0x3007}, {0x3041, 0x30ff},
                                               {0x3400, 0x9fff}, {0xf900, 0xfaff},
                                               {0xff66, 0xff9f}, {0x20000, 0x3ffff}};

bool has_character(std::span<const json::CharacterRange> set, uint32_t code) {
  const auto found = std::ranges::lower_bound(set, code, {}, &json::CharacterRange::last);
  return found != set.end() && found->first <= code;
}

json::CharacterSet of_categories(std::initializer_list<std::string_view> names) {
  json::CharacterSet all;
  for (const std::string_view name : names)
    all.insert(all.end(), json::category(name)->begin(), json::category(name)->end());
  return json::merged(std::move(all));
}

// For each byte, its lower case if it is a plain letter of ASCII, and otherwise 0.
constexpr std::array<char, 256> ascii_letters = [] {
  std::array<char, 256> table{};
  for (const char letter : std::string_view("abcdefghijklmnopqrstuvwxyz0123456789_")) {
    table[static_cast<uint8_t>(letter)] = letter;
    if (letter >= 'a') table[static_cast<uint8_t>(letter - 'a' + 'A')] = letter;
  }
  return table;
}();

}  // namespace

auto Tokenizer::role_of(uint32_t code) const -> Role {
  static const json::CharacterSet blanks = of_categories({"Z", "Cc"});
  static const json::CharacterSet punctuation = of_categories({"P", "Sm", "Sc", "Sk"});
  static const json::CharacterSet symbols = of_categories({"So"});
  constexpr uint32_t zero_width_space = 0x200b, byte_order_mark = 0xfeff;
  if (has_character(punctuation, code)) return Role::punctuation;
  if (has_character(symbols, code)) return Role::symbol;
  if (has_character(ideographs, code))
    return rules_.splits_ideographs ? Role::ideograph : Role::letter;
  if (has_character(invisible_characters, code)) return Role::invisible;
  return has_character(blanks, code) || code == zero_width_space || code == byte_order_mark
             ? Role::blank
             : Role::letter;
}

// False: the word has ended. A byte that is no UTF-8 is a letter.
bool Tokenizer::take_wide_character() {
  const Character character = rules_.knows_unicode ? first_character(rest_) : Character();
  const Role role = character.bytes > 0 ? role_of(character.code) : Role::letter;
  const bool stands_alone = role == Role::symbol || role == Role::ideograph;
  if (role != Role::letter && role != Role::invisible && !word_.empty()) return false;
  const std::string_view bytes = rest_.substr(0, std::max<size_t>(character.bytes, 1));
  rest_.remove_prefix(bytes.size());
  if (role == Role::letter || stands_alone) word_ += bytes, is_ascii_ = false;
  is_ideograph_ = role == Role::ideograph;
  const auto sees_voicing_mark = [&] {
    return rest_.starts_with("\u3099") || rest_.starts_with("\u309a");
  };
  for (; rules_.joins_forms && is_ideograph_ && sees_voicing_mark(); rest_.remove_prefix(3))
    word_ += rest_.substr(0, 3);
  is_after_punctuation_ |= role == Role::punctuation;
  return !stands_alone;
}

std::string_view Tokenizer::next() {
  const bool was_ideograph = is_ideograph_;
  const char* const begin = rest_.data();
  do {
    word_.clear();
    is_ascii_ = true;
    is_ideograph_ = is_after_punctuation_ = false;
    while (!rest_.empty()) {
      const char byte = rest_[0];
      if (word_.empty()) source_ = rest_;
      if (const char letter = ascii_letters[static_cast<uint8_t>(byte)]) {
        word_ += letter;
      } else if (static_cast<uint8_t>(byte) >= 0x80) {
        if (take_wide_character()) continue;
        break;
      } else if (byte == '\\') {
        if (rest_.size() > 1) rest_.remove_prefix(1);
        word_ += rest_[0];
        is_ascii_ = false;
      } else if (word_.empty()) {
        is_after_punctuation_ |= !is_blank(byte);
      } else {
        break;
      }
      rest_.remove_prefix(1);
    }
    source_.remove_suffix(std::min(rest_.size(), source_.size()));
    continues_run_ = was_ideograph && is_ideograph_ && begin + word_.size() == rest_.data();
    follows_gap_ = was_ideograph && is_ideograph_ && is_after_punctuation_;
    if (!is_ascii_) word_ = normal_form(word_, rules_);
  } while (word_.empty() && !rest_.empty());  // it had nothing but accents
  return word_;
}

std::string normal_form(std::string_view word, TextRules rules) {
  // The marks go first, because the lower case of one of them is a letter.
  if (rules.joins_forms) return in_one_form(without_accents(lower_case(without_accents(word))));
  return rules.folds_accents ? without_accents(lower_case(word)) : lower_case(word);
}

}  // namespace coterie::state::search
