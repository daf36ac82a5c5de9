// Draws commands from their syntax, as the command table gives it, so that a new command or option
// is drawn without a line of code here. A placeholder gets its value by its name ("key", "seconds");
// one that is not known gets a small number. Keys and elements come from small sets, so that
// commands meet each other's data.
//
// Each run concentrates on a few groups of commands (Groce et al., "Swarm Testing", 2012): with all
// at once, no stream would get far enough to have pending entries.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/workload/script.h"

namespace coterie::workload {

// The first argument of the scripts and functions that are drawn. The rest are commands to call,
// each as its number of words and then the words.
inline constexpr std::string_view script_relays = "relay";    // answers the last command's reply
inline constexpr std::string_view script_exceeds = "exceed";  // exceeds its budget at the end

// A part of a command's syntax.
struct SyntaxNode {
  enum class Kind : uint8_t { word, sequence, optional, choice };
  Kind kind = Kind::word;
  std::string_view word = {};
  std::vector<SyntaxNode> parts = {};
  bool repeats = false;  // of an optional part
};
// Of a text such as "key [NX | XX] member [member ...]", which outlives the result.
SyntaxNode parse_syntax(std::string_view arguments);

class CommandGenerator {
 public:
  using Words = std::vector<std::string>;
  enum class Use : uint8_t { any, reading, queued, nested };  // nested: in a script, ONCE or FENCE

  // REQUIRES: options.commands is not empty
  explicit CommandGenerator(const ScriptOptions& options);

  Words draw(Random& random, Use use);
  std::string some_key(Random& random) const;
  std::string some_value(Random& random, double long_share) const;
  // Later commands use what replies have named: ids of entries, cursors, hashes and payloads.
  void hear(const Words& command, const resp::Value& reply, int64_t now_ms);

 private:
  class Draft;
  struct Weighted {
    const CommandSyntax* command;
    SyntaxNode syntax;
    uint64_t up_to;  // the sum of the weights so far
  };

  void remember(std::string_view what, const std::string& value);
  void hear_ids(const resp::Value& reply);

  uint32_t client_, keys_, value_bytes_;
  DataShape shape_;
  std::vector<Weighted> commands_;
  std::vector<std::string_view> types_;  // the groups of this run that have a type of value
  std::map<std::string_view, std::deque<std::string>> heard_;
  int64_t now_ms_;
  uint64_t once_number_ = 1;
};

}  // namespace coterie::workload
