// What happens to a batch between the source and the sink: the program, and the choice of a key.
//
// In front of a log, the program gets every record, and each object that it writes is a row. In front of a
// mirror, it gets the last put of each key in the batch and answers with changes. Deletes go around it, and
// a key for which it writes nothing is deleted. So a filter keeps the mirror right when a key stops matching.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/data/pipe/program.h"
#include "coterie/data/pipe/record.h"

namespace coterie::pipe {

struct MiddleOptions {
  // As run_program(). Null: there is none.
  std::function<Result<void>(std::string_view input, const LineTaker& take)> program = {};
  // The program gets every change in front of a mirror too, and only its output changes the mirror.
  bool passes_deletes = false;
  // Not empty: each row becomes a put whose key is this field of the row, or of its `fields`.
  std::string key_field = {};
  // Without `passes_deletes`, a key that the program makes up would outlive its original. That is an error, unless:
  bool may_leave_keys = false;
};

// Where the middle delivers, in pieces of bounded size. An error ends Middle::pass().
struct Outlet {
  std::function<Result<void>(std::span<const Record>)> write;
  std::function<Result<void>(const Rejected&)> set_aside;
};

class Middle {
 public:
  Middle(MiddleOptions options, bool to_mirror, Outlet outlet)
      : options_(std::move(options)), to_mirror_(to_mirror), outlet_(std::move(outlet)) {}

  // Delivers all that `records` become. Errors are those of the program and the outlet, and Fault::invalid
  // for a line that is no record. What was delivered before an error must not be committed.
  Result<void> pass(std::vector<Record> records);

 private:
  Result<void> pass_changes(std::span<Record> changes);
  Result<void> pass_last_puts(std::span<Record> changes);
  Result<void> run(const std::string& input, const std::string& origin, bool wants_changes,
                   const std::function<Result<void>(const Record&)>& notice);
  Result<void> deliver(Record record);
  Result<void> flush();

  MiddleOptions options_;
  bool to_mirror_;
  Outlet outlet_;
  std::vector<Record> ready_;
  size_t ready_bytes_ = 0;
};

// The reverse of append_json() for a change, where `op` may be left out of a put. Fault::invalid says what is
// wrong with it.
Result<Record> parse_change(std::string_view line);

// Where a record came from, for messages: its origin, or its key.
std::string origin_of(const Record& record);

}  // namespace coterie::pipe
