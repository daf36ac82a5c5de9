// See state.h. Applying is in apply.cc, snapshots in snapshot/.
#include "coterie/server/state/state.h"

#include <algorithm>
#include <utility>

#include "coterie/base/assert.h"
#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/changes/sync_marks.h"
#include "coterie/server/state/changes/view_copies.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/quotas.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/user_limits.h"
#include "coterie/server/state/eventual/eventual_marks.h"
#include "coterie/server/state/execution/command_table.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/group_executor.h"
#include "coterie/server/state/lost_values.h"
#include "coterie/server/state/read_part.h"
#include "coterie/server/state/sharding/expiry_sweep.h"
#include "coterie/server/state/sharding/group_probe.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/sharding/prefix_changes.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/sharding/speculation_copies.h"

namespace coterie::state {

// Out of the sight of its users, where the compiler would turn the copy into a clearing.
constinit const Execution::Context blank_context = {};

State::State() : impl_(std::make_unique<StateData>()) {}
State::State(StateData data) : impl_(std::make_unique<StateData>(std::move(data))) {}
State::State(const State& other) : impl_(std::make_unique<StateData>(*other.impl_)) {}
State& State::operator=(const State& other) {
  if (this != &other) impl_ = std::make_unique<StateData>(*other.impl_);
  drop_speculation_copies();
  return *this;
}
State::State(State&&) noexcept = default;
State& State::operator=(State&&) noexcept = default;
State::~State() = default;

Reply State::read(const CommandDefinition& definition, uint8_t db,
                  std::span<const std::string_view> args, uint64_t chance, uint32_t user) const {
  COTERIE_ASSERT(!impl_->keys_dropped);
  ReplyBuilder reply(0);  // its first element tells the size
  const bool is_complete = completes_without_loss(impl_->stored_values, [&] {
    const Observation observation(impl_->observer, definition, db, args, reply);
    if ((definition.number == number::speculate ||
         definition.number == number::speculate_on_copy) &&
        args.size() == 1) {
      const auto request = decode_request<Speculate>(Payload::copy_of(args[0]));
      reply.share(speculate(request.value_or(Speculate())));
    } else if (definition.number == probe_group_number) {
      reply_group_probe(*impl_, !args.empty(), reply);
    } else if (definition.number == number::read_part && args.size() == 1) {
      reply.share(answer_read_part(*impl_, args[0], chance));
    } else if (definition.number == number::exec && args.size() == 2) {
      read_transaction(*impl_, chance, args[1], reply, user);
    } else if (definition.number == number::budget_report) {
      reply.share(GroupExecutor::tell_budget(*impl_));
    } else if (definition.number == number::key_usage && args.size() == 1) {
      GroupExecutor::tell_usage(*impl_, db, args[0], reply);
    } else {
      run_read(*impl_, chance, definition, db, args, reply, nullptr, nullptr, user);
    }
  });
  if (is_complete) return reply.take();
  if (Observer* observer = impl_->observer) {  // so that it forgets the calls that never ended
    ObservedCall call{definition, db, args};
    observer->resume(call);
    observer->suspend(call);
  }
  return reply_error(unreadable_value_error);
}

namespace {

// Only the first key of each command is looked at.
void prefetch_keys(const Keyspace& keyspace, std::span<const CommandView> commands) {
  if (commands.size() < 2) return;
  const CommandTable& table = command_table();
  const uint8_t db = commands.front().db();
  std::string_view keys[State::prefetch_commands_max];
  size_t count = 0;
  for (const CommandView& command : commands) {
    const CommandDefinition* definition = table.by_number(command.command());
    if (definition == nullptr || definition->keys.empty() || command.db() != db) continue;
    const KeySpecification& first = definition->keys.front();
    const auto at =
        static_cast<uint32_t>(first.begin - definition->name_words + (first.counted ? 1 : 0));
    if (at < command.argc()) keys[count++] = command.arg(at);
  }
  keyspace.prefetch(db, {keys, count});
}

// Of the commands within transactions, and within the routed requests of a sharded cluster.
void prefetch_inner_keys(const Keyspace& keyspace, std::span<const CommandView> requests) {
  CommandView group[State::prefetch_commands_max];
  size_t count = 0;
  size_t left = 512;  // more would push each other out of the cache
  for (const CommandView& request : requests) {
    const bool holds_commands = request.command() == number::routed ||
                                request.command() == number::parallel_commit ||
                                request.command() == number::exec;
    if (!holds_commands || request.argc() != 2) continue;
    for (std::string_view rest = request.arg(1); !rest.empty() && left > 0; --left) {
      const auto inner = CommandView::check(rest);
      if (!inner) break;
      rest.remove_prefix(inner->size_bytes());
      group[count++] = *inner;
      if (count == std::size(group)) prefetch_keys(keyspace, {group, std::exchange(count, 0)});
    }
  }
  prefetch_keys(keyspace, {group, count});
}

}  // namespace

void State::prefetch(std::span<const CommandView> commands) const {
  COTERIE_ASSERT(commands.size() <= prefetch_commands_max);
  prefetch_keys(impl_->keyspace, commands);
  prefetch_inner_keys(impl_->keyspace, commands);
}

Reply State::speculate(const Speculate& request) const {
  if (speculation_copies_ == nullptr) speculation_copies_ = std::make_unique<SpeculationCopies>();
  Reply reply;
  const bool is_complete = completes_without_loss(impl_->stored_values, [&] {
    reply = GroupExecutor::speculate(*impl_, request, *speculation_copies_);
  });
  return is_complete ? reply : reply_error(unreadable_value_error);
}

size_t State::speculation_copies() const {
  return speculation_copies_ != nullptr ? speculation_copies_->size() : 0;
}
void State::drop_speculation_copies() { speculation_copies_.reset(); }

const StateData& State::data() const { return *impl_; }

void State::report_to(Activity* activity) { impl_->activity = activity; }
const ClusterSettings& State::settings() const { return impl_->settings; }
const SubscriberCounts& State::subscriber_counts() const { return impl_->subscribers; }

const std::shared_ptr<const Users>& State::users() const { return impl_->users; }

void State::observe_by(Observer* observer) { impl_->observer = observer; }
Observer* State::observer() const { return impl_->observer; }

Keyspace& State::store_values_in(const std::shared_ptr<StoredValues>& values) {
  impl_->stored_values = values;
  return impl_->keyspace;
}

ChangedKeys State::take_changes(bool goes_on) {
  return impl_->keyspace.take_changes(goes_on ? impl_->applied : Index());
}

void State::keep_view_copies_of(const State& older) {
  impl_->view_copies = older.impl_->view_copies;
  if (impl_->view_copies == nullptr) return;
  ViewCopies& copies = watch_for_views(*impl_);
  copies.note_new_state();
  copies.settle();
}

void State::drop_pinning_views() {
  if (impl_->view_copies != nullptr && !impl_->view_copies->empty())
    watch_for_views(*impl_).settle(0);
}

void State::drop_keys() {
  drop_speculation_copies();
  if (impl_->view_copies != nullptr) {
    ViewCopies& copies = watch_for_views(*impl_);
    copies.note_new_state();
    copies.settle(0);
  }
  if (impl_->observer != nullptr && impl_->observer->sync_marks != nullptr)
    impl_->observer->sync_marks->clear();
  impl_->keyspace.release_records();
  impl_->keys_dropped = true;
}

bool State::keys_dropped() const { return impl_->keys_dropped; }
Index State::applied() const { return impl_->applied; }
Term State::applied_term() const { return impl_->applied_term; }
int64_t State::now_ms() const { return impl_->now_ms; }
Revision State::revision() const { return impl_->revision; }
uint16_t State::feature_level() const { return impl_->feature_level; }

int64_t State::next_deadline_ms() const {
  if (is_counting(impl_->keyspace) || is_indexing(*impl_))
    return impl_->now_ms;  // that goes on only in entries
  int64_t of_keys_ms = import_holds_expiry(*impl_) ? next_deadline_during_import(*impl_)
                                                   : impl_->keyspace.next_deadline_ms();
  // Keys that wait for a lock's release hide later deadlines, so log time moves on in small steps.
  constexpr int64_t held_step_ms = 100;
  if (of_keys_ms <= impl_->now_ms && of_keys_ms > removal_time_ms(*impl_) &&
      !is_sweep_behind(*impl_))
    of_keys_ms = impl_->now_ms + held_step_ms;
  return std::min({of_keys_ms, impl_->waiters.next_deadline_ms(),
                   impl_->views != nullptr ? impl_->views->next_deadline_ms : no_deadline,
                   impl_->sessions.next_deadline_ms(impl_->now_ms)});
}

uint64_t State::keys() const {
  uint64_t sum = 0;
  for (uint8_t db = 0; db < databases; ++db) sum += keys_in(db);
  return sum;
}
uint64_t State::keys_in(uint8_t db) const { return impl_->keyspace.size(db, impl_->now_ms); }
uint64_t State::expiring_in(uint8_t db) const {
  return impl_->keyspace.expiring(db, impl_->now_ms);
}
uint64_t State::memory_bytes() const {
  return (impl_->keyspace.footprint() + import_footprint(*impl_)).at(impl_->feature_level) +
         impl_->keyspace.dictionary_bytes();
}
uint64_t State::nominal_bytes() const {
  return (impl_->keyspace.footprint() + import_footprint(*impl_)).nominal;
}

State::SlotKeys State::keys_in_slot(uint8_t db, uint16_t slot, uint64_t most) const {
  SlotKeys keys{data().keyspace.slot_size(db, slot), {}};
  data().keyspace.visit_slot(db, slot, 0, [&](const Record& record) {
    if (keys.first.size() == most) return false;
    keys.first.push_back(record.key());
    return true;
  });
  return keys;
}

std::optional<SessionView> State::session(SessionId id) const {
  const Session* session = impl_->sessions.find(id);
  if (session == nullptr) return std::nullopt;
  return SessionView{session->node,
                     session->replica,
                     session->last_applied,
                     session->acknowledged,
                     session->heard_ms,
                     session->kept_bytes,
                     session->replies_full(session_window_bytes(*impl_), impl_->feature_level)};
}

std::vector<SessionId> State::sessions_of(NodeId node) const {
  std::vector<SessionId> ids;
  for (const auto& [id, session] : impl_->sessions.all()) {
    if (session.node == node) ids.push_back(id);
  }
  return ids;
}

std::optional<Reply> State::kept_reply(SessionId id, uint64_t number) const {
  const Session* session = impl_->sessions.find(id);
  return session == nullptr ? std::nullopt : session->reply(number);
}

bool State::waiting(SessionId id, uint64_t number) const {
  return impl_->waiters.of_request(id, number).has_value();
}

std::vector<SessionId> State::silent_sessions(int64_t now_ms) const {
  return impl_->sessions.silent(now_ms);
}

uint64_t State::digest() const {
  Digest digest;
  digest.add(impl_->applied.value);
  digest.add(impl_->applied_term.value);
  digest.add(static_cast<uint64_t>(impl_->now_ms));
  if (impl_->told_us != 0) digest.add(static_cast<uint64_t>(impl_->told_us));
  digest.add(impl_->revision.value);
  digest.add(impl_->keyspace.digest());
  impl_->sessions.add_to(digest);
  impl_->waiters.add_to(digest);
  impl_->once.add_to(digest);
  impl_->fences.add_to(digest);
  add_quotas_to(digest, *impl_);
  add_user_limits_to(digest, *impl_);
  add_eventual_marks_to(digest, *impl_);
  add_import_to(digest, *impl_);
  add_feeds_to(digest, *impl_);
  add_views_to(digest, *impl_);
  add_prefixes_to(digest, *impl_);
  add_shard_state_to(digest, *impl_);
  impl_->subscribers.add_to(digest);
  if (impl_->scripts.size() + impl_->libraries.size() > 0) {
    digest.add(impl_->scripts.digest());
    digest.add(impl_->libraries.digest());
  }
  if (const std::string settings = impl_->settings.encode(); !settings.empty())
    digest.add(settings);
  if (impl_->users != nullptr) digest.add(impl_->users->digest());
  if (!impl_->predates(Old::stored_level)) {
    digest.add(impl_->feature_level);
    impl_->creations.add_to(digest);
  }
  return digest.value();
}

uint64_t State::slot_digest(uint16_t slot) const {
  return impl_->keyspace.slot_digest(slot % slots);
}

}  // namespace coterie::state
