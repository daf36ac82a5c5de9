// See reply_scanner.h.
#include "coterie/tools/load/reply_scanner.h"

#include <algorithm>
#include <charconv>

namespace coterie::load {

ReplyScanner::Found ReplyScanner::scan(std::string_view& bytes) {
  if (values_left_ == 0 && bytes_left_ == 0) {
    values_left_ = 1;
    error_.clear();
  }
  while (true) {
    const size_t skipped = std::min<uint64_t>(bytes_left_, bytes.size());
    bytes.remove_prefix(skipped);
    bytes_left_ -= skipped;
    if (bytes_left_ > 0) return Found::incomplete;
    if (values_left_ == 0) return Found::reply;

    const size_t end = bytes.find('\n');
    const bool is_whole = end != std::string_view::npos;
    std::string_view line = is_whole ? bytes.substr(0, end + 1) : bytes;
    bytes.remove_prefix(line.size());
    if (line_.size() + line.size() > line_bytes_max) return Found::malformed;
    if (!is_whole || !line_.empty()) line = line_.append(line);
    if (!is_whole) return Found::incomplete;
    if (!take_line(line)) return Found::malformed;
    line_.clear();
  }
}

bool ReplyScanner::take_line(std::string_view line) {
  if (line.size() < 3 || !line.ends_with("\r\n")) return false;
  const char type = line.front();
  const std::string_view text = line.substr(1, line.size() - 3);
  --values_left_;
  if (type == '-' && error_.empty()) error_ = text.empty() ? "ERR" : text;
  if (type != '$' && type != '*') return type == '+' || type == '-' || type == ':';

  int64_t length = 0;
  const auto [end, failure] = std::from_chars(text.data(), text.data() + text.size(), length);
  if (failure != std::errc{} || end != text.data() + text.size()) return false;
  if (length < 0 || length > length_max - values_left_) return length == -1;
  if (type == '$') bytes_left_ = static_cast<uint64_t>(length) + 2;
  if (type == '*') values_left_ += length;
  return true;
}

}  // namespace coterie::load
