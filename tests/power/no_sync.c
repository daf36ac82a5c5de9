// Preloaded into a node, this makes it a server that never syncs. The power cuts must expose it.
#define _GNU_SOURCE
#include <sys/uio.h>
#include <unistd.h>

int fsync(int fd) {
  (void)fd;
  return 0;
}

int fdatasync(int fd) { return fsync(fd); }

ssize_t pwritev2(int fd, const struct iovec* parts, int count, off_t offset, int flags) {
  (void)flags;
  return pwritev(fd, parts, count, offset);
}

ssize_t pwritev64v2(int fd, const struct iovec* parts, int count, off_t offset, int flags) {
  return pwritev2(fd, parts, count, offset, flags);
}
