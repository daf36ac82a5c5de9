// Finds the other files that belong to the program: beside it, as they are built, or installed into
// a prefix:
//
//   bin/coterie
//   libexec/coterie/coterie-tools, coterie-transfer, coterie-disk-shim.so, labs-wasm.js
#pragma once

#include <string>
#include <vector>

namespace coterie::os {

// Whether the launcher of the tarball (dist/launcher.c) has started this process. /proc/self/exe is
// the dynamic loader then, and the launcher stands for the program.
bool runs_from_tarball();

// The path to execute in order to start the running program once more.
std::string own_program();

// The folders in which the other files of a program in `folder` may lie, in the order in which they
// are looked into.
std::vector<std::string> folders_of_own_files(const std::string& folder);

// The path of that file of ours, as seen from the program that runs; empty: there is none.
std::string find_own_file(const std::string& name);

}  // namespace coterie::os
