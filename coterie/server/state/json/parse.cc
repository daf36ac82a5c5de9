// The parser of text.h: recursive descent, which depth_max bounds. The messages are those that
// clients know from Redis.
#include <algorithm>
#include <charconv>
#include <string>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/json/builder.h"
#include "coterie/server/state/json/text.h"

namespace coterie::state::json {

namespace {

// Whether a number that no double holds is too close to zero, rather than too large.
bool underflows(std::string_view number) {
  const size_t mark = std::min(number.find_first_of("eE"), number.size());
  const size_t point = std::min(number.find('.'), mark);
  int64_t exponent = 0;
  for (const char c : number.substr(mark)) {
    if (c >= '0' && c <= '9') exponent = std::min(exponent * 10 + (c - '0'), int64_t{1} << 40);
  }
  if (number.find('-', mark) != std::string_view::npos) exponent = -exponent;
  const size_t first_digit = number.find_first_of("123456789");
  return exponent + static_cast<int64_t>(point) - static_cast<int64_t>(first_digit) < 0;
}

// Its functions return false after they have noted a complaint.
class TextParser {
 public:
  TextParser(std::string_view text, uint64_t nodes_max) : text_(text), nodes_left_(nodes_max) {}

  Result<Node> document() {
    Node root;
    if (value(root, 0) && (!skip_space() || refuse_next("trailing characters"))) return root;
    const std::string_view read = text_.substr(0, at_);
    const size_t column = read.size() - (read.rfind('\n') + 1);  // npos + 1 is 0
    return fail(Fault::invalid, std::string(complaint_) + " at line " +
                                    std::to_string(1 + std::ranges::count(read, '\n')) +
                                    " column " + std::to_string(column));
  }

 private:
  bool refuse(const char* complaint) { return complaint_ = complaint, false; }
  bool refuse_next(const char* complaint) {
    at_ = std::min(at_ + 1, text_.size());
    return refuse(complaint);
  }
  bool at_end() const { return at_ == text_.size(); }
  bool take(char c) { return !at_end() && text_[at_] == c && (++at_, true); }
  // False: the text has ended.
  bool skip_space() {
    while (take(' ') || take('\n') || take('\r') || take('\t')) continue;
    return !at_end();
  }
  bool take_digits() {
    const size_t start = at_;
    while (!at_end() && text_[at_] >= '0' && text_[at_] <= '9') ++at_;
    return at_ > start;
  }

  bool value(Node& out, size_t depth) {
    if (!skip_space()) return refuse("EOF while parsing a value");
    if (nodes_left_-- == 0)
      return refuse_next("too many values for one command (send it in parts)");
    const char first = text_[at_];
    if (first == '[' || first == '{') {
      if (depth == depth_max) return refuse_next("recursion limit exceeded");
      ++at_;
      return first == '[' ? array(out, depth + 1) : object(out, depth + 1);
    }
    if (first == '"') {
      Bytes text;
      if (!string(text)) return false;
      return out = Node::string(std::move(text)), true;
    }
    if (first == 'n') return word("null");
    if (first == 't') return out = Node::boolean(true), word("true");
    if (first == 'f') return out = Node::boolean(false), word("false");
    if (first == '-' || (first >= '0' && first <= '9')) return number(out);
    return refuse_next(text_.starts_with("\xef\xbb\xbf")
                           ? "a byte order mark, which JSON does not allow,"
                           : "expected value");
  }

  bool word(std::string_view expected) {
    for (const char c : expected) {
      if (!take(c)) return refuse_next(at_end() ? "EOF while parsing a value" : "expected ident");
    }
    return true;
  }

  bool number(Node& out) {
    const size_t start = at_;
    const bool negative = take('-');
    if (take('0') ? take_digits() : !take_digits()) return refuse_next("invalid number");
    const size_t whole_end = at_;
    if (take('.') && !take_digits()) return refuse_next("invalid number");
    if (take('e') || take('E')) {
      if (!take('+')) take('-');
      if (!take_digits()) return refuse_next("invalid number");
    }
    const char *const first = text_.data() + start, *const last = text_.data() + at_;
    if (at_ == whole_end) {
      int64_t integer = 0;
      uint64_t natural = 0;
      if (!negative && std::from_chars(first, last, natural).ec == std::errc())
        return out = Node::natural(natural), true;
      if (negative && std::from_chars(first, last, integer).ec == std::errc() && integer != 0)
        return out = Node::integer(integer), true;
    }
    double real = 0;
    if (std::from_chars(first, last, real).ec != std::errc()) {
      if (!underflows({first, last})) return refuse("number out of range");
      real = negative ? -0.0 : 0.0;
    }
    return out = Node::real(real), true;
  }

  bool string(Bytes& out) {
    size_t plain_start = ++at_;
    unescaped_.clear();
    while (!at_end()) {
      const auto c = static_cast<unsigned char>(text_[at_]);
      if (c == '"' || c == '\\') {
        const std::string_view plain = text_.substr(plain_start, at_++ - plain_start);
        if (unescaped_.size() + plain.size() > string_bytes_max)
          return refuse("string above 32 MiB");
        if (c == '"') return out = Bytes(unescaped_.empty() ? plain : unescaped_ += plain), true;
        unescaped_ += plain;
        if (!escape()) return false;
        plain_start = at_;
      } else if (c < 0x20) {
        return refuse_next("control character (\\u0000-\\u001F) found while parsing a string");
      } else {
        const size_t bytes = c < 0x80 ? 1 : first_character(text_.substr(at_)).bytes;
        if (bytes == 0) return refuse_next("invalid UTF-8 in a string");
        at_ += bytes;
      }
    }
    return refuse("EOF while parsing a string");
  }

  bool escape() {
    constexpr std::string_view letters = "\"\\/bfnrt", meanings = "\"\\/\b\f\n\r\t";
    if (at_end()) return refuse("EOF while parsing a string");
    if (const size_t which = letters.find(text_[at_]); which != std::string_view::npos)
      return ++at_, unescaped_ += meanings[which], true;
    uint32_t code = 0, low = 0;
    if (!code_unit(code)) return false;
    if (code >= 0xd800 && code <= 0xdfff) {
      if (code > 0xdbff || !take('\\') || !code_unit(low) || low < 0xdc00 || low > 0xdfff)
        return refuse("lone surrogate in hex escape");
      code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
    }
    append_utf8(unescaped_, code);
    return true;
  }

  bool code_unit(uint32_t& code) {
    if (!take('u')) return refuse_next("invalid escape");
    const std::string_view digits = text_.substr(at_, 4);
    const char* const end = digits.data() + digits.size();
    at_ += digits.size();
    return (digits.size() == 4 && std::from_chars(digits.data(), end, code, 16).ptr == end) ||
           refuse("invalid escape");
  }

  bool array(Node& out, size_t depth) {
    out = Node::array();
    if (!skip_space()) return refuse("EOF while parsing a list");
    if (take(']')) return true;
    for (Builder elements(Kind::array);;) {
      Node element;
      if (!value(element, depth)) return false;
      elements.push_back(element);
      if (!skip_space()) return refuse("EOF while parsing a list");
      if (take(']')) return out = elements.finish(), true;
      if (!take(',')) return refuse_next("expected `,` or `]`");
      if (skip_space() && take(']')) return refuse("trailing comma");
    }
  }

  bool object(Node& out, size_t depth) {
    constexpr const char* cut = "EOF while parsing an object";
    out = Node::object();
    if (skip_space() && take('}')) return true;
    for (Builder members(Kind::object);;) {
      if (!skip_space()) return refuse(cut);
      if (text_[at_] != '"') return refuse_next("key must be a string");
      Bytes name;
      Node member;
      if (!string(name)) return false;
      if (!skip_space()) return refuse(cut);
      if (!take(':')) return refuse_next("expected `:`");
      if (!value(member, depth)) return false;
      const std::string_view text = name.view();
      members.add(&text, member);
      if (!skip_space()) return refuse(cut);
      if (take('}')) return out = members.finish(), true;
      if (!take(',')) return refuse_next("expected `,` or `}`");
      if (skip_space() && take('}')) return refuse("trailing comma");
    }
  }

  const std::string_view text_;
  size_t at_ = 0;
  uint64_t nodes_left_;
  std::string unescaped_;
  const char* complaint_ = "";
};

}  // namespace

Result<Node> parse(std::string_view text, uint64_t nodes_max) {
  return TextParser(text, nodes_max).document();
}

Weight expected_weight(std::string_view text) {
  Weight weight{.nodes = 1};
  bool in_string = false, escaped = false, just_opened = false;
  for (const char c : text) {
    if (!in_string && static_cast<unsigned char>(c) <= ' ') continue;
    ++weight.text_bytes;
    if (in_string) {
      in_string = escaped || c != '"';
      escaped = !escaped && c == '\\';
      continue;
    }
    const bool is_first_child = just_opened && c != ']' && c != '}';
    if (is_first_child || c == ',') ++weight.nodes;
    if (is_first_child) weight.content_bytes += children_allowance;
    if (c == ':') weight.content_bytes += member_allowance;
    in_string = c == '"';
    just_opened = c == '[' || c == '{';
  }
  weight.content_bytes += weight.text_bytes + weight.nodes * node_allowance;
  return weight;
}

}  // namespace coterie::state::json
