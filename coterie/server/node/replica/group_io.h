// The input and output of one group. All groups of a node share its clocks, its links and its turns. A
// data group's frames begin with an envelope, and its log lines with its name. Those of the control
// group have neither, so an unsharded cluster pays for neither.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/node/messages/wire.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

// The files of a data group begin with `g7-`.
std::string file_of_group(GroupId group, std::string_view name);

class GroupIo {
 public:
  explicit GroupIo(world::World& world) : GroupIo(world, only_group, world.disk()) {}
  // `files`: the group's part of the data directory. It and `world` outlive this object.
  GroupIo(world::World& world, GroupId group, world::Disk& files)
      : world_(world), files_(files), group_(group) {
    set_identity({});
  }

  GroupId group() const { return group_; }
  void set_identity(ClusterId identity);  // for the envelope
  // Whether want_turn() was called since the last turn of this group.
  bool wants_turn() const { return wants_turn_; }
  void begin_turn() { wants_turn_ = false; }
  // The control group opens and closes the node's links. nullptr: this is a data group, which knows its
  // members only by their ids.
  world::Network* links() { return group_ == only_group ? &world_.network() : nullptr; }
  // Puts the group and its files before a message that ends the process.
  std::string fatal_message(std::string_view reason) const;

  // As in world.h.
  Now now() const { return world_.now(); }
  uint64_t entropy() { return world_.entropy(); }
  world::Disk& disk() { return files_; }
  void send(NodeId to, std::vector<Payload> parts);
  bool connected(NodeId to) const { return world_.network().connected(to); }
  world::Latency latency(NodeId node) const { return world_.network().latency(node); }
  uint64_t queued_bytes(NodeId to) const { return world_.network().queued_bytes(to); }
  void want_turn() {
    wants_turn_ = true;
    world_.want_turn();
  }
  void log(world::LogLevel level, std::string_view line);
  void stop(std::string_view reason) { world_.stop(fatal_message(reason)); }
  Duration long_work() const { return world_.long_work(); }
  // A process has one busy sign, which is the control group's.
  void set_busy_signs(world::BusySigns signs) {
    if (group_ == only_group) world_.set_busy_signs(std::move(signs));
  }
  void set_busy_mark(uint64_t mark) {
    if (group_ == only_group) world_.set_busy_mark(mark);
  }

 private:
  world::World& world_;
  world::Disk& files_;
  const GroupId group_;
  Payload envelope_;
  bool wants_turn_ = true;
};

}  // namespace coterie::node
