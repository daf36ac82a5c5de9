// A file on its way through a sliding window (RFC 9293, section 3.8.6). A chunk leaves when it is
// compressed, the window has room for it and the line is free; it stays in the window until its
// acknowledgement is back. Headers, the handshake and slow start are left out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>

#include "coterie/tools/picture/run.h"

namespace coterie::labs::bulk {

inline constexpr double chunk_bytes = 64'000;
inline constexpr double packet_bytes = 1460;

struct Compression {
  double ratio = 1;             // the size before, divided by the size after
  double bytes_per_second = 0;  // of input. Decompressing is taken to be faster
};

struct Transfer {
  double bytes = 1e9;
  double bits_per_second = 0;
  double round_trip_s = 0;
  size_t window = 1;  // chunks
  std::optional<Compression> compression = {};
};

struct Sent {
  double seconds = 0;  // until the last acknowledgement
  double bytes = 0;    // on the line
};

Sent send(const Transfer& transfer);

// The first chunks of a transfer, with its own window and with one that holds them all.
picture::Run diagram(Transfer transfer);

// How many packets a link::CongestionWindow lets pass in a round trip, on a line without a limit
// that loses each with probability `loss`. Runs until so many `losses` have happened.
double packets_per_round_trip(double loss, uint32_t window_max, uint64_t losses, uint64_t seed);

}  // namespace coterie::labs::bulk
