// A record of the audit log, and its text: one JSON object on one line (docs/secure/audit.md).
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"

namespace coterie::audit {

inline constexpr size_t text_bytes_max = 256;       // of one text, before it is escaped
inline constexpr size_t element_bytes_max = 1'024;  // the same in a list
inline constexpr size_t list_bytes_max = 16'384;    // after escaping, without its last element

enum class Outcome : uint8_t { ok, failed, unknown };  // unknown: it may have happened
std::string_view outcome_name(Outcome outcome);

// Members of a JSON object. Names are the program's own; values may be any bytes, and are written
// as readable() shows them.
class Fields {
 public:
  // An empty text is left out.
  Fields& text(std::string_view name, std::string_view value);
  Fields& number(std::string_view name, uint64_t value);
  // What does not fit is replaced by a last element that says how many are missing.
  template <class Texts>
  Fields& list(std::string_view name, const Texts& values) {
    std::string elements;
    size_t left = std::size(values);
    for (const auto& value : values) {
      if (!add_element(elements, value, left--)) break;
    }
    return add(name, "[" + elements + "]");
  }

  const std::string& json() const { return json_; }  // each member follows a comma

 private:
  static bool add_element(std::string& elements, std::string_view value, size_t left);
  Fields& add(std::string_view name, std::string_view json);

  std::string json_;
};

struct Record {
  std::string_view event;  // a literal
  Outcome outcome = Outcome::ok;
  std::string user = {};     // empty: nobody is logged in, or the node itself has acted
  std::string address = {};  // host:port; may be empty
  Fields fields = {};
};

inline constexpr std::string_view line_begin = R"({"time":")";

// The record's line without its end, which chain.h adds.
std::string unchained_line(const Record& record, WallTime time, NodeId node);

}  // namespace coterie::audit
