// A filter of system calls (seccomp(2)): listed calls fail or stop the thread for its tracer, all
// others run at full speed. It is inherited by every child. It arranges things; it protects nothing.
#pragma once

#include <cstdint>
#include <vector>

#include <linux/filter.h>

namespace coterie::exercise {

class CallFilter {
 public:
  CallFilter();

  // The call does nothing and fails with `error`; 0: it seems to succeed.
  void skip(uint32_t call, uint16_t error);
  void trace(uint32_t call);

  // For the calling process; safe between fork and exec. False: the system has no such filters.
  bool install() const;

 private:
  void add(uint32_t call, uint32_t action);

  std::vector<sock_filter> code_;
};

}  // namespace coterie::exercise
