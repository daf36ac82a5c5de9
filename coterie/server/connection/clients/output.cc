// See output.h.
#include "coterie/server/connection/clients/output.h"

#include <algorithm>

namespace coterie::server {

void Output::add(const Reply& canonical, resp::Protocol protocol) {
  if (canonical.size() > slice_bytes) {
    close_tail();
    return push({canonical, protocol});
  }
  if (canonical.size() > copied_bytes_max) return add_bytes(resp::convert(canonical, protocol));
  make_room(canonical.size());
  const size_t before = tail_.size();
  resp::append_converted(tail_, canonical.view(), protocol);
  total_bytes_ += tail_.size() - before;
}

void Output::add_bytes(const Payload& bytes) {
  total_bytes_ += bytes.size();
  if (bytes.size() <= copied_bytes_max) {
    make_room(bytes.size());
    return tail_.append(bytes.view());
  }
  close_tail();
  push({bytes, {}});
}

void Output::push(Held piece) {
  if (held_.empty() && !piece.protocol) return hand_over(std::move(piece.bytes));
  held_bytes_ += piece.bytes.size();
  held_.push_back(std::move(piece));
}

void Output::hand_over(Payload piece) {
  if (pieces_.empty()) pieces_bytes_ = 0;
  pieces_bytes_ += piece.size();
  if (!piece.empty()) pieces_.push_back(std::move(piece));
}

void Output::release_slice() {
  auto& [rest, protocol] = held_.front();
  held_bytes_ -= rest.size();
  Payload slice =
      protocol ? resp::convert_front(rest, *protocol, slice_bytes) : std::exchange(rest, {});
  held_bytes_ += rest.size();
  // Limits count only the rest, so it must not keep all that has been sent alive.
  if (!rest.empty() && rest.slab_bytes() > 2 * rest.size() + slice_bytes)
    rest = Payload::copy_of(rest.view());
  if (protocol) total_bytes_ += slice.size();
  hand_over(std::move(slice));
  if (rest.empty()) held_.pop_front();
}

// A piece begins with room for as much as the last one held: clients repeat themselves.
inline void Output::make_room(size_t bytes) {
  if (tail_.size() + bytes > piece_bytes_max) close_tail();
  if (tail_.size() > 0) return;
  tail_.extend(std::max(bytes, std::min(last_tail_bytes_, copied_bytes_max)));
  tail_.clear();
}

void Output::close_tail() {
  if (tail_.size() == 0) return;
  last_tail_bytes_ = tail_.size();
  push({tail_.take(), {}});
}

std::vector<Payload>& Output::pieces() {
  close_tail();
  while (!held_.empty()) release_slice();
  return pieces_;
}

std::vector<Payload>& Output::next_pieces() {
  close_tail();
  while (!held_.empty() && (pieces_.empty() || !held_.front().protocol)) release_slice();
  return pieces_;
}

void Output::clear() {
  held_.clear();
  held_bytes_ = 0;
  pieces_.clear();
  pieces_bytes_ = 0;
  tail_.clear();
}

}  // namespace coterie::server
