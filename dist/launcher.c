// Starts a program of the tarball with the tarball's own dynamic loader and libraries, wherever the
// tarball was unpacked. It is linked statically, and installed under the name of each program:
//
//   bin/NAME or libexec/coterie/NAME    this launcher
//   lib/coterie/programs/NAME           the program
//   lib/coterie/loaders/NAME            a link to the loader, whose name the process gets
//   lib/coterie/*.so*                   the libraries
//   lib/coterie/gconv/                  the modules of iconv
//
// The program gets the launcher's path as argv[0]: see coterie/os/own_files.h.
#define _GNU_SOURCE
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <unistd.h>

enum { exit_unavailable = 69 };

static _Noreturn void give_up(const char* what, const char* path) {
  fprintf(stderr,
          "coterie: %s %s: %s. Keep the unpacked folder together, and make a symbolic link to "
          "its bin/coterie instead of a copy\n",
          what, path, strerror(errno));
  exit(exit_unavailable);
}

static char* joined(const char* first, const char* second, const char* third) {
  char* path = NULL;
  if (asprintf(&path, "%s%s%s", first, second, third) < 0) give_up("cannot name", first);
  return path;
}

// The bundled OpenSSL knows only Debian's place for the trusted authorities.
static void name_authorities(void) {
  static const char* const bundles[] = {
      "/etc/ssl/certs/ca-certificates.crt",  // Debian, Ubuntu, Alpine, Arch
      "/etc/pki/tls/certs/ca-bundle.crt",    // Fedora, Red Hat
      "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
      "/etc/ssl/ca-bundle.pem",  // SUSE
      "/etc/ssl/cert.pem",
  };
  for (size_t i = 0; i < sizeof bundles / sizeof *bundles; ++i) {
    if (access(bundles[i], R_OK) != 0) continue;
    setenv("SSL_CERT_FILE", bundles[i], 0);
    return;
  }
}

int main(int count, char** given) {
  const char* called = (const char*)getauxval(AT_EXECFN);
  char* self = realpath(called, NULL);
  if (self == NULL) give_up("cannot find", called);
  const char* name = strrchr(self, '/');  // with its slash
  char* folder = strndup(self, (size_t)(name - self));
  char** words = calloc((size_t)count + 9, sizeof *words);
  if (folder == NULL || words == NULL) give_up("cannot start", self);

  const char* up = strcmp(name, "/coterie") == 0 ? "/.." : "/../..";
  char* wanted = joined(folder, up, "/lib/coterie");
  char* libraries = realpath(wanted, NULL);
  if (libraries == NULL) give_up("cannot find", wanted);
  // The loader would take these for separators and variables, and use the system's libraries.
  if (strpbrk(libraries, ":;$") != NULL) {
    fprintf(stderr, "coterie: move %s to a path without ':', ';' and '$'\n", libraries);
    return exit_unavailable;
  }

  char* const front[] = {joined(libraries, "/loaders", name),
                         "--inhibit-cache",
                         "--library-path",
                         libraries,
                         "--argv0",
                         self,
                         joined(libraries, "/programs", name)};
  memcpy(words, front, sizeof front);
  char** next = words + sizeof front / sizeof *front;
  // The program does not see the name of a link through which it was called.
  if (strcmp(basename(called), "redis-server") == 0 ||
      strcmp(basename(called), "valkey-server") == 0)
    *next++ = "stand-in";
  for (int i = 1; i < count; ++i) *next++ = given[i];
  name_authorities();
  setenv("GCONV_PATH", joined(libraries, "/gconv", ""), 1);
  execv(words[0], words);
  give_up("cannot start", words[0]);
}
