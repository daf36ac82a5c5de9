// See lock.h.
#include "coterie/client/recipes/lock.h"

#include <algorithm>
#include <charconv>
#include <mutex>
#include <system_error>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/client/recipes/reply_shape.h"
#include "coterie/client/recipes/waiting.h"

namespace coterie::recipes {

struct Standing {
  uint64_t token = 0;  // 0: it waits
  uint32_t permit = 0;
  Duration wait = {};
};

namespace {

// For leaving a line when the caller has given no limit, or its limit has passed.
constexpr Duration leaving_patience = seconds(2);

Result<Standing> parse_standing(const Result<resp::Value>& reply) {
  if (!reply) return std::unexpected(reply.error());
  const std::vector<resp::Value>& fields = reply->elements;
  COTERIE_CHECK(expect_elements(3, *reply));
  return Standing{static_cast<uint64_t>(fields[0].integer),
                  static_cast<uint32_t>(fields[1].integer), milliseconds(fields[2].integer)};
}

// `fields`: "token", its value, "permit", its value.
Standing parse_wake_up(const std::vector<resp::Value>& fields) {
  Standing standing;
  if (fields.size() < 4) return standing;
  const auto parse = [](const std::string& text, auto& number) {
    std::from_chars(text.data(), text.data() + text.size(), number);
  };
  parse(fields[1].text, standing.token);
  parse(fields[3].text, standing.permit);
  return standing;
}

Result<std::vector<Contender>> parse_contenders(const resp::Value& rows) {
  std::vector<Contender> contenders;
  contenders.reserve(rows.elements.size());
  for (const resp::Value& row : rows.elements) {
    const std::vector<resp::Value>& fields = row.elements;
    COTERIE_CHECK(expect_elements(7, row));
    contenders.push_back({.owner = fields[0].text,
                          .value = fields[1].text,
                          .shared = fields[2].integer != 0,
                          .token = static_cast<uint64_t>(fields[3].integer),
                          .permit = static_cast<uint32_t>(fields[4].integer),
                          .age = milliseconds(fields[5].integer),
                          .lease_left = milliseconds(fields[6].integer)});
  }
  return contenders;
}

}  // namespace

Held& Held::operator=(Held&& other) noexcept {
  if (this == &other) return *this;
  release_briefly();
  object_ = std::move(other.object_);
  owner_ = std::move(other.owner_);
  resource_ = std::move(other.resource_);
  token_ = other.token_;
  permit_ = other.permit_;
  released_ = other.released_;
  lease_ = std::move(other.lease_);
  return *this;
}

Held::~Held() { release_briefly(); }

void Held::release_briefly() { (void)release(client::Limit::in(leaving_patience)); }

Result<void> Held::release(const client::Limit& limit) {
  if (!object_ || lease_.is_inherited() || std::exchange(released_, true)) return {};
  lease_.end();
  COTERIE_TRY(reply, object_->call("release", {owner_, std::to_string(token_)}, limit));
  if (reply.integer == 1) return {};
  return fail(Fault::refused, "LOST the lease had ended before the release");
}

Result<resp::Value> Held::fenced(const client::Command& command, const client::Limit& limit) const {
  COTERIE_ASSERT(object_ != nullptr);
  client::Command fence{"FENCE", resource_, std::to_string(token_)};
  fence.insert(fence.end(), command.begin(), command.end());
  COTERIE_TRY(reply, object_->client().write(fence, limit));
  if (reply.is_error() && reply.text.starts_with("STALETOKEN "))
    return fail(Fault::refused, std::move(reply.text));
  return reply;
}

// One call of acquire() or try_acquire(), from joining the line until it holds or has left.
class Line::Request {
 public:
  Request(const Line& line, std::string_view value, bool waits, const client::Limit& limit)
      : line_(line), object_(*line.object_), value_(value), waits_(waits), limit_(limit) {}

  Result<Held> run() {
    Result<void> step = join();
    while (step && !(standing_.token != 0 && client::now() < lease_end(sent_, ttl())))
      step = next_step();
    if (step && !limit_.stop.stop_requested()) return hold();
    if (in_line_) (void)object_.call("cancel", {owner_}, client::Limit::in(leaving_patience));
    return std::unexpected(step ? gave_up() : std::move(step).error());
  }

 private:
  Duration ttl() const { return line_.options_.ttl; }

  static Error gave_up() {
    return {Fault::timed_out, "TAKEN others held it until the wait timed out or was cancelled"};
  }

  // With a new owner, so that nothing meant for an earlier request can reach this one.
  Result<void> join() {
    owner_ = new_owner();
    client::Command arguments{owner_, std::to_string(ttl().ms())};
    if (!waits_) arguments.emplace_back("TRY");
    if (line_.shared_) arguments.emplace_back("SHARED");
    if (line_.permits_ != 1)
      arguments.insert(arguments.end(), {"PERMITS", std::to_string(line_.permits_)});
    if (!value_.empty()) arguments.insert(arguments.end(), {"VALUE", std::string(value_)});
    Result<void> joined = ask("acquire", std::move(arguments));
    in_line_ =
        joined ? waits_ || standing_.token != 0 : joined.error().fault == Fault::outcome_unknown;
    return joined;
  }

  Result<void> ask(std::string_view verb, client::Command arguments) {
    const Instant sent = client::now();
    COTERIE_TRY(standing, parse_standing(object_.call(verb, std::move(arguments), limit_)));
    standing_ = standing;
    sent_ = sent;
    return {};
  }

  Result<void> next_step() {
    if (!in_line_ && !waits_ && standing_.wait > Duration{})
      return fail(Fault::refused, "TAKEN others hold it or wait for it");
    if (in_line_ && standing_.token == 0) {
      COTERIE_TRY(news, waiting::next_entry(object_.client(), object_.key() + ":wake:" + owner_,
                                            "0", standing_.wait, limit_));
      standing_ = parse_wake_up(news);
      // If half of its lease is gone, it renews first, so that it starts with time to work.
      if (standing_.token != 0 && client::now() < sent_ + ttl() / 2) return {};
    }
    if (waiting::is_reached(limit_)) return std::unexpected(gave_up());
    Result<void> step = in_line_ ? ask("renew", {owner_, "0"}) : join();
    if (step) return {};
    if (has_code(step.error(), "LOST")) {
      in_line_ = false;
    } else if (!waiting::is_transient(step.error())) {
      return step;
    } else if (!waits_ || waiting::is_reached(limit_)) {
      // A limit that merely fell into a renewal says nothing about the cluster.
      return waits_ && client::now() < lease_end(sent_, ttl()) ? std::unexpected(gave_up()) : step;
    } else {
      waiting::pause(limit_);
    }
    standing_ = {};
    return {};
  }

  Held hold() const {
    Held held;
    held.object_ = line_.object_;
    held.owner_ = owner_;
    held.token_ = standing_.token;
    held.permit_ = standing_.permit;
    held.resource_ = object_.key();
    if (line_.permits_ > 1) held.resource_ += fmt::format(":{}", standing_.permit);
    held.lease_ =
        Lease(ttl(), sent_,
              [object = line_.object_, owner = owner_,
               token = standing_.token](const client::Limit& limit) -> Result<void> {
                COTERIE_CHECK(object->call("renew", {owner, std::to_string(token)}, limit));
                return {};
              });
    return held;
  }

  const Line& line_;
  const Object& object_;
  std::string_view value_;
  bool waits_;
  const client::Limit& limit_;

  std::string owner_;
  bool in_line_ = false;  // or it may be
  Standing standing_;
  Instant sent_;  // of the request that last extended its lease
};

Line::Line(client::Client client, std::string_view recipe, std::string_view name,
           LockOptions options, uint32_t permits, bool shared)
    : object_(std::make_shared<Object>(std::move(client), functions::library(recipe),
                                       functions::object_key(recipe, name))),
      options_(std::move(options)),
      permits_(permits),
      shared_(shared) {}

Result<Held> Line::enter(std::string_view value, bool waits, const client::Limit& limit) const {
  return Request(*this, value, waits, limit).run();
}

Result<Held> Line::acquire(const client::Limit& limit) const {
  return enter(options_.value, true, limit);
}

Result<Held> Line::try_acquire(const client::Limit& limit) const {
  return enter(options_.value, false, limit);
}

Result<LockState> Line::inspect(const client::Limit& limit) const {
  COTERIE_TRY(reply, object_->look("inspect", {}, limit));
  const std::vector<resp::Value>& fields = reply.elements;
  COTERIE_CHECK(expect_elements(5, reply));
  COTERIE_TRY(holders, parse_contenders(fields[3]));
  COTERIE_TRY(waiters, parse_contenders(fields[4]));
  return LockState{.permits = static_cast<uint32_t>(fields[0].integer),
                   .holder_count = static_cast<uint64_t>(fields[1].integer),
                   .waiter_count = static_cast<uint64_t>(fields[2].integer),
                   .holders = std::move(holders),
                   .waiters = std::move(waiters)};
}

struct Lockable::State {
  explicit State(Line of) : line(std::move(of)) {}

  // Takes `turn` over if `result` holds.
  void keep(std::unique_lock<std::mutex> turn, Result<Held> result) {
    if (!result)
      throw std::system_error(make_error_code(std::errc::no_lock_available),
                              result.error().message);
    held = *std::move(result);
    turn.release();
  }

  Line line;
  std::mutex mutex;  // locked for as long as `held` has a value
  std::optional<Held> held;
};

Lockable::Lockable(Line line) : state_(std::make_unique<State>(std::move(line))) {}

Lockable::~Lockable() = default;

void Lockable::lock() {
  std::unique_lock turn(state_->mutex);
  state_->keep(std::move(turn), state_->line.acquire());
}

bool Lockable::try_lock() {
  std::unique_lock turn(state_->mutex, std::try_to_lock);
  if (!turn) return false;
  Result<Held> result = state_->line.try_acquire();
  if (!result && has_code(result.error(), "TAKEN")) return false;
  state_->keep(std::move(turn), std::move(result));
  return true;
}

void Lockable::unlock() {
  state_->held.reset();
  state_->mutex.unlock();
}

const Held& Lockable::held() const {
  COTERIE_ASSERT(state_->held.has_value());
  return *state_->held;
}

}  // namespace coterie::recipes
