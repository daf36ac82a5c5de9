// See request_template.h.
#include "coterie/tools/load/request_template.h"

#include <algorithm>
#include <deque>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_number.h"
#include "coterie/server/resp/request_parser.h"

namespace coterie::load {

namespace {

Result<Piece> parse_placeholder(std::string_view name) {
  if (name == "key") return Piece{Piece::Kind::key};
  if (name == "same-key") return Piece{Piece::Kind::same_key};
  if (name == "value") return Piece{Piece::Kind::value};
  if (constexpr std::string_view number = "number:"; name.starts_with(number)) {
    const Result<uint64_t> bound = read_whole_number(name.substr(number.size()));
    if (!bound || *bound == 0)
      return fail(Fault::invalid, "{number:N} takes a whole number above 0");
    return Piece{.kind = Piece::Kind::number, .bound = *bound};
  }
  return fail(Fault::invalid,
              "{" + readable(name) +
                  "} is none of {key}, {same-key}, {value}, {number:N}; a brace is written {{");
}

Result<WordTemplate> parse_word(std::string_view rest) {
  WordTemplate word;
  while (!rest.empty()) {
    if (rest.starts_with("{{")) {
      word.push_back({.text = "{"});
      rest.remove_prefix(2);
    } else if (rest.starts_with('{')) {
      const size_t close = rest.find('}');
      if (close == std::string_view::npos)
        return fail(Fault::invalid, "a placeholder is not closed; a brace is written {{");
      COTERIE_TRY(piece, parse_placeholder(rest.substr(1, close - 1)));
      word.push_back(std::move(piece));
      rest.remove_prefix(close + 1);
    } else {
      word.push_back({.text = std::string(rest.substr(0, rest.find('{')))});
      rest.remove_prefix(word.back().text.size());
    }
  }
  return word;
}

// Removes "9:" from the front, if it is there.
Result<uint64_t> take_weight(std::string_view& text) {
  const size_t colon = text.find_first_not_of(" 0123456789.-%");
  if (colon == std::string_view::npos || text[colon] != ':') return 1;
  const Result<uint64_t> weight = read_whole_number(text.substr(0, colon));
  if (!weight || *weight == 0 || *weight > RequestTemplate::weight_max)
    return fail(Fault::invalid, fmt::format("a weight is a whole number from 1 to {}",
                                            RequestTemplate::weight_max));
  text.remove_prefix(colon + 1);
  return *weight;
}

}  // namespace

Result<RequestTemplate> parse_request_template(std::string_view text) {
  RequestTemplate request;
  request.text = text;
  COTERIE_TRY(weight, take_weight(text));
  request.weight = weight;
  std::vector<std::string_view> words;
  std::deque<std::string> quoted;
  if (!resp::split_words(text, words, quoted))
    return fail(Fault::invalid, "a quote is not closed, or no space follows it");
  request.commands.emplace_back();
  for (std::string_view word : words) {
    const auto is_word = [&](const std::string& one) { return one.data() == word.data(); };
    const bool ends_command =
        word.ends_with(';') && std::none_of(quoted.begin(), quoted.end(), is_word);
    if (ends_command) word.remove_suffix(1);
    if (!ends_command || !word.empty()) {
      COTERIE_TRY(pieces, parse_word(word));
      request.commands.back().push_back(std::move(pieces));
    }
    if (ends_command) request.commands.emplace_back();
  }
  std::erase_if(request.commands, [](const CommandTemplate& command) { return command.empty(); });
  if (request.commands.empty()) return fail(Fault::invalid, "there is no command in it");
  return request;
}

}  // namespace coterie::load
