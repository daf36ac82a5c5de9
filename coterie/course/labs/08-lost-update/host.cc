// See host.h.
#include "coterie/course/labs/08-lost-update/host.h"

#include <algorithm>
#include <charconv>
#include <string_view>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::labs::lost {

using guard::Outcome;
using Kind = Host::Command::Kind;

namespace {

constexpr std::string_view key = "views";

// Calls give up by themselves; what would cut them off besides has labs of its own.
guard::Endpoint endpoint_of(const HostOptions& options, Now now) {
  return {options.policy, guard::CircuitBreaker({.calls_min = UINT64_MAX}, now.monotonic),
          guard::RetryBudget({.percent = 10'000, .reserve = 10'000}), Random(options.seed)};
}

int64_t number_of(std::string_view text) {
  int64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

std::string carry_out(lab::Store& store, const Host::Command& command, NodeId client,
                      int64_t now_ms) {
  const std::string value = std::to_string(command.value);
  switch (command.kind) {
    case Kind::get:
    case Kind::watch_get:
      return store.run(now_ms, {"GET", key});
    case Kind::set:
      return store.run(now_ms, {"SET", key, value});
    case Kind::set_if_equal:
      return store.run(now_ms,
                       {"SET", key, value, "IFEQ", std::to_string(command.expected), "GET"});
    case Kind::exec_set:
      return store.run_if_unchanged(now_ms, key, command.revision, {"SET", key, value}) ? "1" : "0";
    case Kind::incr:
      return store.run(now_ms, {"INCR", key});
    case Kind::once_incr:
      return store.run(now_ms, {"ONCE", std::to_string(client.value),
                                std::to_string(command.number), "INCR", key});
  }
  return "";
}

// What follows from an answer; nothing: the view is counted.
std::optional<Host::Command> next_command(Way way, const Host::Command& asked,
                                          const Host::Message& message) {
  const int64_t answer = *message.answer;
  switch (asked.kind) {
    case Kind::get:
      return Host::Command{way == Way::compare_and_set ? Kind::set_if_equal : Kind::set, answer + 1,
                           answer};
    case Kind::set_if_equal:
      if (answer == asked.expected) return std::nullopt;
      return Host::Command{Kind::set_if_equal, answer + 1, answer};
    case Kind::watch_get:
      return Host::Command{Kind::exec_set, answer + 1, 0, 0, message.revision};
    case Kind::exec_set:
      if (answer == 1) return std::nullopt;
      return Host::Command{Kind::watch_get};
    default:
      return std::nullopt;
  }
}

}  // namespace

std::string Host::Command::text() const {
  switch (kind) {
    case Kind::get:
      return "GET";
    case Kind::set:
      return fmt::format("SET {}", value);
    case Kind::set_if_equal:
      return fmt::format("SET {} IFEQ {}", value, expected);
    case Kind::watch_get:
      return "WATCH, GET";
    case Kind::exec_set:
      return fmt::format("MULTI, SET {}, EXEC", value);
    case Kind::incr:
      return "INCR";
    case Kind::once_incr:
      return fmt::format("ONCE {} INCR", number);
  }
  return "";
}

Host::Host(const HostOptions& options, Now now)
    : options_(options),
      endpoint_(endpoint_of(options, now)),
      random_(mix_seed(options.seed, options.self.value)),
      last_view_(now.monotonic + options.lasting) {
  if (options.self == store_id) {
    store_.emplace();
    store_->run(now.wall.ms, {"SET", key, "0"});
  } else if (options.views_per_s > 0) {
    draw_next_view(now.monotonic);
  }
}

void Host::draw_next_view(Instant from) {
  const double wait_ns = random_.exponential(1e9 / options_.views_per_s);
  next_view_ = from + Duration{static_cast<int64_t>(wait_ns)};
  if (next_view_ > last_view_) next_view_ = Instant::never();
}

int64_t Host::count() const {
  const std::string_view args[] = {key};
  const Reply reply = store_->state().read(*state::find_command("GET"), 0, args);
  return number_of(reply.view().substr(reply.view().find('\n') + 1));  // "$2\r\n41\r\n"
}

Instant Host::next_deadline() const {
  Instant next = next_view_;
  for (const auto& [id, one] : counting_) next = std::min(next, one.due);
  return next;
}

void Host::step(Input&& input, Now now, Effects& out) {
  if (auto* received = std::get_if<Received<Message>>(&input)) {
    if (store_) return serve(received->from, received->message, now, out);
    return hear(received->message, now, out);
  }
  if (const auto* view = std::get_if<View>(&input)) return see(*view, now, out);
  while (next_view_ <= now.monotonic) {
    draw_next_view(next_view_);
    see({options_.way}, now, out);
  }
  std::vector<uint64_t> due;
  for (const auto& [id, one] : counting_)
    if (one.due <= now.monotonic) due.push_back(id);
  for (const uint64_t id : due) {
    Counting& one = counting_.at(id);
    if (!one.waits) one.call.record(Outcome::unknown, endpoint_, now.monotonic);
    proceed(id, now, out);
  }
}

void Host::serve(NodeId from, Message message, Now now, Effects& out) {
  views_ += message.command.kind == Kind::set ? 1 : 0;
  message.answer = number_of(carry_out(*store_, message.command, from, now.wall.ms));
  if (message.command.kind == Kind::watch_get) message.revision = store_->watch(key);
  out.messages.push_back({from, message});
}

void Host::see(const View& view, Now now, Effects& out) {
  views_ += 1;
  if (options_.locked && !counting_.empty()) return waiting_.push_back(view);
  begin(view, now, out);
}

void Host::begin(const View& view, Now now, Effects& out) {
  Counting one{view, guard::GuardedCall(view.repeat, Instant::never()), {}, 0, 0, {}, false};
  one.command.kind = view.way == Way::increment  ? Kind::incr
                     : view.way == Way::numbered ? Kind::once_incr
                     : view.way == Way::watched  ? Kind::watch_get
                                                 : Kind::get;
  const uint64_t id = one.command.number = ++begun_;
  counting_.emplace(id, std::move(one));
  proceed(id, now, out);
}

// Does what the guard of the call says next.
void Host::proceed(uint64_t id, Now now, Effects& out) {
  Counting& one = counting_.at(id);
  const guard::Next next = one.call.next(endpoint_, now.monotonic);
  one.due = next.until;
  one.waits = next.action == guard::Action::wait;
  if (next.action == guard::Action::attempt) {
    one.attempt += 1;
    out.messages.push_back({store_id, {id, one.attempt, one.command, std::nullopt}});
  } else if (next.action == guard::Action::finished) {
    out.done.push_back({id, one.call.outcome(), one.answered});
    counting_.erase(id);
    if (waiting_.empty()) return;
    const View view = waiting_.front();
    waiting_.pop_front();
    begin(view, now, out);
  }
}

void Host::hear(const Message& message, Now now, Effects& out) {
  const auto found = counting_.find(message.view);
  if (found == counting_.end() || found->second.attempt != message.attempt) return;  // too late
  Counting& one = found->second;
  one.call.record(Outcome::done, endpoint_, now.monotonic);
  one.answered += 1;
  const Command asked = one.command;
  std::optional<Command> next = next_command(one.view.way, asked, message);
  const bool lost = next && (asked.kind == Kind::set_if_equal || asked.kind == Kind::exec_set);
  if (lost && options_.tries_once) next.reset();
  if (next) {
    one.command = *next;
    one.call = guard::GuardedCall(one.view.repeat, Instant::never());
  }
  proceed(message.view, now, out);
}

}  // namespace coterie::labs::lost
