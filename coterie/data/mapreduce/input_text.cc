// See input_text.h.
#include "coterie/data/mapreduce/input_text.h"

#include <algorithm>
#include <utility>

#include "coterie/base/text/readable.h"

namespace coterie::map_reduce {

InputBytes::InputBytes(const File& file, uint64_t begin, uint64_t end, bool is_gzip)
    : file_(file), offset_(begin), end_(end) {
  if (is_gzip)
    gzip_.emplace([this] { return read(); }, readable(file.path(), 1'000), input_piece_bytes);
}

Result<std::string_view> InputBytes::next() { return gzip_ ? gzip_->next() : read(); }

Result<std::string_view> InputBytes::read() {
  stored_.resize(std::min<uint64_t>(input_piece_bytes, end_ - offset_));
  COTERIE_TRY(count, file_.read_at(offset_, stored_.data(), stored_.size()));
  if (count < stored_.size())
    return fail(Fault::invalid, readable(file_.path(), 1'000) + " has shrunk while it was read");
  offset_ += count;
  return std::string_view(stored_);
}

Result<TextForm> form_of_text(std::string_view head, std::string_view encoding) {
  using namespace std::string_view_literals;
  COTERIE_CHECK(refuse_other_formats(head));
  if (const std::string_view marked = encoding_of_mark(head); !marked.empty()) encoding = marked;
  if (!encoding.empty() && !names_utf8(encoding)) return TextForm::decoded;
  // Zero bytes pass, since they may separate fields. But UTF-16 would reach the mapper cut up and garbled.
  if (encoding.empty() && head.substr(0, 2).contains('\0') &&
      (head.contains(head[0] == 0 ? "\0\n"sv : "\n\0"sv) ||
       2 * std::ranges::count(head, '\0') == std::ssize(head)))
    return fail(Fault::invalid,
                "it has zero bytes as UTF-16 does: " + std::string(encoding_advice));
  // A CR in the last place may be half of a CR LF.
  const bool has_return = !head.empty() && head.find('\r') < head.size() - 1;
  return has_return && head.find('\n') == head.npos ? TextForm::returns : TextForm::plain;
}

std::string_view TextFilter::without_returns(std::string_view piece) {
  if (!holds_return_ && piece.find('\r') == piece.npos) return piece;
  const char lone_return = form_ == TextForm::returns ? '\n' : '\r';
  while (!piece.empty()) {
    if (holds_return_ && piece.front() != '\n') text_.push_back(lone_return);
    const size_t end = piece.find('\r');
    text_.append(piece.substr(0, end));
    holds_return_ = end != piece.npos;
    piece.remove_prefix(holds_return_ ? end + 1 : piece.size());
  }
  return text_;
}

Result<std::string_view> TextFilter::convert(std::string_view piece) {
  const bool is_end = piece.empty();
  text_.clear();
  if (form_ == TextForm::decoded) {
    COTERIE_CHECK(is_end ? decoder_.finish(text_) : decoder_.feed(piece, text_));
    piece = text_;
  } else if (form_ != TextForm::raw) {
    if (std::exchange(at_beginning_, false) && piece.starts_with("\xef\xbb\xbf"))
      piece.remove_prefix(3);
    piece = without_returns(piece);
  }
  if (!piece.empty()) inside_line_ = piece.back() != '\n';
  if (is_end && (inside_line_ || holds_return_)) return std::string_view(text_ += '\n');
  return piece;
}

}  // namespace coterie::map_reduce
