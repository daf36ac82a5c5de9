// Runs in the emulated machine, which has no network. It carries many streams over one serial port,
// its standard input: connections to the nodes, and the output of commands. link.py is the other end.
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <linux/random.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <signal.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum { kind_data, kind_connect, kind_run, kind_wake };
enum { header_bytes = 12, body_bytes_max = 32000, slots = 64 };

// Data without a body ends a stream.
static struct {
  uint32_t kind, stream, size;
  char body[body_bytes_max + 1];
} frame;

static struct pollfd watched[slots] = {{STDIN_FILENO, POLLIN, 0}};
static uint32_t streams[slots];
static int used = 1;

static void receive(void* into, size_t size) {
  for (size_t done = 0; done < size;) {
    const ssize_t count = read(STDIN_FILENO, (char*)into + done, size - done);
    if (count < 0) err(1, "read");
    done += count;  // 0 until the host has connected
  }
}

static void write_all(int fd, const void* from, size_t size) {
  for (size_t done = 0; done < size;) {
    const ssize_t count = write(fd, (const char*)from + done, size - done);
    if (count < 0) return;  // the next read ends the stream
    done += count;
  }
}

static void answer(uint32_t stream, size_t size) {
  frame.kind = kind_data;
  frame.stream = stream;
  frame.size = size;
  write_all(STDIN_FILENO, &frame, header_bytes + size);
}

static void watch(int fd) {
  if (used == slots) errx(1, "too many streams");
  watched[used] = (struct pollfd){fd, POLLIN, 0};
  streams[used++] = frame.stream;
}

static void connect_to(int port) {
  const struct sockaddr_in address = {AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {0}};
  const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  connect(fd, &address, sizeof address);  // if it fails, so does the first read
  watch(fd);
}

static void run(const char* command) {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) err(1, "pipe");
  if (fork() == 0) {
    signal(SIGCHLD, SIG_DFL);
    dup2(open("/dev/null", O_RDONLY | O_CLOEXEC), STDIN_FILENO);
    dup2(ends[1], STDOUT_FILENO);
    dup2(ends[1], STDERR_FILENO);
    execl("/bin/sh", "sh", "-c", command, NULL);
    err(1, "sh");
  }
  close(ends[1]);
  watch(ends[0]);
}

// A resumed machine would repeat the time and the random numbers of its last run. The body has the
// Unix time in milliseconds, and then random text.
static void wake(void) {
  const long long now_ms = atoll(frame.body);
  const struct timespec now = {now_ms / 1000, now_ms % 1000 * 1000000};
  const int fd = open("/dev/urandom", O_WRONLY);
  write_all(fd, frame.body, frame.size);
  if (ioctl(fd, RNDRESEEDCRNG) != 0 || clock_settime(CLOCK_REALTIME, &now) != 0) err(1, "wake");
  close(fd);
}

static void take_frame(void) {
  receive(&frame, header_bytes);
  if (frame.size > body_bytes_max) errx(1, "a frame is too long");
  receive(frame.body, frame.size);
  frame.body[frame.size] = '\0';
  if (frame.kind == kind_connect) connect_to(atoi(frame.body));
  if (frame.kind == kind_run) run(frame.body);
  if (frame.kind == kind_wake) wake();
  for (int i = 1; frame.kind == kind_data && i < used; ++i) {
    if (streams[i] == frame.stream) write_all(watched[i].fd, frame.body, frame.size);
  }
}

int main(void) {
  signal(SIGPIPE, SIG_IGN);
  signal(SIGCHLD, SIG_IGN);
  warnx("ready");
  while (poll(watched, used, -1) > 0) {
    for (int i = used - 1; i > 0; --i) {
      if (watched[i].revents == 0) continue;
      const ssize_t count = read(watched[i].fd, frame.body, body_bytes_max);
      answer(streams[i], count > 0 ? count : 0);
      if (count > 0) continue;
      close(watched[i].fd);
      watched[i] = watched[--used];
      streams[i] = streams[used];
    }
    if (watched[0].revents != 0) take_frame();
  }
  err(1, "poll");
}
