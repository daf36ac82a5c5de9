// An exercise is a service that a student's program is to provide: the requests of its clients,
// the faults that it must survive, and when it must answer. Its page is coterie/course/exercises/NN-name/README.md.
#pragma once

#include <cstdint>
#include <memory>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"

namespace coterie::exercise {

class Workload;

// docs/formats/exercise.md describes both.
enum class Protocol : uint8_t { coterie, maelstrom };

enum class FaultKind : uint8_t { loss, duplicates, delays, partitions, crashes, clocks };
using Faults = std::set<FaultKind>;
// "loss,crashes", or "none".
std::string fault_names(const Faults& faults);
Result<Faults> read_faults(std::string_view names);

// Codes of error replies, as Maelstrom has them.
inline constexpr int64_t code_maybe = 0, code_not_supported = 10, code_malformed = 12,
                         code_no_such_key = 20, code_precondition_failed = 22;

struct Field {
  enum class Shape : uint8_t { any, integer, list, integer_by_key, entries_by_key };

  std::string_view name;
  Shape shape = Shape::any;
};

struct Request {
  std::string_view type;
  std::string_view example;  // of the other fields of the request and of its reply
  std::vector<Field> reply = {};
  std::set<int64_t> answers = {};  // codes of errors that are proper answers
};

enum class Availability : uint8_t {
  always,      // a running node answers every request, whatever happens around it
  majority,    // the others answer while any one node is cut off
  eventually,  // requests succeed once the faults are over
};

struct Exercise {
  std::string_view folder;  // "01-echo"
  std::string_view summary;
  std::string_view maelstrom = {};  // the workload of Maelstrom that has the same messages, if any
  uint32_t nodes = 1;
  uint32_t clients = 3;  // they take the nodes in turn, and each keeps to its node
  Faults faults = {};
  Availability availability = Availability::always;
  bool services = false;        // nodes may use lin-kv and seq-kv
  bool clients_resend = false;  // faults strike their messages too
  std::vector<Request> requests;
  std::unique_ptr<Workload> (*workload)(Protocol) = nullptr;

  std::string_view name() const { return folder.substr(3); }
  // REQUIRES: it has one of this type.
  const Request& request(std::string_view type) const;
};

// In the order in which to do them.
std::span<const Exercise> exercises();
std::vector<std::string> exercise_names();
// By name, number, folder or the name of Maelstrom's workload, in any case and with '_' for '-'.
// Fault::not_found names the nearest one.
Result<const Exercise*> find_exercise(std::string_view name);

}  // namespace coterie::exercise
