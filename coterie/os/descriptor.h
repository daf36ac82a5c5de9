// The ownership of file descriptors.
#pragma once

#include <utility>

namespace coterie::os {

// Owns a file descriptor. A negative number, such as a negated errno, stands for none.
class Descriptor {
 public:
  Descriptor() = default;
  explicit Descriptor(int fd) : fd_(fd) {}
  Descriptor(Descriptor&& other) noexcept : fd_(other.release()) {}
  Descriptor& operator=(Descriptor other) noexcept {
    std::swap(fd_, other.fd_);
    return *this;
  }
  ~Descriptor() { reset(); }

  int fd() const { return fd_; }
  bool is_open() const { return fd_ >= 0; }
  int release() { return std::exchange(fd_, -1); }
  void reset();

 private:
  int fd_ = -1;
};

// Programs that are started do not inherit either end.
struct Pipe {
  [[nodiscard]] int open();  // 0, or an errno

  Descriptor read_end, write_end;
};

}  // namespace coterie::os
