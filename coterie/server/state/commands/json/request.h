// What the JSON.* commands share: their arguments, the document, and the limits of one command.
//
// The message of an error is the whole reply. An empty one means that the reply has been written.
// A command checks everything before its first change.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/server/state/execution/execution.h"
#include "coterie/server/state/json/node.h"
#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/json/text.h"

namespace coterie::state::json {

class Request {
 public:
  explicit Request(Execution& execution);

  // The argument at a place. A path that is left out is the legacy root.
  Result<Path> path(size_t at);
  Result<Node> value(size_t at);
  Result<int64_t> integer(size_t at, int64_t if_left_out = 0) const;

  // The root of the document at a key, until the next change. nullptr: the key is absent.
  Result<const Node*> document(size_t key_at = 0) const;
  Result<const Node*> existing_document() const;
  Result<std::vector<Match>> find(const Path& path, const Node& root);

  Result<void> spend(uint64_t steps);  // of the budget of its paths
  // Whether a document may become so much larger by changes in so many places, after what the command
  // has asked for before. `root`: nullptr for a new one.
  Result<void> may_grow(const Node* root, uint64_t growth, uint64_t places);
  Result<void> may_reply(uint64_t bytes);

  // "ERR Path 'PATH' does not exist", and `more`.
  std::unexpected<Error> missing_path(size_t path_at, std::string_view more = {}) const;

  void finish(const Result<void>& result);  // answers its error, and tells scripts the work

  Execution& x;

 private:
  uint64_t planned_bytes_ = 0, unpacked_bytes_ = 0;  // sums of may_grow()
  Budget budget_;
  uint64_t parsed_nodes_ = 0, parsed_bytes_ = 0;
};

// For CommandDefinition::run.
template <Result<void> (*handler)(Request&)>
void run(Execution& execution) {
  Request request(execution);
  request.finish(handler(request));
}

inline constexpr auto& read_key = one_key<key_ro | key_access>;
// A filter lets whoever may write a document learn what is in it.
inline constexpr auto& written_key = one_key<key_rw | key_access | key_update>;

std::unexpected<Error> refusal(std::string_view reply);
std::string_view kind_name(Kind kind);  // as JSON.TYPE answers
std::unexpected<Error> wrong_kind(Kind expected, const Node& found);
// Whether a value that is `depth` deep may stand below so many levels.
Result<void> check_depth(size_t levels, size_t depth);

// The places in `matches` of the distinct nodes, the last of the document first. In this order a
// change to one node leaves the locations of the following ones valid.
std::vector<size_t> in_order_of_change(const std::vector<Match>& matches);
// The same without the nodes that lie within others.
std::vector<size_t> outermost_in_order_of_change(const std::vector<Match>& matches);

// What a command is going to do with one node.
struct Plan {
  std::optional<Node> answer = std::nullopt;  // none: there is only a null to answer
  bool changes = false;
  uint64_t growth = 0;  // in content bytes, at most
};

// A change of each node of one kind that the path selects, in the document of the first argument.
struct Update {
  size_t path_at = 1;
  bool (*accepts)(const Node& node) = nullptr;
  // For missing_path(), if a legacy path selects no such node.
  std::string_view complaint;
  bool expands_answers = false;  // then each node within them has a frame in the reply
  std::function<Result<Plan>(const Match& match)> plan;
  std::function<void(Node& node, const Plan& plan)> apply;
};

struct Answers {
  bool is_legacy = false;
  std::vector<std::optional<Node>> of_matches;
  size_t last_accepted = 0;  // it is the answer to a legacy path
};

// Plans all changes, checks them and the size of their reply, and makes them. A node that is selected
// twice is changed once.
Result<Answers> carry_out(Request& request, const Update& update);

// Writes the answer to a legacy path, or an array of all, with null for those that are missing.
void reply_answers(ReplyBuilder& reply, const Answers& answers,
                   const std::function<void(ReplyBuilder& reply, const Node& answer)>& write);
void reply_integer_node(ReplyBuilder& reply, const Node& integer);

}  // namespace coterie::state::json
