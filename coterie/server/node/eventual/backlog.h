// The writes of EVENTUAL that a node has accepted and has not yet seen applied: in files
// (server/log/backlog_format.h), and also in memory. What is added while a batch is being written
// forms the next batch, so that all of it shares one sync.
//
// The files belong to the node, not to its replica: they stay when the replica is given up. Nothing
// is appended to a file of an earlier run, so a torn end needs no repair. A complete file is
// written again from memory if it is damaged, or has to wait and is mostly padding.
#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "coterie/server/log/backlog_format.h"
#include "coterie/server/log/file_check.h"
#include "coterie/server/node/messages/gateway.h"
#include "coterie/server/world/world.h"

namespace coterie::node {

class Backlog {
 public:
  using Answers = std::vector<std::pair<Ticket, Response>>;

  struct File {
    std::string name;
    store::BacklogHeader header;
    std::deque<Payload> writes = {};  // each a well-formed state::EventualWrite
    uint64_t size_bytes = 0;
    uint64_t batch_bytes = 0;  // of those, the bodies
    uint32_t crc = 0;          // of the whole file
    uint64_t rewrites = 0;
    bool is_damaged = false;
    bool is_outdated = false;

    void note_written(const Payload& bytes);
  };

  // `world` and `answers` outlive it. The tickets of add() are answered there.
  Backlog(world::World& world, NodeId node, Answers& answers)
      : world_(world), node_(node), answers_(answers) {}

  // Reads the files; before the first turn. Nothing is changed if it fails.
  Result<void> open(std::shared_ptr<const store::Keyring> keys, bool accepts_damage);
  void set_keys(std::shared_ptr<const store::Keyring> keys) { keys_ = std::move(keys); }
  void set_wide_batches(bool wide) { wide_ = wide; }  // as those of the log
  void list_checks(store::FileChecks& checks);
  // The present files take no further writes, and so go once theirs are applied.
  void outdate_files();
  bool has_outdated_files() const;

  // Answered with the write's id once it is durable, or with an error if it is not stored.
  void add(Ticket ticket, std::string_view command, std::string_view user, uint64_t bytes_max);
  // Ends a turn: writes what was added, and removes the files that are done with. `stopping`: also
  // the one that is being appended to.
  void flush(Instant now, bool stopping);
  Instant next_deadline() const;

  // The oldest file. Those behind it must wait until it is gone. nullptr: there is none.
  const File* front() const { return files_.empty() ? nullptr : &files_.front(); }
  // Forgets the writes of that file up to this number.
  void drop_up_to(uint64_t number);

  bool empty() const { return files_.empty() && added_.empty(); }
  bool uses_disk() const { return writing_ || removing_ || !added_.empty(); }
  // Since the start, those included that it found: the writes that became durable, and were dropped.
  uint64_t stored() const { return stored_; }
  uint64_t dropped() const { return dropped_; }
  void add_to(EventualStatus& status) const;
  std::vector<store::KeyId> master_keys() const;  // of each file

 private:
  Result<void> load(const std::string& name, uint64_t stream, bool accepts_damage);
  bool keep(File& file, const Payload& batch);
  void write_batch();
  void batch_written(const Payload& body, const Answers& waiting, const Result<void>& written);
  void remove_finished_file();
  void rewrite_file();
  File* find(const std::string& name);
  bool appends_to(const File& file) const { return (open_ || writing_) && &file == &files_.back(); }

  world::World& world_;
  const NodeId node_;
  Answers& answers_;
  std::shared_ptr<const store::Keyring> keys_;
  std::deque<File> files_;
  uint64_t last_sequence_ = 0;
  uint64_t stream_ = 0;  // drawn for the first write
  uint64_t last_number_ = 0;
  PayloadBuilder batch_;
  Answers added_;      // those in batch_, with the replies that they get if all goes well
  bool open_ = false;  // the next batch goes into the last file
  bool wide_ = false;
  bool writing_ = false;
  bool removing_ = false;  // or rewriting
  Instant close_at_{0};    // an open file whose writes are all applied
  Instant full_until_{0};  // the disk was full lately
  Instant remove_from_{0}, rewrite_from_{0};
  uint64_t bytes_ = 0;           // of the writes in files_
  uint64_t unstored_bytes_ = 0;  // of those on their way there
  uint64_t stored_ = 0, dropped_ = 0, accepted_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>();
};

}  // namespace coterie::node
