// See tracking.h.
#include "coterie/server/connection/pubsub/tracking.h"

#include <algorithm>
#include <utility>

#include "coterie/server/connection/access/permissions.h"
#include "coterie/server/resp/value.h"

namespace coterie::server {

namespace {

using Mode = TrackingOptions::Mode;
using Kind = state::KeyAccess::Kind;

// What the table takes beside the bytes of the keys, about.
constexpr size_t key_overhead_bytes = 144, item_bytes = 48;
constexpr size_t shrunk_per_turn_max = 1'024;
constexpr Duration contact_check_interval = milliseconds(100);

Reply key_list(const std::set<std::string_view>& keys) {
  ReplyBuilder out;
  out.array(keys.size());
  for (std::string_view key : keys) out.bulk(key);
  return out.take();
}

bool caches(const Tracking::Tracker& client, uint64_t sequence) {
  const Mode mode = client.options.mode;
  if (mode == Mode::opt_in) return client.opted.contains(sequence);
  return mode == Mode::opt_out ? !client.opted.contains(sequence) : mode == Mode::every_read;
}

void break_redirect(Tracking::Tracker& client) {
  client.redirect_broken = true;
  if (client.connection->info().protocol != resp::Protocol::resp3) return;
  ReplyBuilder message;
  message.push(2);
  message.bulk("tracking-redir-broken");
  message.integer(static_cast<int64_t>(client.options.redirect.id));
  client.connection->deliver(message.take());
}

}  // namespace

void Tracking::start(Client& connection, TrackingOptions options) {
  const ClientId id = connection.info().id;
  Tracker& client = trackers_[id];
  remove_prefixes(id, client);
  client.connection = &connection;
  client.options = std::move(options);
  client.redirect_broken = false;
  for (const std::string& prefix : client.options.prefixes) {
    by_prefix_[prefix].insert(id);
    ++prefix_sizes_[prefix.size()];
  }
  connection.info().tracking = activity_.lists_accesses = true;
}

void Tracking::stop(Client& connection) {
  ClientInfo& info = connection.info();
  if (!info.tracking) return;
  info.tracking = info.caching_given = false;
  remove_prefixes(info.id, trackers_.at(info.id));
  trackers_.erase(info.id);
  delayed_.erase(info.id);
  if (!trackers_.empty()) return;
  activity_.lists_accesses = false;
  in_contact_ = true;
  invalidate_all();
}

void Tracking::remove_prefixes(ClientId id, const Tracker& client) {
  for (const std::string& prefix : client.options.prefixes) {
    by_prefix_[prefix].erase(id);
    if (by_prefix_[prefix].empty()) by_prefix_.erase(prefix);
    if (--prefix_sizes_[prefix.size()] == 0) prefix_sizes_.erase(prefix.size());
  }
}

const Tracking::Tracker* Tracking::find(ClientId id) const {
  const auto found = trackers_.find(id);
  return found == trackers_.end() ? nullptr : &found->second;
}

// CLIENT CACHING is about the next command that is no CLIENT, or about a whole transaction.
void Tracking::command_done(Client& connection) {
  ClientInfo& info = connection.info();
  const state::CommandDefinition* last = info.last_command;
  if (connection.transaction().active() ||
      (last != nullptr && context_.commands().outer_of(*last).has(state::flag_keeps_caching)))
    return;
  info.caching_given = false;
  std::set<uint64_t>& opted = trackers_.at(info.id).opted;
  opted.erase(opted.begin(), opted.lower_bound(connection.pipeline().replies().begin_sequence()));
  if (connection.pipeline().waiting())
    opted.insert(connection.pipeline().replies().end_sequence() - 1);
}

void Tracking::take_accesses() {
  const std::vector<state::KeyAccess> accesses = std::exchange(activity_.accesses, {});
  Broadcasts broadcasts;
  for (const auto& [kind, origin, key] : accesses) {
    ClientId spared = 0;
    const Requests::Expected* request = requests_.expected(origin.number);
    if (request != nullptr && request->client->info().tracking) {
      const ClientId id = request->client->info().id;
      Tracker& client = trackers_.at(id);
      client.executed_end = std::max(client.executed_end, request->sequence + 1);
      if (kind == Kind::read && caches(client, request->sequence)) remember(key, id);
      if (client.options.no_loop) spared = id;
    }
    if (kind == Kind::changed) {
      if (const auto found = by_key_.find(key); found != by_key_.end())
        invalidate(found->second, spared);
      gather(key, spared, broadcasts);
    } else if (kind == Kind::all_changed) {
      invalidate_all();
    } else if (kind == Kind::state_replaced) {
      // Any reply that is owed may come out of the snapshot.
      for (auto& [id, client] : trackers_)
        client.executed_end = client.connection->pipeline().replies().end_sequence();
      invalidate_all();
    }
  }
  for (const auto& [to, keys] : broadcasts) send_in_order(trackers_.at(to.first), key_list(keys));
  shrink(accesses.size());
}

void Tracking::remember(std::string_view key, ClientId reader) {
  if (const auto found = by_key_.find(key); found != by_key_.end()) {
    table_.splice(table_.end(), table_, found->second);
  } else {
    table_.push_back({std::string(key), {}});
    by_key_.emplace(table_.back().key, std::prev(table_.end()));
    key_bytes_ += key.size();
  }
  items_ += table_.back().readers.insert(reader).second;
}

// The client that is `spared` stays a reader: it may keep the value that it has written.
void Tracking::invalidate(Table::iterator tracked, ClientId spared) {
  const Reply keys = key_list({tracked->key});
  items_ -= std::erase_if(tracked->readers, [&](ClientId id) {
    if (id == spared) return false;
    const auto client = trackers_.find(id);
    if (client != trackers_.end() && client->second.options.mode != Mode::broadcast)
      send_in_order(client->second, keys);
    return true;
  });
  if (!tracked->readers.empty()) return;
  key_bytes_ -= tracked->key.size();
  by_key_.erase(tracked->key);
  table_.erase(tracked);
}

void Tracking::gather(std::string_view key, ClientId spared, Broadcasts& broadcasts) const {
  for (const auto& [size, count] : prefix_sizes_) {
    if (size > key.size()) return;
    const auto found = by_prefix_.find(key.substr(0, size));
    if (found == by_prefix_.end()) continue;
    for (const ClientId id : found->second) {
      if (id != spared && may_hear_of(trackers_.at(id).connection->info(), key))
        broadcasts[{id, found->first}].insert(key);
    }
  }
}

void Tracking::invalidate_all() {
  by_key_ = {};
  table_.clear();
  items_ = key_bytes_ = 0;
  for (auto& [id, client] : trackers_) send_in_order(client, all_keys());
}

void Tracking::shrink(size_t keys_most) {
  const Settings& settings = context_.settings();
  const auto too_large = [&] {
    return (settings.tracking_table_max_keys > 0 && keys() > settings.tracking_table_max_keys) ||
           key_bytes_ + keys() * key_overhead_bytes + items_ * item_bytes >
               settings.tracking_table_bytes_max;
  };
  for (; keys_most > 0 && too_large(); --keys_most) invalidate(table_.begin(), 0);
  if (too_large()) context_.want_turn();
}

void Tracking::turn() {
  if (trackers_.empty()) return;
  shrink(shrunk_per_turn_max);
  if (context_.now().monotonic >= check_contact_at_) {
    check_contact_at_ = context_.now().monotonic + contact_check_interval;
    const bool was_in_contact = std::exchange(in_contact_, context_.view().status().ready);
    if (was_in_contact && !in_contact_) invalidate_all();
  }
  std::erase_if(delayed_, [&](ClientId id) {
    Tracker& client = trackers_.at(id);
    send_delayed(client, true);
    return client.delayed.empty();
  });
}

void Tracking::send_in_order(Tracker& client, Reply keys) {
  if (client.executed_end <= client.connection->pipeline().replies().begin_sequence())
    return send(client, keys);
  if (client.delayed_bytes > delayed_bytes_max) {
    client.delayed.clear();
    client.delayed_bytes = 0;
    keys = all_keys();
  }
  client.delayed_bytes += keys.size();
  client.delayed.push_back({client.executed_end, std::move(keys)});
  delayed_.insert(client.connection->info().id);
  if (client.connection->pipeline().blocked()) context_.want_turn();
}

// `before_blocked`: the node has given all answers that it has. A command that waits for others
// then is executed again when it is served, so nothing has to wait for it.
void Tracking::send_delayed(Tracker& client, bool before_blocked) {
  const ReplyQueue& replies = client.connection->pipeline().replies();
  const bool all = replies.empty() || (before_blocked && client.connection->pipeline().blocked() &&
                                       replies.size() == 1);
  while (!client.delayed.empty() &&
         (all || client.delayed.front().until <= replies.begin_sequence())) {
    send(client, client.delayed.front().keys);
    client.delayed_bytes -= client.delayed.front().keys.size();
    client.delayed.pop_front();
  }
}

void Tracking::send(Tracker& client, const Reply& keys) {
  const RedirectTarget target = client.options.redirect;
  if (target.id == 0) return send_invalidation(*client.connection, keys, false);
  if (target.token != 0 && !client.redirect_broken) return redirects_.send(target, keys);
  Client* receiver = clients_.find(target.id);
  if (receiver == nullptr || receiver->closed()) return break_redirect(client);
  send_invalidation(*receiver, keys, true);
}

void Tracking::lose_target(RedirectTarget target, bool gone) {
  for (auto& [id, client] : trackers_) {
    if (client.options.redirect != target || client.connection->closed()) continue;
    if (gone) {
      break_redirect(client);
      continue;
    }
    context_.warn("client " + client.connection->info().remote +
                  " closed: the node of the client that gets its invalidations does not answer");
    failovers_.close(*client.connection);
  }
}

}  // namespace coterie::server
