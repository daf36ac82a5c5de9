// How long a transfer takes and how much of a changed file must be sent, by formula.
#pragma once

#include <algorithm>
#include <cmath>

#include "coterie/base/random.h"
#include "coterie/course/labs/22-gigabyte/transfer.h"

namespace coterie::labs::bulk {

// From a chunk's first bit to its acknowledgement.
inline double chunk_s(const Transfer& transfer) {
  return transfer.round_trip_s + 8 * chunk_bytes / transfer.bits_per_second;
}

// The slowest of three sets the pace: the line, one window a round trip (RFC 7323, section 1.1),
// the compressor.
inline double expected_s(const Transfer& transfer) {
  const auto& compression = transfer.compression;
  const double bytes = transfer.bytes / (compression ? compression->ratio : 1);
  const double windows = bytes / (chunk_bytes * static_cast<double>(transfer.window));
  return transfer.round_trip_s +
         std::max({8 * bytes / transfer.bits_per_second, windows * chunk_s(transfer),
                   compression ? transfer.bytes / compression->bytes_per_second : 0});
}

// That is exact but for the first and the last chunk.
inline double tolerance_s(const Transfer& transfer) {
  const auto& compression = transfer.compression;
  return chunk_s(transfer) +
         (compression ? chunk_bytes * compression->ratio / compression->bytes_per_second : 0);
}

// Mathis, Semke, Mahdavi and Ott, "The Macroscopic Behavior of the TCP Congestion Avoidance
// Algorithm", 1997, with the constant for random losses and an acknowledgement for each packet.
inline double expected_packets_per_round_trip(double loss) { return 1.31 / std::sqrt(loss); }

// Single bytes are inserted at random places. They are sent, and each block that has one inside.
inline double expected_literal_bytes(double file_bytes, double block_bytes, double edits) {
  return edits + file_bytes * (1 - portable_pow(1 - (block_bytes - 1) / file_bytes, edits));
}

// In both directions: 12 bytes of checksums for a block, and 24 for a piece of the delta, which
// ends where an intact block is followed by an edit.
inline double expected_traffic(double file_bytes, double block_bytes, double edits) {
  const double blocks = file_bytes / block_bytes, intact = portable_pow(1 - 1 / blocks, edits);
  return 12 * blocks + 24 * (1 + blocks * intact * (1 - intact)) +
         expected_literal_bytes(file_bytes, block_bytes, edits);
}

}  // namespace coterie::labs::bulk
