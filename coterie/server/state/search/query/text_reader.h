// What the parsers of queries and of expressions share. The first fault is kept and ends the text.
#pragma once

#include <string>
#include <string_view>

#include "coterie/server/state/search/arguments.h"

namespace coterie::state::search {

class TextReader {
 public:
  explicit TextReader(std::string_view text) : rest(text), size_(text.size()) {}

  // These pass over blanks first.
  bool at_end();
  bool sees(std::string_view token);
  bool take(std::string_view token);
  bool take_keyword(std::string_view keyword);  // a whole word, in any case
  void expect(std::string_view token);
  bool sees_quote() { return sees("\"") || sees("'"); }
  std::string_view take_quoted();  // with its backslashes. REQUIRES: sees_quote()
  std::string_view take_up_to(std::string_view ends);  // or up to a blank

  // False: the text is nested too deeply. Otherwise leave() is due.
  bool enter();
  void leave() { --depth_; }
  void refuse(std::string_view reason, std::string_view kind = "Syntax error");
  Result<void> outcome() const;

  std::string_view rest;

 private:
  size_t size_, depth_ = 0;
  std::string error_;
};

std::string unescaped(std::string_view text);

}  // namespace coterie::state::search
