// The lines that a node prints, and the JSON in them (docs/formats/exercise.md).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include <boost/json.hpp>

#include "coterie/base/result.h"
#include "coterie/course/exercise_runner/exercise.h"

namespace coterie::exercise {

namespace json = boost::json;

struct Packet {
  std::string
      source;  // as the sender gave it: a node that forwards a request may keep the client's
  std::string destination;
  json::object body;  // has a "type" that is a string
};
struct Store {
  json::object values;  // all or none become durable; null removes a key
};
struct Note {
  std::string text;
};
struct Done {
  int64_t step = 0;
  std::optional<int64_t> wake_ms;
};
struct Noise {};  // a line that is not meant for the simulator
using Output = std::variant<Noise, Packet, Store, Note, Done>;

// Fault::invalid: the line is meant for the simulator, and is wrong.
Result<Output> read_output(std::string_view line, Protocol protocol);

// Null when it is not there.
const json::value& field(const json::object& object, std::string_view name);
// Empty when it has none.
std::string_view type_of(const json::object& body);
// 3.0 is 3, since some languages have one type of number. Up to 2^62 either way.
std::optional<int64_t> integer_of(const json::value& value);
// The same text for equal values: fields in order, whole numbers without a point.
std::string canonical(const json::value& value);
// The start of a value, for a message.
std::string excerpt(const json::value& value);
// "append term=2 entries=[]": the start of a body, for a picture.
std::string summary_of(const json::object& body);

// Fault::invalid unless `reply` is an error with a code, or the success of `request` with its fields.
Result<void> check_reply(const Request& request, const json::object& reply);
// Whether an error of this code promises that the request has had no effect, and will have none.
bool is_definite(int64_t code);

}  // namespace coterie::exercise
