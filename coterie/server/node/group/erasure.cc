// See erasure.h.
#include "coterie/server/node/group/erasure.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/coverage_mark.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/node/tiering/tiering.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/sharding/shard_state.h"
#include "coterie/server/state/sharding/slot_import.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::node {

namespace {
constexpr Duration erasure_look_interval = milliseconds(50), first_erasure_report = seconds(10);
constexpr std::string_view erasure_mark_suffix = ".erased";
constexpr std::string_view unfinished_erasure_mark = "new.erased";

std::vector<uint64_t> current_imports(const state::StateData& state) {
  std::vector<uint64_t> imports;
  if (state.shard == nullptr || state.shard->imports == nullptr) return imports;
  for (const auto& [group, source] : state.shard->imports->sources) {
    if (source.current != nullptr) imports.push_back(source.import);
  }
  return imports;
}
}  // namespace

std::string Erasure::Mark::file_name() const {
  return fmt::format("{}-{}{}", request_ms, clean_at, erasure_mark_suffix);
}

bool Erasure::Mark::holds_for(const Replica& replica) const {
  const auto& snapshot = replica.snapshotter().files().newest();
  return snapshot && snapshot->oldest_part >= clean_at;
}

void Erasure::open(std::span<const world::FileInfo> directory) {
  for (const world::FileInfo& file : directory) {
    std::string_view name = file.name;
    if (!name.ends_with(erasure_mark_suffix)) continue;
    name.remove_suffix(erasure_mark_suffix.size());
    const size_t dash = name.find('-');
    const auto request_ms = state::parse_integer(name.substr(0, dash));
    const auto index = state::parse_integer(name.substr(dash + 1));
    if (dash == std::string_view::npos || request_ms <= 0 || index <= 0) continue;
    mark_files_.push_back(file.name);
    const Mark mark{*request_ms, Index(static_cast<uint64_t>(*index))};
    if (mark.clean_at > done_.clean_at) done_ = mark;
  }
}

void Erasure::turn(Replica& replica, Instant now) {
  if (done_ms() > 0 && !done_.holds_for(replica)) {
    COTERIE_COVERAGE_MARK("erasure: old parts of a snapshot undo it");
    done_ = {};
    for (const std::string& name : mark_files_) io_.disk().remove(name, [](const Result<void>&) {});
  }
  if (!has_work() || now < look_at_) return;
  look_at_ = now + erasure_look_interval;
  do {
    waits_for_ = advance(replica, now);
  } while (waits_for_.empty() && has_work());
  if (!has_work() || now < report_at_) return;
  report_at_ = now + (now - began_at_);
  io_.log(world::LogLevel::info,
          fmt::format("the erasure of deleted data is waiting for {}", waits_for_));
}

std::string_view Erasure::advance(Replica& replica, Instant now) {
  const state::StateData& state = replica.state().data();
  FileRenewal& renewal = replica.snapshotter().renewal();
  ValueStore& values = replica.tiering().store();
  switch (stage_) {
    case Stage::idle:
      running_ = {asked_ms_};
      began_at_ = now;
      report_at_ = now + first_erasure_report;
      stage_ = Stage::catching_up;
      break;
    case Stage::catching_up:
      if (const auto complete_at = replica.freshness().complete_at;
          !complete_at || complete_at->monotonic < began_at_)
        return "its leader";
      running_.clean_at = replica.last_read_index();
      stage_ = Stage::applying;
      break;
    case Stage::applying:  // only a witness can still be behind
      if (state.applied < running_.clean_at || state.keys_dropped) return "its leader";
      note_unfinished(state);
      stage_ = Stage::settling;
      break;
    case Stage::settling:
      if (const std::string_view what = unfinished(state); !what.empty()) return what;
      running_.clean_at = std::max(state.applied, Index(1));
      stage_ = Stage::writing;
      break;
    case Stage::writing:  // entries that wait in memory would end up in a new segment
      if (replica.raft().durable_index() < running_.clean_at) return "its disk";
      renewal.outdate_all(now);
      values.doubt_values();
      unfinished_ = {.imports = current_imports(state)};
      other_files_.outdate();
      stage_ = Stage::renewing;
      break;
    case Stage::renewing:
      if (!renewal.is_done()) return "a new snapshot";
      // No snapshot names the values of arriving slots, so they are in doubt until the next one.
      if (values.values()->doubted() == 0) unfinished_ = {};
      if (const std::string_view what = unfinished(state); !what.empty()) return what;
      if (!std::exchange(unfinished_, {}).imports.empty() || !running_.holds_for(replica)) {
        renewal.outdate_all(now);
        break;
      }
      if (values.values()->doubted() > 0) return "a view, backup or export that began earlier";
      values.files().outdate_those_with_unused_records();
      stage_ = Stage::emptying;
      break;
    case Stage::emptying:
      if (values.files().has_outdated()) {
        return values.values()->is_beyond_repair
                   ? "the deletion of the keys whose values are damaged"
                   : "the rewriting of value files";
      }
      if (other_files_.has_outdated()) return "its backlog of EVENTUAL";
      write_mark();
      break;
    case Stage::marking:
      return "its disk";
  }
  return {};
}

void Erasure::note_unfinished(const state::StateData& state) {
  unfinished_ = {.imports = current_imports(state)};
  // A late reply stays until a later request is acknowledged.
  for (const auto& [id, session] : state.sessions.all()) {
    if (session.kept_bytes > 0)
      unfinished_.replies.emplace_back(id, session.last_applied + (session.late.empty() ? 0 : 1));
  }
  if (state.shard == nullptr) return;
  for (const auto& [id, transaction] : state.shard->locks.all())
    unfinished_.transactions.push_back(id);
}

std::string_view Erasure::unfinished(const state::StateData& state) const {
  if (state.keys_dropped) return "its leader";
  if (state.keyspace.next_deadline_ms() <= running_.request_ms)
    return "the removal of expired keys";
  for (const auto& [id, number] : unfinished_.replies) {
    const state::Session* session = state.sessions.find(id);
    if (session != nullptr && session->kept_bytes > 0 && session->acknowledged < number) {
      COTERIE_COVERAGE_MARK("erasure: it waits for the replies that are kept for a node");
      return "a node that has not confirmed its replies";
    }
  }
  for (const state::TransactionId& id : unfinished_.transactions) {
    if (state.shard->locks.find(id) != nullptr) return "a transaction across groups";
  }
  for (const uint64_t import : unfinished_.imports) {
    if (state::slots_of_import(state, import) != nullptr) return "a move of slots";
  }
  return {};
}

// Creating the file makes all removals durable, before its name says so.
void Erasure::write_mark() {
  stage_ = Stage::marking;
  world::Disk& disk = io_.disk();
  const std::string name = running_.file_name();
  std::vector<store::Step> steps{
      store::removal(disk, unfinished_erasure_mark),
      [&disk](world::Disk::Done done) { disk.create(unfinished_erasure_mark, 0, std::move(done)); },
      store::renaming(disk, unfinished_erasure_mark, name)};
  std::erase(mark_files_, name);
  for (const std::string& older : mark_files_) steps.push_back(store::removal(disk, older));
  mark_files_.push_back(name);
  store::run_steps(alive_, std::move(steps), [this, name](const Result<void>& written) {
    stage_ = written ? Stage::idle : Stage::emptying;
    if (!written) return;
    done_ = running_;
    mark_files_ = {name};
  });
}

}  // namespace coterie::node
