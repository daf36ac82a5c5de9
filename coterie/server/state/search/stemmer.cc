// stem_of() of words.h. The steps have the numbers of the algorithm's description.
#include <algorithm>
#include <span>
#include <utility>

#include "coterie/server/state/search/words.h"

namespace coterie::state::search {

namespace {

struct Ending {
  std::string_view suffix, replacement = {};
  std::string_view after = {};  // if any, one of these letters must come before it
};

// In each table, an ending comes before its own suffixes.
// clang-format off
constexpr Ending irregular_words[] = {
    {"skis", "ski"}, {"skies", "sky"}, {"dying", "die"}, {"lying", "lie"}, {"tying", "tie"},
    {"idly", "idl"}, {"gently", "gentl"}, {"ugly", "ugli"}, {"early", "earli"}, {"only", "onli"},
    {"singly", "singl"}, {"sky", "sky"}, {"news", "news"}, {"howe", "howe"}, {"atlas", "atlas"},
    {"cosmos", "cosmos"}, {"bias", "bias"}, {"andes", "andes"}};
constexpr std::string_view finished_words[] = {
    "inning", "outing", "canning", "herring", "earring", "proceed", "exceed", "succeed"};
constexpr Ending endings_of_step_1b[] = {
    {"eedly", "ee"}, {"eed", "ee"}, {"ingly"}, {"edly"}, {"ing"}, {"ed"}};
constexpr Ending endings_of_step_2[] = {
    {"ization", "ize"}, {"ational", "ate"}, {"fulness", "ful"}, {"ousness", "ous"},
    {"iveness", "ive"}, {"tional", "tion"}, {"biliti", "ble"}, {"lessli", "less"}, {"entli", "ent"},
    {"ation", "ate"}, {"alism", "al"}, {"aliti", "al"}, {"ousli", "ous"}, {"iviti", "ive"},
    {"fulli", "ful"}, {"enci", "ence"}, {"anci", "ance"}, {"abli", "able"}, {"izer", "ize"},
    {"ator", "ate"}, {"alli", "al"}, {"bli", "ble"}, {"ogi", "og", "l"}, {"li", "", "cdeghkmnrt"}};
constexpr Ending endings_of_step_3[] = {
    {"ational", "ate"}, {"tional", "tion"}, {"alize", "al"}, {"icate", "ic"}, {"iciti", "ic"},
    {"ative"}, {"ical", "ic"}, {"ness"}, {"ful"}};
constexpr Ending endings_of_step_4[] = {
    {"ement"}, {"ance"}, {"ence"}, {"able"}, {"ible"}, {"ment"}, {"ant"}, {"ent"}, {"ism"}, {"ate"},
    {"iti"}, {"ous"}, {"ive"}, {"ize"}, {"ion", "", "st"}, {"al"}, {"er"}, {"ic"}};
// clang-format on

constexpr std::string_view vowels = "aeiouy";
bool is_among(char letter, std::string_view letters) {
  return letters.find(letter) != letters.npos;
}

class Stemmer {
 public:
  explicit Stemmer(std::string word) : word_(std::move(word)) {
    for (size_t i = 0; i < word_.size(); ++i) {
      if (word_[i] == 'y' && (i == 0 || is_vowel(i - 1))) word_[i] = 'Y';  // a consonant
    }
    region_1_ = region_after(0);
    for (const std::string_view prefix : {"gener", "commun", "arsen"}) {
      if (word_.starts_with(prefix)) region_1_ = prefix.size();
    }
    region_2_ = region_after(region_1_);
  }

  std::string stem() && {
    step_1a();
    if (std::ranges::count(finished_words, std::string_view(word_)) == 0) {
      step_1b();
      if (word_.size() > 2 && is_among(word_.back(), "yY") && !is_vowel(word_.size() - 2))
        word_.back() = 'i';
      replace(endings_of_step_2, region_1_);
      replace(endings_of_step_3, word_.ends_with("ative") ? region_2_ : region_1_);
      replace(endings_of_step_4, region_2_);
      step_5();
    }
    std::ranges::replace(word_, 'Y', 'y');
    return std::move(word_);
  }

 private:
  bool is_vowel(size_t at) const { return is_among(word_[at], vowels); }
  size_t first_vowel() const { return std::min(word_.find_first_of(vowels), word_.size()); }
  size_t region_after(size_t from) const {
    const size_t consonant = word_.find_first_not_of(vowels, word_.find_first_of(vowels, from));
    return consonant == word_.npos ? word_.size() : consonant + 1;
  }
  bool has_short_syllable_before(size_t end) const {
    if (end < 2 || is_vowel(end - 1) || !is_vowel(end - 2)) return false;
    return end == 2 || (!is_vowel(end - 3) && !is_among(word_[end - 1], "wxY"));
  }

  // Only the longest ending counts, and only if it begins at `region` or later.
  bool replace(std::span<const Ending> endings, size_t region) {
    for (const Ending& ending : endings) {
      if (word_.back() != ending.suffix.back() || !word_.ends_with(ending.suffix)) continue;
      const size_t at = word_.size() - ending.suffix.size();
      if (at < region || (!ending.after.empty() && !is_among(word_[at - 1], ending.after)))
        return false;
      word_.resize(at);
      word_ += ending.replacement;
      return true;
    }
    return false;
  }

  void step_1a() {
    if (word_.ends_with("sses") || word_.ends_with("ied") || word_.ends_with("ies")) {
      word_.resize(word_.size() - (word_.size() > 4 || word_ == "sses" ? 2 : 1));
    } else if (word_.back() == 's' && !is_among(word_[word_.size() - 2], "us") &&
               first_vowel() + 2 < word_.size()) {
      word_.pop_back();
    }
  }

  void step_1b() {
    const bool keeps_vowels = word_.ends_with("eed") || word_.ends_with("eedly");
    if (!replace(endings_of_step_1b, keeps_vowels ? region_1_ : first_vowel() + 1) || keeps_vowels)
      return;
    const size_t size = word_.size();
    if (size > 1 && word_.back() == word_[size - 2] && is_among(word_.back(), "bdfgmnprt")) {
      word_.pop_back();
    } else if (word_.ends_with("at") || word_.ends_with("bl") || word_.ends_with("iz") ||
               (size == region_1_ && has_short_syllable_before(size))) {
      word_ += 'e';
    }
  }

  void step_5() {
    const size_t last = word_.size() - 1;
    const bool has_silent_e = word_.back() == 'e' && last >= region_1_ &&
                              (last >= region_2_ || !has_short_syllable_before(last));
    if (has_silent_e || (word_.ends_with("ll") && last >= region_2_)) word_.pop_back();
  }

  std::string word_;
  size_t region_1_ = 0, region_2_ = 0;
};

}  // namespace

std::string stem_of(std::string word) {
  if (word.size() <= 2) return word;
  for (const Ending& irregular : irregular_words) {
    if (word == irregular.suffix) return std::string(irregular.replacement);
  }
  return Stemmer(std::move(word)).stem();
}

}  // namespace coterie::state::search
