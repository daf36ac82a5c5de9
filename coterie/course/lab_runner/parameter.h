// The parameters of a lab, and the values that they have in a run. A wrong name or value is refused
// with what would be right; a lab never sees one.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/base/time.h"

namespace coterie::lab {

struct Parameter {
  enum class Kind : uint8_t { whole, real, duration, choice };

  std::string name;      // "loss", as --set has it
  std::string meaning;   // "the probability that a message is lost"
  std::string standard;  // the default, as one would type it: "0.05", "3s", "raft"
  Kind kind = Kind::real;
  double low = 0, high = 0;               // both allowed; of a duration in seconds
  std::string unit = {};                  // of whole and real ones; empty: a plain number
  std::vector<std::string> choices = {};  // of a choice

  std::string range() const;  // "0 to 0.5", "100ms to 60s", "instant or raft"
};

Parameter whole(std::string name, std::string meaning, int64_t standard, int64_t low, int64_t high,
                std::string unit = {});
Parameter real(std::string name, std::string meaning, std::string standard, double low, double high,
               std::string unit = {});
// Durations as one types them: "250us", "20ms", "1.5s", "2m", "24h".
Parameter duration(std::string name, std::string meaning, std::string standard,
                   std::string_view low, std::string_view high);
// The first is the default.
Parameter choice(std::string name, std::string meaning, std::vector<std::string> choices);

std::string duration_text(Duration duration);  // "1.5s"; read_duration() reads it back

// The values of one run. Asking for a name or kind that the lab does not have stops the program.
class Settings {
 public:
  Settings() = default;
  explicit Settings(std::vector<Parameter> parameters);  // each at its default

  // Fault::invalid with the names there are, or the range.
  Result<void> set(std::string_view name, std::string_view value);
  Result<void> set(std::string_view assignment);  // "loss=0.02"

  template <class Number = int64_t>
  Number whole(std::string_view name) const {
    return static_cast<Number>(value(name, Parameter::Kind::whole).whole);
  }
  double real(std::string_view name) const;
  Duration duration(std::string_view name) const;
  const std::string& choice(std::string_view name) const;
  bool is(std::string_view name, std::string_view value) const { return choice(name) == value; }

  const std::vector<Parameter>& parameters() const { return parameters_; }
  const std::string& text(std::string_view name) const;  // as it was typed
  // " --set loss=0.02": what differs from the defaults, to be typed again.
  std::string flags() const;

 private:
  struct Value {
    std::string text;
    double number = 0;
    int64_t whole = 0;  // of a duration in nanoseconds
  };
  const Value& value(std::string_view name, Parameter::Kind kind) const;

  std::vector<Parameter> parameters_;
  std::map<std::string, Value, std::less<>> values_;
};

}  // namespace coterie::lab
