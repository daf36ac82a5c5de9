// See new_cluster.h.
#include "coterie/operate/backup/new_cluster.h"

#include <algorithm>
#include <filesystem>
#include <list>
#include <optional>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/log/disk_steps.h"
#include "coterie/server/log/recovery.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/node/group/ancestry.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/server/node/snapshots/snapshots.h"
#include "coterie/server/shard/groups/group_files.h"
#include "coterie/server/state/data/import_record.h"
#include "coterie/server/state/data/revision_skip.h"
#include "coterie/server/state/data/standby.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::backup {

namespace {

constexpr size_t restored_piece_bytes = 256u << 10;
constexpr Duration disk_look_interval = milliseconds(5);

bool is_file_of_log(std::string_view name) {
  const auto of_group = shard::parse_file_of_group(name);
  if (of_group) name = of_group->second;
  return name == "safeguards" || name == store::identity_file || name == store::identity_file_new ||
         name == store::state_file || name == store::state_file_new ||
         store::segment_sequence(name) || store::is_unfinished_segment(name) ||
         store::snapshot_index(name) || store::is_unfinished_snapshot(name);
}

}  // namespace

Result<state::State> for_new_cluster(const state::State& restored, WallTime now) {
  const auto floor = state::revision_floor_at(state::add_ms(
      std::max(now.ms, restored.now_ms()), restored.settings().time_resets.revision_lead_ms));
  if (!floor) {
    return fail(Fault::invalid,
                "this machine's clock or the time of the backup is not within the years 2020 to "
                "2088. New fencing tokens are derived from that time: set the clock first");
  }
  state::StateData data = restored.data();
  data.revision = std::max(data.revision, *floor);
  for (const auto& [id, session] : restored.data().sessions.all()) {
    for (const uint64_t waiter : data.waiters.of_session(id)) data.waiters.remove(waiter);
    data.subscribers.drop(id);
    data.sessions.close(id);
  }
  data.settings.started_with.clear();
  data.settings.renamed_commands.clear();  // no client could undo them
  data.settings.memory_ceiling = 0;
  data.settings.ceiling_is_nominal = false;
  data.settings.drains = {};
  data.settings.pause_mode = data.settings.pause_until_ms = 0;
  data.settings.backups = {};
  data.settings.backup_job = data.settings.standby_job = data.settings.promotion = "";
  data.settings.standby_until_ms = 0;
  data.keyspace.erase(state::staged_round_db, state::KeyPlace(state::staged_round_key),
                      data.now_ms);
  // Half an import is no more complete for having been restored.
  if (data.current_import != nullptr && !data.current_import->is_alone)
    data.current_import = nullptr;
  data.views = nullptr;
  data.view_copies = nullptr;
  return state::State(std::move(data));
}

// Nothing else happens in this world, so each step simply waits for the disk.
struct NewDirectory::Impl final : world::Process {
  void on_frame(NodeId, Payload) override {}
  void on_link(NodeId, world::LinkChange) override {}
  void on_wake() override {}
  void end_turn() override {}

  Result<void> await(const store::Step& step) {
    std::optional<Result<void>> result;
    step([&result](Result<void> done) { result = std::move(done); });
    while (!result) world->turn(disk_look_interval);
    return *std::move(result);
  }
  Result<void> create(std::string_view name) {
    return await([&](world::Disk::Done done) { world->disk().create(name, 0, std::move(done)); });
  }
  Result<void> remove(std::string_view name) { return await(store::removal(world->disk(), name)); }

  Result<void> clear() {
    while (!world->disk_idle()) world->turn(disk_look_interval);
    std::vector<std::string> names;
    std::error_code error;
    for (std::filesystem::directory_iterator entry(path, error), end; !error && entry != end;
         entry.increment(error))
      names.push_back(entry->path().filename());
    for (const std::string& name : names) {
      if (is_file_of_log(name)) COTERIE_CHECK(remove(name));
    }
    return {};
  }

  Result<void> write_snapshot(world::Disk& disk, const state::State& state,
                              const raft::Membership& members, const store::Keyring* keys,
                              const std::function<void(uint64_t)>& progress) {
    const node::SnapshotHeader header{members, state.now_ms()};
    store::SnapshotWriter writer(disk,
                                 {state.applied(), state.applied_term(), to_wire(header).text()},
                                 store::snapshot_body_bytes_max, keys);
    state::SnapshotSource source(state);
    while (!writer.failed()) {
      if (!writer.ready()) {
        world->turn(disk_look_interval);
        continue;
      }
      auto piece = source.next(restored_piece_bytes);
      if (!piece) break;
      writer.append(*std::move(piece));
      progress(writer.body_bytes());
    }
    return await([&](world::Disk::Done done) {
      writer.finish([done = std::move(done)](const Result<store::SnapshotFile>& file) {
        done(file ? Result<void>() : Result<void>(std::unexpected(file.error())));
      });
    });
  }

  Result<void> write(world::Disk& disk, const state::State& state,
                     const store::ReplicaIdentity& identity, const raft::Membership& members,
                     const std::shared_ptr<const store::Keyring>& keys,
                     const std::function<void(uint64_t)>& progress) {
    std::optional<Error> failure;
    store::Log log(
        disk, {.keys = keys, .restoring = true}, [](uint64_t) {},
        [&failure](Error error) { failure = std::move(error); });
    COTERIE_CHECK(log.open());
    COTERIE_CHECK(
        await([&](world::Disk::Done done) { log.write_identity(identity, std::move(done)); }));
    COTERIE_CHECK(write_snapshot(disk, state, members, keys.get(), progress));
    log.reset(state.applied().next());
    log.write(1, HardState{state.applied_term().next(), {}, false}, {});
    bool closing = false, closed = false;
    while (!closed) {
      log.flush(world->now());
      if (failure) return std::unexpected(*failure);
      if (log.full()) return fail(Fault::no_space, "the disk is full");
      if (log.durable_number() == 1 && !std::exchange(closing, true))
        log.close([&closed] { closed = true; });
      world->turn(disk_look_interval);
    }
    return {};
  }

  Result<void> write_replica(world::Disk& disk, ClusterId cluster, const state::State& state,
                             NodeId node, const std::shared_ptr<const store::Keyring>& keys,
                             const std::function<void(uint64_t)>& progress) {
    store::ReplicaIdentity identity;
    identity.node = node;
    identity.cluster = cluster;
    identity.replica.high = world->entropy();
    identity.replica.low = world->entropy();
    node::BootstrapRecord record;
    record.cluster = cluster;
    record.membership.members = {{node, identity.replica, true}};
    identity.bootstrap = to_wire(record).text();
    return clear_if_failed(write(disk, state, identity, record.membership, keys, progress));
  }

  Result<void> clear_if_failed(const Result<void>& done) {
    if (done) return {};
    (void)clear();  // the next restore would do it too
    const bool full = done.error().fault == Fault::no_space;
    return fail(done.error().fault,
                fmt::format("{} cannot be written: {}{}", readable(path), done.error().message,
                            full ? ". Free some space there, and run the restore again" : ""));
  }

  std::string path;
  std::unique_ptr<world::NetWorld> world;
  std::list<shard::GroupFiles> groups;
};

NewDirectory::NewDirectory(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}
NewDirectory::NewDirectory(NewDirectory&&) noexcept = default;
NewDirectory::~NewDirectory() = default;

Result<void> NewDirectory::check(const std::string& path) {
  namespace fs = std::filesystem;
  std::error_code error;
  const bool unfinished = fs::exists(fs::path(path) / store::unfinished_restore_file, error);
  for (fs::directory_iterator entry(path, error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.starts_with('.') || name == "lost+found" || name == store::unfinished_restore_file ||
        (unfinished && is_file_of_log(name)))
      continue;
    return fail(Fault::refused,
                fmt::format("{} is not empty: it has {}. A restore replaces no data, so choose an "
                            "empty or a new directory. Nothing was changed",
                            readable(path), readable(name)));
  }
  if (!error || error == std::errc::no_such_file_or_directory) return {};
  return fail(Fault::refused,
              fmt::format("{} cannot be used: {}", readable(path), error.message()));
}

Result<NewDirectory> NewDirectory::claim(const std::string& path) {
  COTERIE_CHECK(check(path));
  world::NetOptions options;
  options.self = NodeId(1);
  options.data_dir = path;
  options.log.level = world::LogLevel::error;
  COTERIE_TRY(world, world::NetWorld::open(options));
  COTERIE_CHECK(check(path));  // another restore may have finished before the lock was taken
  auto impl = std::make_unique<Impl>();
  impl->path = path;
  impl->world = std::move(world);
  impl->world->attach(*impl);
  const Result<void> marked = impl->create(store::unfinished_restore_file);
  if (!marked && marked.error().fault != Fault::refused) return std::unexpected(marked.error());
  COTERIE_CHECK(impl->clear());
  return NewDirectory(std::move(impl));
}

Result<void> NewDirectory::add_group(GroupId group, ClusterId identity, const state::State& state,
                                     NodeId node, const std::shared_ptr<const store::Keyring>& keys,
                                     const std::function<void(uint64_t)>& progress) {
  shard::GroupFiles& files =
      impl_->groups.emplace_back(*impl_->world, group, std::vector<world::FileInfo>());
  files.set_joining(false);  // a full disk is an error here
  return impl_->write_replica(files, identity, state, node, keys, progress);
}

Result<ClusterId> NewDirectory::fill(ClusterId ancestor, const state::State& state, NodeId node,
                                     const std::shared_ptr<const store::Keyring>& keys,
                                     const std::function<void(uint64_t)>& progress) {
  ClusterId cluster;
  cluster.high = impl_->world->entropy();
  cluster.low = impl_->world->entropy();
  cluster = node::descendant_of(ancestor, cluster);
  COTERIE_CHECK(impl_->write_replica(impl_->world->disk(), cluster, state, node, keys, progress));
  COTERIE_CHECK(finish());
  return cluster;
}

Result<void> NewDirectory::finish() {
  COTERIE_CHECK(impl_->clear_if_failed(impl_->remove(store::unfinished_restore_file)));
  // Creating any file makes a removal durable. This one has a name that a start cleans up.
  COTERIE_CHECK(impl_->create(store::state_file_new));
  return impl_->remove(store::state_file_new);
}

}  // namespace coterie::backup
