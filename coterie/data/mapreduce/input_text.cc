// See input_text.h.
#include "coterie/data/mapreduce/input_text.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::map_reduce {

namespace {

using namespace std::string_view_literals;

struct OtherFormat {
  size_t offset;
  std::string_view bytes, name;
};
constexpr OtherFormat other_formats[] = {
    {0, "PK\x03\x04", "a ZIP archive"},
    {257, "ustar\0"sv, "a tar archive"},
    {257, "ustar  \0"sv, "a tar archive"},
    {0, "\x28\xb5\x2f\xfd", "compressed with zstd"},
    {0, "\x04\x22\x4d\x18", "compressed with lz4"},
    {0, "\xfd\x37zXZ", "compressed with xz"},
    {4, "1AY&SY", "compressed with bzip2"},
    {0, "\x1f\x8b\x08", "compressed twice"},
    {0, "PAR1\x15", "a Parquet file"},
    {0, "\xff\xfe\0\0"sv, "UTF-32"},
    {0, "\0\0\xfe\xff"sv, "UTF-32"},
};

// Without a mark: most characters are from Latin-1, and so have a zero on the same side. So has the
// newline, which tells it from lines whose fields NUL separates.
bool looks_like_utf16(std::string_view head) {
  if (head.size() < 4 || head.size() % 2 != 0 || (head[0] == 0) == (head[1] == 0)) return false;
  const size_t high = head[0] == 0 ? 0 : 1;
  size_t latin = 0;
  for (size_t at = 0; at < head.size(); at += 2) {
    const char low = head[at + 1 - high];
    if (head[at + high] == 0 && low == 0) return false;
    if (head[at + high] == 0) ++latin;
  }
  const bool has_newline = head.find('\n') != head.npos;
  const bool has_wide_newline = head.find(high == 0 ? "\0\n"sv : "\n\0"sv) != head.npos;
  return has_newline ? has_wide_newline && latin >= head.size() / 16 : latin == head.size() / 2;
}

}  // namespace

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

Result<TextForm> form_of_text(std::string_view head) {
  for (const OtherFormat& format : other_formats) {
    if (head.size() > format.offset && head.substr(format.offset).starts_with(format.bytes)) {
      return fail(Fault::invalid,
                  fmt::format("it is {}: convert it to plain text or gzip, or use --raw to pass "
                              "its bytes unchanged",
                              format.name));
    }
  }
  if (head.starts_with("\xff\xfe") || head.starts_with("\xfe\xff") || looks_like_utf16(head))
    return TextForm::utf16;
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
  if (form_ == TextForm::utf16) {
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
