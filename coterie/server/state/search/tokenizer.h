// Cuts a text into the words of an index. The rules are format, and use only our own tables of Unicode 14.0.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace coterie::state::search {

struct TextRules {
  bool knows_unicode = false;      // otherwise each character beyond ASCII is a letter
  bool folds_accents = false;      // é is e
  bool splits_ideographs = false;  // each character of Chinese and Japanese is a word
  bool joins_forms = false;        // a character equals its decomposition. REQUIRES: folds_accents
};

class Tokenizer {
 public:
  // The text outlives it.
  Tokenizer(std::string_view text, TextRules rules) : rest_(text), rules_(rules) {}

  // In lower case, and valid until the next call. Empty: there is no further word.
  std::string_view next();
  std::string_view source() const { return source_; }  // of the last word, as the text has it
  // Of the last word: it is an ideograph, and directly follows another.
  bool continues_run() const { return continues_run_; }
  // Of the last word: it is an ideograph, and punctuation parts it from the one before.
  bool follows_gap() const { return follows_gap_; }

 private:
  enum class Role : uint8_t { letter, blank, punctuation, invisible, symbol, ideograph };

  Role role_of(uint32_t code) const;
  bool take_wide_character();

  std::string_view rest_, source_;
  const TextRules rules_;
  std::string word_;
  bool is_ascii_ = true, is_ideograph_ = false, is_after_punctuation_ = false;
  bool continues_run_ = false, follows_gap_ = false;
};

// The form that a word has in the index, for one that is not cut.
std::string normal_form(std::string_view word, TextRules rules);

}  // namespace coterie::state::search
