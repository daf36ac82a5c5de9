// See change_tracker.h. The keyspace's watcher tells which keys are about to change, and the observer tells why.
// The steps of a transaction across groups are not observed, so their causes are read from the entry, or are
// remembered from the transaction's speculation.
#include "coterie/operate/undo/change_tracker.h"

#include <utility>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/feeds.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/execution/imported_commands.h"
#include "coterie/server/state/execution/request_keys.h"

namespace coterie::undo {

namespace {

using Within = Cause::Within;

std::shared_ptr<const Cause> own_cause(const char* what) {
  return std::make_shared<const Cause>(Cause{what});
}

bool swaps_databases(const state::CommandDefinition& command) { return command.name == "swapdb"; }

}  // namespace

ChangeTracker::ChangeTracker(Selection selection, bool keeps_records, Sink sink)
    : selection_(std::move(selection)), keeps_records_(keeps_records), sink_(std::move(sink)) {
  all_nodes = true;
}

void ChangeTracker::apply(const Entry& entry, state::State& state, state::ApplyEffects& effects) {
  // Only what is not replicated is changed this way. The copies of views would take the watcher's place.
  data_ = &const_cast<state::StateData&>(state.data());
  data_->view_copies = nullptr;
  data_->keyspace.watch_by(this);
  state.observe_by(this);
  unobserved_ = {};
  if (entry.kind == EntryKind::commands) {
    (void)state::each_section(entry.body().view(), [this](const state::SectionView& section) {
      section.each([this](uint64_t, const state::CommandView& request) { look_ahead(request); });
    });
  }
  state.apply(entry, effects, [this](uint64_t) {
    settle();
    if (unobserved_.swaps) touch_all(swap_ = unobserved_.without_keys);
  });
  settle();
  state.observe_by(nullptr);
  data_->keyspace.watch_by(nullptr);
}

void ChangeTracker::look_ahead(const state::CommandView& request) {
  if (request.command() == state::number::evict && request.db() == selection_.db) {
    const SharedCause eviction = own_cause("eviction");
    for (uint32_t i = 0; i < request.argc(); ++i) {
      if (selection_.has(request.arg(i))) unobserved_.by_key.emplace(request.arg(i), eviction);
    }
  }
  if (request.command() == state::import_number && selection_.db == 0) {
    std::vector<std::string_view> args;
    request.args(args);
    constexpr size_t first_command_at = 4;  // behind STEP, the owner, the number and the position
    const auto commands = state::imported_commands(
        state::command_table(), std::span(args).subspan(std::min(args.size(), first_command_at)),
        data_->feature_level, true);
    for (const state::ImportedCommand& one :
         commands.value_or(std::vector<state::ImportedCommand>())) {
      if (one.command != nullptr && one.command->number == state::standby_writers_number &&
          one.args().size() == 1)
        primary_writers_.read(one.args()[0]);
    }
  }
  const auto operation = state::operation_of(request);
  if (!operation) return;
  const auto* commit = std::get_if<state::Commit>(&*operation);
  const auto* finish = std::get_if<state::Finish>(&*operation);
  if (commit == nullptr && finish == nullptr) return;
  for (const state::Step& step : (commit != nullptr ? commit->own : finish->part).steps)
    look_ahead(step);
}

void ChangeTracker::look_ahead(const state::Step& step) {
  unobserved_.moves_keys |= std::holds_alternative<state::RehashStep>(step) ||
                            std::holds_alternative<state::AdoptStep>(step);
  if (const auto* result = std::get_if<state::ResultStep>(&step)) {
    if (result->db != selection_.db || !selection_.has(result->key)) return;
    // It has no command and no user, but an event such as rename_from.
    const std::string event = result->events.empty() ? "unknown" : result->events.front().event;
    unobserved_.by_key[result->key] =
        cause_of(event.substr(0, event.find('_')), Within::several_groups, std::nullopt);
  }
  const auto* own = std::get_if<state::CommandStep>(&step);
  if (own == nullptr) return;
  const auto request = state::CommandView::check(own->command.view());
  const auto* command = request ? state::command_by_number(request->command()) : nullptr;
  if (command == nullptr || !command->has(state::flag_write)) return;
  const bool names_user = data_->users == nullptr || request->caller() != state::Caller{};
  const SharedCause cause =
      cause_of(command->name, Within::several_groups,
               names_user ? std::optional(request->caller().user) : std::nullopt);
  std::vector<std::string_view> args;
  request->args(args);
  const bool may_be_selected = request->db() == selection_.db ||
                               command->has(state::trait_names_database) ||
                               command->quota == state::QuotaUse::moved_key;
  if (may_be_selected) name_keys(*command, args, cause, unobserved_.by_key);
  if (command->keys.empty()) unobserved_.without_keys = cause;
  unobserved_.swaps |= swaps_databases(*command);
}

void ChangeTracker::name_keys(const state::CommandDefinition& command,
                              std::span<const std::string_view> args, const SharedCause& cause,
                              Causes& causes) const {
  if (!state::arity_fits(command, args.size() + command.name_words)) return;
  for (const state::ArgumentRun& run : state::keys_of_request(command, args).keys) {
    for (size_t i = 0; i < run.count && run.needed != state::acl::Access::read; ++i) {
      const std::string_view key = args[run.first + i * run.step];
      if (selection_.has(key)) causes.insert_or_assign(std::string(key), cause);
    }
  }
}

Author ChangeTracker::author_of(std::optional<uint32_t> user) const {
  if (state::is_standby(*data_)) return {.is_copied = true};
  const state::Users& users = data_->users != nullptr ? *data_->users : state::Users::initial();
  const state::Account* account = user ? users.find(*user) : nullptr;
  return {account != nullptr ? account->name : ""};
}

ChangeTracker::SharedCause ChangeTracker::cause_of(std::string_view command, Within within,
                                                   std::optional<uint32_t> user) const {
  Cause cause{std::string(command), within, author_of(user)};
  for (char& c : cause.command) c = c >= 'a' && c <= 'z' ? static_cast<char>(c - 'a' + 'A') : c;
  return std::make_shared<const Cause>(std::move(cause));
}

ChangeTracker::SharedCause ChangeTracker::observed_cause() const {
  Within within = is_speculating_ ? Within::several_groups : Within::nothing;
  for (const state::ObservedCall* call : std::span(calls_).first(calls_.size() - 1)) {
    if (call->command.number == state::number::exec) within = Within::transaction;
    if (call->command.reach == state::Reach::script) within = Within::script;
  }
  return cause_of(calls_.back()->command.name, within, origin().user);
}

ChangeTracker::SharedCause ChangeTracker::unobserved_cause(std::string_view key,
                                                           const state::Record* stored) {
  if (const auto named = unobserved_.by_key.find(key); named != unobserved_.by_key.end())
    return named->second;
  if (const auto prepared = prepared_.find(key); prepared != prepared_.end())
    return prepared->second;
  if (unobserved_.moves_keys) return nullptr;
  if (stored != nullptr && stored->has_expired_fields(data_->now_ms)) return own_cause("expiry");
  if (const state::Waiter* waiter = data_->waiters.next(selection_.db, key, 0)) {
    const auto request = state::CommandView::trusted(waiter->command.view());
    if (const auto* command = state::command_by_number(request.command()))
      waiter_ = cause_of(command->name, Within::nothing, request.caller().user);
  }
  if (waiter_ != nullptr) return waiter_;
  return unobserved_.without_keys != nullptr ? unobserved_.without_keys : unknown_;
}

void ChangeTracker::begin(state::ObservedCall& call) {
  calls_.empty() && !is_speculating_ ? settle() : place_new_key();
  calls_.push_back(&call);
  if (swaps_databases(call.command)) touch_all(swap_ = observed_cause());
  if (is_speculating_ && call.command.has(state::flag_write))
    name_keys(call.command, call.args, observed_cause(), prepared_);
}

void ChangeTracker::end(state::ObservedCall& /*call*/, std::string_view /*reply*/) {
  place_new_key();
  calls_.pop_back();
  if (calls_.empty() && !is_speculating_) settle();
}

void ChangeTracker::begin_speculation() {
  settle();
  is_speculating_ = true;
}

void ChangeTracker::end_speculation() {
  is_speculating_ = false;
  settle();
}

// The watcher is not told the database. A table that is getting a new key cannot be searched, so the count of
// records tells afterwards where that key has gone.
void ChangeTracker::changing(const state::KeyPlace& place, const state::Record* stored) {
  if (is_speculating_) return;
  place_new_key();
  if (!selection_.has(place.key)) return;
  if (stored == nullptr) {
    new_key_ = place.key;
    records_before_new_key_ = data_->keyspace.records(selection_.db);
  } else if (data_->keyspace.find(selection_.db, place, INT64_MIN) == stored) {
    touch(place.key, stored,
          calls_.empty() ? unobserved_cause(place.key, stored) : observed_cause());
  }
}

void ChangeTracker::place_new_key() {
  if (!new_key_) return;
  const std::string key = *std::exchange(new_key_, std::nullopt);
  if (data_->keyspace.records(selection_.db) == records_before_new_key_ + 1)
    touch(key, nullptr, calls_.empty() ? unobserved_cause(key, nullptr) : observed_cause());
}

void ChangeTracker::flushing(uint8_t db) {
  place_new_key();
  if (db != selection_.db) return;
  touch_all(!calls_.empty()                       ? observed_cause()
            : unobserved_.without_keys != nullptr ? unobserved_.without_keys
                                                  : unknown_);
}

void ChangeTracker::touch_all(const SharedCause& cause) {
  if (is_speculating_) return;
  if (on_whole_database) return on_whole_database(cause != nullptr ? *cause : *unknown_);
  selection_.visit(*data_,
                   [&](const state::Record& record) { touch(record.key(), &record, cause); });
}

void ChangeTracker::touch(std::string_view key, const state::Record* stored, SharedCause cause) {
  const auto [found, is_first] = touched_.try_emplace(std::string(key));
  Touch& own = found->second;
  own.cause = std::move(cause);
  if (!is_first || stored == nullptr) return;
  own.end_ms = stored->end_ms();
  own.revision = stored->revision;
  // The consumer groups of a stream change without its revision.
  if (keeps_records_ || stored->value.is(state::ValueType::stream))
    own.record = state::SharedRecord(stored);
}

void ChangeTracker::settle() {
  data_->keyspace.watch_by(this);  // VIEW OPEN takes the place
  place_new_key();
  if (swap_ != nullptr && !on_whole_database) {
    selection_.visit(*data_, [&](const state::Record& record) {
      touched_.try_emplace(std::string(record.key()), Touch{.cause = swap_});
    });
  }
  for (auto& [key, own] : touched_) {
    // BLMOVE first changes the key for which it does not wait.
    if (own.cause == unknown_ && waiter_ != nullptr) own.cause = waiter_;
    report(key, own);
  }
  touched_.clear();
  swap_ = waiter_ = nullptr;
}

void ChangeTracker::report(const std::string& key, const Touch& touch) {
  const state::Record* after = data_->keyspace.find(selection_.db, state::KeyPlace(key), INT64_MIN);
  const state::Record* before = touch.record.get();
  const bool was_stored = touch.end_ms != INT64_MIN, was_there = touch.end_ms > data_->now_ms;
  const bool is_same = after == nullptr
                           ? !was_stored
                           : after->revision == touch.revision && after->end_ms() == touch.end_ms &&
                                 (before == nullptr || before == after ||
                                  !before->value.is(state::ValueType::stream) ||
                                  before->value.digest() == after->value.digest());
  if (is_same || touch.cause == nullptr || state::find_feed(*data_, selection_.db, key) != nullptr)
    return;
  prepared_.erase(key);
  const Cause expiry{"expiry"};
  const Cause* noted = touch.cause->author.is_copied ? primary_writers_.find(key) : nullptr;
  sink_({key,
         after == nullptr ? Effect::deleted
         : was_there      ? Effect::changed
                          : Effect::created,
         after == nullptr && !was_there ? expiry
         : noted != nullptr             ? *noted
                                        : *touch.cause,
         was_there && keeps_records_ ? before : nullptr, after});
}

}  // namespace coterie::undo
