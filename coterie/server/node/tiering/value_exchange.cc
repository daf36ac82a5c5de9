// See value_exchange.h.
#include "coterie/server/node/tiering/value_exchange.h"

#include <algorithm>
#include <memory>

#include "coterie/base/coverage_mark.h"

namespace coterie::node {

namespace {
constexpr size_t value_requests_max = 4, value_answers_max = 16;
constexpr size_t wanted_names_max = 512;
constexpr uint64_t wanted_bytes_max = 256u << 10;  // the last value may go beyond
constexpr Duration exchange_patience_min = milliseconds(400), exchange_patience_max = seconds(10);
constexpr Duration pause_after_vain_round = milliseconds(500);
}  // namespace

bool ValueExchange::is_idle() const {
  return messages_.empty() && unanswered_.empty() && passes_ == 0 && !pass_ &&
         store_.damaged().empty() && store_.awaited().empty();
}

void ValueExchange::on_wanted(NodeId from, ValuesWanted&& wanted) {
  if (wanted.names.size() > wanted_names_max ||
      unanswered_.size() + answers_under_way_ >= value_answers_max)
    return;
  const auto place = wanted.repairs ? unanswered_.begin() : unanswered_.end();
  unanswered_.emplace(place, from, std::move(wanted));
}

void ValueExchange::answer(NodeId to, const ValuesWanted& wanted, bool may_vote, Instant now) {
  struct Reading {
    ValuesSent sent;
    size_t left = 1;
  };
  const auto reading = std::make_shared<Reading>(Reading{{wanted.number, {}, may_vote}});
  const auto take = [this, to, reading](std::optional<Payload> content) {
    if (content) reading->sent.contents.push_back(*std::move(content));
    if (--reading->left > 0) return;
    --answers_under_way_;
    reading->sent.has_damage = !store_.damaged().empty();
    messages_.emplace_back(to, std::move(reading->sent));
  };
  ++answers_under_way_;
  uint64_t bytes = 0;
  for (const state::ValueName& name : wanted.names) {
    const state::StoredValue* value = store_.values()->find(name);
    has_unknown_name_ |= value == nullptr && wanted.repairs;
    if (value == nullptr || bytes >= wanted_bytes_max) continue;
    bytes += value->nominal;
    ++reading->left;
    store_.read_content(name, take);
  }
  if (!wanted.repairs) pace_.charge(bytes, now);
  take({});
}

void ValueExchange::on_sent(NodeId from, const ValuesSent& sent, Instant now) {
  bool has_gained = false;
  for (const Payload& content : sent.contents) has_gained |= store_.supply(content.view());
  if (has_gained) {
    COTERIE_COVERAGE_MARK("tiering: a peer supplies a missing value");
    passes_in_vain_ = 0;
    in_vain_since_ = Instant::never();
  }
  if (!pass_ || pass_->peer != from || pass_->requests.erase(sent.number) == 0) return;
  patience_ = std::max(patience_ / 2, (now - pass_->heard_at) * 4);
  pass_->heard_at = now;
  pass_->has_gained |= has_gained;
  // A full disk is no reason to give a replica up.
  pass_->answer = Refusal{sent.may_vote && sent.contents.empty(), sent.has_damage};
}

void ValueExchange::turn(const std::vector<NodeId>& peers, bool may_vote, uint64_t copy_rate,
                         Instant now) {
  pace_.set_rate(copy_rate);
  for (; !unanswered_.empty(); unanswered_.pop_front()) {
    const auto& [to, wanted] = unanswered_.front();
    if (!wanted.repairs && now < pace_.free_at()) break;
    answer(to, wanted, may_vote, now);
  }
  const bool awaits = !store_.awaited().empty();
  if (std::exchange(was_awaiting_, awaits) != awaits || (!awaits && store_.damaged().empty())) {
    pass_.reset();
    passes_ = passes_in_vain_ = 0;
    pass_at_ = {0};
    in_vain_since_ = Instant::never();
    refusals_.clear();
  }
  if (awaits || !store_.damaged().empty()) fetch(peers, now);
  store_.values()->is_beyond_repair = in_vain_since_ != Instant::never();
}

void ValueExchange::fetch(const std::vector<NodeId>& peers, Instant now) {
  if (!pass_) {
    if (now < pass_at_) return;
    store_.read_damaged_again();
    pass_ = Pass{.peer = peers.empty() ? NodeId() : peers[passes_ % peers.size()], .heard_at = now};
  }
  bool has_more = !peers.empty();
  while (has_more && pass_->requests.size() < value_requests_max && !store_.files().is_behind())
    has_more = ask_more(now);
  patience_ = std::clamp(patience_, exchange_patience_min, exchange_patience_max);
  if (pass_->requests.empty()) {
    if (!has_more) end_pass(peers.size(), now);
  } else if (now >= pass_->heard_at + patience_) {
    patience_ = patience_ * 3 / 2;
    pass_->answer.reset();
    end_pass(peers.size(), now);
  }
}

bool ValueExchange::ask_more(Instant now) {
  Pass& pass = *pass_;
  ValuesWanted wanted{++last_request_};
  uint64_t bytes = 0;
  const auto has_room = [&] {
    return wanted.names.size() < wanted_names_max && bytes < wanted_bytes_max;
  };
  const auto add = [&](const state::ValueName& name) {
    if (!store_.is_missing(name)) return;
    wanted.names.push_back(name);
    bytes += store_.values()->find(name)->nominal;
  };
  const std::set<state::ValueName>& damaged = store_.damaged();
  auto next = pass.last_damaged ? damaged.upper_bound(*pass.last_damaged) : damaged.begin();
  for (; next != damaged.end() && has_room(); ++next) add(pass.last_damaged.emplace(*next));
  wanted.repairs = !wanted.names.empty();
  while (pass.next_awaited < store_.awaited().size() && has_room())
    add(store_.awaited()[pass.next_awaited++]);
  if (wanted.names.empty()) return false;
  if (pass.requests.empty()) pass.heard_at = now;
  pass.requests.insert(wanted.number);
  messages_.emplace_back(pass.peer, std::move(wanted));
  return true;
}

void ValueExchange::end_pass(size_t peers, Instant now) {
  const Pass pass = *std::exchange(pass_, std::nullopt);
  store_.drop_supplied();
  refusals_.erase(pass.peer);
  if (pass.has_gained) return;
  if (pass.answer) refusals_[pass.peer] = *pass.answer;
  ++passes_;
  if (++passes_in_vain_ < peers) return;
  COTERIE_COVERAGE_MARK("tiering: no peer supplies a missing value");
  pass_at_ = now + pause_after_vain_round;
  in_vain_since_ = std::min(in_vain_since_, now);
  // The leader then sends its newest snapshot, and what has been fetched counts for that too.
  store_.give_up_waiting("some of its values could not be fetched");
}

Instant ValueExchange::next_deadline() const {
  Instant next = unanswered_.empty() ? Instant::never() : pace_.free_at();
  if (pass_ && !pass_->requests.empty()) next = std::min(next, pass_->heard_at + patience_);
  if (!pass_ && !(store_.damaged().empty() && store_.awaited().empty()))
    next = std::min(next, pass_at_);
  return next;
}

}  // namespace coterie::node
