// See subscription_reports.h.
#include "coterie/server/connection/pubsub/subscription_reports.h"

#include <algorithm>

#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/publish.h"
#include "coterie/server/state/state.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

constexpr uint64_t report_bytes = 2u << 20;  // a report ends with the name that reaches this
// Names without subscribers pile up while no report gets through. Beyond this, it is cheaper to
// send those that have some.
constexpr uint64_t vanished_bytes_max = 32u << 20;
constexpr Duration retry_interval = milliseconds(250);
constexpr Duration refused_retry_interval = seconds(1);  // all names are sent each time
constexpr Duration link_check_interval = milliseconds(250);

node::Ticket write(const NodeContext& context, uint16_t command, Words args) {
  return context.gateway().write({}, *state::command_by_number(command), 0, args, {});
}

// The relay of a sharded cluster repairs lost counts itself.
bool has_counts_of(const node::Catalog& state, SessionId session) {
  if (state::relays_subscribers(state.data())) return session == state::relayed_session;
  return state.subscriber_counts().by_session().contains(session);
}

}  // namespace

void SubscriptionReports::changed(Subscription kind, std::string_view name, Client* client) {
  ++changes_;
  if (withdrawn_ || context_.view().catalog() == nullptr) return;
  if (begun_) mark({kind, std::string(name)});
  want_turn();
  if (client == nullptr) return;
  client->withhold_output(changes_);
  waiting_.insert(client->info().id);
}

void SubscriptionReports::mark(Name name) {
  const uint64_t bytes = Subscriptions::bytes_of(name.second);
  if (unreported_.insert(std::move(name)).second) unreported_bytes_ += bytes;
  if (unreported_bytes_ > subscriptions_.bytes() + vanished_bytes_max) start_over();
}

void SubscriptionReports::start_over() {
  begun_ = false;
  unreported_.clear();
  unreported_bytes_ = 0;
}

void SubscriptionReports::withdraw() {
  if (std::exchange(withdrawn_, true)) return;
  start_over();
  confirm_up_to(changes_);
  // Without a leader the node would wait for this write in vain.
  if (reported_ && context_.view().leader()) send(UnderWay::Kind::begin);
}

bool SubscriptionReports::idle() const {
  if (!waiting_.empty() || !unreported_.empty() || context_.now().monotonic >= check_links_at_)
    return false;
  if (!begun_) return !reported_ && subscriptions_.bytes() == 0;
  const node::Catalog* state = context_.view().catalog();
  return state != nullptr && has_counts_of(*state, session_);
}

void SubscriptionReports::turn() {
  wants_turn_ = false;
  if (withdrawn_ || idle()) return;
  const node::Catalog* state = context_.view().catalog();
  if (state == nullptr || (failovers_.majority_lost() && !state::relays_subscribers(state->data())))
    return confirm_up_to(changes_);
  if (!state->has(Feature::baseline)) return catch_up();
  drop_unreachable(*state);
  if (counts_ == Counts::refused) confirm_up_to(changes_);
  if (under_way_.ticket == 0 && context_.now().monotonic >= retry_at_) report(*state);
}

// A node that has just started may not have applied its log yet. After a linearizable read it has.
void SubscriptionReports::catch_up() {
  if (waiting_.empty() || under_way_.ticket != 0) return;
  const auto& revisions = *state::command_by_number(state::number::revisions);
  under_way_ = {context_.gateway().read({}, revisions, 0, state::catch_up_keys, false, {}),
                UnderWay::Kind::catch_up};
}

void SubscriptionReports::report(const node::Catalog& state) {
  if (begun_ && !has_counts_of(state, session_)) start_over();
  if (!begun_ && (reported_ || subscriptions_.bytes() > 0)) {
    for (const Subscription kind :
         {Subscription::channel, Subscription::pattern, Subscription::shard_channel}) {
      for (const auto& [name, clients] : subscriptions_.of(kind)) mark({kind, name});
    }
    send(UnderWay::Kind::begin);
  } else if (!unreported_.empty()) {
    send(UnderWay::Kind::change);
  } else {
    confirm_up_to(changes_);
  }
}

void SubscriptionReports::send(UnderWay::Kind kind) {
  under_way_ = {0, kind};
  std::vector<std::string> numbers;
  for (uint64_t bytes = 0; bytes < report_bytes && !unreported_.empty();) {
    const auto& [table, name] =
        under_way_.names.emplace_back(std::move(unreported_.extract(unreported_.begin()).value()));
    const std::set<ClientId>* clients = subscriptions_.subscribers(name, table);
    numbers.push_back(std::to_string(static_cast<int>(table)));
    numbers.push_back(std::to_string(clients == nullptr ? 0 : clients->size()));
    bytes += Subscriptions::bytes_of(name);
    unreported_bytes_ -= Subscriptions::bytes_of(name);
  }
  std::vector<std::string_view> args{kind == UnderWay::Kind::begin ? "begin" : "change"};
  for (size_t i = 0; i < under_way_.names.size(); ++i)
    args.insert(args.end(), {numbers[2 * i], numbers[2 * i + 1], under_way_.names[i].second});
  under_way_.ticket = write(context_, state::number::count_subscribers, args);
  if (unreported_.empty()) under_way_.changes = changes_;
  begun_ = reported_ = true;
}

void SubscriptionReports::on_reply(node::Ticket ticket, const Reply& reply) {
  if (ticket != under_way_.ticket) return;
  UnderWay done = std::exchange(under_way_, {});
  want_turn();
  if (is_error(reply)) {
    retry_at_ = context_.now().monotonic + retry_interval;
    if (done.kind == UnderWay::Kind::begin) start_over();
    for (Name& name : done.names) {
      if (begun_) mark(std::move(name));
    }
    confirm_up_to(changes_);
  } else if (done.kind != UnderWay::Kind::catch_up) {
    const std::string_view digits = reply.view().substr(1, reply.size() - 3);
    session_ = SessionId(static_cast<uint64_t>(state::parse_integer(digits).value_or(0)));
    if (!session_) return on_counts_dropped(done.kind);
    if (done.changes != 0) counts_ = Counts::kept;
    confirm_up_to(done.changes);
  }
}

// The state drops the counts of a session that it does not know, and counts that it has no room for.
// Beginning again cures the first; if that fails as well, the cause is the second.
void SubscriptionReports::on_counts_dropped(UnderWay::Kind report) {
  start_over();
  if (counts_ == Counts::kept && report == UnderWay::Kind::change) {
    counts_ = Counts::dropped;
    return;
  }
  counts_ = Counts::refused;
  retry_at_ = context_.now().monotonic + refused_retry_interval;
  confirm_up_to(changes_);
}

void SubscriptionReports::confirm_up_to(uint64_t change) {
  std::erase_if(waiting_, [&](ClientId id) {
    Client* client = clients_.find(id);
    return client == nullptr || client->release_output(change);
  });
}

// The session of a node that has died stays open for half a minute, but its clients are gone. If
// the node is only cut off, it finds its counts missing when it is back.
void SubscriptionReports::drop_unreachable(const node::Catalog& state) {
  const Instant now = context_.now().monotonic;
  if (now < check_links_at_) return;
  check_links_at_ = now + link_check_interval;
  const std::map<NodeId, Instant> before = std::exchange(unreachable_since_, {});
  const state::SubscriberCounts& counts = state.subscriber_counts();
  if (counts.memory_bytes() == 0 || context_.view().leader() != context_.node()) return;
  const node::NodeStatus status = context_.view().status();
  for (const auto& [session, names] : counts.by_session()) {
    const NodeId owner = state.node_of(session);
    if (status.roster_version == 0 || !owner ||
        std::ranges::count(status.members, owner, &node::MemberStatus::node) > 0)
      continue;
    const std::string text = std::to_string(session.value);  // of a node that was removed
    const std::string_view argument = text;
    write(context_, state::number::drop_subscribers, {&argument, 1});
  }
  for (const node::MemberStatus& member : status.members) {
    if (member.connected) continue;
    const auto known = before.find(member.node);
    const Instant since = known == before.end() ? now : known->second;
    if (now - since < subscribers_kept_without_link) {
      unreachable_since_[member.node] = since;
      continue;
    }
    for (const SessionId session : state.sessions_of(member.node)) {
      const std::string text = std::to_string(session.value);
      const std::string_view argument = text;
      if (counts.by_session().contains(session))
        write(context_, state::number::drop_subscribers, {&argument, 1});
    }
  }
}

void SubscriptionReports::want_turn() {
  if (!std::exchange(wants_turn_, true)) context_.want_turn();
}

}  // namespace coterie::server
