// A running cluster as the source of a backup, with this machine's clock.
#pragma once

#include <atomic>
#include <functional>
#include <utility>
#include <vector>

#include "coterie/tools/backup/feed.h"

namespace coterie::backup {

// Set by signal handlers.
struct Requests {
  std::atomic<bool> stop = false, reload = false;
};

class ClusterSource final : public Source {
 public:
  using ReadUrls = std::function<std::vector<client::RedisUrl>()>;

  explicit ClusterSource(std::vector<client::RedisUrl> urls)
      : read_urls_([urls = std::move(urls)] { return urls; }) {}
  // For a program that runs on. `requests` outlives the source.
  ClusterSource(ReadUrls read_urls, Requests& requests)
      : read_urls_(std::move(read_urls)), requests_(&requests) {}

  std::vector<client::RedisUrl> urls() override { return read_urls_(); }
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

  ReadUrls read_urls_;
  Requests* requests_ = nullptr;
};

}  // namespace coterie::backup
