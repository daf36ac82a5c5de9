// The world of one replica of a data group, which is a whole node::Node. It lies within the world of the
// process: its files have the prefix `g7-`, its frames an envelope, and its log lines the group's name.
// The control group alone manages the links and the busy signs of the process.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/world/world.h"

namespace coterie::shard {

std::string file_of_group(GroupId group, std::string_view name);
// The group, and the name within its world. None: it is no file of a data group.
std::optional<std::pair<GroupId, std::string>> parse_file_of_group(std::string_view file);

class GroupWorld final : public world::World, private world::Disk, private world::Network {
 public:
  // `found`: its files at the start of the process, without the prefix. `identity` gives the one that
  // frames carry. `outer` outlives it, and it must not be destroyed before is_quiet() unless the
  // process ends.
  GroupWorld(world::World& outer, GroupId group, std::vector<world::FileInfo> found,
             std::function<ClusterId()> identity);

  // Something has happened to the node, so its turn must be ended.
  void touch() { touched_ = true; }
  bool take_turn(Instant now);
  bool is_touched() const { return touched_; }
  Instant wakes_at() const { return std::min(wake_at_, retry_at_); }
  // A node that is not in its group yet ends the process if the disk is full, and the other groups with
  // it. So until then, what finds no room is tried again and again, and the node waits for it.
  void set_joining(bool joining) { joining_ = joining; }
  bool waits_for_room() const { return !retries_.empty(); }
  // The node is about to be destroyed: no completion of the disk reaches it any more.
  void close() { closed_ = true; }
  bool is_quiet() const { return under_way_ == 0; }
  const std::set<std::string>& files() const { return files_; }  // all that may exist, with prefix

  Now now() const override { return outer_.now(); }
  uint64_t entropy() override { return outer_.entropy(); }
  world::Disk& disk() override { return *this; }
  world::Network& network() override { return *this; }
  void wake_at(Instant when) override { wake_at_ = when; }
  void want_turn() override;
  void log(world::LogLevel level, std::string_view line) override;
  void stop(std::string_view reason) override;
  Duration long_work() const override { return outer_.long_work(); }

 private:
  Result<std::vector<world::FileInfo>> list() override { return found_; }
  Result<Payload> load(std::string_view name) override;
  Result<Payload> load_piece(std::string_view name, uint64_t offset, uint64_t size_bytes) override;
  void create(std::string_view name, uint64_t size_bytes, Done done) override;
  void write(std::string_view name, uint64_t offset, std::vector<Payload> parts, world::Sync sync,
             Done done) override;
  void sync(std::string_view name, Done done) override;
  void read(std::string_view name, uint64_t offset, uint64_t size_bytes, ReadDone done) override;
  void rename(std::string_view from, std::string_view to, Done done) override;
  void remove(std::string_view name, Done done) override;
  std::optional<uint64_t> free_bytes() override { return outer_.disk().free_bytes(); }
  void compute(const std::function<void()>& work, const std::function<void()>& done) override;

  void send(NodeId to, std::vector<Payload> parts) override;
  bool connected(NodeId to) const override { return outer_.network().connected(to); }
  uint64_t queued_bytes(NodeId to) const override { return outer_.network().queued_bytes(to); }

  std::string outer_name(std::string_view name) const { return prefix_ + std::string(name); }
  Result<void> check_found(std::string_view name) const;
  // Counts a submission. If it succeeds, the file `made` exists and the file `gone` does not.
  Done counted(Done done, std::string made = {}, std::string gone = {});
  bool completed();  // returns whether the node is still there
  void until_there_is_room(const std::function<void(Done)>& submit, Done done,
                           const std::function<void(Done)>& again = {});  // none: `submit`

  world::World& outer_;
  const GroupId group_;
  const std::string prefix_;
  const std::vector<world::FileInfo> found_;
  const std::function<ClusterId()> identity_;
  std::set<std::string> files_;
  ClusterId identity_in_envelope_;
  Payload envelope_;
  uint64_t under_way_ = 0;
  Instant wake_at_ = Instant::never();
  std::vector<std::function<void()>> retries_;
  Instant retry_at_ = Instant::never();
  bool joining_ = true;
  bool has_warned_ = false;
  bool touched_ = true;
  bool closed_ = false;
};

}  // namespace coterie::shard
