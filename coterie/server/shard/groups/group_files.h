// The files of one data group. They lie in the node's data directory, with a prefix such as `g7-`.
//
// Deleting the files takes many operations of the disk. The first makes the file `g7-removed`, and a start that
// finds this file finishes the deletion. So what is left of a replica never runs again.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/node/replica/group_io.h"

namespace coterie::shard {

using node::file_of_group;
// The group, and the name without its prefix. None: the file belongs to no data group.
std::optional<std::pair<GroupId, std::string>> parse_file_of_group(std::string_view file);

class GroupFiles final : public world::Disk {
 public:
  // `found`: the group's files at the start of the process, without the prefix. `world` outlives this object, which
  // must not be destroyed before are_deleted() unless the process ends.
  GroupFiles(world::World& world, GroupId group, std::vector<world::FileInfo> found);

  // For a tool that works on the directory of a stopped node. list() then reads the directory anew.
  GroupFiles(world::World& world, GroupId group);

  // A replica that is not enrolled yet would end the process if the disk is full, and the other groups
  // with it. So until then, an operation that finds no room is retried for ever, and the replica waits.
  void set_joining(bool joining) { joining_ = joining; }
  bool waits_for_space() const { return !retries_.empty(); }
  // Whether operations have completed since the last take_news().
  bool has_news() const { return has_news_; }
  bool take_news() { return std::exchange(has_news_, false); }

  // Starts to delete the files. From now on no completion reaches the replica.
  void begin_deletion();
  bool are_being_deleted() const { return closed_; }
  bool are_deleted() const { return deleted_; }

  void turn(Instant now);
  Instant next_deadline() const { return closed_ && under_way_ > 0 ? Instant::never() : retry_at_; }

  Result<std::vector<world::FileInfo>> list() override;
  Result<Payload> load(std::string_view name) override;
  Result<Payload> load_piece(std::string_view name, uint64_t offset, uint64_t size_bytes) override;
  void create(std::string_view name, uint64_t size_bytes, Done done) override;
  void write(std::string_view name, uint64_t offset, std::vector<Payload> parts, world::Sync sync,
             Done done) override;
  void sync(std::string_view name, Done done) override;
  void read(std::string_view name, uint64_t offset, uint64_t size_bytes, ReadDone done) override;
  void read_back(std::string_view name, uint64_t offset, uint64_t size_bytes,
                 ReadDone done) override;
  void rename(std::string_view from, std::string_view to, Done done) override;
  void remove(std::string_view name, Done done) override;
  Result<void> write_now(std::string_view name, uint64_t offset, std::string_view bytes) override;
  Result<Payload> read_now(std::string_view name, uint64_t offset, uint64_t size_bytes) override;
  void read_apart(std::string_view name, uint64_t offset, uint64_t size_bytes,
                  ReadDone done) override;
  void sync_apart(std::string_view name, Done done) override;
  std::optional<uint64_t> free_bytes() override { return world_.disk().free_bytes(); }
  void compute(const std::function<void()>& work, const std::function<void()>& done) override;

 private:
  std::string full_name(std::string_view name) const { return prefix_ + std::string(name); }
  Result<void> check_found(std::string_view name) const;
  // Counts a submission. If it succeeds, the file `made` exists and the file `gone` does not.
  Done counted(Done done, std::string made = {}, std::string gone = {});
  ReadDone counted_read(ReadDone done);
  bool completed();  // returns whether the replica is still there
  void until_there_is_room(const std::function<void(Done)>& submit, Done done,
                           const std::function<void(Done)>& again = {});  // none: `submit`
  void delete_files();
  void warn_once(std::string_view line);

  world::World& world_;
  const GroupId group_;
  const std::string prefix_;
  std::vector<world::FileInfo> found_;
  const bool is_offline_ = false;
  std::set<std::string> files_;  // every file that may exist, with the prefix
  uint64_t under_way_ = 0;
  std::vector<std::function<void()>> retries_;
  Instant retry_at_ = Instant::never();  // for `retries_`, or for the deletion
  bool joining_ = true;
  bool has_warned_ = false;
  bool has_news_ = false;
  bool closed_ = false;
  bool deleted_ = false;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace coterie::shard
