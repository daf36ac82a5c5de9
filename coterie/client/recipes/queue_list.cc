// See queue_list.h.
#include "coterie/client/recipes/queue_list.h"

#include <algorithm>
#include <charconv>
#include <set>

#include "coterie/client/recipes/reply_shape.h"

namespace coterie::recipes {

namespace {

// The reverse of functions::object_key(), for a key that may have a suffix.
std::string object_name_in(std::string_view key) {
  key = key.substr(key.find('{') + 1);
  std::string name;
  for (size_t i = 0; i < key.size() && key[i] != '}'; ++i) {
    auto byte = static_cast<uint8_t>(key[i]);
    if (byte == '%') {
      const std::string_view digits = key.substr(i + 1, 2);
      std::from_chars(digits.data(), digits.data() + digits.size(), byte, 16);
      i += 2;
    }
    name += static_cast<char>(byte);
  }
  return name;
}

}  // namespace

Result<std::vector<std::string>> queues_with_keys(const client::Client& client,
                                                  std::initializer_list<std::string_view> endings,
                                                  const client::Limit& limit) {
  return objects_with_keys(client, "queue", endings, limit);
}

Result<std::vector<std::string>> objects_with_keys(const client::Client& client,
                                                   std::string_view kind,
                                                   std::initializer_list<std::string_view> endings,
                                                   const client::Limit& limit) {
  const std::string pattern = "coterie:" + std::string(kind) + ":{*";
  std::set<std::string> names;
  std::string cursor = "0";
  do {
    COTERIE_TRY(reply, client.read({"SCAN", cursor, "MATCH", pattern, "COUNT", "10000"}, limit));
    if (reply.is_error()) return fail(Fault::refused, reply.text);
    COTERIE_CHECK(expect_elements(2, reply));
    cursor = reply.elements[0].text;
    for (const resp::Value& key : reply.elements[1].elements) {
      std::string name = object_name_in(key.text);
      const std::string own = functions::object_key(kind, name);
      if (!name.empty() && key.text.starts_with(own) &&
          std::ranges::count(endings, std::string_view(key.text).substr(own.size())) > 0)
        names.insert(std::move(name));
    }
  } while (cursor != "0");
  return std::vector(names.begin(), names.end());
}

bool is_left_out_of_lists(const Error& error) {
  const auto mentions = [&](const char* text) {
    return error.message.find(text) != std::string::npos;
  };
  if (has_code(error, "NOPERM") || mentions("user executing the script")) return mentions(" keys ");
  // The other errors are those of Lua, at a record that it cannot unpack.
  return has_code(error, "WRONGTYPE") ||
         (has_code(error, "ERR") && (mentions("user_function:") || mentions("in input")));
}

Result<std::map<std::string, QueueState>> inspect_all_queues(const client::Client& client,
                                                             const client::Limit& limit) {
  COTERIE_TRY(names, queues_with_keys(client, {"", ":jobs", ":done", ":schedules"}, limit));
  std::map<std::string, QueueState> queues;
  for (const std::string& name : names) {
    const Result<QueueState> state = Queue(client, name).inspect(limit);
    if (state) {
      queues.emplace(name, *state);
    } else if (!is_left_out_of_lists(state.error())) {
      return std::unexpected(state.error());
    }
  }
  return queues;
}

}  // namespace coterie::recipes
