/* MISTAKE("name") is true if the environment variable MISTAKE has that value. So one verifier, compiled once, checks a model and all its
   variants. */
c_decl {
  \#include <stdlib.h>
  \#include <string.h>
  static int is_planted(const char *name) {
    static const char *planted;
    if (!planted) planted = getenv("MISTAKE") ? getenv("MISTAKE") : "";
    return strcmp(planted, name) == 0;
  }
}
#define MISTAKE(name) c_expr { (is_planted)(name) }  /* Spin takes a plain call for a side effect */

/* Assertions that name what went wrong. `anomaly` is a variable that is always 0. */
#define VIOLATED(anomaly) assert(anomaly)
#define REQUIRE(condition, anomaly) if :: !(condition) -> VIOLATED(anomaly) :: else fi
