// The flags with which `coterie backup history`, `backup show` and `restore` choose keys, moments and causes.
#pragma once

#include <cstdint>
#include <string>

#include "cli/common/flags.h"
#include "coterie/operate/undo/history.h"

namespace coterie::cli {

// --name, --db and perhaps --prefix. The first is not called --key, because that is the key for TLS.
class SelectionFlags {
 public:
  enum class Takes { one_key, many_keys };

  SelectionFlags(Flags& flags, Takes takes);
  SelectionFlags(const SelectionFlags&) = delete;
  SelectionFlags& operator=(const SelectionFlags&) = delete;

  Result<undo::Selection> read() const;  // after parsing. Fault::invalid: the flags are wrong

 private:
  const Flags& flags_;
  const Takes takes_;
  std::string name_, prefix_;
  uint64_t db_ = 0;
};

// --command and --by. `causes` outlives the flags.
void declare_cause_flags(Flags& flags, undo::CauseFilter& causes);
Result<void> check_cause_flags(const Flags& flags);

// An empty Moment if the flag was not given. Errors name the flag.
Result<backup::Moment> moment_of_flag(const Flags& flags, const std::string& flag);
Result<uint8_t> database_of_flag(const std::string& flag, uint64_t number);

std::string quoted_key(std::string_view key);
std::string key_for_json(std::string_view key);  // escaped as by readable(), but never cut
std::string selection_text(const undo::Selection& selection);  // "the keys that begin with 't1:'"

}  // namespace coterie::cli
