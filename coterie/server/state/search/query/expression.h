// Arithmetic, comparisons, logic and functions over the cells of a row: for APPLY and FILTER of FT.AGGREGATE, where a name
// begins with `@`, and for FILTER of VSIM, where it begins with `.`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/search/query/functions.h"

namespace coterie::state::search {

class Expression {
 public:
  enum class Operator : uint8_t {
    constant,
    cell,
    exists,
    negative,
    no,
    either,
    both,
    equal,
    unequal,
    below,
    up_to,
    above,
    from,
    among,
    plus,
    minus,
    times,
    over,
    remainder,
    power,
    call,
  };
  struct Step {
    Operator what;
    Datum datum = {};  // a constant, or the name of a cell
    const Function* function = nullptr;
    size_t operands = 0;  // of the function
  };

  enum class Language : uint8_t { aggregation, vector_filter };

  // Any text will do. Each language has Redis' own rules for operands that are no numbers, unless this
  // `is_replay` (query.h).
  static Result<Expression> parse(std::string_view text, Language language, bool is_replay);

  // Whether texts, lists and nulls count as 0 where a number is needed. Nothing is an error then.
  bool coerces() const { return !is_replay_ && language_ == Language::vector_filter; }
  std::string element_of(const Datum& datum) const;  // for Datum::list
  bool holds_for(const Row& row) const;

  std::vector<std::string> names() const;
  size_t size() const { return steps_.size(); }
  size_t calls() const { return calls_; }  // of functions
  // Unless it coerces, arithmetic and comparisons with a missing cell give a null, and it is an error if a text
  // is used as a number, and is none.
  Result<Datum> evaluate(const Row& row) const;

 private:
  struct Parser;

  bool counts_as_true(const Datum& datum) const;
  Result<Datum> apply(Operator what, const Datum& left, const Datum& right) const;
  Result<Datum> result_of(const Step& step, Function::Operands operands) const;

  Language language_ = Language::aggregation;
  bool is_replay_ = false;
  size_t calls_ = 0;
  std::vector<Step> steps_;  // each operator after its operands
};

bool is_true(const Datum& datum);

}  // namespace coterie::state::search
