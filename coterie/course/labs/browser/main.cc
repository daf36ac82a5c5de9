// The program that a page starts when the reader has typed values of their own:
//
//   labs.wasm LAB SEED RUNS BREAK NAME=VALUE...
//
// It prints the parts of the page for that run; or, with exit code 1, what is wrong on stderr.
#include <cstdio>

#include "coterie/course/lab_runner/page/own_values.h"
#include "coterie/course/labs/all.h"

int main(int argc, char** argv) {
  using namespace coterie;
  const lab::Lab* lab = argc >= 5 ? labs::find(argv[1]) : nullptr;
  if (lab == nullptr) {
    std::fputs("labs-wasm.js is not of this page's version: write the folder again", stderr);
    return 1;
  }
  const Result<std::string> parts =
      lab::own_run_html(*lab, {argv[2], argv[3], argv[4], {argv + 5, argv + argc}});
  std::fputs(parts ? parts->c_str() : parts.error().message.c_str(), parts ? stdout : stderr);
  return parts ? 0 : 1;
}
