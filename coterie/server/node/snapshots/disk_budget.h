// Keeps a replica from filling its disk for good. Only a snapshot lets the log shrink, and the new one
// is written before the old one goes. So the log leaves room for the next snapshot, that snapshot is
// made early when room runs short, and the data stop growing while two of their snapshots still fit
// (docs/decisions/0067-slow-and-full-disks.md).
//
// The size of the next snapshot is an estimate from the last one. Whenever the estimate matters and
// has moved, a snapshot is made, which corrects it.
#pragma once

#include <cstdint>

#include "coterie/base/time.h"
#include "coterie/server/log/log.h"

namespace coterie::node {

class DiskBudget {
 public:
  // A snapshot's size on the disk, and Tiering::checkpoint_bytes() of what it holds.
  struct Sizes {
    uint64_t snapshot_bytes = 0;
    uint64_t data_bytes = 0;
  };

  DiskBudget(uint64_t reserve_bytes, Sizes newest);

  // In each turn, before the questions below. While the free space is not known it asks for nothing.
  void observe(const store::LogSpace& space, uint64_t data_bytes, Instant now);

  // With tiering, before observe(). The data stop growing earlier by `spared_bytes`.
  void observe_values(uint64_t stored_bytes, uint64_t spared_bytes);

  void begun();
  // The files that it replaces count as gone, and will be by `settled_at`.
  void made(uint64_t bytes, Instant settled_at);
  void failed(bool for_lack_of_space, Instant now);
  void installed(Sizes received, Instant settled_at);

  uint64_t snapshot_bytes() const;  // of the next one
  uint64_t newest_snapshot_bytes() const { return newest_.snapshot_bytes; }
  // For Log::keep_free(). `written_bytes`: of the snapshot that is being made.
  uint64_t bytes_to_keep_free(uint64_t written_bytes) const;
  uint64_t log_bytes_max() const;
  bool is_tight() const;  // the log should keep nothing that a snapshot holds
  bool wants_snapshot() const;
  bool is_outgrown() const;  // the data must not grow

 private:
  void replace_newest(Sizes newest, Instant settled_at);
  uint64_t needed_bytes() const;
  uint64_t usable_bytes() const;
  bool snapshot_fits() const { return snapshot_bytes() <= space_.free_bytes.value_or(0); }
  bool has_moved() const;

  const uint64_t reserve_bytes_;
  Sizes newest_;
  store::LogSpace space_;
  uint64_t data_bytes_;
  uint64_t stored_bytes_ = 0, spared_bytes_ = 0;
  Instant now_{0};

  // Of the last attempt.
  Sizes attempt_;
  bool making_ = false;
  bool seemed_to_fit_ = false;
  int64_t failures_ = 0;  // in a row
  bool lacked_space_ = false;
  Instant retry_at_{INT64_MIN};

  // While files are written or removed, the free space says too little: so much is usable afterwards.
  uint64_t usable_at_rest_ = 0;
  Instant settled_at_{INT64_MIN};
};

}  // namespace coterie::node
