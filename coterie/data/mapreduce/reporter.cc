// See reporter.h.
#include "coterie/data/mapreduce/reporter.h"

#include <algorithm>
#include <charconv>
#include <optional>

#include "coterie/base/text/readable.h"
#include "coterie/base/text/written_text.h"

namespace coterie::map_reduce {

namespace {

constexpr size_t tail_bytes = 2'000;
constexpr size_t reporter_line_bytes = 1'000;  // the rest of a longer line is dropped

std::optional<int64_t> counter_amount(std::string_view text) {
  text = without_blanks(text);
  if (text.starts_with('+')) text.remove_prefix(1);
  int64_t amount = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), amount);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return amount;
}

}  // namespace

void Tail::add(std::string_view text) {
  text_.append(text);
  if (text_.size() > 4 * tail_bytes) text_ = this->text();
}

std::string Tail::text() const {
  return text_.substr(text_.size() - std::min(text_.size(), tail_bytes));
}

std::string Tail::shown(std::string_view text) {
  std::string lines;
  for (int count = 0; count < 12 && !text.empty(); ++count) {
    if (text.back() == '\n') text.remove_suffix(1);
    const size_t begin = text.rfind('\n') + 1;  // 0 if there is none
    lines.insert(0, "\n    " + readable(text.substr(begin), 400));
    text = text.substr(0, begin);
  }
  return lines;
}

Result<void> Reporter::take(std::string_view piece) {
  while (true) {
    const size_t end = piece.find('\n');
    line_.append(piece.substr(0, std::min(end, reporter_line_bytes - line_.size())));
    if (end == piece.npos) return {};
    piece.remove_prefix(end + 1);
    COTERIE_CHECK(take_line(line_));
    line_.clear();
  }
}

Result<void> Reporter::take_line(std::string_view line) {
  constexpr std::string_view status = "reporter:status:", counter = "reporter:counter:";
  if (line.ends_with('\r')) line.remove_suffix(1);
  if (line.starts_with(status)) {
    ++activity_;
    const std::lock_guard lock(status_mutex_);
    status_ = line.substr(status.size());
    return {};
  }
  if (line.starts_with(counter) && line.size() < reporter_line_bytes) {
    const std::string_view fields = line.substr(counter.size());
    const size_t first = fields.find(','), last = fields.rfind(',');
    if (const auto amount = first < last ? counter_amount(fields.substr(last + 1)) : std::nullopt) {
      ++activity_;
      return add_counter(counters_, fields.substr(0, first),
                         fields.substr(first + 1, last - first - 1), *amount);
    }
  }
  has_jq_complained_ |= line.starts_with("jq: error");
  tail_.add(line);
  tail_.add("\n");
  return {};
}

Pulse Reporter::pulse() const {
  const std::lock_guard lock(status_mutex_);
  return {activity_, status_};
}

}  // namespace coterie::map_reduce
