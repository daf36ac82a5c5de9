// The files that subcommands read and write: scenarios, configurations, passwords, pages, recordings.
#pragma once

#include <string>
#include <string_view>

#include "coterie/base/result.h"

namespace coterie::cli {

// The text of a file in UTF-8 or with a byte order mark (coterie/base/text/text_decoder.h). Fault::not_found:
// it cannot be read. Fault::invalid: it has more than `bytes_max`, or is no such text. Both name the file.
Result<std::string> read_text_file(const std::string& path, size_t bytes_max);

// The same for a file that Redis takes as bytes: without a byte order mark, it may be in any encoding, and
// only its line ends are changed.
Result<std::string> read_lines_of_bytes(const std::string& path, size_t bytes_max);

// The bytes as they are; faults as above.
Result<std::string> read_bytes(const std::string& path, size_t bytes_max);

// False: it could not be written, which has been said on standard error in the name of `who`,
// "coterie sim".
bool write_file(std::string_view who, const std::string& path, std::string_view text);

// Gives an existing file another content: after a crash it has the old or the new one. Its
// permissions stay, and so does a link that leads to it. Fault::io names the file.
Result<void> replace_file(const std::string& path, std::string_view text);

// The password of --requirepass-file: the first line, byte for byte, since clients often read the
// same file. What one does not see in it (a byte order mark, a blank at its end) is part of it, and
// told.
struct Password {
  std::string text;
  std::string remark;  // what one does not see in the file, to be told to the user; empty: nothing
};

// Fault::not_found: it cannot be read. Fault::invalid: the first line is empty or UTF-16.
Result<Password> read_password_file(const std::string& path);
Result<Password> password_in(std::string_view bytes);

}  // namespace coterie::cli
