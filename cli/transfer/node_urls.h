// The nodes of --url, for the programs that keep a connection of their own instead of a client::Client.
#pragma once

#include <vector>

#include "cli/operate/cluster_flags.h"

namespace coterie::cli {

// As in a client, a node that is named without a login has that of the first. Errors as
// ClusterFlags::urls().
inline Result<std::vector<client::RedisUrl>> node_urls(const ClusterFlags& cluster) {
  COTERIE_TRY(urls, cluster.urls());
  for (client::RedisUrl& url : urls) {
    if (!url.login().empty()) continue;
    url.user = urls.front().user;
    url.password = urls.front().password;
  }
  return urls;
}

}  // namespace coterie::cli
