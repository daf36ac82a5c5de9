// A running cluster as the source of a backup, with this machine's clock.
#pragma once

#include <atomic>
#include <utility>
#include <vector>

#include "coterie/operate/backup/node_reader.h"

namespace coterie::backup {

// Set by signal handlers.
struct Requests {
  std::atomic<bool> stop = false, reload = false;
};

class ClusterSource final : public Source {
 public:
  // `requests` outlives the source. Null: there are none.
  explicit ClusterSource(std::vector<client::RedisUrl> urls, Requests* requests = nullptr)
      : urls_(std::move(urls)), requests_(requests) {}

  std::vector<client::RedisUrl> urls() override { return urls_; }
  Result<std::unique_ptr<Link>> connect(const client::RedisUrl& node) override;
  Instant now() const override;
  uint32_t random() override;
  void wait(Duration time) override;
  bool stopping() const override { return requests_ != nullptr && requests_->stop; }
  bool take_reload_request() override {
    return requests_ != nullptr && requests_->reload.exchange(false);
  }

 private:
  bool is_interrupted() const { return stopping() || (requests_ != nullptr && requests_->reload); }

  std::vector<client::RedisUrl> urls_;
  Requests* requests_ = nullptr;
};

}  // namespace coterie::backup
