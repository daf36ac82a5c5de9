// See call_trace.h.
#include "coterie/server/shard/groups/call_trace.h"

#include <span>

#include "coterie/server/state/acl/denial.h"
#include "coterie/server/state/all_commands.h"

namespace coterie::shard {

namespace {

using CallKind = TracedCall::Kind;

// Of one trace. A long script's further calls are counted without their arguments, and then not at all.
constexpr size_t traced_word_bytes_max = 1u << 20, traced_calls_max = 100'000;
constexpr size_t traced_text_bytes_max = 1'024;
constexpr size_t untraced = SIZE_MAX;

void replay_denial(const TracedCall& call, const state::CommandDefinition& command,
                   state::Observer& observer) {
  using state::DeniedRequest;
  if (call.words.size() != 3 || call.words[0].size() != 2) return;
  const auto reason = static_cast<DeniedRequest::Reason>(call.words[0][0]);
  const auto context = static_cast<DeniedRequest::Context>(call.words[0][1]);
  if (reason > DeniedRequest::Reason::auth || context > DeniedRequest::Context::lua) return;
  observer.denied({reason, context, call.words[1], call.words[2], &command, call.text});
}

// Takes the first call, and those within it, off the front.
void replay_first(std::span<const TracedCall>& calls, state::Observer& observer) {
  const TracedCall& call = calls.front();
  calls = calls.subspan(1);
  if (call.kind == CallKind::logged) return observer.logged(call.text);
  const state::CommandDefinition* command = state::command_by_number(call.command);
  if (command == nullptr) return;
  if (call.kind == CallKind::refused) return observer.refused(*command, call.text);
  if (call.kind == CallKind::denied) return replay_denial(call, *command, observer);
  if (call.kind == CallKind::failed_late) return observer.failed_late(*command);
  const std::vector<std::string_view> args(call.words.begin(), call.words.end());
  state::ObservedCall observed{*command, call.db, args, call.traffic_bytes};
  observer.begin(observed);
  while (!calls.empty() && calls.front().depth > call.depth) replay_first(calls, observer);
  observed.spent = call.spent;
  observer.end(observed, call.text);
}

}  // namespace

TracedCall& CallTracer::add(CallKind kind, uint16_t command) {
  const state::RequestOrigin& from = origin();
  if (open_.empty() && (traces_.empty() || traces_.back().node != from.node ||
                        traces_.back().number != from.number)) {
    traces_.push_back({from.node, from.number, from.user});
    word_bytes_ = 0;
  }
  return traces_.back().calls.emplace_back(
      TracedCall{.kind = kind, .command = command, .depth = static_cast<uint8_t>(open_.size())});
}

void CallTracer::keep_words(const state::ObservedCall& call, TracedCall& traced) {
  if (call.command.number == state::number::exec) return;
  for (const std::string_view word : call.args) {
    if (word_bytes_ >= traced_word_bytes_max) return;
    traced.words.emplace_back(word.substr(0, traced_word_bytes_max - word_bytes_));
    word_bytes_ += traced.words.back().size() + sizeof(std::string);
  }
}

void CallTracer::begin(state::ObservedCall& call) {
  if (!open_.empty() && traces_.back().calls.size() >= traced_calls_max)
    return open_.push_back(untraced);
  if (open_.empty()) counted_ = activity_.counters;
  add(CallKind::executed, call.command.number).db = call.db;
  open_.push_back(traces_.back().calls.size() - 1);
  call.since = clock_();
}

void CallTracer::end(state::ObservedCall& call, std::string_view reply) {
  if (open_.empty()) return;  // a later slice of a long read
  const size_t place = open_.back();
  open_.pop_back();
  if (place == untraced) return;
  CallTrace& trace = traces_.back();
  TracedCall& traced = trace.calls[place];
  traced.spent = clock_() - call.since;
  if (reply.starts_with('-')) traced.text = reply.substr(0, traced_text_bytes_max);
  if (traced.spent >= words_from_) {
    if (open_.empty()) word_bytes_ = 0;  // the calls of a script must leave room for its keys
    keep_words(call, traced);
    traced.traffic_bytes = state::traffic_bytes_of(call, reply);
  }
  if (!open_.empty()) return;
  trace.hits += static_cast<uint32_t>(activity_.counters.hits - counted_.hits);
  trace.misses += static_cast<uint32_t>(activity_.counters.misses - counted_.misses);
  // A script that has left its group is undone, and counts when it runs as a transaction.
  if (reply.starts_with('@')) trace.calls.resize(place);
}

void CallTracer::refused(const state::CommandDefinition& command, std::string_view error) {
  if (interested())
    add(CallKind::refused, command.number).text = error.substr(0, traced_text_bytes_max);
}

void CallTracer::denied(const state::DeniedRequest& denial) {
  if (!interested()) return;
  TracedCall& call = add(CallKind::denied, denial.command->number);
  call.text = denial.error;
  call.words = {{static_cast<char>(denial.reason), static_cast<char>(denial.context)},
                denial.user,
                denial.object};
}

void CallTracer::logged(std::string_view text) {
  if (interested()) add(CallKind::logged, 0).text = text.substr(0, traced_text_bytes_max);
}

void CallTracer::failed_late(const state::CommandDefinition& command) {
  if (interested()) add(CallKind::failed_late, command.number);
}

void replay(const CallTrace& trace, uint64_t ticket, state::Observer* observer,
            state::Activity* activity) {
  if (activity != nullptr) {
    activity->counters.hits += trace.hits;
    activity->counters.misses += trace.misses;
  }
  if (observer == nullptr) return;
  observer->set_origin({{}, ticket, true, trace.user});
  for (std::span<const TracedCall> calls = trace.calls; !calls.empty();)
    replay_first(calls, *observer);
  observer->clear_origin();
}

}  // namespace coterie::shard
