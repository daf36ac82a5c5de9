// Any bytes as lines of arguments for COTERIE SETQUOTA and SETLIMITS, and as the frames of quotas,
// limits and users in a snapshot. Whatever is accepted must survive the next snapshot.
#include <string>
#include <vector>

#include "coterie/base/assert.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace {

using namespace coterie;
using namespace coterie::state;

struct Table {
  Result<void> (*set)(StateData&, std::span<const std::string_view>);
  bool (*remove)(StateData&, std::string_view);
  void (*write)(const StateData&, snapshot::FrameWriter&);
  bool (*read)(StateData&, snapshot::FrameReader&);
  std::string_view example;  // valid lines; the last one takes the input as its end
};

constexpr Table tables[] = {
    {set_quota, delete_quota, write_quotas, read_quotas, "a 9 db 1\nb 1mb prefix b:\nc 5 prefix "},
    {set_user_limits, delete_user_limits, write_user_limits, read_user_limits,
     "a rate 9\nb connections 2 from 10.0.0.0/8,::1\nc from "}};

std::vector<std::string_view> split(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    parts.push_back(text.substr(0, text.find(separator)));
    text.remove_prefix(std::min(text.size(), parts.back().size() + 1));
  }
  return parts;
}

// Without the frame's size and kind. Empty: there is no frame.
std::string fields_of(const Table& table, const StateData& state) {
  PayloadBuilder bytes;
  snapshot::FrameWriter frame(bytes);
  table.write(state, frame);
  return std::string(bytes.view().substr(std::min(bytes.size(), snapshot::frame_size_bytes + 1)));
}

bool load(const Table& table, StateData& state, std::string_view fields) {
  snapshot::FrameReader in(fields);
  return table.read(state, in) && in.ok() && in.at_end();
}

void require_round_trip(const Table& table, const StateData& state) {
  const std::string fields = fields_of(table, state);
  if (fields.empty()) return;
  StateData again;
  COTERIE_ASSERT(load(table, again, fields) && fields_of(table, again) == fields);
}

// A line of one word deletes.
void run_lines(const Table& table, StateData& state, std::string_view lines) {
  for (const std::string_view line : split(lines, '\n')) {
    const auto words = split(line, ' ');
    if (words.size() == 1 && table.remove(state, words[0])) continue;
    const std::string before = fields_of(table, state);
    if (const Result<void> done = table.set(state, words); !done)
      COTERIE_ASSERT(done.error().message.starts_with("ERR ") && fields_of(table, state) == before);
  }
  require_round_trip(table, state);
}

// Random bytes are seldom a frame, so they also overwrite a valid one, from where the first says.
std::string overwritten(std::string valid, std::string_view bytes) {
  if (bytes.empty()) return valid;
  const size_t from = static_cast<uint8_t>(bytes[0]) % (valid.size() + 1);
  return valid.replace(from, bytes.size() - 1, bytes.substr(1));
}

void check_table(const Table& table, std::string_view bytes) {
  StateData empty, filled;
  run_lines(table, empty, bytes);
  run_lines(table, filled, table.example);
  const std::string damaged = overwritten(fields_of(table, filled), bytes);
  run_lines(table, filled, std::string(split(table.example, '\n').back()) + std::string(bytes));
  for (const std::string_view fields : {bytes, std::string_view(damaged)}) {
    StateData loaded;
    if (!load(table, loaded, fields)) continue;
    require_round_trip(table, loaded);
    run_lines(table, loaded, table.example);
  }
}

std::string some_users() {
  Users users;
  users.note_reset("label");
  COTERIE_ASSERT(users.put({.name = "ann", .rules = users.default_user()->rules}).has_value());
  COTERIE_ASSERT(users.put({.name = "ben", .rules = {}}).has_value());
  return users.encode();
}

void check_users(std::string_view bytes) {
  const auto users = Users::decode(bytes);
  if (!users) return;
  for (const SharedAccount& account : users->all())
    COTERIE_ASSERT(users->share(account->id) == account && users->named(account->name) == account);
  const auto again = Users::decode(users->encode());
  COTERIE_ASSERT(again && again->digest() == users->digest());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string_view bytes(reinterpret_cast<const char*>(data), size);
  for (const Table& table : tables) check_table(table, bytes);
  static const std::string valid_users = some_users();
  check_users(bytes);
  check_users(overwritten(valid_users, bytes));
  return 0;
}
