// Reads the syntax of a command; see command_generator.h. The notation is that of Redis'
// documentation, in which `|` has no fixed precedence: "LEFT | RIGHT timeout" is a choice of two
// words, "EX seconds | PX milliseconds" one of two pairs.
#include <algorithm>
#include <utility>

#include "coterie/tools/workload/command_generator.h"

namespace coterie::workload {

namespace {

using Part = SyntaxNode::Kind;
using Nodes = std::vector<SyntaxNode>;

bool is_placeholder(const SyntaxNode& node) {
  return !node.word.empty() && node.word[0] >= 'a' && node.word[0] <= 'z';
}
bool is_keyword(const SyntaxNode& node) {
  return !node.word.empty() && node.word[0] >= 'A' && node.word[0] <= 'Z';
}
bool is_bar(const Nodes& nodes, size_t at) { return at < nodes.size() && nodes[at].word == "|"; }

// Behind the keyword at `at` and its placeholders; behind anything else that stands there.
size_t end_of_phrase(const Nodes& nodes, size_t at) {
  size_t end = at + 1;
  while (is_keyword(nodes[at]) && end < nodes.size() && is_placeholder(nodes[end])) ++end;
  return end;
}

Nodes join_choices(const Nodes& nodes, bool in_brackets) {
  Nodes joined;
  for (size_t at = 0; at < nodes.size();) {
    if (!is_bar(nodes, end_of_phrase(nodes, at))) {
      joined.push_back(nodes[at++]);
      continue;
    }
    SyntaxNode choice{.kind = Part::choice};
    for (bool phrases = false, more = true; more && at < nodes.size();) {
      size_t end = end_of_phrase(nodes, at);
      more = is_bar(nodes, end);
      if (!more && !phrases && !(in_brackets && end == nodes.size())) end = at + 1;
      phrases = phrases || end > at + 1;
      choice.parts.push_back({.kind = Part::sequence});
      for (; at < end; ++at) choice.parts.back().parts.push_back(nodes[at]);
      if (more) ++at;
    }
    joined.push_back(std::move(choice));
  }
  return joined;
}

// Up to the end of the text, or the bracket that closes.
SyntaxNode parse_parts(std::string_view& text, Part kind) {
  SyntaxNode whole{.kind = kind};
  while (!text.empty()) {
    const size_t size = std::max<size_t>(std::min(text.find_first_of(" []<>"), text.size()), 1);
    const std::string_view token = text.substr(0, size);
    text.remove_prefix(size);
    if (token == "]") break;
    if (token == "[") {
      whole.parts.push_back(parse_parts(text, Part::optional));
    } else if (token == "...") {
      whole.repeats = true;
    } else if (token != " " && token != "<" && token != ">") {
      whole.parts.push_back({.word = token});
    }
  }
  whole.parts = join_choices(whole.parts, kind == Part::optional);
  return whole;
}

}  // namespace

SyntaxNode parse_syntax(std::string_view arguments) {
  return parse_parts(arguments, Part::sequence);
}

}  // namespace coterie::workload
