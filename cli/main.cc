// The program `coterie`.
#include <filesystem>
#include <string>

#include "cli/common/program.h"
#include "cli/subcommands.h"

int main(int count, char** words) {
  const std::string name = count > 0 ? std::filesystem::path(words[0]).filename().string() : "";
  if (name == "redis-server" || name == "valkey-server")
    return coterie::cli::run_program(count, words, coterie::cli::stand_in);
  return coterie::cli::run_program(count, words, [](coterie::cli::Arguments arguments) {
    return coterie::cli::dispatch(arguments, coterie::cli::start_tools);
  });
}
