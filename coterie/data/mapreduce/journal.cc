// See journal.h.
#include "coterie/data/mapreduce/journal.h"

#include <thread>

#include <fmt/format.h>

#include "coterie/base/digest.h"
#include "coterie/base/text/readable.h"

namespace coterie::map_reduce {

namespace {

Result<recipes::Held> lock_unless_holder_lives(const recipes::Lock& lock, const std::string& output,
                                               const std::stop_token& stop,
                                               const std::function<void(const std::string&)>& say) {
  std::optional<recipes::Contender> first;
  Result<recipes::Held> held = lock.try_acquire({.stop = stop});
  while (!held && recipes::has_code(held.error(), "TAKEN") && !stop.stop_requested()) {
    COTERIE_TRY(state, lock.inspect({.stop = stop}));
    if (!state.holders.empty()) {
      const recipes::Contender& holder = state.holders.front();
      if (!first) {
        first = holder;
        say(fmt::format("{} holds the job's lock; waiting up to {:.0f} s to see whether it lives",
                        readable(holder.owner), holder.lease_left.seconds()));
      }
      // The sum changes only with a renewal.
      const Duration gained = holder.age + holder.lease_left - first->age - first->lease_left;
      if (holder.token != first->token || gained > milliseconds(10)) {
        return fail(Fault::timed_out, fmt::format("TAKEN another driver, {}, is making {}",
                                                  readable(holder.owner), readable(output, 1'000)));
      }
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    held = lock.try_acquire({.stop = stop});
  }
  return held;
}

std::unexpected<Error> lock_is_lost() {
  return fail(Fault::refused,
              "LOST the job's lock is lost, and another driver may have taken over");
}

}  // namespace

Result<Journal> Journal::open(const client::Client& client, const std::string& output,
                              Duration lease, const std::stop_token& stop,
                              const std::function<void(const std::string&)>& say) {
  // A path may be too long for a name that is fenced.
  const std::string name = fmt::format("{:016x}", hash_of(output));
  const recipes::Lock lock(client, "mapreduce:" + name,
                           {.ttl = lease, .value = output.substr(0, 4'000)});
  COTERIE_TRY(held, lock_unless_holder_lives(lock, output, stop, say));
  Journal journal(std::move(held), functions::object_key("mapreduce", name));
  COTERIE_TRY(fields, journal.send({"HGETALL", journal.key_}));
  for (size_t at = 0; at + 1 < fields.elements.size(); at += 2)
    journal.found_[fields.elements[at].text] = std::move(fields.elements[at + 1].text);
  COTERIE_CHECK(journal.postpone_expiry());
  return journal;
}

Result<resp::Value> Journal::send(const client::Command& command) const {
  Result<resp::Value> reply = held_.fenced(command);
  if (!reply && recipes::has_code(reply.error(), "STALETOKEN")) return lock_is_lost();
  if (reply && reply->is_error())
    return fail(Fault::refused, "cannot record the job in Coterie: " + readable(reply->text));
  return reply;
}

// For jobs that nobody resumes.
Result<void> Journal::postpone_expiry() const {
  constexpr int days = 30;
  COTERIE_CHECK(send({"EXPIRE", key_, std::to_string(days * 86'400)}));
  return {};
}

std::string Journal::found(const std::string& field) const {
  const auto at = found_.find(field);
  return at == found_.end() ? "" : at->second;
}

Result<void> Journal::begin(const std::string& fingerprint) {
  found_.clear();
  COTERIE_CHECK(remove());
  COTERIE_CHECK(record("fingerprint", fingerprint));
  return postpone_expiry();
}

Result<void> Journal::record(const std::string& field, const std::string& value) const {
  COTERIE_CHECK(send({"HSET", key_, field, value}));
  return {};
}

Result<void> Journal::check_lock() const {
  if (held_.valid()) return {};
  return lock_is_lost();
}

Result<void> Journal::remove() const {
  COTERIE_CHECK(send({"DEL", key_}));
  return {};
}

}  // namespace coterie::map_reduce
