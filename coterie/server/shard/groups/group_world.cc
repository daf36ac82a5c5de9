// See group_world.h.
#include "coterie/server/shard/groups/group_world.h"

#include <algorithm>
#include <charconv>

#include <fmt/format.h>

#include "coterie/base/mutant.h"
#include "coterie/server/shard/groups/group_frames.h"

namespace coterie::shard {

namespace {
constexpr Duration room_retry_interval = milliseconds(250);
}

std::string file_of_group(GroupId group, std::string_view name) {
  return fmt::format("g{}-{}", group, name);
}

std::optional<std::pair<GroupId, std::string>> parse_file_of_group(std::string_view file) {
  if (!file.starts_with('g')) return std::nullopt;
  GroupId group;
  std::from_chars(file.data() + 1, file.data() + file.size(), group.value);
  const std::string prefix = file_of_group(group, "");
  if (group.value < 2 || !file.starts_with(prefix)) return std::nullopt;
  return std::pair(group, std::string(file.substr(prefix.size())));
}

GroupWorld::GroupWorld(world::World& outer, GroupId group, std::vector<world::FileInfo> found,
                       std::function<ClusterId()> identity)
    : outer_(outer),
      group_(group),
      prefix_(file_of_group(group, "")),
      found_(std::move(found)),
      identity_(std::move(identity)) {
  for (const world::FileInfo& file : found_) files_.insert(outer_name(file.name));
}

void GroupWorld::want_turn() {
  touched_ = true;
  outer_.want_turn();
}

void GroupWorld::log(world::LogLevel level, std::string_view line) {
  outer_.log(level, fmt::format("group {}: {}", group_, line));
}

void GroupWorld::stop(std::string_view reason) {
  outer_.stop(fmt::format("group {} (the files {}*): {}", group_, prefix_, reason));
}

// A replica that is made while the process runs must not ask the real disk, which answers at once only
// before the first turn.
Result<void> GroupWorld::check_found(std::string_view name) const {
  if (std::ranges::find(found_, name, &world::FileInfo::name) != found_.end()) return {};
  return fail(Fault::not_found, outer_name(name) + " does not exist");
}

Result<Payload> GroupWorld::load(std::string_view name) {
  COTERIE_CHECK(check_found(name));
  return outer_.disk().load(outer_name(name));
}

Result<Payload> GroupWorld::load_piece(std::string_view name, uint64_t offset,
                                       uint64_t size_bytes) {
  COTERIE_CHECK(check_found(name));
  return outer_.disk().load_piece(outer_name(name), offset, size_bytes);
}

bool GroupWorld::completed() {
  --under_way_;
  touched_ = true;
  return !closed_;
}

world::Disk::Done GroupWorld::counted(Done done, std::string made, std::string gone) {
  ++under_way_;
  return [this, tell = std::move(done), is_there = std::move(made),
          is_gone = std::move(gone)](Result<void> result) {
    if (result && !is_gone.empty()) files_.erase(is_gone);
    if (!is_there.empty()) files_.insert(is_there);  // a failure may leave it behind too
    if (completed()) tell(std::move(result));
  };
}

void GroupWorld::until_there_is_room(const std::function<void(Done)>& submit, Done done,
                                     const std::function<void(Done)>& again) {
  submit([this, retry = again ? again : submit, tell = std::move(done)](Result<void> result) {
    if (result || result.error().fault != Fault::no_space || !joining_ ||
        COTERIE_MUTANT("shard-full-disk-stops-the-node"))
      return tell(std::move(result));
    if (!std::exchange(has_warned_, true))
      log(world::LogLevel::warning, "its replica waits for room: " + result.error().message);
    retries_.emplace_back([=, this] { until_there_is_room(retry, tell); });
    retry_at_ = now().monotonic + room_retry_interval;
  });
}

bool GroupWorld::take_turn(Instant now) {
  if (now >= retry_at_) {
    retry_at_ = Instant::never();
    for (const auto& retry : std::exchange(retries_, {})) retry();
  }
  return std::exchange(touched_, false) || now >= wake_at_;
}

void GroupWorld::create(std::string_view name, uint64_t size_bytes, Done done) {
  const std::string file = outer_name(name);
  const auto submit = [=, this](Done then) {
    outer_.disk().create(file, size_bytes, counted(std::move(then), file));
  };
  if (!joining_) return submit(std::move(done));
  until_there_is_room(submit, std::move(done), [this, submit, own = std::string(name)](Done then) {
    // The last try may have left the file behind.
    remove(own, [submit, made = std::move(then)](const Result<void>&) { submit(made); });
  });
}

void GroupWorld::write(std::string_view name, uint64_t offset, std::vector<Payload> parts,
                       world::Sync sync, Done done) {
  if (joining_) {
    return until_there_is_room(
        [=, this, file = outer_name(name)](Done then) {
          outer_.disk().write(file, offset, parts, sync, counted(std::move(then)));
        },
        std::move(done));
  }
  outer_.disk().write(outer_name(name), offset, std::move(parts), sync, counted(std::move(done)));
}

void GroupWorld::sync(std::string_view name, Done done) {
  outer_.disk().sync(outer_name(name), counted(std::move(done)));
}

void GroupWorld::read(std::string_view name, uint64_t offset, uint64_t size_bytes, ReadDone done) {
  ++under_way_;
  outer_.disk().read(outer_name(name), offset, size_bytes,
                     [this, tell = std::move(done)](Result<Payload> bytes) {
                       if (completed()) tell(std::move(bytes));
                     });
}

void GroupWorld::rename(std::string_view from, std::string_view to, Done done) {
  until_there_is_room(
      [this, old_name = outer_name(from), new_name = outer_name(to)](Done then) {
        outer_.disk().rename(old_name, new_name, counted(std::move(then), new_name, old_name));
      },
      std::move(done));
}

void GroupWorld::remove(std::string_view name, Done done) {
  outer_.disk().remove(outer_name(name), counted(std::move(done), {}, outer_name(name)));
}

void GroupWorld::compute(const std::function<void()>& work, const std::function<void()>& done) {
  ++under_way_;
  outer_.disk().compute(work, [this, done] {
    if (completed()) done();
  });
}

void GroupWorld::send(NodeId to, std::vector<Payload> parts) {
  const ClusterId identity = identity_();
  if (std::exchange(identity_in_envelope_, identity) != identity || envelope_.empty())
    envelope_ = encode_envelope({FrameKind::of_replica, group_, identity});
  parts.insert(parts.begin(), envelope_);
  outer_.network().send(to, std::move(parts));
}

}  // namespace coterie::shard
