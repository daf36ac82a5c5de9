// The program `coterie-transfer`, which `coterie` starts.
#include "cli/common/program.h"
#include "cli/subcommands.h"

int main(int count, char** words) {
  return coterie::cli::run_program(count, words, coterie::cli::run_transfer);
}
