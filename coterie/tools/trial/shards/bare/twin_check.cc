// See twin_check.h.
#include "coterie/tools/trial/shards/bare/twin_check.h"

#include <algorithm>
#include <deque>

#include <fmt/format.h>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/sharding/scope.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/shards/bare/bare_cluster.h"
#include "coterie/tools/trial/shards/bare/edit_check.h"
#include "coterie/tools/trial/shards/bare/twin_feed.h"
#include "coterie/tools/trial/shards/bare/twin_round.h"

namespace coterie::trial {

namespace {

class TwinCheck {
 public:
  TwinCheck(uint64_t seed, const workload::DataShape& shape)
      : random_(seed),
        requests_(random_, shape, now_ms_, !has_feed_),
        cluster_(random_.next(), first_twin()) {}

  std::optional<std::string> run(uint64_t rounds) {
    for (uint64_t round = 1; round <= rounds && is_well(); ++round) {
      if (round % 40 == 0) requests_.change_types();
      if (round == rounds - rounds / 20 && !feed_) lose_a_group();
      if (is_well() && !guards_ && random_.chance(0.15)) watch();
      if (is_well()) play(draw_clients());
      if (is_well() && random_.chance(0.3)) let_time_pass();
      const state::Keyspace& keys = twin_.state().data().keyspace;
      if (round % 40 == 1) edits_.emplace(keys);
      if (is_well() && round % 2 == 1)
        cluster_.wrong() = edits_->follow(keys, random_).value_or("");
    }
    return is_well() ? std::nullopt : std::optional(cluster_.wrong());
  }

 private:
  using Fate = TwinRound::Asked::Fate;
  struct Client {
    std::deque<TwinRequest> unsent;
    bool pipelines = false;
    size_t unanswered = 0;
  };

  bool is_well() { return cluster_.wrong().empty(); }

  const BareLog& first_twin() {
    for (const Payload& command : requests_.set_up()) twin_.run(session_, command);
    if (has_feed_) feed_.emplace(twin_, session_, requests_.database());
    return twin_;
  }

  std::string used_key() {
    if (feed_ && random_.chance(0.05)) return std::string(TwinFeed::name);
    if (round_.keys.empty() || random_.chance(0.3)) return requests_.some_key();
    return std::next(round_.keys.begin(), static_cast<ptrdiff_t>(random_.below(round_.keys.size())))
        ->first.second;
  }

  // Mostly one that they are about to use. Those under ONCE and FENCE take their records along.
  std::string key_to_move(const std::vector<Client>& clients) {
    std::vector<std::string> keys;
    for (const Client& client : clients) {
      for (const TwinRequest& request : client.unsent) {
        const auto [command, db, args] = parts_of_request(request.command.view());
        state::Scope scope;
        scope.assign(state::command_table(), command, args);
        if (!scope.wrappers.empty() && !scope.keys.empty()) return std::string(scope.keys[0]);
        keys.insert(keys.end(), scope.keys.begin(), scope.keys.end());
      }
    }
    return keys.empty() || random_.chance(0.2) ? used_key() : keys[random_.below(keys.size())];
  }

  TwinRequest draw_request() {
    if (guards_ && random_.chance(0.15)) {
      const auto [own, of_twin] = std::exchange(guards_, std::nullopt).value();
      return requests_.guarded(own, of_twin);
    }
    if (repeatable_.size() > 1 && random_.chance(0.3)) {
      TwinRequest again = std::move(repeatable_.front());
      repeatable_.pop_front();
      again.is_repeatable = random_.chance(0.2);
      return again;
    }
    return feed_ && random_.chance(0.25) ? feed_->raise(random_) : requests_.any();
  }

  std::vector<Client> draw_clients() {
    if (random_.chance(0.04)) return {{{requests_.on_all_keys()}}};
    const uint64_t theme = random_.below(100);
    const bool on_queues = theme < 10;
    const std::string large_key = theme >= 80 ? requests_.some_large_key() : "";
    std::vector<Client> clients(1 + random_.below(on_queues ? 4 : 3));
    for (Client& client : clients) {
      client.pipelines = !on_queues && random_.chance(0.5);
      const bool only_reads = random_.chance(0.15);
      for (uint64_t left = 1 + random_.below(clients.size() > 2 ? 2 : 4); left > 0; --left) {
        client.unsent.push_back(on_queues           ? requests_.on_queues()
                                : only_reads        ? requests_.read()
                                : large_key.empty() ? draw_request()
                                                    : requests_.on_large_key(large_key));
      }
      if (client.unsent.back().is_repeatable && random_.chance(0.3))
        client.unsent.push_back(client.unsent.back());
    }
    if (feed_ && random_.chance(0.25)) clients.push_back({{feed_->read()}});
    return clients;
  }

  // A client that does not pipeline asks another node each time.
  void send(Client& client, uint64_t connection) {
    const NodeId node(1 + random_.below(BareCluster::nodes));
    const bool all_read = std::ranges::all_of(client.unsent, &TwinRequest::only_reads);
    do {
      const TwinRequest& request = client.unsent.front();
      const node::Ticket ticket = cluster_.submit(node, connection, request.command,
                                                  client.pipelines ? all_read : request.only_reads);
      open_[ticket] = round_.asked.size();
      round_.asked.push_back({request, connection, ++ticks_});
      client.unsent.pop_front();
      ++client.unanswered;
    } while (client.pipelines && !client.unsent.empty());
  }

  Fate fate_of(const TwinRequest& request, const node::Response& reply) const {
    if (reply.empty() || reply.failure() == node::Failure::unknown) return Fate::unknown;
    // A group may take a key for changed that only a command without an effect has named.
    if (request.is_guarded &&
        (reply.view().contains(state::guard_in_doubt_error) || as_received(reply.view()).is_null()))
      return Fate::refused;
    const bool is_given_up = reply.failure() == node::Failure::unreachable ||
                             (request.blocks && reply.failure() == node::Failure::withdrawn);
    return is_given_up && cluster_.has_faults() ? Fate::refused : Fate::answered;
  }

  // Nothing has woken these for so long that their lists must be empty now.
  void unblock_waiters() {
    for (const auto& [ticket, position] : open_) {
      TwinRound::Asked& one = round_.asked[position];
      if (!one.request.blocks) continue;
      if (!cluster_.has_faults()) one.called = ++ticks_;
      cluster_.unblock(ticket);
    }
  }

  void await(std::string_view what, const std::function<bool()>& has_happened) {
    constexpr uint64_t steps_max = 200'000;
    const Instant end = cluster_.now() + seconds(3'600);
    for (uint64_t steps = 0; is_well() && !has_happened(); ++steps) {
      cluster_.step();
      if (is_well() && (steps == steps_max || cluster_.now() > end))
        cluster_.wrong() = fmt::format("it waits in vain for {}", what);
    }
  }

  void play(std::vector<Client> clients) {
    round_.asked.clear();
    // The requests are spread over the steps of a new move.
    const double haste = cluster_.change_map(key_to_move(clients)) ? 0.04 : 0.7;
    Instant unblock_at = cluster_.now() + milliseconds(200);
    await("a reply", [&] {
      for (const auto& [ticket, reply] : cluster_.take_answers()) {
        TwinRound::Asked& one = round_.asked[open_.extract(ticket).mapped()];
        one.returned = ++ticks_;
        one.fate = fate_of(one.request, reply);
        one.reply = reply.text();
        --clients[one.connection - 1].unanswered;
        unblock_at = cluster_.now() + milliseconds(200);
      }
      bool has_unsent = false;
      for (size_t i = 0; i < clients.size(); ++i) {
        if (clients[i].unsent.empty()) continue;
        has_unsent = true;
        if (clients[i].unanswered == 0 && random_.chance(haste)) send(clients[i], i + 1);
      }
      if (cluster_.now() >= unblock_at) {
        unblock_at = cluster_.now() + milliseconds(200);
        unblock_waiters();
      }
      return !has_unsent && open_.empty();
    });
    judge();
  }

  void judge() {
    await("the end of a transaction", [&] { return cluster_.is_quiet(); });
    if (!is_well()) return;
    round_.keys = twin_keys_of(cluster_.states());
    round_.events = twin_events_of(cluster_.take_published());
    for (const TwinRound::Asked& one : round_.asked) {
      if (one.request.reads_feed && one.fate == Fate::answered)
        cluster_.wrong() = feed_->take(one.reply, twin_.state()).value_or("");
    }
    if (is_well()) cluster_.wrong() = round_.explain(twin_, session_).value_or("");
    for (const TwinRound::Asked& one : round_.asked) {
      // If it has left no trace, the twin may be wrong about whether it was executed.
      if (one.fate == Fate::unknown) guards_.reset();
      if (one.fate != Fate::answered) continue;
      requests_.hear(one.request, one.reply, now_ms_);
      if (one.request.is_repeatable) repeatable_.push_back(one.request);
    }
  }

  void watch() {
    const uint8_t db = requests_.database();
    const std::vector<std::string> keys{used_key(), requests_.some_key()};
    cluster_.submit(NodeId(1), 1, bare_command(state::number::revisions, db, keys), true);
    std::vector<std::pair<node::Ticket, node::Response>> answers;
    await("WATCH", [&] { return !(answers = cluster_.take_answers()).empty(); });
    if (!is_well() || answers[0].second.empty() || is_error(answers[0].second)) return;
    const resp::Value seen = as_received(answers[0].second.view());
    std::vector<state::Guard> own, of_twin;
    for (size_t i = 0; i < keys.size(); ++i) {
      own.push_back({db, keys[i], static_cast<uint64_t>(seen.elements.at(i).integer)});
      of_twin.push_back({db, keys[i], state::seen(twin_.state().data(), db, keys[i])});
    }
    guards_.emplace(state::encode_guards(own), state::encode_guards(of_twin));
  }

  void let_time_pass() {
    now_ms_ += random_.between(1, 300);
    twin_.stamp(now_ms_);
    cluster_.set_log_time(now_ms_);
    cluster_.take_published();
  }

  void lose_a_group() {
    await("the end of the moves", [&] { return cluster_.is_settled(); });
    const node::StateSnapshot lost = is_well() ? cluster_.lose_group() : nullptr;
    if (lost == nullptr) return;
    for (const auto& [key, value] : twin_keys_of({lost.get()}))
      twin_.run(session_, bare_command(key.first, {"DEL", key.second}));
    guards_.reset();
    repeatable_.clear();
    requests_.forget_names();
    await("the repair of the slots", [&] { return cluster_.is_settled(); });
  }

  Random random_;
  const bool has_feed_ = random_.chance(0.35);
  int64_t now_ms_ = 1'700'000'000'000;
  TwinRequests requests_;
  BareLog twin_{now_ms_};
  const SessionId session_ = twin_.open_session(NodeId(1));
  std::optional<TwinFeed> feed_;
  BareCluster cluster_;
  std::optional<EditCheck> edits_;
  TwinRound round_;
  uint64_t ticks_ = 0;
  std::map<node::Ticket, size_t> open_;                        // with their positions in the round
  std::optional<std::pair<std::string, std::string>> guards_;  // for the cluster and the twin
  std::deque<TwinRequest> repeatable_;
};

}  // namespace

std::optional<std::string> compare_with_twin(uint64_t seed, uint64_t rounds,
                                             const workload::DataShape& shape) {
  return TwinCheck(seed, shape).run(rounds);
}

}  // namespace coterie::trial
