// Reads the entries of a chain in their order, each once, and checks that every segment belongs to
// the chain and follows the entry before it.
#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "coterie/operate/backup/chains.h"

namespace coterie::backup {

class GroupTaker;  // snapshot_reader.h
class KeyFilter;
class ReplayFollower;  // log_replay.h

// What all readers of a backup are given.
struct Reading {
  const store::Keyring* keys = nullptr;
  // Called often, with the stored bytes that have been read. `total_bytes` 0: not known.
  std::function<void(uint64_t bytes, uint64_t total_bytes)> progress = [](auto, auto) {};
  // False: the state is only checked, and may lack the keys of a sharded cluster.
  bool needs_keys = true;
  // Gets each group as it is at the moment that is restored, and chooses which are loaded at all.
  GroupTaker* each_group = nullptr;
  ReplayFollower* follower = nullptr;
  KeyFilter* filter = nullptr;  // the state then lacks keys
};

struct LogWalk {
  LogPosition last;                 // that was visited; the snapshot's if none was
  bool stopped = false;             // by the visitor
  std::vector<std::string> damage;  // each names a segment
  std::set<std::string> read;       // the segments that were opened
};

// `digest`: the one that the node has recorded after this entry, or null. Returns false to stop
// before the entry.
using EntryVisitor = std::function<bool(const Entry& entry, const node::StateDigest* digest)>;

// Goes as far as whole frames lead. Errors are those of the storage, the key and the format's version.
// REQUIRES: chain.manifest
Result<LogWalk> walk_log(object_store::ObjectStore& store, const Chain& chain,
                         const Reading& reading, const EntryVisitor& visit);

}  // namespace coterie::backup
