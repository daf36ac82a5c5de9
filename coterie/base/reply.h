// A reply in its one canonical form: RESP3 bytes, with additions: `*-1\r\n` for RESP2's null array,
// `&n\r\n` for pairs that only RESP3 has as arrays of their own, `{n\r\n` for a map whose pairs only RESP2 has so, and `?n m\r\n` before one reply for each protocol. The state machine makes replies, sessions keep them,
// and server/resp turns them into what a connection has asked for (RESP3, or RESP2 where maps and
// sets are flat arrays and both nulls differ).
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/payload.h"

namespace coterie {

using Reply = Payload;

// Of one reply. The same on every replica, for replies are kept in the state. A larger one would
// hold up the node for long while it is made, and no client waits for so much.
inline constexpr size_t reply_bytes_max = size_t{1} << 30;

// What would become larger than `bytes_max` becomes an error that says so, and takes no memory any
// more, whatever is added.
class ReplyBuilder {
 public:
  explicit ReplyBuilder(size_t expected_bytes = 64, size_t bytes_max = reply_bytes_max)
      : out_(expected_bytes), bytes_max_(bytes_max) {}

  void simple(std::string_view text);          // +OK
  void error(std::string_view code_and_text);  // -ERR ...   line breaks become spaces
  void integer(int64_t value);
  void bulk(std::string_view bytes);
  void bulk_of_pieces(std::span<const std::string_view> pieces);  // one string; never deferred
  // The same for one of this size, whose bytes the caller writes at once. nullptr: the reply is too large.
  char* bulk_to_fill(size_t size);
  void null();        // RESP2 $-1, RESP3 _
  void null_array();  // RESP2 *-1, RESP3 _
  void array(size_t elements);
  void map(size_t pairs);      // RESP2: an array of 2 * pairs
  void set(size_t members);    // RESP2: an array
  void push(size_t elements);  // RESP2: an array
  // As many pairs, each begun by pair(): a member and its score. RESP2: an array of 2 * count;
  // RESP3: an array of arrays of two.
  void pairs(size_t count);
  void pair();
  // A map of as many pairs, each begun by nested_pair(). RESP2: an array of arrays of two.
  void nested_map(size_t pairs) { header('{', pairs); }
  void nested_pair() { raw("}\r\n"); }
  void boolean(bool value);              // RESP2: :1 or :0
  void real(double value);               // RESP2: a bulk string, as Redis prints it
  void raw(std::string_view canonical);  // already canonical: a kept reply inside an array
  // As raw(). If nothing is added before or after, that is the reply, and is never copied.
  void share(Reply canonical);
  // Appends what another builder has collected. If that is too large, so is this reply.
  void append(const ReplyBuilder& part);

  // From now on bulk() only makes room for a longer string, which must stay valid until
  // copy_deferred() has copied it. The reply is complete only when !has_deferred().
  void defer_strings_above(size_t bytes) { copied_bytes_max_ = bytes; }
  bool has_deferred() const { return !deferred_.empty(); }
  void copy_deferred(size_t bytes_max);  // REQUIRES: has_deferred()

  // Lowers `bytes_max`.
  void limit_to(size_t bytes) { bytes_max_ = bytes < bytes_max_ ? bytes : bytes_max_; }
  size_t bytes_max() const { return bytes_max_; }
  size_t room() const { return size() < bytes_max_ ? bytes_max_ - size() : 0; }

  Reply take() {
    dropped_ = 0;
    return shared_.empty() ? out_.take() : std::move(shared_);
  }
  // Rises with whatever is added.
  size_t size() const {
    return dropped_ == 0 ? out_.size() + shared_.size() : bytes_max_ + dropped_;
  }
  bool too_large() const { return dropped_ > 0; }
  std::string_view view() const { return shared_.empty() ? out_.view() : shared_.view(); }

 private:
  struct Deferred {
    size_t offset;  // in out_
    std::string_view bytes;
  };

  void header(char type, uint64_t count);
  bool fits(size_t bytes) const { return dropped_ == 0 && out_.size() + bytes + 32 <= bytes_max_; }
  bool has_room(size_t bytes) { return (shared_.empty() && fits(bytes)) || copy_or_drop(bytes); }
  bool copy_or_drop(size_t bytes);
  void drop();

  PayloadBuilder out_;
  Reply shared_;  // empty unless out_ is
  size_t bytes_max_;
  size_t copied_bytes_max_ = SIZE_MAX;
  std::vector<Deferred> deferred_;
  size_t dropped_ = 0;  // additions since it became too large
};

Reply reply_ok();
Reply reply_error(std::string_view code_and_text);
Reply reply_integer(int64_t value);
// True when the reply is an error (`-...`); its text without the dash is error_text().
inline bool is_error(const Reply& reply) { return !reply.empty() && reply.data()[0] == '-'; }

// The decimal form that Redis 7.2 gives a double: whole numbers up to 2^62 plainly, others with the
// fewest digits that read back as the same double: "100000", "1.5", "1e+20", "1.5e-10", "-0",
// "inf", "nan". The same on every machine. Writes at most 32 bytes, without a terminating zero.
size_t print_double(double value, char* out);

}  // namespace coterie
