// See cut_reply.h.
#include "coterie/server/monitor/cut_reply.h"

#include <algorithm>
#include <utility>

#include "coterie/server/state/text/numbers.h"

namespace coterie::monitor::browse {

const CutReply& CutReply::operator[](size_t index) const {
  static const CutReply none;
  return index < elements.size() ? elements[index] : none;
}

void CutReader::feed(std::string_view bytes) {
  while (!bytes.empty()) {
    if (string_.kind == CutReply::Kind::text) {
      take_string(bytes);
      continue;
    }
    const size_t end = bytes.find('\n');
    line_ += bytes.substr(0, end);
    if (end == bytes.npos) return;
    bytes.remove_prefix(end + 1);
    take_line();
    line_.clear();
  }
}

void CutReader::take_line() {
  using enum CutReply::Kind;
  if (line_.size() < 2) return;
  const char type = line_[0];
  const std::string_view rest = std::string_view(line_).substr(1, line_.size() - 2);
  if (type == '+' || type == '-')
    return place({type == '+' ? text : error, std::ssize(rest), std::string(rest)});
  const int64_t number = state::parse_integer(rest).value_or(-1);
  if (type == ':') return place({integer, number});
  if (number < 0) return place({});
  if (type == '$') {
    string_ = {text, number};
    string_seen_ = 0;
  } else if (number == 0) {
    place({array});
  } else {
    open_.push_back({{array, number}});
  }
}

void CutReader::take_string(std::string_view& bytes) {
  const uint64_t with_line_end = string_.size() + 2;
  const uint64_t taken = std::min<uint64_t>(bytes.size(), with_line_end - string_seen_);
  const uint64_t from = std::min(open_.empty() ? keep_.from : 0, string_.size());
  const uint64_t first = std::max(from, string_seen_);
  const uint64_t end = std::min({from + keep_.bytes, string_.size(), string_seen_ + taken});
  if (first < end) string_.text += bytes.substr(first - string_seen_, end - first);
  bytes.remove_prefix(taken);
  string_seen_ += taken;
  if (string_seen_ == with_line_end) place(std::exchange(string_, {}));
}

void CutReader::place(CutReply reply) {
  while (!open_.empty()) {
    Array& array = open_.back();
    const bool is_skipped = open_.size() == 1 && array.seen < keep_.from;
    if (!is_skipped && array.reply.elements.size() < keep_.elements)
      array.reply.elements.push_back(std::move(reply));
    if (++array.seen < array.reply.size()) return;
    reply = std::move(array.reply);
    open_.pop_back();
  }
  replies_.push_back(std::move(reply));
}

}  // namespace coterie::monitor::browse
