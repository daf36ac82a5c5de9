// See socket_batch.h.
#include "coterie/server/net/sockets/socket_batch.h"

#include <algorithm>
#include <cerrno>
#include <cstring>

#include <liburing.h>
#include <sys/socket.h>

#include "coterie/base/assert.h"
#include "coterie/base/system_call.h"

namespace coterie::world {

namespace {
// Without MSG_DONTWAIT, io_uring would wait even for a socket that never blocks.
constexpr int batch_receive_flags = MSG_DONTWAIT;
constexpr int batch_send_flags = MSG_DONTWAIT | MSG_NOSIGNAL;
}  // namespace

struct SocketBatch::Ring {
  Ring() = default;
  Ring(const Ring&) = delete;
  Ring& operator=(const Ring&) = delete;
  ~Ring() {
    if (error == 0) io_uring_queue_exit(&queues);
  }

  io_uring queues{};
  const int error =
      -io_uring_queue_init(calls_max, &queues, IORING_SETUP_SUBMIT_ALL | IORING_SETUP_COOP_TASKRUN);
};

SocketBatch::SocketBatch() = default;
SocketBatch::~SocketBatch() = default;

Result<void> SocketBatch::open_ring() {
  auto ring = std::make_unique<Ring>();
  if (ring->error != 0) return fail(Fault::refused, std::strerror(ring->error));
  ring_ = std::move(ring);
  return {};
}

// Returns how many calls were made, counted from the first.
size_t SocketBatch::run_in_ring(Direction direction, std::span<Call> calls) {
  io_uring* const queues = &ring_->queues;
  for (Call& call : calls) {
    io_uring_sqe* const entry = io_uring_get_sqe(queues);
    if (direction == Direction::receive) {
      io_uring_prep_recv(entry, call.socket, call.bytes.data(), call.bytes.size(),
                         batch_receive_flags);
    } else {
      io_uring_prep_send(entry, call.socket, call.bytes.data(), call.bytes.size(),
                         batch_send_flags);
    }
    io_uring_sqe_set_data(entry, &call);
  }
  const auto submitted = static_cast<size_t>(std::max(0, io_uring_submit(queues)));
  for (size_t completed = 0; completed < submitted;) {
    io_uring_cqe* completion = nullptr;
    const int error = -io_uring_wait_cqe(queues, &completion);
    if (error == EINTR || error == EAGAIN) continue;
    COTERIE_ASSERT(error == 0);
    static_cast<Call*>(io_uring_cqe_get_data(completion))->result = completion->res;
    io_uring_cqe_seen(queues, completion);
    ++completed;
  }
  // The kernel lacks memory, or forbids the call. What is left in the ring must never run.
  if (submitted < calls.size()) ring_.reset();
  return submitted;
}

void SocketBatch::run(Direction direction, std::span<Call> calls) {
  COTERIE_ASSERT(calls.size() <= calls_max);
  if (ring_ && calls.size() > 1) calls = calls.subspan(run_in_ring(direction, calls));
  for (Call& call : calls) {
    call.result = system_call([&] {
      return direction == Direction::receive
                 ? ::recv(call.socket, call.bytes.data(), call.bytes.size(), batch_receive_flags)
                 : ::send(call.socket, call.bytes.data(), call.bytes.size(), batch_send_flags);
    });
  }
}

}  // namespace coterie::world
