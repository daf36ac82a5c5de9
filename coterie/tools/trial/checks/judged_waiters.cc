// See judged_state.h: the requests that wait.
#include <algorithm>
#include <cmath>
#include <cstdlib>

#include <fmt/format.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/checks/judged_state.h"
#include "coterie/tools/trial/checks/memory_rules.h"

namespace coterie::trial {

namespace model = workload::model;

namespace {

// 0: for ever.
int64_t timeout_ms(const model::Command& command) {
  const model::Words& args = command.args;
  const auto block = std::ranges::find(args, "BLOCK");
  if (block != args.end()) return std::atoll(std::next(block)->c_str());
  const std::string& seconds = command.name.ends_with("mpop") ? args.front() : args.back();
  return std::llround(std::strtod(seconds.c_str(), nullptr) * 1'000);
}

// A waiting XREADGROUP that is tried again makes its consumer anew if that was deleted, even when it
// finds nothing. No reply tells of that, so the store is asked.
void follow_consumer(const model::Command& waiting, state::State& state, model::Data& data) {
  if (waiting.name != "xreadgroup") return;
  const std::string &name = waiting.args[1], &consumer = waiting.args[2];
  for (const std::string& key : waiting.keys) {
    const auto item = data.keys[waiting.db].find(key);
    if (item == data.keys[waiting.db].end()) continue;
    const auto group = item->second->stream.groups.find(name);
    if (group == item->second->stream.groups.end() || group->second.consumers.contains(consumer))
      continue;
    state::Observer* const observer = state.observer();
    state.observe_by(nullptr);
    const resp::Value all = value_from(state, waiting.db, {"XINFO", "CONSUMERS", key, name});
    state.observe_by(observer);
    for (const resp::Value& one : all.elements) {
      if (one.elements.at(1).text == consumer) group->second.consumers.insert(consumer);
    }
  }
}

}  // namespace

void JudgedState::begin_waiting(Command command, bool takes) {
  // The model would pop what is reserved. look_at_waiters() sees to the command's other keys.
  const auto has_offers = [&](const std::string& key) { return is_reserved(command.db, key); };
  const bool gives_way = command.name[0] == 'b' && std::ranges::any_of(command.keys, has_offers);
  if (!gives_way) fail(model_.judge_waiting(command).wrong);
  const int64_t ms = timeout_ms(command);
  waiters_.push_back({{activity_.origin.session, activity_.origin.number},
                      std::move(command),
                      ms == 0 ? model::never : state_.now_ms() + ms,
                      takes});
}

// Between requests. The observer is not told of the waiters that are answered; their replies are
// found among the effects.
void JudgedState::catch_up() {
  for (const Waiter& waiter : waiters_) follow_consumer(waiter.command, state_, model_.data());
  bool known = true;
  for (; replies_seen_ < effects_.replies.size(); ++replies_seen_) {
    const state::SessionReply& given = effects_.replies[replies_seen_];
    const Request request{given.session, given.number};
    const auto waiter = std::ranges::find(waiters_, request, &Waiter::request);
    if (given.reply.view() == state::reservation_notice) {
      if (waiter != waiters_.end()) waiter->offered = true;
      continue;
    }
    if (waiter == waiters_.end() && !is_sharded()) last_request_ = request;
    listener_.replied(request, given.reply.view());
    if (replies_seen_ + 1 == effects_.replies.size())
      fail(wrongly_refused(state_, given.reply.view()));
    if (waiter != waiters_.end() && state::is_shard_answer(given.reply)) {
      waiters_.erase(waiter);  // its key is locked or has moved, and its node asks again
    } else if (waiter != waiters_.end()) {
      end_waiting(static_cast<size_t>(waiter - waiters_.begin()), as_received(given.reply.view()),
                  known);
    }
    report_changes();
  }
  for (; closed_seen_ < effects_.closed.size(); ++closed_seen_) {
    std::erase_if(waiters_, [&](const Waiter& waiter) {
      return waiter.request.first == effects_.closed[closed_seen_];
    });
  }
  report_changes();
  look_at_waiters();
}

// Once the model has taken keys from the state, it is ahead of the waiters that were served since.
void JudgedState::end_waiting(size_t place, const resp::Value& reply, bool& known) {
  const Waiter waiter = waiters_[place];
  waiters_.erase(waiters_.begin() + static_cast<std::ptrdiff_t>(place));
  // In a sharded cluster it may have waited elsewhere before.
  if (reply.is_null() && !is_sharded() && waiter.deadline_ms > state_.now_ms() + 1)
    fail(fmt::format("{} ends before its timeout", describe(waiter.command)));
  if (reply.is_null() || reply.is_error()) return;
  look_at_taking(waiter);
  name_keys(waiter.command);
  if (!known) return model_.adopt(waiter.command);
  const std::string& key =
      reply.elements.empty() ? waiter.command.keys.at(0) : reply.elements[0].text;
  // Reservations are accepted in any order.
  for (size_t i = 0; i < place && !waiter.offered; ++i) {
    const Command& earlier = waiters_[i].command;
    const bool is_passed_over =
        waiters_[i].offered || (waiters_[i].takes && is_reserved(earlier.db, key));
    if (!is_passed_over && earlier.db == waiter.command.db &&
        state_.session(waiters_[i].request.first) && std::ranges::count(earlier.keys, key) > 0 &&
        model_.has_data_for(earlier, key))
      fail(fmt::format("{} is served before {}, which came first", describe(waiter.command),
                       describe(earlier)));
  }
  const model::Verdict verdict = model_.judge_served(waiter.command, reply);
  fail(verdict.wrong);
  count(waiter.command, reply, verdict.judged);
  known = verdict.judged;
}

void JudgedState::look_at_clients(SessionId session, uint64_t last_sent,
                                  const std::function<bool(uint64_t)>& has_client) {
  for (Waiter& waiter : waiters_) {
    if (waiter.request.first == session && !has_client(waiter.request.second))
      waiter.left_after = std::min(waiter.left_after, last_sent);
  }
}

void JudgedState::look_at_taking(const Waiter& waiter) {
  if (!waiter.takes || state_.predates(Old::element_reservations)) return;
  if (last_request_.first != waiter.request.first || cancellations_.contains(last_request_)) {
    fail(fmt::format("{} takes an element although nothing shows that its client is still there",
                     describe(waiter.command)));
  } else if (last_request_.second > waiter.left_after) {
    fail(fmt::format("an element is lost: {} takes it after its client has left",
                     describe(waiter.command)));
  }
}

const state::ElementReservation* JudgedState::offer_to(const Waiter& waiter) const {
  const state::Waiters& all = state_.data().waiters;
  const auto id = all.of_request(waiter.request.first, waiter.request.second);
  return id && all.find(*id)->reservation ? &*all.find(*id)->reservation : nullptr;
}

bool JudgedState::is_reserved(size_t db, const std::string& key) const {
  return std::ranges::any_of(waiters_, [&](const Waiter& waiter) {
    const state::ElementReservation* reservation = waiter.offered ? offer_to(waiter) : nullptr;
    return reservation != nullptr && reservation->reserves() && waiter.command.db == db &&
           reservation->key.view() == key;
  });
}

void JudgedState::look_at_waiters() {
  for (const Waiter& waiter : waiters_) {
    if (offer_to(waiter) != nullptr) continue;
    for (const std::string& key : waiter.command.keys) {
      if (group_.is_obstructed(key)) continue;
      if (waiter.takes && is_reserved(waiter.command.db, key)) continue;
      if (model_.has_data_for(waiter.command, key))
        fail(fmt::format("{} keeps waiting although {} has data for it", describe(waiter.command),
                         key));
    }
  }
}

}  // namespace coterie::trial
