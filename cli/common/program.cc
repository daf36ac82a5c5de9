// See program.h.
#include "cli/common/program.h"

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>

#include <fcntl.h>
#include <nss.h>
#include <unistd.h>

#include "cli/common/exit_codes.h"
#include "cli/common/secret_arguments.h"
#include "coterie/base/text/text_decoder.h"
#include "coterie/os/own_files.h"

namespace coterie::cli {

namespace {

// Whoever started us may have closed the standard streams (`>&-`). The next files to be opened
// would take their numbers, and log lines would be written into the data.
void fill_standard_streams() {
  for (int stream = STDIN_FILENO; stream <= STDERR_FILENO; ++stream) {
    if (::fcntl(stream, F_GETFD) < 0) static_cast<void>(::open("/dev/null", O_RDWR));
  }
}

// What was to be printed and is not (a full disk) is a failure, too. A reader that has seen enough
// is none (`| head`).
int with_output_written(int code) {
  errno = 0;
  const bool written = std::fflush(stdout) == 0 && std::ferror(stdout) == 0;
  if (written || errno == EPIPE || code != exit_done) return code;
  std::fprintf(stderr, "coterie: cannot write to standard output: %s\n", std::strerror(errno));
  return exit_input_output;
}

// The launcher names the bundled modules of iconv in GCONV_PATH, which the C library reads only once.
// Programs that this one starts use the system's C library, and must not load those modules.
void keep_converters_private() {
  static_cast<void>(decode_text("", {"UTF-16"}));
  ::unsetenv("GCONV_PATH");
}

}  // namespace

void end_at_once_on_signals() {
  struct sigaction action {};
  action.sa_handler = [](int) { ::_exit(exit_done); };
  sigset_t signals;
  sigemptyset(&signals);
  for (const int signal : {SIGTERM, SIGINT}) {
    sigaddset(&signals, signal);
    ::sigaction(signal, &action, nullptr);
  }
  ::sigprocmask(SIG_UNBLOCK, &signals, nullptr);
}

int run_program(int count, char** words, int (*run)(Arguments)) {
  const std::vector<std::string> arguments = take_arguments(count, words);
  fill_standard_streams();
  // The system's other name services are modules for its own C library, not for the bundled one.
  if (os::runs_from_tarball()) ::__nss_configure_lookup("hosts", "files dns");
  if (os::runs_from_tarball()) keep_converters_private();
  return with_output_written(run(arguments));
}

}  // namespace coterie::cli
