// The printer of text.h.
#include <algorithm>

#include "coterie/server/state/json/scalar_text.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/json/walk.h"

namespace coterie::state::json {

namespace {

bool needs_escape(char c) { return static_cast<unsigned char>(c) < 0x20 || c == '"' || c == '\\'; }

// The letter behind the backslash. 'u': four hexadecimal digits follow.
char escape_letter(char c) {
  constexpr std::string_view plain = "\"\\\b\f\n\r\t", letters = "\"\\bfnrt";
  const size_t at = plain.find(c);
  return at == std::string_view::npos ? 'u' : letters[at];
}

void append_escaped(std::string_view text, std::string& out) {
  while (!text.empty()) {
    const auto plain = static_cast<size_t>(std::ranges::find_if(text, needs_escape) - text.begin());
    out += text.substr(0, plain);
    if (plain == text.size()) return;
    const char c = text[plain];
    out += '\\';
    out += escape_letter(c);
    if (out.back() == 'u') out += {'0', '0', c < 0x10 ? '0' : '1', "0123456789abcdef"[c & 0xf]};
    text.remove_prefix(plain + 1);
  }
}

class PiecePrinter {
 public:
  PiecePrinter(uint64_t& string_offset, uint64_t bytes, std::string& out, const Layout& layout)
      : string_offset_(string_offset),
        bytes_(std::max<uint64_t>(bytes, 1)),
        out_(out),
        layout_(layout) {}

  bool enter(const Node& node, const std::string_view* name, const Location& location) {
    if (room() == 0) return false;
    if (string_offset_ == 0) write_before(name, location);
    if (node.is(Kind::string)) return write_string(node.as_string());
    if (node.is_container()) {
      out_ += node.is(Kind::array) ? '[' : '{';
    } else {
      out_ += ScalarText(node).view();
    }
    return true;
  }

  void leave(const Node& container, size_t level) {
    if (container.size() > 0) begin_line(level);
    out_ += container.is(Kind::array) ? ']' : '}';
  }

 private:
  uint64_t room() const { return bytes_ - std::min<uint64_t>(bytes_, out_.size() - start_); }

  void begin_line(size_t level) {
    if (!layout_.newline.empty()) out_ += layout_.newline;
    if (layout_.indent.empty()) return;
    for (size_t i = 0; i < level; ++i) out_ += layout_.indent;
  }

  void write_before(const std::string_view* name, const Location& location) {
    if (location.empty()) return;
    if (location.back() > 0) out_ += ',';
    begin_line(location.size());
    if (name == nullptr) return;
    out_ += '"';
    append_escaped(*name, out_);
    out_ += "\":";
    if (!layout_.space.empty()) out_ += layout_.space;
  }

  // False: some of it is left.
  bool write_string(std::string_view text) {
    if (string_offset_ == 0) out_ += '"';
    text.remove_prefix(static_cast<size_t>(string_offset_));
    const uint64_t count = std::min<uint64_t>(text.size(), std::max<uint64_t>(room(), 1));
    append_escaped(text.substr(0, static_cast<size_t>(count)), out_);
    if (count < text.size()) return string_offset_ += count, false;
    string_offset_ = 0;
    out_ += '"';
    return true;
  }

  uint64_t& string_offset_;
  const uint64_t bytes_;
  std::string& out_;
  const Layout& layout_;
  const size_t start_ = out_.size();
};

uint64_t layout_bytes(const Node& node, const Layout& layout, uint64_t level) {
  const uint64_t children = node.size();
  if (children == 0) return 0;
  uint64_t bytes =
      (children + 1) * (layout.newline.size() + level * layout.indent.size()) +
      children * (layout.indent.size() + (node.is(Kind::object) ? layout.space.size() : 0));
  node.visit(0, [&](uint32_t, const std::string_view*, const Node& child) {
    bytes += layout_bytes(child, layout, level + 1);
    return true;
  });
  return bytes;
}

}  // namespace

uint64_t quoted_bytes(std::string_view text) {
  uint64_t bytes = text.size() + 2;
  for (const char c : text) {
    if (needs_escape(c)) bytes += escape_letter(c) == 'u' ? 5 : 1;
  }
  return bytes;
}

bool print_piece(const Node& node, PrintPosition& position, uint64_t bytes, std::string& out,
                 const Layout& layout) {
  PiecePrinter printer(position.string_offset, bytes, out, layout);
  return walk(node, position.next, printer);
}

bool is_position_in(const Node& node, const PrintPosition& position) {
  NodeRef reached(node);
  for (const uint32_t rank : position.next) {
    if (rank >= reached->size()) return false;
    reached = reached->child_at(rank);
  }
  return position.string_offset == 0 ||
         (reached->is(Kind::string) && position.string_offset < reached->as_string().size());
}

void print(const Node& node, std::string& out, const Layout& layout) {
  PrintPosition start;
  print_piece(node, start, UINT64_MAX, out, layout);
}

std::string print(const Node& node) {
  std::string text;
  text.reserve(static_cast<size_t>(node.weight().text_bytes));
  print(node, text);
  return text;
}

uint64_t printed_bytes(const Node& node, const Layout& layout) {
  return node.weight().text_bytes + (layout.is_compact() ? 0 : layout_bytes(node, layout, 0));
}

}  // namespace coterie::state::json
