// The links between all nodes of a cluster on this machine, each through the fault proxy. A node keeps
// its own address, and only connects to its peers at other ports.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "coterie/tools/relay/link_rules.h"
#include "coterie/tools/relay/proxy.h"

namespace coterie::relay {

class Relay {
 public:
  // Node N listens for its peers on 127.0.0.1, at peer_ports[N - 1]. Fault::io: there are too few
  // sockets or ports.
  static Result<Relay> start(const std::vector<uint16_t>& peer_ports);

  // The value of that node's --peer-routes.
  std::string routes_of(uint64_t node) const;
  // Holds from its return.
  void set(LinkTable table);
  const LinkTable& table() const { return table_; }

 private:
  Relay() = default;

  std::unique_ptr<Proxy> proxy_;
  std::map<std::pair<uint64_t, uint64_t>, uint16_t> ports_;  // by who connects and who listens
  LinkTable table_;
};

}  // namespace coterie::relay
