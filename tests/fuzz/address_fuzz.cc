// Any text as an address: host:port, the URL of a node, and a target of torture. What is read can be
// written, and is then read as the same by all of them.
#include <string>

#include "coterie/base/assert.h"
#include "coterie/client/redis_url.h"
#include "coterie/server/net/address.h"
#include "coterie/tools/torture/target.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  if (const auto place = world::parse_host_port(text)) {
    COTERIE_ASSERT(world::parse_host_port(place->text()).value() == *place);
    const auto url = client::parse_redis_url(place->text());
    if (place->port != 0)
      COTERIE_ASSERT(url && url->host == place->host && url->port == place->port);
  } else {
    COTERIE_ASSERT(!place.error().message.empty());
  }
  if (const auto url = client::parse_redis_url(text)) {
    const auto place = world::parse_host_port(url->address());
    COTERIE_ASSERT(place && place->host == url->host && place->port == url->port);
  } else {
    COTERIE_ASSERT(!url.error().message.empty());
  }
  for (const char* scheme : {"", "redis://", "etcd://"}) {
    const auto target = torture::parse_target(scheme + std::string(text));
    if (!target) continue;
    COTERIE_ASSERT(!target->nodes.empty());
    // It is sent to this machine only.
    for (const client::RedisUrl& node : target->nodes)
      COTERIE_ASSERT(world::is_loopback(node.host));
  }
  return 0;
}
