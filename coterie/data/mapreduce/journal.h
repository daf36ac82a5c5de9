// What Coterie holds of a job: its lock, and a hash with its finished tasks. Every command is sent under
// the lock's fencing token, so a driver that has lost the lock records nothing.
#pragma once

#include <functional>
#include <map>
#include <stop_token>
#include <string>

#include "coterie/client/recipes/lock.h"

namespace coterie::map_reduce {

// Errors are those of client::Client. Fault::refused with the code LOST: the lock is lost.
class Journal {
 public:
  // Takes the lock of the job that makes `output`. If another driver holds it, this waits until that one
  // renews its lease, or until the lease ends, and tells `say`. Fault::timed_out with the code TAKEN: the
  // other driver lives.
  static Result<Journal> open(const client::Client& client, const std::string& output,
                              Duration lease, const std::stop_token& stop,
                              const std::function<void(const std::string&)>& say);

  // What earlier drivers have recorded; "" if they have not.
  std::string found(const std::string& field) const;
  // Replaces all records by the job's fingerprint.
  Result<void> begin(const std::string& fingerprint);
  Result<void> record(const std::string& field, const std::string& value) const;
  // Without I/O.
  Result<void> check_lock() const;
  // Removes the records. The lock is released when this object ends.
  Result<void> remove() const;

 private:
  Journal(recipes::Held held, std::string key) : held_(std::move(held)), key_(std::move(key)) {}
  Result<resp::Value> send(const client::Command& command) const;
  Result<void> postpone_expiry() const;

  recipes::Held held_;
  std::string key_;
  std::map<std::string, std::string> found_;
};

}  // namespace coterie::map_reduce
