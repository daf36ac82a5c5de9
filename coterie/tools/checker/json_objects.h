// Splits a file into its JSON objects while it is read: a line each, or objects that may go over
// several lines, in a list or one behind the other. What one program writes as lines another saves
// as a list, and means the same.
#pragma once

#include <cstdint>
#include <functional>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::checker {

class JsonObjects {
 public:
  // Is given each object's text, not parsed yet, and the line that it begins on. An error ends the
  // reading and comes back with the line in front.
  using Take = std::function<Result<void>(std::string_view object, uint64_t line)>;

  JsonObjects(size_t object_bytes_max, Take take)
      : object_bytes_max_(object_bytes_max), take_(std::move(take)) {}

  // Takes what is whole from the front of `text`, and says how many bytes; the next call begins
  // with the rest, and more behind it. `text` is plain (base/text/text_decoder.h); `ended`: nothing
  // follows. Fault::invalid: "line 7: ..."; after an error nothing more may be fed.
  Result<size_t> feed(std::string_view text, bool ended);

 private:
  enum class Form : uint8_t { unknown, lines, objects, list };

  bool find_form(std::string_view text, bool ended);
  Result<void> take_lines(std::string_view text, bool ended, size_t& taken);
  Result<void> take_objects(std::string_view text, bool ended, size_t& taken);
  Result<void> between_objects(char c);
  Result<void> take(std::string_view object, uint64_t line);
  std::unexpected<Error> too_long() const;

  size_t object_bytes_max_;
  Take take_;
  Form form_ = Form::unknown;
  uint64_t line_ = 1;
  size_t looked_at_ = 0;  // of the text: what is before it need not be looked at again
  // Of objects that may go over several lines.
  uint64_t first_line_ = 1;
  size_t depth_ = 0;
  bool in_string_ = false, escaped_ = false, needs_comma_ = false;
  bool list_begun_ = false, list_ended_ = false;
};

}  // namespace coterie::checker
