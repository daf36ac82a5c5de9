// Lets the real code of backups and restores run against a Stage, through connections that can fail.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string_view>
#include <vector>

#include "coterie/operate/backup/node_reader.h"
#include "coterie/tools/trial/side/stage/stage.h"

namespace coterie::trial {

class StagedSource final : public backup::Source {
 public:
  explicit StagedSource(Stage& stage) : stage_(stage) {}

  std::vector<client::RedisUrl> urls() override;
  Result<std::unique_ptr<backup::Link>> connect(const client::RedisUrl& node) override;
  Instant now() const override { return stage_.simulation().now(); }
  uint32_t random() override { return static_cast<uint32_t>(stage_.random().next()); }
  void wait(Duration time) override { stage_.pass(time); }
  bool stopping() const override { return is_killed || stage_.broken().has_value(); }
  bool take_reload_request() override { return false; }

  // Is called before each request. True: the connection breaks soon after it is sent, so it may or may not be executed.
  std::function<bool(std::span<const std::string_view> words)> before_request;
  bool is_killed = false;  // nothing is sent any more

 private:
  class Line;

  Stage& stage_;
};

}  // namespace coterie::trial
