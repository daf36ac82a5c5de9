// See cached_value.h.
#include "coterie/client/recipes/cached_value.h"

#include "coterie/client/recipes/lease.h"
#include "coterie/client/recipes/reply_shape.h"
#include "coterie/client/recipes/waiting.h"

namespace coterie::recipes {

namespace {

// Moves the value out of a reply to get or claim, if it has one.
std::optional<Cached> served_value(resp::Value& reply) {
  const std::string& state = reply.elements[0].text;
  if (reply.elements.size() < 2 || (state != "fresh" && state != "stale")) return std::nullopt;
  return Cached{std::move(reply.elements[1].text),
                state == "fresh" ? Cached::Source::fresh : Cached::Source::stale};
}

}  // namespace

// One caller's part in a load, as a waiter or as the loader. However it ends, the next one can go on.
class CachedValue::Claim {
 public:
  explicit Claim(const CachedValue& cache) : object_(cache.object_), options_(cache.options_) {}
  Claim(const Claim&) = delete;
  Claim& operator=(const Claim&) = delete;
  ~Claim() {
    // If this fails, the lease ends by itself.
    if (!is_settled_) (void)object_.call("release", {owner_}, client::Limit::in(seconds(2)));
  }

  Result<Cached> run(const Loader& load, const client::Limit& limit, const client::Limit& request) {
    for (bool has_waited = false;; has_waited = true) {
      const Instant sent = client::now();
      Result<resp::Value> reply = with_elements(1, object_.call("claim", lease_words(), request));
      if (!reply && has_waited && waiting::is_reached(limit)) break;
      if (!reply) return std::unexpected(reply.error());
      if (std::optional<Cached> served = served_value(*reply)) {
        is_settled_ = true;
        return *std::move(served);
      }
      if (reply->elements[0].text == "load") return load_and_store(load, sent);
      COTERIE_CHECK(waiting::next_element(object_.client(), object_.key() + ":wake:" + owner_,
                                          milliseconds(reply->elements.back().integer), limit));
      if (waiting::is_reached(limit)) break;
    }
    return fail(Fault::timed_out, "TAKEN another caller is still loading the value");
  }

 private:
  client::Command lease_words() const { return {owner_, std::to_string(options_.lease.ms())}; }

  Result<Cached> load_and_store(const Loader& load, Instant sent) {
    const Lease lease(
        options_.lease, sent,
        [object = object_, words = lease_words()](const client::Limit& limit) -> Result<void> {
          COTERIE_CHECK(object.call("renew", words, limit));
          return {};
        });
    COTERIE_TRY(value, load());
    const Result<resp::Value> stored =
        object_.call("store", {owner_, value, std::to_string(options_.ttl.ms()), "STALE",
                               std::to_string(options_.stale.ms())});
    is_settled_ = stored.has_value();
    if (stored) return Cached{std::move(value), Cached::Source::loaded};
    if (stored.error().fault == Fault::invalid) return std::unexpected(stored.error());
    return Cached{std::move(value), Cached::Source::loaded, stored.error()};
  }

  const Object& object_;
  const CacheOptions& options_;
  const std::string owner_ = new_owner();
  bool is_settled_ = false;
};

CachedValue::CachedValue(client::Client client, std::string_view name, CacheOptions options)
    : object_(std::move(client), functions::library("cache"), functions::object_key("cache", name)),
      options_(options) {}

Result<Cached> CachedValue::get(const Loader& load, const client::Limit& limit) const {
  client::Limit request = limit;
  if (limit.deadline && *limit.deadline <= client::now()) request.deadline.reset();
  COTERIE_TRY(reply, with_elements(1, object_.look("get", {}, request)));
  if (std::optional<Cached> served = served_value(reply)) return *std::move(served);
  return Claim(*this).run(load, limit, request);
}

Result<void> CachedValue::set(std::string value, const client::Limit& limit) const {
  COTERIE_CHECK(object_.call("set",
                             {std::move(value), std::to_string(options_.ttl.ms()), "STALE",
                              std::to_string(options_.stale.ms())},
                             limit));
  return {};
}

Result<bool> CachedValue::invalidate(const client::Limit& limit) const {
  COTERIE_TRY(reply, object_.call("invalidate", {}, limit));
  return reply.integer == 1;
}

Result<CacheState> CachedValue::inspect(const client::Limit& limit) const {
  COTERIE_TRY(reply, with_elements(7, object_.look("inspect", {}, limit)));
  const std::vector<resp::Value>& fields = reply.elements;
  return CacheState{.state = fields[0].text,
                    .bytes = static_cast<uint64_t>(fields[1].integer),
                    .fresh_for = milliseconds(fields[2].integer),
                    .kept_for = milliseconds(fields[3].integer),
                    .loader = fields[4].text,
                    .lease_left = milliseconds(fields[5].integer),
                    .waiters = static_cast<uint64_t>(fields[6].integer)};
}

}  // namespace coterie::recipes
