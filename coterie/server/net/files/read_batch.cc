// See read_batch.h.
#include "coterie/server/net/files/read_batch.h"

#include <algorithm>

#include <liburing.h>

namespace coterie::world {

struct ReadBatch::Ring {
  ~Ring() {
    if (error == 0) io_uring_queue_exit(&queues);
  }

  io_uring queues{};
  const int error = io_uring_queue_init(reads_max, &queues, IORING_SETUP_SUBMIT_ALL);
};

ReadBatch::ReadBatch() : ring_(std::make_unique<Ring>()) {
  if (ring_->error != 0) ring_.reset();
}

ReadBatch::~ReadBatch() = default;

bool ReadBatch::works() const { return ring_ != nullptr; }

void ReadBatch::run(std::span<Read> reads) {
  io_uring* const queues = &ring_->queues;
  for (Read& read : reads) {
    io_uring_sqe* const entry = io_uring_get_sqe(queues);
    io_uring_prep_read(entry, read.fd, read.place.data(), static_cast<unsigned>(read.place.size()),
                       read.offset);
    io_uring_sqe_set_data(entry, &read);
  }
  const int submitted = io_uring_submit_and_wait(queues, static_cast<unsigned>(reads.size()));
  for (int left = submitted; left > 0;) {
    io_uring_cqe* completion = nullptr;
    if (io_uring_wait_cqe(queues, &completion) != 0) continue;  // the kernel still has the buffers
    static_cast<Read*>(io_uring_cqe_get_data(completion))->got =
        static_cast<size_t>(std::max(completion->res, 0));
    io_uring_cqe_seen(queues, completion);
    --left;
  }
  if (submitted != static_cast<int>(reads.size())) ring_.reset();
}

}  // namespace coterie::world
