// The program `coterie`.
#include "cli/common/program.h"
#include "cli/subcommands.h"

int main(int count, char** words) {
  return coterie::cli::run_program(count, words, [](coterie::cli::Arguments arguments) {
    return coterie::cli::dispatch(arguments, coterie::cli::start_tools);
  });
}
