// Any text as an address: host:port, the URL of a node, and a target of torture. What is read can be
// written, and is then read as the same by all of them.
#include <string>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/client/redis_url.h"
#include "coterie/client/warning.h"
#include "coterie/server/net/sockets/address.h"
#include "coterie/tools/torture/target.h"

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  using namespace coterie;
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  client::set_warning_handler(
      [](const std::string& line) { COTERIE_ASSERT(line.find('\n') == line.npos); });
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
  for (const client::RedisUrl& url :
       client::parse_redis_urls(text).value_or(std::vector<client::RedisUrl>())) {
    const std::string written = url.text_with_password();
    COTERIE_ASSERT(client::parse_redis_urls(fmt::format("{0},{0}", written)) ==
                   std::vector(2, url));
  }
  // Whatever follows a password, no error shows it.
  for (const char* front : {"redis://:hunter2@", "redis://a/0?password=hunter2"}) {
    const auto urls = client::parse_redis_urls(front + std::string(text));
    COTERIE_ASSERT(urls || urls.error().message.find("hunter2") == text.npos ||
                   text.find("hunter2") != text.npos);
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
