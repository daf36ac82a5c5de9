// See group_files.h.
#include "coterie/server/shard/groups/group_files.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "coterie/server/log/disk_steps.h"

namespace coterie::shard {

namespace {
constexpr std::string_view removed_file = "removed";
// Its last name. Renaming makes the removal of the other files durable.
constexpr std::string_view deleted_file = "deleted";
constexpr Duration deletion_retry_interval = seconds(1);
constexpr Duration room_retry_interval = milliseconds(250);
}  // namespace

std::optional<std::pair<GroupId, std::string>> parse_file_of_group(std::string_view file) {
  if (!file.starts_with('g')) return std::nullopt;
  GroupId group;
  std::from_chars(file.data() + 1, file.data() + file.size(), group.value);
  const std::string prefix = file_of_group(group, "");
  if (group.value < 2 || !file.starts_with(prefix)) return std::nullopt;
  return std::pair(group, std::string(file.substr(prefix.size())));
}

GroupFiles::GroupFiles(world::World& world, GroupId group, std::vector<world::FileInfo> found)
    : world_(world), group_(group), prefix_(file_of_group(group, "")), found_(std::move(found)) {
  for (const world::FileInfo& file : found_) files_.insert(full_name(file.name));
  const bool was_removed = files_.contains(full_name(removed_file));
  if (was_removed || files_ == std::set{full_name(deleted_file)}) begin_deletion();
}

GroupFiles::GroupFiles(world::World& world, GroupId group)
    : world_(world),
      group_(group),
      prefix_(file_of_group(group, "")),
      is_offline_(true),
      joining_(false) {}

Result<std::vector<world::FileInfo>> GroupFiles::list() {
  if (!is_offline_) return found_;
  COTERIE_TRY(all, world_.disk().list());
  found_.clear();
  for (const world::FileInfo& file : all) {
    if (file.name == full_name(removed_file))
      return fail(Fault::not_found, "this replica was being deleted, and may be incomplete");
    if (file.name.starts_with(prefix_))
      found_.push_back({file.name.substr(prefix_.size()), file.size_bytes});
  }
  return found_;
}

void GroupFiles::turn(Instant now) {
  if (now < next_deadline()) return;
  retry_at_ = Instant::never();
  if (closed_) return delete_files();
  for (const auto& retry : std::exchange(retries_, {})) retry();
}

void GroupFiles::warn_once(std::string_view line) {
  if (!std::exchange(has_warned_, true))
    world_.log(world::LogLevel::warning, fmt::format("group {}: {}", group_, line));
}

void GroupFiles::begin_deletion() {
  closed_ = true;
  has_warned_ = false;
  retries_.clear();
  retry_at_ = Instant{INT64_MIN};
}

void GroupFiles::delete_files() {
  world::Disk& disk = world_.disk();
  const std::string marker = full_name(removed_file);
  std::vector<store::Step> steps;
  steps.emplace_back([&disk, marker](const world::Disk::Done& done) {
    disk.create(marker, 0, [done](const Result<void>& made) {
      done(made || made.error().fault == Fault::refused ? Result<void>() : made);
    });
  });
  for (const std::string& file : files_) {
    if (file != marker) steps.push_back(store::removal(disk, file));
  }
  steps.push_back(store::renaming(disk, marker, full_name(deleted_file)));
  steps.push_back(store::removal(disk, full_name(deleted_file)));
  store::run_steps(alive_, std::move(steps), [this](const Result<void>& all) {
    deleted_ = all.has_value();
    if (deleted_) return;
    warn_once("its files cannot be deleted now: " + all.error().message);
    retry_at_ = world_.now().monotonic + deletion_retry_interval;
  });
}

// A replica that is made while the process runs must not ask the real disk, which answers at once only
// before the first turn.
Result<void> GroupFiles::check_found(std::string_view name) const {
  if (std::ranges::find(found_, name, &world::FileInfo::name) != found_.end()) return {};
  return fail(Fault::not_found, full_name(name) + " does not exist");
}

Result<Payload> GroupFiles::load(std::string_view name) {
  COTERIE_CHECK(check_found(name));
  return world_.disk().load(full_name(name));
}

Result<Payload> GroupFiles::load_piece(std::string_view name, uint64_t offset,
                                       uint64_t size_bytes) {
  COTERIE_CHECK(check_found(name));
  return world_.disk().load_piece(full_name(name), offset, size_bytes);
}

bool GroupFiles::completed() {
  --under_way_;
  has_news_ = true;
  return !closed_;
}

world::Disk::Done GroupFiles::counted(Done done, std::string made, std::string gone) {
  ++under_way_;
  return [this, tell = std::move(done), is_there = std::move(made),
          is_gone = std::move(gone)](Result<void> result) {
    if (result && !is_gone.empty()) files_.erase(is_gone);
    if (!is_there.empty()) files_.insert(is_there);  // a failure may leave it behind too
    if (completed()) tell(std::move(result));
  };
}

void GroupFiles::until_there_is_room(const std::function<void(Done)>& submit, Done done,
                                     const std::function<void(Done)>& again) {
  submit([this, retry = again ? again : submit, tell = std::move(done)](Result<void> result) {
    if (result || result.error().fault != Fault::no_space || !joining_)
      return tell(std::move(result));
    warn_once("its replica waits for room: " + result.error().message);
    retries_.emplace_back([=, this] { until_there_is_room(retry, tell); });
    retry_at_ = world_.now().monotonic + room_retry_interval;
  });
}

void GroupFiles::create(std::string_view name, uint64_t size_bytes, Done done) {
  const std::string file = full_name(name);
  const auto submit = [=, this](Done then) {
    world_.disk().create(file, size_bytes, counted(std::move(then), file));
  };
  if (!joining_) return submit(std::move(done));
  until_there_is_room(submit, std::move(done), [this, submit, own = std::string(name)](Done then) {
    // The last try may have left the file behind.
    remove(own, [submit, made = std::move(then)](const Result<void>&) { submit(made); });
  });
}

void GroupFiles::write(std::string_view name, uint64_t offset, std::vector<Payload> parts,
                       world::Sync sync, Done done) {
  if (joining_) {
    return until_there_is_room(
        [=, this, file = full_name(name)](Done then) {
          world_.disk().write(file, offset, parts, sync, counted(std::move(then)));
        },
        std::move(done));
  }
  world_.disk().write(full_name(name), offset, std::move(parts), sync, counted(std::move(done)));
}

void GroupFiles::sync(std::string_view name, Done done) {
  world_.disk().sync(full_name(name), counted(std::move(done)));
}

void GroupFiles::read(std::string_view name, uint64_t offset, uint64_t size_bytes, ReadDone done) {
  world_.disk().read(full_name(name), offset, size_bytes, counted_read(std::move(done)));
}

void GroupFiles::read_back(std::string_view name, uint64_t offset, uint64_t size_bytes,
                           ReadDone done) {
  world_.disk().read_back(full_name(name), offset, size_bytes, counted_read(std::move(done)));
}

world::Disk::ReadDone GroupFiles::counted_read(ReadDone done) {
  ++under_way_;
  return [this, tell = std::move(done)](Result<Payload> bytes) {
    if (completed()) tell(std::move(bytes));
  };
}

Result<void> GroupFiles::write_now(std::string_view name, uint64_t offset, std::string_view bytes) {
  return world_.disk().write_now(*files_.insert(full_name(name)).first, offset, bytes);
}

Result<Payload> GroupFiles::read_now(std::string_view name, uint64_t offset, uint64_t size_bytes) {
  return world_.disk().read_now(full_name(name), offset, size_bytes);
}

void GroupFiles::read_apart(std::string_view name, uint64_t offset, uint64_t size_bytes,
                            ReadDone done) {
  world_.disk().read_apart(full_name(name), offset, size_bytes, counted_read(std::move(done)));
}

void GroupFiles::sync_apart(std::string_view name, Done done) {
  world_.disk().sync_apart(full_name(name), counted(std::move(done)));
}

void GroupFiles::rename(std::string_view from, std::string_view to, Done done) {
  until_there_is_room(
      [this, old_name = full_name(from), new_name = full_name(to)](Done then) {
        world_.disk().rename(old_name, new_name, counted(std::move(then), new_name, old_name));
      },
      std::move(done));
}

void GroupFiles::remove(std::string_view name, Done done) {
  world_.disk().remove(full_name(name), counted(std::move(done), {}, full_name(name)));
}

void GroupFiles::compute(const std::function<void()>& work, const std::function<void()>& done) {
  ++under_way_;
  world_.disk().compute(work, [this, done] {
    if (completed()) done();
  });
}

}  // namespace coterie::shard
