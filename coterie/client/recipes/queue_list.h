// Finds the queues in a client's database. Nothing registers a queue, so this scans all keys. The limit
// holds for each request.
#pragma once

#include <initializer_list>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/client/recipes/queue.h"

namespace coterie::recipes {

// The queues that have jobs, results, settings or schedules, except those that the user may not read.
Result<std::map<std::string, QueueState>> inspect_all_queues(const client::Client& client,
                                                             const client::Limit& limit = {});

// The sorted names of the queues that have a key with one of these endings, such as ":jobs".
Result<std::vector<std::string>> queues_with_keys(const client::Client& client,
                                                  std::initializer_list<std::string_view> endings,
                                                  const client::Limit& limit = {});

// The same for any kind of object, as functions::object_key() takes it.
Result<std::vector<std::string>> objects_with_keys(const client::Client& client,
                                                   std::string_view kind,
                                                   std::initializer_list<std::string_view> endings,
                                                   const client::Limit& limit = {});

// Whether a list should go on without the object whose inspection gave this error: the user may not read its
// keys, or they hold something else.
bool is_left_out_of_lists(const Error& error);

}  // namespace coterie::recipes
