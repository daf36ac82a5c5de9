// The bytes a connection has to send, and that wait here while its client does not read: small
// replies are gathered into pieces, so that they take little more memory than their bytes; large
// ones go by reference, and very large ones are converted slice by slice, as they are taken.
#pragma once

#include <list>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/base/payload.h"
#include "coterie/server/resp/reply_conversion.h"

namespace coterie::server {

class Output {
 public:
  static constexpr size_t slice_bytes = 256u << 10;

  // Appends a reply, converted.
  void add(const Reply& canonical, resp::Protocol protocol);
  // Appends bytes as they are.
  void add_bytes(const Payload& bytes);

  size_t size_bytes() const {
    return (pieces_.empty() ? 0 : pieces_bytes_) + held_bytes_ + tail_.size();
  }
  bool empty() const { return size_bytes() == 0; }
  size_t gathered_bytes() const { return tail_.size(); }  // in the piece that is being filled
  // All of it. The taker removes pieces and leaves none.
  std::vector<Payload>& pieces();
  // The same, but of a very large reply only the next slice. Empty only if all has been taken.
  std::vector<Payload>& next_pieces();
  void clear();
  uint64_t total_bytes() const { return total_bytes_; }  // ever converted

 private:
  static constexpr size_t copied_bytes_max = 4'096;
  static constexpr size_t piece_bytes_max = 64u << 10;  // of gathered replies
  struct Held {
    Payload bytes;
    std::optional<resp::Protocol> protocol;  // none: they are converted
  };

  void push(Held piece);
  void hand_over(Payload piece);
  void release_slice();
  void make_room(size_t bytes);
  void close_tail();

  std::vector<Payload> pieces_;
  size_t pieces_bytes_ = 0;  // of what was there at the last look; the taker empties pieces_
  std::list<Held> held_;     // between pieces_ and tail_, from the first reply not converted on
  size_t held_bytes_ = 0;
  PayloadBuilder tail_;
  size_t last_tail_bytes_ = 0;
  uint64_t total_bytes_ = 0;
};

}  // namespace coterie::server
