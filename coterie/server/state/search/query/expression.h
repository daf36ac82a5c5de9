// Arithmetic, comparisons and logic over the cells of a row: for APPLY and FILTER of FT.AGGREGATE, where a name
// begins with `@`, and for FILTER of VSIM, where it begins with `.`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/search/query/row.h"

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
  };
  struct Step {
    Operator what;
    Datum datum = {};  // a constant, or the name of a cell
  };

  static Result<Expression> parse(std::string_view text, char name_sign = '@');  // any text will do

  std::vector<std::string> names() const;
  size_t size() const { return steps_.size(); }
  // Arithmetic and comparisons with a null give a null. An error: a text is used as a number, and is none.
  Result<Datum> evaluate(const Row& row) const;

 private:
  std::vector<Step> steps_;  // each operator after its operands
};

bool is_true(const Datum& datum);

}  // namespace coterie::state::search
