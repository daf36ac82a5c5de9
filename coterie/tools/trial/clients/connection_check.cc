// See connection_check.h.
#include "coterie/tools/trial/clients/connection_check.h"

#include <algorithm>
#include <cstdlib>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/server/connection/clients/local_command.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/scripting/script_info.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/workload/model_call.h"

namespace coterie::trial {

namespace {

bool changes_subscriptions(const std::vector<std::string>& words) {
  return words[0].ends_with("SUBSCRIBE");
}

// It depends on chance, on the time between two entries, or on what only one node knows.
bool has_free_reply(const std::vector<std::string>& words) {
  if (words[0].ends_with("_RO") && std::ranges::count(words, "TIME") > 0) return true;
  return std::ranges::any_of(words, [](const std::string& word) {
    return word.starts_with("RANDOM") || word.find("RAND") == 1 || word == "IDLETIME" ||
           word.ends_with("TTL") || word == "XPENDING" || word == "CONSUMERS" || word == "FREQ" ||
           word == "STATS";
  });
}

// Of a transaction that was served as a read, only the replies of such commands are free.
bool fits_read(const Oracle::Read& read, const resp::Value& expected, const resp::Value& reply) {
  if (read.queued.empty()) {
    const bool runs_script =
        read.command.name.starts_with("eval") || read.command.name.starts_with("fcall");
    return expected == reply || has_free_reply(read.words) ||
           (runs_script && std::ranges::count(read.words, "TIME") > 0);
  }
  if (reply.elements.size() != read.queued.size()) return false;
  for (size_t i = 0; i < read.queued.size(); ++i) {
    if (!fits_read(read.queued[i], expected.elements.at(i), reply.elements[i])) return false;
  }
  return true;
}

// It depends on which group has a key, or on the revisions and the chance of a speculation.
bool has_free_reply_across_groups(const std::vector<std::string>& words) {
  constexpr std::string_view names[] = {"SCAN",     "SPOP",   "TOKEN",    "MEMORY", "PUBLISH",
                                        "SPUBLISH", "SCRIPT", "FUNCTION", "FEED"};
  return has_free_reply(words) || std::ranges::any_of(names, [&](std::string_view name) {
           return std::ranges::count(words, name) > 0;
         });
}

// A waiter that is interrupted comes again under another name, with ids in the place of these.
bool waits_for_newer_entries(const std::vector<std::string>& words) {
  return words[0] == "XREAD" && std::ranges::count(words, "$") + std::ranges::count(words, "+") > 0;
}

bool is_keyspace_channel(std::string_view channel) { return channel.starts_with("__key"); }

// An error that the connection or the node gives, without the command having been executed.
bool may_come_from_node(std::string_view error) {
  constexpr std::string_view starts[] = {"CLUSTERDOWN",
                                         "UNKNOWN",
                                         "UNBLOCKED",
                                         "DISKFULL",
                                         "LOADING",
                                         "TRYAGAIN",
                                         "EXECABORT",
                                         "ERR 'once' cannot hold '",
                                         "ERR 'fence' cannot hold '"};
  constexpr std::string_view parts[] = {"this version", "wrong number of arguments", "ONERROR"};
  return std::ranges::any_of(starts, [&](auto start) { return error.starts_with(start); }) ||
         std::ranges::any_of(parts, [&](auto part) { return error.find(part) != error.npos; });
}

}  // namespace

void ConnectionCheck::fail(const std::string& what) {
  oracle_.fail(fmt::format("client {} at node {}: {}", client_, node_, what));
}

void ConnectionCheck::sent(const Words& words) {
  if (replay_ == nullptr) replay_ = oracle_.begin_replay(node_);
  Request request{words, oracle_.position()};
  const std::vector<std::string_view> views(words.begin(), words.end());
  const state::CommandDefinition* command = state::command_table().find(views);
  if (words[0] == "EXEC" && transaction_) {
    request.name = transaction_->name;
    request.any_reply = transaction_->any_reply;
    request.may_write = transaction_->may_write;
    request.encoded = exec_request(db_, transaction_->encoded).text();
    request.any_reply_across_groups = transaction_->any_reply_across_groups;
    if (!transaction_->needs_entry && !transaction_->queued.empty())
      request.read = oracle_.begin_read({db_, words, {}, transaction_->queued});
  } else if (command != nullptr && is_data_command(*command) &&
             (transaction_ || !server::kills_scripts(*command)) &&
             state::arity_fits(*command, words.size())) {
    const auto args = std::span(views).subspan(command->name_words);
    const std::string name = Oracle::request_name(*command, db_, args);
    const bool publishes = command->name.ends_with("publish");
    PayloadBuilder encoded;
    state::encode_command(encoded, command->number, db_, args);
    Request& whole = transaction_ ? *transaction_ : request;
    whole.encoded += encoded.view();
    whole.may_write |= !command->has(state::flag_readonly);
    whole.any_reply_across_groups |= has_free_reply_across_groups(words);
    const bool reads = class_of_request(*command, args) == state::CommandClass::read;
    const bool runs_script = command->reach == state::Reach::script;
    if (transaction_) {
      transaction_->queued.push_back({db_, words, model_command(*command, db_, args)});
      transaction_->needs_entry |= !reads || runs_script;
      transaction_->name += name;
      transaction_->any_reply |= publishes;
    } else {
      request.name = name;
      request.command = model_command(*command, db_, args);
      request.any_reply = publishes;
      if (reads || runs_script) request.read = oracle_.begin_read({db_, words, request.command});
      if (runs_script && state::is_read_only_script(oracle_.state().data(), *command, args))
        request.may_write = false;
      // A pop across groups finds out with a read that it has to wait. Any pop may time out at its node, when a
      // lock has interrupted it.
      if (command->has(state::flag_blocking) && command->has(state::flag_write) &&
          (args.size() > 2 || oracle_.is_sharded()))
        request.moments = oracle_.begin_moments();
      if (reads) {
        request.any_reply = has_free_reply(words);
        request.cached = tracking_ && (opted_ ? *tracking_ == "OPTIN" : *tracking_ != "OPTIN");
      }
    }
  }
  request.command.db = db_;
  if (words[0] == "WATCH") request.watches_from = oracle_.start_of_watch(node_);
  if (!request.name.empty() && !request.may_write) request.moments = oracle_.begin_moments();
  requests_.push_back(std::move(request));
  follow_request(words);
}

void ConnectionCheck::follow_request(const Words& words) {
  const std::string& name = words[0];
  if (name == "SELECT") db_ = static_cast<uint8_t>(std::atoi(words[1].c_str()));
  if (name == "AUTH") logged_in_ = true;
  if (name == "MULTI") transaction_ = Request{.words = {}, .name = "exec "};
  if (name == "EXEC" || name == "DISCARD") transaction_.reset();
  if (changes_subscriptions(words)) {
    ++subscriptions_changing_;
    awaits_ = false;
    awaited_.clear();
  }
  opted_ = name == "CLIENT" && words[1] == "CACHING";
  if (name == "CLIENT" && words[1] == "TRACKING") {
    tracking_ = words.size() > 3 ? words[3] : "";
    prefix_ = words.size() > 5 ? words[5] : "";
  }
}

void ConnectionCheck::arrived(Index applied) {
  const Index before = std::exchange(applied_, applied);
  settled_ = settling_;
  if (oracle_.is_sharded()) return awaited_.clear();
  for (Index index = before.next(); tracking_ && index <= applied; index = index.next()) {
    if (oracle_.skipped(node_, index)) owed_at_snapshot_ = requests_.size();
  }
  if (subscriptions_changing_ > 0 || subscriptions_.empty()) return;
  awaits_ = true;
  for (const auto& [index, message] : oracle_.published_after(before)) {
    if (index > applied) break;
    const std::string kind = message.sharded ? "smessage" : "message";
    if (subscriptions_[kind].contains(message.channel))
      awaited_.push_back({index, {kind, message.channel, message.text}});
    for (const std::string& pattern : subscriptions_["pmessage"]) {
      if (!message.sharded && workload::model::glob(pattern, message.channel))
        awaited_.push_back({index, {"pmessage", pattern, message.channel, message.text}});
    }
  }
}

void ConnectionCheck::pushed(const resp::Value& value) {
  if (value.elements[0].text == "invalidate") {
    const resp::Value& keys = value.elements.at(1);
    std::erase_if(cache_, [&](const auto& cached) {
      return keys.is_null() ||
             std::ranges::count(keys.elements, cached.first.second, &resp::Value::text) > 0;
    });
    return;
  }
  Words message;
  for (const resp::Value& element : value.elements) message.push_back(element.text);
  if (oracle_.is_sharded()) return find_in_groups(message);
  if (!awaits_) return;
  // One message comes once for each subscription that it matches, in any order.
  for (auto it = awaited_.begin(); it != awaited_.end(); ++it) {
    const Words& first = awaited_.front().message;
    if (!std::equal(first.end() - 2, first.end(), it->message.end() - 2)) break;
    if (it->message != message) continue;
    awaited_.erase(it);
    return;
  }
  fail(fmt::format(
      "receives \"{:.100}\", but the next message in the log is \"{:.100}\"",
      fmt::format("{}", fmt::join(message, " ")),
      awaited_.empty() ? "none" : fmt::format("{}", fmt::join(awaited_.front().message, " "))));
}

// Each subscription gets the messages of each group once, in their order, and without a gap.
void ConnectionCheck::find_in_groups(const Words& message) {
  const std::string &kind = message[0], &channel = message.end()[-2];
  if (is_keyspace_channel(channel)) return;
  const auto is_wanted = [&](const workload::model::Message& one) {
    return one.sharded == (kind == "smessage") && !is_keyspace_channel(one.channel) &&
           (kind == "pmessage" ? workload::model::glob(message[1], one.channel)
                               : one.channel == channel);
  };
  std::vector<std::pair<size_t, size_t>> places;  // the group, and the rank there
  const std::vector<Oracle*>& groups = oracle_.of_all_groups();
  for (size_t group = 0; group < groups.size(); ++group) {
    const auto all = groups[group]->published_after({});
    for (size_t rank = 0; rank < all.size(); ++rank) {
      const workload::model::Message& one = all[rank].message;
      if (one.text == message.back() && one.channel == channel && is_wanted(one))
        places.emplace_back(group, rank);
    }
  }
  const std::string text = fmt::format("{}", fmt::join(message, " ")).substr(0, 100);
  if (places.empty()) return fail(fmt::format("receives \"{}\", which is in no log", text));
  std::map<size_t, size_t>& last = received_[{kind, message[1]}];
  if (places.size() > 1) return last.clear();  // it could be any of them
  const auto [group, rank] = places[0];
  const auto [known, is_first] = last.try_emplace(group, rank);
  if (!is_first && rank <= known->second)
    return fail(fmt::format("receives \"{}\" again, or out of its group's order", text));
  for (size_t between = std::exchange(known->second, rank) + 1; between < rank; ++between) {
    const Oracle::Published& missed = groups[group]->published_after({})[between];
    if (is_wanted(missed.message))
      fail(fmt::format("receives \"{}\", but has missed \"{:.100}\"", text, missed.message.text));
  }
}

void ConnectionCheck::answered(const resp::Value& value) {
  const Request request = std::move(requests_.front());
  requests_.pop_front();
  ++oracle_.answers_checked;
  look_at_backlog();
  if (owed_at_snapshot_ > 0) --owed_at_snapshot_;
  settling_ = applied_;
  const bool is_denied = logged_in_ && value.text.starts_with("NOPERM");
  const bool from_state = !value.is_error() || !(is_denied || may_come_from_node(value.text));
  if (!request.name.empty() && request.name != "exec " && from_state) {
    const std::optional<Span> span =
        oracle_.is_sharded() ? explain_with_shards(request, value) : explain(request, value);
    if (!span) {
      const std::string& other = replay_->other_reply();
      return fail(fmt::format("{} is answered {:.200}, which the log does not explain{:.240}",
                              request.words[0] == "EXEC" ? "EXEC" : describe(request.command),
                              resp::describe(value),
                              other.empty() ? "" : "; one server answers " + other));
    }
    if (!order_per_group_) last_ = span->earliest;
    if (request.words[0] == "EXEC" && !value.is_null()) look_at_watched(request, span->earliest);
    if (request.words[0] == "EXEC" && value.is_null()) look_at_null_exec();
    // A command need not look at its later keys.
    const bool all_keys = request.words[0] == "MGET" || request.words[0] == "EXISTS";
    for (const std::string& key : request.command.keys) {
      // Without RESP3, as after a HELLO that got LOADING, no invalidations are pushed.
      const bool cached = request.cached && protocol_ == resp::Protocol::resp3;
      if (cached && !value.is_error() && key.starts_with(prefix_))
        cache_.try_emplace({request.command.db, key}, span->latest);
      if (!all_keys) break;
    }
  }
  if (value.is_error() && value.text == state::guard_in_doubt_error) look_at_doubt();
  follow_reply(request, value);
  if (requests_.empty()) replay_.reset();
}

Oracle::Position ConnectionCheck::latest() const {
  return oracle_.is_sharded() ? oracle_.position() : oracle_.end_of(applied_);
}

// Where in the committed order the request may have taken effect. Another client's equal request
// with an equal reply explains it as well as its own.
std::optional<ConnectionCheck::Span> ConnectionCheck::explain(const Request& request,
                                                              const resp::Value& value) const {
  const Position after = std::max(request.sent_at, last_), up_to = latest();
  std::optional<Span> span;
  const auto consider = [&](std::span<const Oracle::Outcome> outcomes, Position least,
                            const Oracle::Read* read = nullptr) {
    for (auto it = std::ranges::lower_bound(outcomes, least, {}, &Oracle::Outcome::to);
         it != outcomes.end() && it->from <= up_to; ++it) {
      if (!request.any_reply) {
        const resp::Value expected = as_received(it->reply, protocol_);
        if (read != nullptr ? !fits_read(*read, expected, value) : expected != value) continue;
      }
      const Span own{std::max(it->from, after), std::min(it->to, up_to)};
      if (own.earliest > own.latest) continue;
      span = span ? Span{std::min(span->earliest, own.earliest), std::max(span->latest, own.latest)}
                  : own;
    }
  };
  consider(oracle_.outcomes(request.name), oracle_.is_sharded() ? after : after + 1);
  // With watched keys, a transaction is always in the log.
  if (request.words[0] == "EXEC" && !watched_.empty()) return span;
  const Oracle::Read* read = request.read.get();
  if (read != nullptr) consider(read->outcomes, after, read);
  if (read != nullptr && !span) consider(read->when_overdue, after, read);
  return span;
}

std::optional<ConnectionCheck::Span> ConnectionCheck::explain_with_shards(
    const Request& request, const resp::Value& value) {
  const Position after = std::max(request.sent_at, last_);
  const std::optional<Span> logged = explain_by_logs(request, value);
  if (request.moments == nullptr || (logged && logged->earliest == after)) return logged;
  if (request.words[0] == "EXEC" && value.is_null() && !watched_.empty())
    return Span{after, latest()};
  const bool is_free = request.any_reply_across_groups && request.words[0] != "SCAN";
  const std::optional<Position> read =
      explain_read(*request.moments, Payload::copy_of(request.encoded), is_free ? nullptr : &value,
                   protocol_, after);
  return read && (!logged || *read < logged->earliest) ? Span{*read, latest()} : logged;
}

std::optional<ConnectionCheck::Span> ConnectionCheck::explain_by_logs(const Request& request,
                                                                      const resp::Value& value) {
  const Position after = std::max(request.sent_at, last_);
  // A coordinator refuses what a group has no room for, and commits nothing.
  if (value.is_error() && value.text.starts_with("OOM")) return Span{after, latest()};
  // A seal leaves no command in any log. Its workload judges it.
  if (std::ranges::count(request.words, "coterie_no_such_function") > 0)
    return Span{after, latest()};
  const std::optional<Span> in_one_group = explain(request, value);
  const bool is_aborted = request.words[0] == "EXEC" && value.is_null();
  const bool any_reply = request.any_reply_across_groups && !is_aborted;
  const std::optional<Position> across = replay_->explain(
      Payload::copy_of(request.encoded), any_reply ? nullptr : &value, protocol_, after);
  if (waits_for_newer_entries(request.words)) return Span{after, latest()};
  if (!across || (in_one_group && in_one_group->earliest < *across)) return in_one_group;
  return Span{*across, latest()};
}

void ConnectionCheck::follow_reply(const Request& request, const resp::Value& value) {
  const Words& words = request.words;
  if (words.size() == 3 && words[0] == "COTERIE" && words[1] == "ORDER" && !value.is_error())
    order_per_group_ = words[2] == "GROUP";
  if (words[0] == "HELLO" && !value.is_error())
    protocol_ = words[1] == "3" ? resp::Protocol::resp3 : resp::Protocol::resp2;
  // A node that has just started may refuse to track, and then serve the reads behind that request.
  if (words[0] == "CLIENT" && words[1] == "TRACKING" && value.text.starts_with("LOADING")) {
    tracking_.reset();
    for (Request& later : requests_) later.cached = false;
  }
  if (words[0] == "EXEC" || words[0] == "DISCARD" || words[0] == "UNWATCH") watched_.clear();
  if (words[0] == "WATCH" && watched_.empty()) {
    first_watch_ = request.watches_from;
    watches_exactly_ = std::ranges::all_of(oracle_.of_all_groups(), [](const Oracle* one) {
      return !one->state().applied() || one->state().data().has(Feature::exact_watches);
    });
  }
  for (size_t i = 1; words[0] == "WATCH" && !value.is_error() && i < words.size(); ++i)
    watched_.try_emplace({request.command.db, words[i]}, latest());
  if (!changes_subscriptions(words)) return;
  --subscriptions_changing_;
  received_.clear();
  if (value.is_error()) return;
  const bool plain = words[0] == "SUBSCRIBE" || words[0] == "UNSUBSCRIBE";
  std::set<std::string>& names = subscriptions_[plain                ? "message"
                                                : words[0][0] == 'P' ? "pmessage"
                                                                     : "smessage"];
  if (words[0].ends_with("UNSUBSCRIBE")) {
    names.erase(words[1]);
  } else {
    names.insert(words[1]);
  }
}

void ConnectionCheck::look_at_watched(const Request& request, Position executed) {
  for (const auto& [key, since] : watched_) {
    if (oracle_.changed(key, since, executed - 1))
      fail(fmt::format("{} is executed although {} changed after WATCH", request.words[0],
                       key.second));
  }
}

void ConnectionCheck::look_at_null_exec() {
  const auto explains = [&](const auto& one) {
    return oracle_.may_have_changed(one.first, first_watch_);
  };
  if (watches_exactly_ && !watched_.empty() && std::ranges::none_of(watched_, explains))
    fail(
        fmt::format("EXEC is null although nobody has written {}", watched_.begin()->first.second));
}

void ConnectionCheck::look_at_doubt() {
  const auto is_plain = [&](const auto& one) {
    return oracle_.is_plainly_unchanged(one.first, first_watch_);
  };
  if (!watched_.empty() && std::ranges::all_of(watched_, is_plain))
    fail(fmt::format("EXEC doubts {}, which exists and has not changed",
                     watched_.begin()->first.second));
}

void ConnectionCheck::look_at_backlog() {
  if (!awaited_.empty() && awaited_.front().index <= settled_) {
    fail(fmt::format("has not received the message on {} of entry {}", awaited_.front().message[1],
                     awaited_.front().index));
  }
  if (oracle_.is_sharded() || owed_at_snapshot_ > 0) return;
  for (const auto& [key, read_at] : cache_) {
    if (oracle_.changed(key, read_at, oracle_.end_of(settled_)))
      fail(fmt::format("still caches {}, which has changed by entry {}", key.second, settled_));
  }
}

}  // namespace coterie::trial
