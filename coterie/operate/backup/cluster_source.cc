// See cluster_source.h.
#include "coterie/operate/backup/cluster_source.h"

#include <algorithm>
#include <chrono>
#include <thread>

#include "coterie/base/codec.h"
#include "coterie/client/redis_link.h"
#include "coterie/server/encryption/cryptography.h"

namespace coterie::backup {

namespace {

constexpr client::LinkTimeouts link_timeouts{.connect = seconds(5), .reply = seconds(15)};
constexpr Duration stop_look_interval = milliseconds(20);

class NodeLink final : public Link {
 public:
  explicit NodeLink(client::RedisLink link) : link_(std::move(link)) {}
  Result<void> send(std::span<const std::string_view> words) override { return link_.send(words); }
  Result<resp::Value> receive(Duration patience) override { return link_.receive(patience); }

 private:
  client::RedisLink link_;
};

}  // namespace

Result<std::unique_ptr<Link>> ClusterSource::connect(const client::RedisUrl& node) {
  COTERIE_TRY(link, client::RedisLink::connect(node, link_timeouts));
  return std::unique_ptr<Link>(std::make_unique<NodeLink>(std::move(link)));
}

Instant ClusterSource::now() const { return client::Stream::now(); }

uint32_t ClusterSource::random() {
  char bytes[sizeof(uint32_t)];
  encryption::openssl_cryptography().fill_random(bytes);
  return load_le<uint32_t>(bytes);
}

void ClusterSource::wait(Duration time) {
  for (const Instant end = now() + time; !is_interrupted() && now() < end;) {
    const Duration rest = std::min(end - now(), stop_look_interval);
    std::this_thread::sleep_for(std::chrono::nanoseconds(rest.ns));
  }
}

}  // namespace coterie::backup
