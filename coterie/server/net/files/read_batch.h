// Several reads of files in one system call (io_uring), so that the device is notified only once.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <span>

namespace coterie::world {

class ReadBatch {
 public:
  static constexpr size_t reads_max = 16;

  struct Read {
    int fd = -1;
    std::span<char> place = {};
    uint64_t offset = 0;
    size_t got = 0;  // 0 also after an error, which an ordinary read will tell
  };

  ReadBatch();
  ~ReadBatch();

  bool works() const;
  void run(std::span<Read> reads);  // waits for all. REQUIRES: works(), and at most reads_max

 private:
  struct Ring;
  std::unique_ptr<Ring> ring_;  // null: the kernel refuses it
};

}  // namespace coterie::world
