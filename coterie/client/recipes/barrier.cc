// See barrier.h.
#include "coterie/client/recipes/barrier.h"

#include <algorithm>
#include <utility>

#include "coterie/base/text/readable.h"
#include "coterie/client/recipes/reply_shape.h"
#include "coterie/client/recipes/waiting.h"

namespace coterie::recipes {

namespace {

// For arriving and departing, whatever the caller's limit.
constexpr Duration barrier_request_time = seconds(5);

// What the functions tell a member.
struct BarrierStanding {
  std::string state;
  Passage passage;
  std::string reason;
  Duration wait;
  std::string stream;
  std::string id;
  Instant sent;
};

Result<BarrierStanding> ask_barrier(const Object& object, std::string_view verb,
                                    client::Command arguments, const client::Limit& limit) {
  const Instant sent = client::now();
  COTERIE_TRY(reply, object.call(verb, std::move(arguments), limit));
  const std::vector<resp::Value>& parts = reply.elements;
  COTERIE_CHECK(expect_elements(7, reply));
  return BarrierStanding{
      .state = parts[0].text,
      .passage = {static_cast<uint64_t>(parts[1].integer), static_cast<uint32_t>(parts[2].integer)},
      .reason = parts[3].text,
      .wait = milliseconds(std::max<int64_t>(parts[4].integer, 1)),
      .stream = parts[5].text,
      .id = parts[6].text,
      .sent = sent};
}

std::unexpected<Error> broken_barrier(const BarrierStanding& standing) {
  return fail(Fault::refused, "BROKEN the barrier is broken: " + readable(standing.reason, 600));
}

Result<BarrierStanding> depart_from_barrier(const Object& object, const std::string& owner) {
  return ask_barrier(object, "depart", {owner}, client::Limit::in(barrier_request_time));
}

// One member's wait for the state `goal`. Unless that is "inside" and reached, the member departs.
class BarrierWait {
 public:
  BarrierWait(const Object& object, const std::string& owner, std::string_view goal,
              const client::Limit& limit)
      : object_(object), owner_(owner), goal_(goal), limit_(limit) {}

  Result<BarrierStanding> arrive(uint32_t count, Duration ttl) const {
    client::Command arguments{owner_, std::to_string(count), std::to_string(ttl.ms())};
    if (goal_ == "inside") arguments.emplace_back("DOUBLE");
    Result<BarrierStanding> standing =
        ask_barrier(object_, "arrive", std::move(arguments), first_limit());
    if (standing) return follow("renew", std::move(standing));
    if (standing.error().fault != Fault::outcome_unknown) return standing;
    Result<BarrierStanding> outcome = give_up();
    if (outcome || !has_code(outcome.error(), "LOST")) return outcome;
    return standing;  // the request may still be on its way
  }

  // `finish` renews the lease too, and can be repeated.
  Result<BarrierStanding> finish() const {
    return follow("finish", ask_barrier(object_, "finish", {owner_}, first_limit()));
  }

 private:
  client::Limit first_limit() const {
    if (!limit_.deadline) return limit_;
    return {std::max(*limit_.deadline, client::now() + barrier_request_time), limit_.stop};
  }

  Result<BarrierStanding> follow(std::string_view verb, Result<BarrierStanding> standing) const {
    while (standing ? standing->state != goal_ && standing->state != "broken"
                    : waiting::is_transient(standing.error())) {
      if (standing) {
        if (const auto slept = waiting::next_entry(object_.client(), standing->stream, standing->id,
                                                   standing->wait, limit_);
            !slept) {
          standing = std::unexpected(slept.error());
          break;
        }
      }
      if (waiting::is_reached(limit_)) return give_up();
      standing = ask_barrier(object_, verb, {owner_}, limit_);
    }
    if (standing && standing->state == "inside") return standing;
    // If this fails, the member is forgotten when its lease ends.
    static_cast<void>(depart_from_barrier(object_, owner_));
    if (standing && standing->state == "broken") return broken_barrier(*standing);
    return standing;
  }

  // The cluster decides between the last arrival and this departure, for all members alike.
  Result<BarrierStanding> give_up() const {
    Result<BarrierStanding> standing = depart_from_barrier(object_, owner_);
    if (!standing && waiting::is_transient(standing.error())) {
      return fail(Fault::outcome_unknown,
                  "the cluster does not answer, so the others may or may not have passed the "
                  "barrier: " +
                      standing.error().message);
    }
    if (!standing || standing->state == "passed") return standing;
    if (standing->reason != owner_ + " has given up") return broken_barrier(*standing);
    return fail(Fault::timed_out, "WAITING the other members did not come in time");
  }

  const Object& object_;
  const std::string& owner_;
  std::string_view goal_;
  const client::Limit& limit_;
};

}  // namespace

Inside::Inside(const Object& object, std::string owner, Passage passage, Lease lease)
    : object_(object), owner_(std::move(owner)), passage_(passage), lease_(std::move(lease)) {}

Inside::Inside(Inside&& other) noexcept { *this = std::move(other); }

Inside& Inside::operator=(Inside&& other) noexcept {
  if (this == &other) return *this;
  abort();
  object_ = std::exchange(other.object_, std::nullopt);
  owner_ = std::move(other.owner_);
  passage_ = other.passage_;
  lease_ = std::move(other.lease_);
  return *this;
}

Result<void> Inside::leave(const client::Limit& limit) {
  const std::optional<Object> object = std::exchange(object_, std::nullopt);
  if (!object) return fail(Fault::invalid, "this member has already left the barrier");
  const std::optional<Error> lost_before = lease_.loss();
  lease_.end();
  if (lost_before) {  // its work may have been cut short, so the others must not pass
    static_cast<void>(depart_from_barrier(*object, owner_));
    return std::unexpected(*lost_before);
  }
  COTERIE_CHECK(BarrierWait(*object, owner_, "passed", limit).finish());
  return {};
}

void Inside::abort() {
  lease_.end();
  if (const std::optional<Object> object = std::exchange(object_, std::nullopt))
    static_cast<void>(depart_from_barrier(*object, owner_));
}

Barrier::Barrier(client::Client client, std::string_view name, uint32_t count,
                 BarrierOptions options)
    : object_(std::move(client), functions::library("barrier"),
              functions::object_key("barrier", name)),
      count_(count),
      options_(options) {}

Result<Passage> Barrier::wait(const client::Limit& limit) const {
  const std::string owner = new_owner();
  COTERIE_TRY(standing, BarrierWait(object_, owner, "passed", limit).arrive(count_, options_.ttl));
  return standing.passage;
}

Result<Inside> Barrier::enter(const client::Limit& limit) const {
  const std::string owner = new_owner();
  COTERIE_TRY(standing, BarrierWait(object_, owner, "inside", limit).arrive(count_, options_.ttl));
  const auto renew = [object = object_, owner](const client::Limit& time) -> Result<void> {
    COTERIE_TRY(renewed, ask_barrier(object, "renew", {owner}, time));
    if (renewed.state == "broken") return broken_barrier(renewed);
    return {};
  };
  return Inside(object_, owner, standing.passage, Lease(options_.ttl, standing.sent, renew));
}

Result<std::vector<Generation>> Barrier::inspect(const client::Limit& limit) const {
  COTERIE_TRY(reply, object_.look("inspect", {}, limit));
  std::vector<Generation> generations;
  for (const resp::Value& one : reply.elements) {
    const std::vector<resp::Value>& parts = one.elements;
    COTERIE_CHECK(expect_elements(8, one));
    Generation generation{.token = static_cast<uint64_t>(parts[0].integer),
                          .state = parts[1].text,
                          .count = static_cast<uint32_t>(parts[2].integer),
                          .is_double = parts[3].integer != 0,
                          .arrived = static_cast<uint32_t>(parts[4].integer),
                          .finished = static_cast<uint32_t>(parts[5].integer),
                          .reason = parts[6].text,
                          .members = {}};
    for (const resp::Value& member : parts[7].elements) {
      const std::vector<resp::Value>& fields = member.elements;
      COTERIE_CHECK(expect_elements(4, member));
      generation.members.push_back({fields[0].text, static_cast<uint32_t>(fields[1].integer),
                                    fields[2].integer != 0, milliseconds(fields[3].integer)});
    }
    generations.push_back(std::move(generation));
  }
  return generations;
}

}  // namespace coterie::recipes
