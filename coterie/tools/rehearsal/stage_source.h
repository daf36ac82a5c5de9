// A simulated cluster, as an operator's program reaches it: through real connections of its nodes.
#pragma once

#include <functional>
#include <span>
#include <string_view>

#include "coterie/operate/backup/node_reader.h"
#include "coterie/tools/trial/side/stage/stage.h"

namespace coterie::rehearsal {

class StageSource final : public backup::Source {
 public:
  // `stage` outlives it, and has its three founders.
  explicit StageSource(trial::Stage& stage) : stage_(stage) {}

  std::vector<client::RedisUrl> urls() override;
  Result<std::unique_ptr<backup::Link>> connect(const client::RedisUrl& node) override;
  Instant now() const override { return stage_.simulation().now() + skipped_; }
  uint32_t random() override { return static_cast<uint32_t>(stage_.random().next()); }
  void wait(Duration time) override;
  bool stopping() const override { return is_cut_off || stage_.broken().has_value(); }
  bool take_reload_request() override { return false; }

  double loss = 0;          // the share of the replies that are lost with their connections
  bool is_cut_off = false;  // nothing gets through, and the program is told to stop
  // True: the connection breaks soon after the request is sent, so that may or may not be executed.
  std::function<bool(std::span<const std::string_view>)> before_request;
  // The first is called when a request has been answered. Neither is called within itself.
  std::function<void(std::span<const std::string>)> after_request;
  std::function<void()> after_wait;

 private:
  class Line;

  trial::Stage& stage_;
  Duration skipped_ = {};  // a broken stage lets no time pass, but a program's waits must end
};

}  // namespace coterie::rehearsal
