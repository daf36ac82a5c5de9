// Reads the arguments of a command. The first fault is kept and ends the input, so callers check once.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::state::search {

using Words = std::span<const std::string_view>;

// A user's text for an error message: short, printable and in quotes.
std::string shown(std::string_view text);
inline std::unexpected<Error> refusal(std::string error) {
  return fail(Fault::invalid, std::move(error));
}

class Arguments {
 public:
  explicit Arguments(Words words) : rest_(words) {}

  bool at_end() const { return rest_.empty(); }
  Words rest() const { return rest_; }
  bool option(std::string_view keyword);  // takes it if it comes next
  // `what` names the value in the error.
  std::string_view word(std::string_view what);
  uint64_t number(std::string_view what, uint64_t least, uint64_t most);
  double real(std::string_view what, double least, double most);
  size_t choice(std::string_view what, Words keywords);
  Words counted(std::string_view what);  // a number, and as many words

  void refuse(std::string error);
  void refuse_option();  // the next word. REQUIRES: !at_end()
  void check(const Result<void>& inner) {
    if (!inner) refuse(inner.error().message);
  }
  Result<void> outcome() const;

 private:
  Words rest_;
  std::string error_;
};

}  // namespace coterie::state::search
