// See send_queue.h.
#include "coterie/server/net/sockets/send_queue.h"

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include <sys/socket.h>
#include <sys/uio.h>

#include "coterie/server/tls/session.h"

namespace coterie::world {

namespace {

constexpr size_t small_bytes = 512;  // copying that much is cheaper than one more vector element
constexpr size_t scratch_bytes = 64 << 10;
constexpr size_t iovecs_max = 1024;    // IOV_MAX
constexpr size_t kept_parts_max = 64;  // capacity an idle queue keeps

// Limits count only what is not sent yet, and a reader may never take the end of a large reply.
bool pins_too_much(const Payload& part, size_t left_bytes) {
  constexpr size_t harmless_bytes = 256u << 10;
  return part.slab_bytes() > 2 * left_bytes + harmless_bytes;
}

// The bytes of one system call, by reference or gathered.
class Gathering {
 public:
  // False when it is full.
  bool add(std::string_view bytes) {
    if (bytes.size() >= small_bytes || scratch_used_ + bytes.size() > scratch_bytes) {
      if (count_ == iovecs_max) return false;
      // The kernel does not write through it.
      vector_[count_++] = {const_cast<char*>(bytes.data()), bytes.size()};
    } else {
      char* place = scratch_.data() + scratch_used_;
      const bool follows = count_ > 0 && end_of(vector_[count_ - 1]) == place;
      if (!follows && count_ == iovecs_max) return false;
      std::memcpy(place, bytes.data(), bytes.size());
      if (follows) {
        vector_[count_ - 1].iov_len += bytes.size();
      } else {
        vector_[count_++] = {place, bytes.size()};
      }
      scratch_used_ += bytes.size();
    }
    bytes_ += bytes.size();
    return true;
  }

  void clear() { count_ = scratch_used_ = bytes_ = 0; }
  size_t bytes() const { return bytes_; }
  std::span<const iovec> parts() const { return {vector_.data(), count_}; }

  ssize_t send(int fd) {
    constexpr int flags = MSG_NOSIGNAL | MSG_DONTWAIT;
    msghdr message{};
    message.msg_iov = vector_.data();
    message.msg_iovlen = count_;
    ssize_t sent = 0;
    do {
      sent = count_ == 1 ? ::send(fd, vector_[0].iov_base, vector_[0].iov_len, flags)
                         : ::sendmsg(fd, &message, flags);
    } while (sent < 0 && errno == EINTR);
    return sent;
  }

 private:
  static char* end_of(const iovec& element) {
    return static_cast<char*>(element.iov_base) + element.iov_len;
  }

  std::array<iovec, iovecs_max> vector_;
  size_t count_ = 0;
  std::array<char, scratch_bytes> scratch_;
  size_t scratch_used_ = 0;
  size_t bytes_ = 0;
};

}  // namespace

void SendQueue::push(Payload part) {
  if (part.empty()) return;
  bytes_ += part.size();
  parts_.push_back(std::move(part));
}

SendQueue::Attempt SendQueue::send_once(int fd, size_t bytes_max, tls::Session* session) const {
  static thread_local Gathering gathering;
  gathering.clear();
  size_t skip = offset_;
  for (size_t i = head_; i < parts_.size() && gathering.bytes() < bytes_max; ++i) {
    if (!gathering.add(parts_[i].view().substr(skip, bytes_max - gathering.bytes()))) break;
    skip = 0;
  }
  if (session != nullptr) {
    const tls::Session::Written written = session->write(gathering.parts());
    if (written.error != 0) errno = written.error;
    return {.sent_bytes = written.bytes, .full = written.full, .broken = written.error != 0};
  }
  const ssize_t sent = gathering.send(fd);
  return Attempt::of(sent < 0 ? -errno : sent, gathering.bytes());
}

SendQueue::Attempt SendQueue::Attempt::of(ssize_t result, size_t offered_bytes) {
  if (result < 0) return {.full = true, .broken = result != -EAGAIN};
  const auto count = static_cast<size_t>(result);
  return {.sent_bytes = count, .full = count < offered_bytes};
}

void SendQueue::copy_to(std::span<char> room) const {
  for (size_t i = head_; i < parts_.size(); ++i)
    room = room.subspan(parts_[i].view().copy(room.data(), room.size(), i == head_ ? offset_ : 0));
}

SendQueue::Sent SendQueue::send(int fd, tls::Session* session) {
  while (bytes_ > 0) {
    const Attempt attempt = send_once(fd, bytes_, session);
    if (attempt.broken) return Sent::broken;
    drop(attempt.sent_bytes);
    if (attempt.full) return Sent::some;
  }
  return Sent::all;
}

SendQueue::Sent SendQueue::send_and_keep(int fd, tls::Session* session) {
  while (bytes_ > 0) {
    const Attempt attempt = send_once(fd, bytes_, session);
    if (attempt.broken) return Sent::broken;
    bytes_ -= attempt.sent_bytes;
    offset_ += attempt.sent_bytes;
    while (head_ < parts_.size() && offset_ >= parts_[head_].size())
      offset_ -= parts_[head_++].size();
    if (attempt.full) return Sent::some;
  }
  return Sent::all;
}

void SendQueue::drop(size_t sent_bytes) {
  bytes_ -= sent_bytes;
  while (sent_bytes > 0) {
    const size_t left = parts_[head_].size() - offset_;
    if (sent_bytes < left) {
      offset_ += sent_bytes;
      break;
    }
    sent_bytes -= left;
    offset_ = 0;
    parts_[head_++] = {};
  }
  if (bytes_ == 0) return clear();
  if (const size_t left = parts_[head_].size() - offset_; pins_too_much(parts_[head_], left))
    parts_[head_] = Payload::copy_of(parts_[head_].view().substr(std::exchange(offset_, 0)));
  if (pins_too_much(parts_.back(), parts_.back().size()) && head_ + 1 < parts_.size())
    parts_.back() = Payload::copy_of(parts_.back().view());
  if (head_ > kept_parts_max && head_ * 2 > parts_.size()) {
    parts_.erase(parts_.begin(), parts_.begin() + static_cast<ptrdiff_t>(head_));
    head_ = 0;
  }
}

void SendQueue::clear() {
  parts_.clear();
  if (parts_.capacity() > kept_parts_max) parts_.shrink_to_fit();
  head_ = offset_ = bytes_ = 0;
}

}  // namespace coterie::world
