// A parsed path, in the terms of RFC 9535. parse.cc makes it, and evaluate.cc follows it.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "coterie/server/state/json/node.h"

namespace coterie::state::json {

struct Expression;

struct Selector {
  enum class Form : uint8_t { name, index, wildcard, slice, filter };
  Form form = Form::name;
  // These two describe a segment, and are set in its first selector.
  bool descends = false;      // `..`
  uint32_t segment_size = 1;  // 0 in the other selectors
  std::string name = {};
  std::optional<int64_t> start = {}, end = {};  // `start` is also the index
  int64_t step = 1;
  std::shared_ptr<const Expression> filter = {};
};

// The selectors of all segments in one row, so that a simple path takes one allocation.
using Query = std::vector<Selector>;
bool is_singular(std::span<const Selector> query);

struct Expression {
  enum class Form : uint8_t {
    literal,
    query,    // a value if it is singular; as a test: it selects something
    several,  // a query that is not singular, in a comparison: any of its nodes will do
    // These give a value.
    length,
    count,
    value,
    // These are true or false.
    any,
    all,
    negation,
    equal,
    unequal,
    less,
    less_or_equal,
    greater,
    greater_or_equal,
    match,
    search,
    redis_search,  // `=~`
  };
  Form form = Form::literal;
  std::vector<Expression> operands = {};
  Node literal = {};
  bool from_root = false;  // the query begins with `$`, not with `@`
  Query query = {};
};

}  // namespace coterie::state::json
