// See conversation.h.
#include "coterie/tools/workload/conversation.h"

#include <algorithm>
#include <ranges>

#include <fmt/format.h>

#include "coterie/base/assert.h"

namespace coterie::workload {

namespace {

// Errors that say the command was not executed, Coterie's and Redis'.
constexpr std::string_view not_executed[] = {"CLUSTERDOWN", "LOADING",  "UNBLOCKED",
                                             "DISKFULL",    "READONLY", "MASTERDOWN",
                                             "MISCONF",     "OOM",      "NOREPLICAS"};

// In a new cluster, until the leader has heard of all nodes that they know the command.
bool says_not_known_yet(std::string_view error) {
  return error.starts_with("ERR unknown command number") ||
         error.ends_with("when all nodes run this version");
}

std::string joined(const std::vector<std::string>& words) {
  std::string text;
  for (const std::string& word : words) {
    text += (text.empty() ? "" : " ") + (word.size() > 40 ? word.substr(0, 40) + "..." : word);
  }
  return text;
}

}  // namespace

bool says_not_executed(std::string_view error) {
  return says_not_known_yet(error) ||
         std::any_of(std::begin(not_executed), std::end(not_executed),
                     [&](std::string_view start) { return error.starts_with(start); });
}

bool is_message(const resp::Value& value) {
  if (value.elements.empty())  // a line of MONITOR
    return value.kind == resp::Value::Kind::simple && value.text.find("] \"") != std::string::npos;
  // A client that has subscribed before its HELLO stays with RESP2, where a message is an array.
  const std::string& kind = value.elements[0].text;
  return kind == "message" || kind == "pmessage" || kind == "smessage" ||
         ((kind == "invalidate" || kind == "tracking-redir-broken") &&
          value.kind == resp::Value::Kind::push);
}

std::optional<Step> Conversation::next() {
  COTERIE_ASSERT(under_way_.empty());
  if (!follows_.empty()) {
    const Duration pause = pause_within();
    return step(std::exchange(follows_, {}), pause, same_connection());
  }
  if (!options_.starts.empty()) return next_by_the_clock();
  Duration pause;
  while (!finishing_ && begun_ < options_.conversations_max) {
    ++begun_;
    pause = pause + draw_pause();
    // What is left out takes its time all the same.
    if (!options_.left_out.contains(begun_)) return step(begin(), pause, false);
  }
  return {};
}

std::optional<Step> Conversation::next_by_the_clock() {
  const auto next = options_.starts.upper_bound(begun_);
  if (finishing_ || next == options_.starts.end()) return {};
  begun_ = next->first;
  draw_pause();  // which nobody waits for: what is said stays the same
  Step first = step(begin(), {}, false);
  first.start = next->second;
  return first;
}

// The first that the stream of a conversation gives.
Duration Conversation::draw_pause() {
  random_ = Random(mix_seed(options_.seed, begun_));
  values_ = 0;
  return nanoseconds(
      static_cast<int64_t>(random_.exponential(static_cast<double>(options_.pause_mean.ns))));
}

Step Conversation::step(Words words, Duration pause, bool same) {
  COTERIE_ASSERT(!words.empty());
  under_way_ = std::move(words);
  const bool hurried = random_.chance(options_.hurry);
  const Duration hurry = milliseconds(random_.between(1, 50));
  return {pause, {}, under_way_, hurried ? hurry : patience(), same, take_ahead()};
}

void Conversation::answered(const Answer& answer, int64_t called_ns, int64_t returned_ns) {
  COTERIE_ASSERT(!under_way_.empty());
  follows_ = heard(hear(answer, called_ns, returned_ns));
  under_way_.clear();
}

Heard Conversation::hear(const Answer& answer, int64_t called_ns, int64_t returned_ns) {
  Heard what{.connection = answer.connection,
             .called_ns = called_ns,
             .returned_ns = returned_ns,
             .pushed = answer.pushed,
             .answer = &answer};
  if (!answer.sent) {
    what.outcome = checker::Outcome::failed;
  } else if (answer.value && !(answer.value->is_error() && !expects_error(answer.value->text))) {
    what.outcome = checker::Outcome::ok;
    what.value = *answer.value;
  } else if (answer.value && !answer.value->text.starts_with("UNKNOWN")) {
    what.outcome = checker::Outcome::failed;
    if (!says_not_executed(answer.value->text)) surprised(answer.value->text);
  }
  return what;
}

Heard Conversation::heard_ahead(const Heard& last, size_t index) {
  if (index < last.answer->ahead.size())
    return hear(last.answer->ahead[index], last.called_ns, last.returned_ns);
  Heard nothing = last;
  nothing.value = {};
  nothing.outcome = last.answer->sent ? checker::Outcome::unknown : checker::Outcome::failed;
  return nothing;
}

void Conversation::surprised(std::string_view answer) {
  if (surprise_) return;
  surprise_ =
      fmt::format("client {}: {} was answered: {}", options_.client, joined(under_way_), answer);
}

void Conversation::abandon() {
  COTERIE_ASSERT(under_way_.empty());
  if (!follows_.empty()) broken_off();
  follows_.clear();
  finishing_ = true;
}

std::string Conversation::describe() const {
  return fmt::format("client {} ({}), conversation {}: {}", options_.client, role(), begun_,
                     joined(under_way_.empty() ? follows_ : under_way_));
}

std::string Conversation::own_name() {
  std::string value = fmt::format("{}-{}", options_.client, begun_);
  if (values_++ > 0) value += fmt::format("-{}", values_);
  return value;
}

std::string Conversation::own_value() {
  std::string value = own_name();
  if (value.size() < options_.value_bytes) value += ' ';
  while (value.size() < options_.value_bytes) value += 'x';
  return value;
}

std::string Conversation::some_key(std::string_view prefix) {
  return fmt::format("{}{}", prefix, random_.below(options_.keys));
}

checker::Operation Conversation::operation(const Heard& heard, std::vector<checker::Call> calls,
                                           checker::Value result) const {
  if (heard.outcome != checker::Outcome::ok) result = {};
  return {options_.client,
          std::move(calls),
          std::move(result),
          heard.called_ns,
          heard.returned_ns,
          heard.outcome,
          {}};
}

Conversation::Words SingleCommand::begin() {
  draft_ = draw();
  return draft_.words;
}

Conversation::Words SingleCommand::heard(const Heard& heard) {
  record(operation(heard, {draft_.call}, draft_.reading(heard.value)));
  return {};
}

Heard refusal_as_failure(Heard heard) {
  if (heard.outcome != checker::Outcome::ok) return heard;
  if (heard.value.is_error() || heard.value.is_null())
    heard.outcome = heard.value.text.starts_with("ONCEEXPIRED") ? checker::Outcome::unknown
                                                                : checker::Outcome::failed;
  return heard;
}

checker::Value as_text(const resp::Value& value) {
  if (value.is_null()) return {};
  if (value.kind == resp::Value::Kind::integer) return checker::Value::of(value.integer);
  return checker::Value::of(value.text);
}

checker::Value as_list(const resp::Value& value) {
  return checker::Value::of(value.elements | std::views::transform(as_text) |
                            std::ranges::to<std::vector>());
}

checker::Value as_done(const resp::Value&) { return checker::Value::of(std::string("OK")); }

checker::Value as_flag(const resp::Value& value) {
  const bool zero = value.kind == resp::Value::Kind::integer && value.integer == 0;
  return checker::Value::of(std::string(value.is_null() || zero ? "0" : "1"));
}

checker::Value as_popped(const resp::Value& value) {
  if (value.elements.size() < 2) return {};
  return as_text(value.elements[1]);
}

checker::Value as_entries(const resp::Value& value) {
  std::vector<checker::Value> list;
  for (const resp::Value& entry : value.elements) {
    list.push_back(as_text(entry.elements.at(0)));
    list.push_back(as_text(entry.elements.at(1).elements.at(1)));
  }
  return checker::Value::of(std::move(list));
}

}  // namespace coterie::workload
