// The exit codes of the program: as in sysexits.h, and 1 for "the answer is no".
#pragma once

namespace coterie::cli {

inline constexpr int exit_done = 0;
inline constexpr int exit_no = 1;              // the answer is no: degraded, a step failed
inline constexpr int exit_bound = 3;           // a bound was met before the answer was known
inline constexpr int exit_usage = 64;          // a flag is wrong
inline constexpr int exit_data = 65;           // what was read is not what it should be
inline constexpr int exit_no_input = 66;       // a file that was named is not there
inline constexpr int exit_unavailable = 69;    // a port is in use, no node answers
inline constexpr int exit_software = 70;       // it should not have happened
inline constexpr int exit_cannot_create = 73;  // a file or folder cannot be written
// The disk fails, or what was printed cannot be written
inline constexpr int exit_input_output = 74;
// Another one is at work there, or an address or a name is not there yet
inline constexpr int exit_try_later = 75;
inline constexpr int exit_refused = 77;  // the login, or a command that the user may not send
inline constexpr int exit_config = 78;   // the configuration file is wrong, an id is taken
// Of the recipes: see docs/recipes/shell.md.
inline constexpr int exit_lease_lost = 80;
inline constexpr int exit_outcome_unknown = 81;  // a write may or may not have happened
inline constexpr int exit_cannot_execute = 126;  // as in a shell
inline constexpr int exit_no_command = 127;      // likewise

}  // namespace coterie::cli
