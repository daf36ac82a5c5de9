// coterie audit verify: checks the hash chain of an audit log.
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <fstream>

#include <fmt/format.h>

#include "cli/common/complain.h"
#include "cli/common/exit_codes.h"
#include "cli/subcommands.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/audit/chain.h"

namespace coterie::cli {

int verify_audit_log(Arguments arguments) {
  constexpr const char* who = "coterie audit";
  std::string verb, path;
  Flags flags(who,
              "Checks that no line of an audit log was changed, inserted or removed: coterie audit "
              "verify FILE.");
  flags.argument("verify", verb, "the word `verify`", true);
  flags.argument("FILE", path, "a file of --audit-log", true);
  flags.epilogue(
      "Exits with 1 if the chain is broken. Keep the last hash on another machine: only that shows "
      "whether the end of the file was cut off or written anew.");
  if (const auto code = flags.parse(arguments)) return *code;
  if (verb != "verify")
    return complain(who, fmt::format("expected `verify`, not '{}'", readable(verb)), exit_usage);
  std::ifstream file(path, std::ios::binary);
  if (!file) {
    fmt::print(stderr, "coterie audit: cannot read {}: {}\n", readable(path), std::strerror(errno));
    return exit_no_input;
  }
  const Result<audit::Chain> chain = audit::verify_chain(file);
  if (!chain) {
    fmt::print(stderr, "coterie audit: {}: {}\n", readable(path), chain.error().message);
    return chain.error().fault == Fault::corrupt ? exit_no : exit_no_input;
  }
  if (chain->lines == 0) return complain(who, readable(path) + " has no records", exit_no);
  fmt::print("the chain is intact: {} line{}\n", chain->lines, chain->lines == 1 ? "" : "s");
  if (chain->before != audit::no_hash()) fmt::print("it continues from {}\n", chain->before);
  fmt::print("its last hash is {}\n", chain->last);
  if (chain->incomplete) fmt::print("an unfinished line follows, which was not checked\n");
  return exit_done;
}

}  // namespace coterie::cli
