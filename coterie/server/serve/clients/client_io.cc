// See client_io.h.
#include "coterie/server/serve/clients/client_io.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::server {

namespace {

using world::SocketBatch;

// Copying more into a batch would cost more than a system call of its own.
constexpr size_t batched_send_bytes_max = 4u << 10;

// More may be published in a turn than a subscriber's share of it. One that reads all it is sent
// must not reach its output limit for that: who is far behind gets more.
size_t catch_up_bytes(const ClientConnection& connection) {
  constexpr size_t far_behind_bytes = 2u << 20;
  return connection.unsent_bytes() > far_behind_bytes ? far_behind_bytes : 0;
}

}  // namespace

void ClientIo::start(world::World& world) {
  if (limits_.io_uring) {
    if (const auto opened = batch_.open_ring(); opened) {
      group_max_ = SocketBatch::calls_max;
      send_buffer_.resize(SocketBatch::calls_max * batched_send_bytes_max);
    } else {
      world.log(
          world::LogLevel::info,
          fmt::format("io_uring is not available ({}): using ordinary system calls for clients",
                      opened.error().message));
    }
  }
  receive_buffer_ = std::make_unique_for_overwrite<char[]>(group_max_ * limits_.read_bytes_max);
}

size_t ClientIo::receive(Connections due) {
  const size_t count = std::min(due.size(), group_max_);
  for (size_t i = 0; i < count; ++i) {
    const std::span buffer(&receive_buffer_[i * limits_.read_bytes_max], limits_.read_bytes_max);
    if (!batch_.has_ring() || !due[i]->may_join_batch()) {
      due[i]->receive(buffer);
      continue;
    }
    calls_.push_back(due[i]->receive_call(buffer));
    callers_.push_back(due[i]);
  }
  run_batch(SocketBatch::Direction::receive);
  return count;
}

void ClientIo::send(Connections due) {
  const auto large = static_cast<size_t>(std::ranges::count_if(due, [this](const auto* connection) {
    return connection->unsent_bytes() > limits_.send_bytes_each;
  }));
  const size_t bytes_max =
      std::max(limits_.send_bytes_each, limits_.send_bytes_shared / std::max<size_t>(large, 1));
  for (ClientConnection* connection : due) {
    const size_t bytes = connection->unsent_bytes();
    if (!batch_.has_ring() || bytes > std::min(bytes_max, batched_send_bytes_max) ||
        !connection->may_join_batch()) {
      connection->send(std::max(bytes_max, catch_up_bytes(*connection)));
      continue;
    }
    char* const room =
        calls_.empty() ? send_buffer_.data() : std::to_address(calls_.back().bytes.end());
    calls_.push_back(connection->send_call({room, bytes}));
    callers_.push_back(connection);
    if (calls_.size() == SocketBatch::calls_max) run_batch(SocketBatch::Direction::send);
  }
  run_batch(SocketBatch::Direction::send);
}

void ClientIo::run_batch(SocketBatch::Direction direction) {
  batch_.run(direction, calls_);
  for (size_t i = 0; i < calls_.size(); ++i) {
    if (direction == SocketBatch::Direction::receive) {
      callers_[i]->note_received(calls_[i]);
    } else {
      callers_[i]->note_sent(calls_[i]);
    }
  }
  calls_.clear();
  callers_.clear();
}

}  // namespace coterie::server
