// See descriptor.h.
#include "coterie/os/descriptor.h"

#include <cerrno>

#include <fcntl.h>
#include <unistd.h>

namespace coterie::os {

void Descriptor::reset() {
  if (is_open()) ::close(release());
}

int Pipe::open() {
  int ends[2];
  if (::pipe2(ends, O_CLOEXEC) != 0) return errno;
  read_end = Descriptor(ends[0]);
  write_end = Descriptor(ends[1]);
  return 0;
}

}  // namespace coterie::os
