// A path selects nodes of a document. One that begins with `$` is JSONPath (RFC 9535). Any other is
// a legacy path of Redis, such as `.`, `.a.b` or `a["b"][0]`: it selects the same nodes as with `$`
// in front, and only the replies of commands differ. docs/reference/json-paths.md describes the language.
//
// Matches, errors and the steps that are charged depend only on the text of the path and the content
// of the document, so writes can evaluate paths when they are applied.
#pragma once

#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/json/node.h"
#include "coterie/server/state/json/path/syntax.h"

namespace coterie::state::json {

// These are format, like the prices in evaluate.cc: a change needs a new feature level.
struct PathLimits {
  static constexpr size_t bytes_max = 64 << 10;
  static constexpr size_t filters_nesting_max = 8;
  static constexpr size_t parentheses_nesting_max = 32;  // those of functions included
  static constexpr uint64_t steps_max = uint64_t{1} << 24;
};

// The work of one command, for all of its paths and keys. A step is about one look at a node. A
// match costs 8 steps and 2 for each level, so this bounds their number and their memory too.
struct Budget {
  uint64_t steps_max = PathLimits::steps_max;
  uint64_t used = 0;  // may end above steps_max
};

struct Match {
  NodeRef node;  // valid until the document is changed
  Location location;
};

// `wide` also has `+` in a name after a dot, and comparisons of queries that select several nodes.
enum class Grammar : uint8_t { narrow, wide };

class Path {
 public:
  Path() = default;  // the legacy root, `.`
  // An error says what was expected, and at which character. It quotes nothing of the text.
  static Result<Path> parse(std::string_view text, Grammar grammar = Grammar::wide);

  bool is_legacy() const { return legacy_; }
  bool is_root() const { return query_.empty(); }
  // It has only single names and indexes, so it selects one node at most.
  bool is_singular() const { return json::is_singular(query_); }
  // Of a path that ends in a single name, such as `$.a[*].b`, but not `$..b`. It lives as long as
  // the path.
  std::optional<std::string_view> last_name() const;
  // The member of the root outside which it neither selects nor reads anything, as `a` of `$.a[*].b`.
  std::optional<std::string_view> only_member() const;
  Path parent() const;  // without the last segment. REQUIRES: !is_root()

  // The matches in the order of RFC 9535. A node can occur several times (`$[0,0]`), and before or
  // after nodes within it. Fails if the budget is used up, or a pattern is refused.
  Result<std::vector<Match>> find(const Node& root, Budget& budget) const;

 private:
  Query query_;
  bool legacy_ = true;
};

}  // namespace coterie::state::json
