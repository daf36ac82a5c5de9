// See dump_writer.h.
#include "coterie/server/serve/dump_writer.h"

#include <sstream>
#include <utility>

#include "coterie/server/connection/clients/loading.h"
#include "coterie/server/connection/services/services.h"
#include "coterie/server/net/loop/poller.h"
#include "coterie/server/net/loop/signal_events.h"
#include "coterie/server/state/rdb_export.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

namespace {

constexpr size_t dump_piece_bytes = 128u << 10, dump_write_bytes = 2u << 20;
constexpr Duration pause_after_failed_dump = seconds(60);

}  // namespace

struct DumpWriter::Copy {
  explicit Copy(const state::StateData& state) : file(state, true), table(state.stored_values) {}

  state::RdbExport file;
  std::shared_ptr<state::StoredValues> table;  // null: no value is on disk
  state::ReadAhead values;
  std::shared_ptr<const void> registration;
};

DumpWriter::DumpWriter(world::NetWorld& world, Services& services, DumpOptions options)
    : world_(world), services_(services), options_(std::move(options)) {
  status_.last = world.now().wall;
}

DumpWriter::~DumpWriter() {
  if (thread_.joinable()) thread_.join();
  if (!awaiting_this_.empty()) {
    options_.files->close();
  } else if (has_started_ && revision() == saved_revision_ && services_.nodes() == 1 && check()) {
    options_.files->note_complete();
  }
}

void DumpWriter::start() {
  has_started_ = true;
  saved_revision_ = revision() - (options_.lacks_writes ? 1 : 0);
  if (!options_.lacks_writes) saved_erasure_ms_ = services_.cluster_settings().erasure_ms;
  saved_at_ = world_.now().monotonic;
  watch_save_points();
}

uint64_t DumpWriter::revision() const {
  const node::StateSnapshot state = services_.view().snapshot();
  return state == nullptr ? saved_revision_ : state->revision().value;
}

std::string_view DumpWriter::save_points() const {
  const std::string& given = services_.settings().save_points;
  return given.empty() && options_.appends ? default_save_points : given;
}

void DumpWriter::watch_save_points() {
  const Instant now = world_.now().monotonic;
  if (is_stopping_) return;
  world_.call_at(now + seconds(1), [this] { watch_save_points(); });
  if (!awaiting_this_.empty() || (status_.failed && now - begun_ < pause_after_failed_dump)) return;
  // The last dump has what an erasure is to remove.
  const bool has_dumps = status_.made > 0 || !save_points().empty();
  if (services_.cluster_settings().erasure_ms != saved_erasure_ms_ && has_dumps && check())
    return save({});
  const uint64_t changes = revision() - saved_revision_;
  std::istringstream points{std::string(save_points())};
  for (uint64_t after_seconds = 0, least = 0; points >> after_seconds >> least;) {
    if (changes >= least && std::cmp_greater((now - saved_at_).ms() / 1'000 + 1, after_seconds) &&
        check())
      return save({});
  }
}

Result<void> DumpWriter::check() const {
  if (!options_.refusal.empty()) return fail(Fault::refused, options_.refusal);
  if (services_.settings().witness) return fail(Fault::refused, "a witness has no data");
  const node::StateSnapshot state = services_.view().snapshot();
  if (state == nullptr || state->keys_dropped() || is_loading_import(services_.view().catalog()))
    return fail(Fault::refused, "the node is loading its data, so a dump would be incomplete");
  if (state->data().shard == nullptr) return {};
  return fail(Fault::refused, "a node of a sharded cluster writes no dump: use `coterie export`");
}

void DumpWriter::save(Done done) {
  awaiting_next_.push_back(std::move(done));
  if (awaiting_this_.empty()) begin();
}

void DumpWriter::begin() {
  awaiting_this_.swap(awaiting_next_);
  begun_ = world_.now().monotonic;
  if (const Result<void> possible = check(); !possible)
    return world_.post([this, possible] { end(possible); });
  frozen_revision_ = revision();
  frozen_erasure_ms_ = services_.cluster_settings().erasure_ms;
  copy_ = std::make_unique<Copy>(services_.view().snapshot()->data());
  copy_->registration = services_.durability().register_export([this] { copy_.reset(); });
  world_.post([this] { encode(); });
}

void DumpWriter::encode() {
  if (copy_ == nullptr) return end(fail(Fault::no_space, "the node is short of memory"));
  state::RdbExport& file = copy_->file;
  if (copy_->table != nullptr) {
    const bool has_values = copy_->values.is_ready(file.keys(), dump_piece_bytes);
    if (copy_->table->storage() == nullptr || copy_->values.is_damaged())
      return end(fail(Fault::io, "values on disk cannot be read"));
    if (!has_values) {
      world_.call_at(world_.now().monotonic + microseconds(200), [this] { encode(); });
      return;
    }
    copy_->values.go_on();
  }
  unwritten_ += file.next(dump_piece_bytes);
  if (!file.keys().lost_key().empty())
    return end(fail(Fault::corrupt, "a value is lost: " + file.keys().lost_key()));
  if (file.complete() || unwritten_.size() >= dump_write_bytes) return write(file.complete());
  world_.post([this] { encode(); });
}

void DumpWriter::write(bool is_last) {
  if (is_last) copy_.reset();
  Result<std::thread> thread = world::start_thread_without_signals([this, is_last] {
    Result<void> outcome = options_.files->append(unwritten_);
    if (outcome && is_last) outcome = options_.files->commit();
    world_.poller().post([this, is_last, outcome] {
      thread_.join();
      unwritten_.clear();
      outcome && !is_last ? encode() : end(outcome);
    });
  });
  if (!thread) return end(std::unexpected(thread.error()));
  thread_ = *std::move(thread);
}

void DumpWriter::end(const Result<void>& outcome) {
  copy_.reset();
  unwritten_ = std::string();
  options_.files->close();
  const Now now = world_.now();
  status_.failed = !outcome;
  status_.last_took = now.monotonic - begun_;
  if (outcome) {
    ++status_.made;
    status_.last = now.wall;
    saved_at_ = now.monotonic;
    saved_revision_ = frozen_revision_;
    saved_erasure_ms_ = frozen_erasure_ms_;
    world_.log(world::LogLevel::info, "DB saved on disk");
  } else {
    world_.log(world::LogLevel::warning, "the dump was not saved: " + outcome.error().message);
  }
  for (const Done& done : std::exchange(awaiting_this_, {})) {
    if (done) done(outcome);
  }
  if (awaiting_this_.empty() && !awaiting_next_.empty()) begin();
  world_.want_turn();
}

node::SaveStatus DumpWriter::status() const {
  node::SaveStatus status = status_;
  status.changes = has_started_ ? revision() - saved_revision_ : 0;
  if (!awaiting_this_.empty()) status.running_for = world_.now().monotonic - begun_;
  return status;
}

// In a cluster the other nodes go on, so a last dump would be as old as any other.
bool DumpWriter::plan_last_save(std::optional<bool> wanted) {
  if (wanted) wants_last_ = wanted;
  return has_started_ && wants_last_.value_or(services_.nodes() == 1 && !save_points().empty()) &&
         check();
}

bool DumpWriter::save_last(std::function<void()> then) {
  if (std::exchange(is_stopping_, true) || !plan_last_save({})) return false;
  world_.log(world::LogLevel::info, "saving the last dump before stopping");
  services_.scheduler().begin_pause(Pause::Mode::writes, Pause::duration_max);
  await_last_writes(world_.now().monotonic + seconds(1), then);
  return true;
}

void DumpWriter::await_last_writes(Instant give_up, const std::function<void()>& then) {
  const Instant now = world_.now().monotonic;
  const bool is_quiet = services_.gateway().pending_bytes() == 0;
  if (!is_quiet && now < give_up) {
    world_.call_at(now + milliseconds(1), [=, this] { await_last_writes(give_up, then); });
    return;
  }
  save([=, this](const Result<void>& saved) {
    // CLIENT UNPAUSE lets writes in again.
    const bool stayed_quiet = is_quiet && services_.scheduler().pause().active();
    if (saved && services_.nodes() == 1 && stayed_quiet) options_.files->note_complete();
    then();
  });
}

}  // namespace coterie::server
