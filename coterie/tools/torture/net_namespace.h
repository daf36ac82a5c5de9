// A new network namespace without a name. Only this object and the processes in it keep it alive, so
// the kernel removes it, with its links and rules, even if the program is killed.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/os/process.h"

namespace coterie::torture {

class NetNamespace {
 public:
  // While it exists, the thread that made it is in another namespace. So are the threads and the
  // processes which that thread starts.
  class Visit {
   public:
    explicit Visit(int origin) : origin_(origin) {}  // owns the descriptor
    ~Visit();
    Visit(const Visit&) = delete;
    Visit& operator=(const Visit&) = delete;

   private:
    int origin_;
  };

  // Fault::refused: this process may not.
  static Result<std::unique_ptr<NetNamespace>> create();
  ~NetNamespace();
  NetNamespace(const NetNamespace&) = delete;
  NetNamespace& operator=(const NetNamespace&) = delete;

  // The file by which a child process can refer to it.
  const std::string& path() const { return path_; }

  Result<std::unique_ptr<Visit>> visit() const;
  Result<os::ProcessId> spawn(const os::SpawnOptions& options) const;
  // Runs a short command in it, and returns its output. The first word is the program's path.
  // Fault::refused: the command has failed.
  Result<std::string> run(const std::vector<std::string>& words) const;

 private:
  NetNamespace(int descriptor, std::string path)
      : descriptor_(descriptor), path_(std::move(path)) {}

  int descriptor_;
  std::string path_;
};

}  // namespace coterie::torture
