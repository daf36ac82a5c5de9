// See waiting.h.
#include "coterie/client/recipes/waiting.h"

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <mutex>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::recipes::waiting {

namespace {

// Rounded up, because a wait that ends just before the deadline would be followed by another.
int64_t ms_within(const client::Limit& limit, Duration wait) {
  if (limit.deadline) wait = std::min(wait, *limit.deadline - client::now());
  return (wait + milliseconds(1) - nanoseconds(1)).ms();
}

// The reply is empty after a failure that may pass.
Result<resp::Value> block(const client::Client& client, const client::Command& command,
                          Duration time, const client::Limit& limit) {
  Result<resp::Value> reply = client.block(command, time, limit.stop);
  if (reply ? !reply->is_error() : reply.error().fault == Fault::refused) return reply;
  if (!reply) {
    pause(limit);
  } else if (reply->text.starts_with("NOPERM") || reply->text.starts_with("WRONGTYPE")) {
    return fail(Fault::refused, readable(reply->text, 1'000));
  } else {  // such as OOM
    pause(limit, std::min(time, milliseconds(250)));
  }
  return resp::Value();
}

}  // namespace

bool is_reached(const client::Limit& limit) {
  return limit.stop.stop_requested() || (limit.deadline && client::now() >= *limit.deadline);
}

bool is_transient(const Error& error) {
  return error.fault == Fault::timed_out || error.fault == Fault::outcome_unknown ||
         error.fault == Fault::io;
}

void pause(const client::Limit& limit, Duration time) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(
      lock, limit.stop, std::chrono::milliseconds(ms_within(limit, time)), [] { return false; });
}

Result<std::vector<resp::Value>> next_entry(const client::Client& client, const std::string& stream,
                                            const std::string& id, Duration wait,
                                            const client::Limit& limit) {
  const int64_t ms = ms_within(limit, wait);
  if (ms <= 0) return std::vector<resp::Value>();
  COTERIE_TRY(reply, block(client, {"XREAD", "BLOCK", std::to_string(ms), "STREAMS", stream, id},
                           milliseconds(ms), limit));
  // In RESP2 and in RESP3, the newest entry's fields are the innermost last array.
  resp::Value* fields = &reply;
  while (!fields->elements.empty() && !fields->elements.back().elements.empty())
    fields = &fields->elements.back();
  return std::move(fields->elements);
}

Result<void> next_element(const client::Client& client, const std::string& list, Duration wait,
                          const client::Limit& limit) {
  const int64_t ms = ms_within(limit, wait);
  if (ms <= 0) return {};
  COTERIE_CHECK(block(client, {"BLPOP", list, fmt::format("{}.{:03}", ms / 1000, ms % 1000)},
                      milliseconds(ms), limit));
  return {};
}

}  // namespace coterie::recipes::waiting
