// A node's interface to clocks, disk and network. tools/sim gives it with virtual time and faults
// from a seed, server/net with sockets, files and the machine's clocks; a node cannot tell which.
//
// A world works in turns. In a turn it delivers what is ready (bounded): frames, link changes, disk
// completions, a due wake-up. Then it calls end_turn() once, where the node forms its batches, and
// then carries out what was asked: first the frames are sent, then the disk works. All calls, both
// ways, are on one thread; a world never calls its process from within a call of the process.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/payload.h"
#include "coterie/base/result.h"
#include "coterie/base/time.h"
#include "coterie/server/world/busy_watch.h"

namespace coterie::world {

struct FileInfo {
  std::string name;
  uint64_t size_bytes = 0;
};

enum class Sync { no, yes };

// Most disks write so much at once, whatever they report, and a loss of power can destroy all of it.
inline constexpr uint64_t physical_sector_bytes = 4096;
// From this offset to the next border of such a sector.
constexpr uint64_t rest_of_sector(uint64_t offset) {
  return (physical_sector_bytes - offset % physical_sector_bytes) % physical_sector_bytes;
}

// The files of one node, in one directory without subdirectories. Submissions complete once each,
// in a later turn; those on one file complete in the order of submission. A node that ends (or
// crashes) hears of no further completion. After a failed sync nothing may be assumed of the file's
// content. Fault::no_space: the disk is full, nothing changed. Fault::not_found: there is no such
// file. Fault::io: the disk failed.
//
// In a loss of power, of what is not durable every byte may be as any of the writes since the last
// sync left it, or garbage; physical sectors that no such write touched are safe. A submission that
// has not completed may have happened, in part or not at all.
class Disk {
 public:
  using Done = std::function<void(Result<void>)>;
  using ReadDone = std::function<void(Result<Payload>)>;

  virtual ~Disk() = default;

  // Synchronous: only before the first turn, to recover.
  virtual Result<std::vector<FileInfo>> list() = 0;         // ordered by name
  virtual Result<Payload> load(std::string_view name) = 0;  // the whole file
  // Fault::invalid when the range does not lie within the file.
  virtual Result<Payload> load_piece(std::string_view name, uint64_t offset,
                                     uint64_t size_bytes) = 0;

  // A new file of `size_bytes` zeros, allocated and synced, its name too. Fault::refused when it
  // exists.
  virtual void create(std::string_view name, uint64_t size_bytes, Done done) = 0;
  // Writes the parts one after the other from `offset`; the file grows if need be. With Sync::yes
  // the data is durable when it completes. The bytes are borrowed until then.
  virtual void write(std::string_view name, uint64_t offset, std::vector<Payload> parts, Sync sync,
                     Done done) = 0;
  // All that was written to the file before is durable when it completes; a write with Sync::yes
  // promises that only of itself.
  virtual void sync(std::string_view name, Done done) = 0;
  // Fault::invalid when the range does not lie within the file.
  virtual void read(std::string_view name, uint64_t offset, uint64_t size_bytes, ReadDone done) = 0;
  // The same for who checks a file from its front on: it sees the device, not a cache.
  // Fault::timed_out: the process lacks descriptors or memory, which says nothing about the file.
  virtual void read_back(std::string_view name, uint64_t offset, uint64_t size_bytes,
                         ReadDone done) {
    read(name, offset, size_bytes, std::move(done));
  }
  // Replaces `to` if it exists; durable when done, but not the content: sync that first.
  virtual void rename(std::string_view from, std::string_view to, Done done) = 0;
  // A loss of power may undo it until a later create or rename has completed.
  virtual void remove(std::string_view name, Done done) = 0;

  // For files that are read at random, and that are otherwise only listed and removed. The first two wait
  // for the disk, and may be called at any time. A write creates its file if need be, and is not durable.
  virtual Result<void> write_now(std::string_view /*name*/, uint64_t /*offset*/,
                                 std::string_view /*bytes*/) {
    return fail(Fault::io, "this disk cannot write at once");
  }
  virtual Result<Payload> read_now(std::string_view name, uint64_t offset, uint64_t size_bytes) {
    return load_piece(name, offset, size_bytes);
  }
  // As read() and sync(), but in any order. The sync makes the file's name durable too.
  virtual void read_apart(std::string_view name, uint64_t offset, uint64_t size_bytes,
                          ReadDone done) {
    read(name, offset, size_bytes, std::move(done));
  }
  virtual void sync_apart(std::string_view name, Done done) { sync(name, std::move(done)); }

  // What this process may still use of the file system. Answered at once, at any time. None: it is
  // not known. A quota may leave less.
  virtual std::optional<uint64_t> free_bytes() { return std::nullopt; }

  // Computation that belongs to a file, such as compressing it. `work` may run on another thread, and
  // must touch only what is its own. Calls complete in their order; a disk without such a thread
  // completes them within the call.
  virtual void compute(const std::function<void()>& work, const std::function<void()>& done) {
    work();
    done();
  }
};

enum class LinkChange {
  outgoing_up,    // frames to the peer will now be sent
  outgoing_down,  // frames sent lately may be lost
  incoming_down,  // the peer's own connection to us closed: it may have crashed
};

// The sizes of frames, summed up.
struct CompressedBytes {
  uint64_t before = 0;
  uint64_t after = 0;
};

// The nodes that a process talks to.
struct Peers {
  // For each the addresses at which it may be, the likeliest first.
  std::map<NodeId, std::vector<std::string>> addresses;
  // A frame for any node that this one refuses as a peer, or that refuses this one. That node's own
  // notice arrives through Process::on_frame. Empty: there is nothing to tell.
  Payload notice;
};

// Of a peer or of this node, as node/links/latencies.h measures it.
struct Latency {
  Duration round_trip = {};  // 0: not known
  bool is_distant = false;   // saving a round trip to it is worth further messages
  bool is_slow = false;      // its links or its disk are much slower than those of the others
};

// Links to the named peers, a connection for each direction. A frame arrives whole or not at all;
// frames of one connection arrive in order, but connections break and the simulator loses,
// duplicates and reorders at will.
class Network {
 public:
  virtual ~Network() = default;

  // Sends the parts as one frame after this turn. Dropped when the link is down or its queue is
  // full. REQUIRES: the parts together <= frame_bytes_max.
  virtual void send(NodeId to, std::vector<Payload> parts) = 0;
  virtual bool connected(NodeId to) const = 0;
  // Bytes handed over and not yet given to the peer's connection: for flow control.
  virtual uint64_t queued_bytes(NodeId to) const = 0;
  // The peer has said that it is busy: its link is not to be given up because it reads nothing.
  virtual void peer_is_busy(NodeId /*peer*/) {}

  // Compression, of which a process sees nothing else. A network need not have it. Turn it on only
  // for a peer whose network takes compressed frames.
  virtual bool takes_compressed_frames() const { return false; }
  virtual void compress_frames_to(NodeId /*peer*/, bool /*on*/) {}
  // Of all frames for that peer while it was on.
  virtual CompressedBytes compressed_bytes(NodeId /*peer*/) const { return {}; }
  virtual Latency latency(NodeId /*node*/) const { return {}; }

  // A network in which every node reaches every other needs none of the following.
  // Replaces the peers. Links to nodes that are left out are closed without a LinkChange.
  virtual void set_peers(const Peers& /*peers*/) {}
  // Begins to listen for peers, unless it does so already.
  virtual Result<void> listen_at(std::string_view /*address*/) { return {}; }
  // Refuses the process that is connected as this peer, from now on.
  virtual void turn_away(NodeId /*peer*/) {}
  // What answers at the present address may not be the peer: dials the next one, if there is one.
  virtual void try_other_address(NodeId /*peer*/) {}
};

inline constexpr size_t frame_bytes_max = 64u << 20;
inline constexpr Duration slow_link_interval = milliseconds(20);

enum class LogLevel { debug, info, warning, error };

class World {
 public:
  virtual ~World() = default;

  virtual Now now() const = 0;
  virtual uint64_t entropy() = 0;  // 64 random bits: for identities and seeds, not for algorithms
  virtual Disk& disk() = 0;
  virtual Network& network() = 0;
  // on_wake() is called in a turn at or soon after `when`. A later call replaces an earlier one;
  // Instant::never() cancels.
  virtual void wake_at(Instant when) = 0;
  // A turn is wanted soon though nothing is awaited from outside: long work is being done in
  // slices.
  virtual void want_turn() = 0;
  virtual void log(LogLevel level, std::string_view line) = 0;
  // The node cannot go on (a failed sync, a broken promise of the disk): the process ends with this
  // message after the turn; in the simulator the node crashes.
  virtual void stop(std::string_view reason) = 0;

  // Long work (busy_watch.h). A world in which turns take no time needs none of these.
  // Replaces the earlier signs, and sets the mark to 0.
  // NOLINTNEXTLINE(performance-unnecessary-value-param): worlds that send signs keep them
  virtual void set_busy_signs(BusySigns /*signs*/) {}
  virtual void set_busy_mark(uint64_t /*mark*/) {}  // cheap enough for every turn
  // All the time that the process has been found busy since the first set_busy_signs(), the present
  // turn included. Cheap enough for every turn.
  virtual Duration long_work() const { return {}; }
};

// The process that runs in a world.
class Process {
 public:
  virtual ~Process() = default;
  virtual void on_frame(NodeId from, Payload frame) = 0;
  virtual void on_link(NodeId peer, LinkChange change) = 0;
  virtual void on_wake() = 0;
  virtual void end_turn() = 0;
  // Bytes from that peer are arriving, but its link is saturated, so its frames may be late. Called
  // about once in each slow_link_interval while that lasts.
  virtual void on_slow_link(NodeId /*from*/) {}
};

}  // namespace coterie::world
