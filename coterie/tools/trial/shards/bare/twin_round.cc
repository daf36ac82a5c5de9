// See twin_round.h.
#include "coterie/tools/trial/shards/bare/twin_round.h"

#include <algorithm>
#include <bit>
#include <ranges>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/state/data/state_data.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/shards/bare/twin_feed.h"

namespace coterie::trial {

namespace {

using TwinFate = TwinRound::Asked::Fate;

std::vector<std::string_view> sorted_lines_of(std::string_view reply) {
  std::vector<std::string_view> lines;
  for (const auto line : std::views::split(reply, '\n')) lines.emplace_back(line);
  std::ranges::sort(lines);
  return lines;
}

std::string shown_reply(std::string_view reply) {
  return reply.empty() ? "nothing" : resp::describe(as_received(reply)).substr(0, 600);
}

// `expected` is empty if the twin lets the request wait.
bool is_reply_of_twin(const TwinRound::Asked& one, std::string_view expected) {
  if (expected.empty()) return as_received(one.reply).is_null() || one.reply.contains("UNBLOCKED");
  return one.reply == expected ||
         (one.request.is_unordered && sorted_lines_of(one.reply) == sorted_lines_of(expected));
}

class TwinSearch {
 public:
  TwinSearch(const TwinRound& round, SessionId session) : round_(round), session_(session) {}

  // The positions of the requests that are blocked in the twin, by their numbers there. A waiter takes from
  // the key that has woken it, which a request that comes later would not do.
  using Waiting = std::map<uint64_t, size_t>;

  // `left` has a bit for each request that has no place yet.
  std::optional<BareLog> from(const BareLog& twin, uint64_t left,
                              const std::vector<state::Published>& published,
                              const Waiting& waiting) {
    if (!waits_for_any(left, nullptr) && ends_alike(twin, published)) return twin;
    for (size_t i = 0; i < round_.asked.size(); ++i) {
      const TwinRound::Asked& one = round_.asked[i];
      if ((left >> i & 1) == 0 || waits_for_any(left, &one) ||
          std::ranges::contains(waiting | std::views::values, i))
        continue;
      BareLog next = twin;
      const uint64_t number = next.next_number(session_);
      state::ApplyEffects effects = next.run(session_, one.request.of_twin);
      Waiting unserved = waiting;
      unserved[number] = i;
      std::optional<uint64_t> rest = take_replies(effects, left, unserved);
      if (!rest) continue;
      const bool gives_up = unserved.contains(number) &&
                            (one.fate != TwinFate::answered || is_reply_of_twin(one, ""));
      if (unserved.contains(number) && !gives_up)
        note(left, [&] { return fmt::format("answers nothing to request {}", i); });
      if (gives_up) {
        unserved.erase(number);
        *rest &= ~(uint64_t{1} << i);
      }
      effects.published.append_range(published);
      if (auto found = from(gives_up ? twin : next, *rest, effects.published, unserved))
        return found;
    }
    return {};
  }

  const std::string& obstacle() const { return obstacle_; }

 private:
  // Returns `left` without the requests that were answered. None: a reply is not the one that was seen.
  std::optional<uint64_t> take_replies(const state::ApplyEffects& effects, uint64_t left,
                                       Waiting& unserved) {
    for (const state::SessionReply& answer : effects.replies) {
      const auto found = unserved.extract(answer.number);
      if (found.empty()) continue;
      const size_t i = found.mapped();
      const std::string_view reply = answer.reply.view();
      if (round_.asked[i].fate == TwinFate::answered && !is_reply_of_twin(round_.asked[i], reply)) {
        note(left, [&] { return fmt::format("answers {} to request {}", shown_reply(reply), i); });
        return {};
      }
      left &= ~(uint64_t{1} << i);
    }
    return left;
  }

  // Whether an answered request must come before `next`, or before the end if that is null.
  bool waits_for_any(uint64_t left, const TwinRound::Asked* next) const {
    for (size_t i = 0; i < round_.asked.size(); ++i) {
      const TwinRound::Asked& one = round_.asked[i];
      if ((left >> i & 1) == 0 || one.fate != TwinFate::answered) continue;
      if (next == nullptr || one.returned < next->called ||
          (one.connection == next->connection && &one < next))
        return true;
    }
    return false;
  }

  bool ends_alike(const BareLog& twin, const std::vector<state::Published>& published) {
    const TwinKeys keys = twin_keys_of({&twin.state()});
    const std::vector<std::string> events = twin_events_of(published);
    if (keys == round_.keys && events == round_.events) return true;
    note(0, [&] {
      const auto [own, other] = std::ranges::mismatch(keys, round_.keys);
      if (own == keys.end() && other == round_.keys.end())
        return fmt::format("has the events {} instead of {}", events, round_.events);
      const bool is_own = other == round_.keys.end() || (own != keys.end() && *own < *other);
      return fmt::format("differs in the key {}", (is_own ? own : other)->first);
    });
    return false;
  }

  void note(uint64_t left, const std::function<std::string()>& obstacle) {
    if (std::popcount(left) >= fewest_left_) return;
    fewest_left_ = std::popcount(left);
    obstacle_ = obstacle();
  }

  const TwinRound& round_;
  const SessionId session_;
  int fewest_left_ = 64;
  std::string obstacle_;
};

}  // namespace

TwinKeys twin_keys_of(const std::vector<const state::State*>& states) {
  TwinKeys keys;
  for (const state::State* state : states) {
    const state::Keyspace& keyspace = state->data().keyspace;
    for (uint8_t db = 0; db < state::databases; ++db) {
      for (uint64_t rank = 0; rank < keyspace.records(db); ++rank) {
        const state::Record& record = *keyspace.at_rank(db, rank);
        if (record.key() == TwinFeed::name) continue;
        if (keyspace.find(db, state::KeyPlace(record.key()), state->now_ms()) == nullptr) continue;
        keys.insert(
            {{db, std::string(record.key())}, {record.value.digest(), record.deadline_ms()}});
      }
    }
  }
  return keys;
}

std::vector<std::string> twin_events_of(const std::vector<state::Published>& published) {
  std::vector<std::string> events;
  for (const state::Published& one : published) {
    if (!one.channel.view().ends_with(":expired") && one.message.view() != TwinFeed::name)
      events.push_back(one.channel.text() + " " + one.message.text());
  }
  std::ranges::sort(events);
  return events;
}

std::optional<std::string> TwinRound::explain(BareLog& twin, SessionId session) const {
  uint64_t left = 0;
  for (size_t i = 0; i < asked.size(); ++i)
    left |= uint64_t{asked[i].fate != TwinFate::refused && !asked[i].request.reads_feed} << i;
  TwinSearch search(*this, session);
  if (std::optional<BareLog> found = search.from(twin, left, {}, {})) {
    twin = *std::move(found);
    return {};
  }
  std::string text = "one server " + search.obstacle();
  for (const auto [i, one] : std::views::enumerate(asked)) {
    text += fmt::format("; request {} of connection {}, from {} to {}: {} => {}", i, one.connection,
                        one.called, one.returned, one.request.shown, shown_reply(one.reply));
  }
  return text;
}

}  // namespace coterie::trial
