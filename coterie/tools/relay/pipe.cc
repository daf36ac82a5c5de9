// See pipe.h.
#include "coterie/tools/relay/pipe.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"

namespace coterie::relay {

namespace {

// A slow wire hands on what it carries in a millisecond, and at least so much.
constexpr size_t slow_piece_bytes = 1u << 10;
constexpr double under_way_bytes_max = 32u << 20;

}  // namespace

// Without room for the bytes under way, a delay would also limit the rate.
size_t Pipe::room() const {
  const double rate =
      faults_.bytes_per_second > 0 ? static_cast<double>(faults_.bytes_per_second) : 1e9;
  const double under_way = std::min(rate * faults_.delay.seconds(), under_way_bytes_max);
  const size_t most = pipe_bytes_max + static_cast<size_t>(under_way);
  return most - std::min(most, held_bytes_);
}

Instant Pipe::arrival(size_t bytes, Instant now) {
  Instant left = now;
  if (faults_.bytes_per_second > 0) {
    const auto ns = static_cast<int64_t>(static_cast<double>(bytes) * 1e9 /
                                         static_cast<double>(faults_.bytes_per_second));
    left = std::max(now, wire_free_) + Duration{ns};
    wire_free_ = left;
  }
  const Duration jitter{faults_.jitter.ns > 0 ? random_.between(0, faults_.jitter.ns) : 0};
  last_arrival_ = std::max(last_arrival_, left + faults_.delay + jitter);
  return last_arrival_;
}

void Pipe::set(const DirectionFaults& faults, Instant now) {
  if (faults == faults_) return;
  faults_ = faults;
  wire_free_ = now;
  last_arrival_ = now;
  for (Chunk& chunk : chunks_) chunk.arrives = arrival(chunk.bytes.size() - chunk.used, now);
}

void Pipe::take(std::string_view bytes, Instant now) {
  COTERIE_ASSERT(bytes.size() <= room() && !ended_);
  if (faults_.cut == Cut::swallowed) {
    hole_ |= !bytes.empty();
    return;
  }
  const size_t piece_max =
      faults_.bytes_per_second > 0
          ? std::max<size_t>(slow_piece_bytes, faults_.bytes_per_second / 1'000)
          : bytes.size();
  while (!bytes.empty()) {
    const std::string_view piece = bytes.substr(0, piece_max);
    chunks_.push_back({.arrives = arrival(piece.size(), now), .bytes = std::string(piece)});
    held_bytes_ += piece.size();
    bytes.remove_prefix(piece.size());
  }
}

std::string_view Pipe::due(Instant now) const {
  if (faults_.cut != Cut::none || chunks_.empty() || chunks_.front().arrives > now) return {};
  return std::string_view(chunks_.front().bytes).substr(chunks_.front().used);
}

void Pipe::handed_on(size_t count) {
  COTERIE_ASSERT(!chunks_.empty());
  Chunk& first = chunks_.front();
  COTERIE_ASSERT(count <= first.bytes.size() - first.used);
  first.used += count;
  held_bytes_ -= count;
  if (first.used == first.bytes.size()) chunks_.pop_front();
}

Instant Pipe::next(Instant now) const {
  if (faults_.cut != Cut::none || chunks_.empty() || chunks_.front().arrives <= now)
    return Instant::never();
  return chunks_.front().arrives;
}

}  // namespace coterie::relay
