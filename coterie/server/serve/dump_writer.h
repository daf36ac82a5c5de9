// Writes a stand-in's data as an RDB file when Redis would: on request, at its save points, and when it
// stops (docs/operate/stand-in.md). The node's thread encodes a piece of a frozen copy in each turn, and
// another thread waits for the disk.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include "coterie/server/connection/context/dumps.h"
#include "coterie/server/net/net_world.h"
#include "coterie/server/serve/options/dump_files.h"

namespace coterie::server {

class Services;

class DumpWriter final : public Dumps {
 public:
  // `world` and `services` outlive it, and the world has no turn after its end.
  DumpWriter(world::NetWorld& world, Services& services, DumpOptions options);
  DumpWriter(const DumpWriter&) = delete;
  DumpWriter& operator=(const DumpWriter&) = delete;
  ~DumpWriter();

  // The node is ready. Changes count from here on.
  void start();
  // Stops all writes, saves, and calls `then`. False: no last dump is due, or it was begun before.
  bool save_last(std::function<void()> then);

  Result<void> check() const override;
  void save(Done done) override;
  node::SaveStatus status() const override;
  bool plan_last_save(std::optional<bool> wanted) override;

 private:
  struct Copy;

  uint64_t revision() const;
  std::string_view save_points() const;
  void watch_save_points();
  void await_last_writes(Instant give_up, const std::function<void()>& then);
  void begin();
  void encode();
  void write(bool is_last);
  void end(const Result<void>& outcome);

  world::NetWorld& world_;
  Services& services_;
  const DumpOptions options_;
  std::vector<Done> awaiting_this_, awaiting_next_;  // the first is empty between dumps
  std::unique_ptr<Copy> copy_;                       // null: the node has needed its memory
  std::string unwritten_;
  std::thread thread_;
  node::SaveStatus status_;
  Instant begun_, saved_at_;
  uint64_t frozen_revision_ = 0, saved_revision_ = 0;
  int64_t frozen_erasure_ms_ = 0, saved_erasure_ms_ = 0;
  std::optional<bool> wants_last_;
  bool has_started_ = false, is_stopping_ = false;
};

}  // namespace coterie::server
