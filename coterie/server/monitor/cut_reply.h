// Reads the RESP2 replies of this node for the key browser, and keeps only a bounded part of each. The
// rest is counted as it passes, so an element of 32 MiB costs no more memory than one of 4 KiB.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace coterie::monitor::browse {

// Of a key's name, a field or an element.
inline constexpr size_t text_bytes_max = 4u << 10;

struct Keep {
  uint64_t from = 0;  // so many bytes or elements of the outermost string or array are skipped
  size_t bytes = text_bytes_max;  // of each string
  size_t elements = SIZE_MAX;     // of each array
};

struct CutReply {
  enum class Kind : uint8_t { null, error, text, integer, array };

  Kind kind = Kind::null;
  int64_t number = 0;  // the integer, or the uncut size of the text or array
  std::string text = {};
  std::vector<CutReply> elements = {};

  uint64_t size() const { return number < 0 ? 0 : static_cast<uint64_t>(number); }
  bool is_cut() const { return text.size() < size(); }  // of a text
  // A null reply if there is no such element.
  const CutReply& operator[](size_t index) const;
};

class CutReader {
 public:
  void keep(Keep part) { keep_ = part; }                 // between two replies
  void feed(std::string_view bytes);                     // they may be cut anywhere
  std::vector<CutReply>& replies() { return replies_; }  // the whole ones; the caller takes them

 private:
  struct Array {
    CutReply reply;
    uint64_t seen = 0;
  };

  void take_line();
  void take_string(std::string_view& bytes);
  void place(CutReply reply);

  Keep keep_;
  std::string line_;
  CutReply string_;  // Kind::text while a bulk string is being read
  uint64_t string_seen_ = 0;
  std::vector<Array> open_;
  std::vector<CutReply> replies_;
};

}  // namespace coterie::monitor::browse
