// One request of the key browser (docs/operate/key-browser.md), as a machine that names read-only commands
// and gets their replies. It ends after a bounded number of commands, and nothing outlasts it: the page
// keeps the cursors and the sums. The JSON that it makes is private to the page.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/http/http_server.h"
#include "coterie/server/http/query.h"
#include "coterie/server/monitor/cut_reply.h"

namespace coterie::monitor::browse {

using Command = std::vector<std::string>;
using Replies = std::vector<CutReply>;

// Of the user who asks. The node checks each command again. A query asks first for what it can do
// without, so that browsing does not fill ACL LOG.
class Rights {
 public:
  virtual bool may_read(std::string_view key) const = 0;
  virtual bool may_read_every_key() const = 0;
  virtual bool may_run(const Command& command) const = 0;

 protected:
  ~Rights() = default;
};

struct Step {
  std::vector<Command> commands = {};  // may be empty
  Keep keep = {};
  std::optional<http::HttpReply> reply = {};  // the query has ended
};

class Query {
 public:
  virtual ~Query() = default;
  // `replies`: one for each command of the last step, and no error among them. None at first.
  virtual Step next(const Replies& replies, const Rights& rights) = 0;
};

http::HttpReply json_reply(std::string body);
http::HttpReply refusal_reply(unsigned status, std::string_view why);
http::HttpReply reply_to_error(std::string_view error);  // of a command

// Parameters of a request. Fault::invalid, with the parameter's name and its limit.
Result<std::string> text_parameter(const http::QueryValues& values, std::string_view name,
                                   size_t bytes_max);
Result<uint64_t> number_parameter(const http::QueryValues& values, std::string_view name,
                                  uint64_t most, uint64_t usual = 0);

// Without a character that the end of `text` cuts through.
std::string_view whole_characters(std::string_view text);
// The members "text" and "more" of an object: the first bytes as readable() escapes them, and how many
// of `size` bytes are left out.
std::string text_members(std::string_view first_bytes, uint64_t size);

}  // namespace coterie::monitor::browse
