// See proxy_network.h.
#include "coterie/tools/torture/proxy_network.h"

#include <map>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/base/random.h"
#include "coterie/tools/relay/proxy.h"

namespace coterie::torture {

namespace {

using relay::Cut;
using relay::DirectionFaults;
using relay::LinkFaults;
using relay::Proxy;

class ProxyNetwork final : public Network {
 public:
  ProxyNetwork(std::unique_ptr<Proxy> proxy, uint64_t seed)
      : proxy_(std::move(proxy)), random_(seed) {}

  Result<void> connect(uint64_t nodes) {
    // Two runs with one seed may be side by side: ports are not the seed's.
    relay::Ports ports(
        mix_seed(static_cast<uint64_t>(getpid()), static_cast<uint64_t>(os::monotonic_now().ns)));
    for (uint64_t to = 1; to <= nodes; ++to) {
      COTERIE_TRY(client_port, ports.free());
      COTERIE_TRY(peer_port, ports.free());
      client_ports_[to] = client_port;
      peer_ports_[to] = peer_port;
      for (uint64_t from = 1; from <= nodes; ++from) {
        if (from == to) continue;
        COTERIE_TRY(listener, ports.listen());
        proxy_->add(listener, peer_port);
        links_[{from, to}] = listener.port;
      }
    }
    return {};
  }

  client::RedisUrl url(uint64_t node) const override {
    return {.port = client_ports_.at(node), .password = {}};
  }

  std::string peer_address(uint64_t from, uint64_t to) const override {
    return fmt::format("127.0.0.1:{}", from == to ? peer_ports_.at(to) : links_.at({from, to}));
  }

  Result<os::ProcessId> spawn(uint64_t /*node*/, os::SpawnOptions options) override {
    return os::spawn(options);
  }

  Result<void> set_faults(const std::vector<ScheduledFault>& faults) override {
    faults_ = faults;
    refusing_ = false;
    set_links();
    return {};
  }

  // A reset kills the connections that are there, and refuses new ones half of the time.
  void repeat_faults() override {
    for (const ScheduledFault& fault : faults_) {
      if (fault.kind != FaultKind::reset) continue;
      refusing_ = random_.chance(0.5);
      set_links();
      for (const auto& [ends, port] : links_) {
        if (fault.nodes.contains(ends.first) || fault.nodes.contains(ends.second))
          proxy_->kill_connections(port);
      }
    }
  }

  Result<std::optional<uint64_t>> dropped_packets() const override { return std::nullopt; }

 private:
  void set_links() {
    for (const auto& [ends, port] : links_) proxy_->set(port, faults_of(ends.first, ends.second));
  }

  // Of the connections that `from` has dialled.
  LinkFaults faults_of(uint64_t from, uint64_t to) const {
    LinkFaults link{.forward = direction(from, to), .backward = direction(to, from)};
    for (const ScheduledFault& fault : faults_) {
      if (fault.kind == FaultKind::reset)
        link.refuse = refusing_ && (fault.nodes.contains(from) || fault.nodes.contains(to));
    }
    return link;
  }

  DirectionFaults direction(uint64_t sender, uint64_t receiver) const {
    DirectionFaults faults;
    for (const ScheduledFault& fault : faults_) {
      const bool sends = fault.nodes.contains(sender), receives = fault.nodes.contains(receiver);
      if (blocks(fault, sender, receiver)) faults.cut = fault.lossy ? Cut::swallowed : Cut::held;
      if (fault.kind == FaultKind::delay && sends) faults.delay = faults.jitter = fault.delay;
      if (fault.kind == FaultKind::narrow && (sends || receives))
        faults.bytes_per_second = fault.bytes_per_second;
    }
    return faults;
  }

  std::unique_ptr<Proxy> proxy_;
  Random random_;
  std::map<uint64_t, uint16_t> client_ports_, peer_ports_;   // by node
  std::map<std::pair<uint64_t, uint64_t>, uint16_t> links_;  // by who dials and who listens
  std::vector<ScheduledFault> faults_;
  bool refusing_ = false;
};

}  // namespace

Result<std::unique_ptr<Network>> make_proxy_network(uint64_t nodes, uint64_t seed) {
  COTERIE_TRY(proxy, Proxy::start(mix_seed(seed, 1)));
  auto network = std::make_unique<ProxyNetwork>(std::move(proxy), mix_seed(seed, 2));
  COTERIE_CHECK(network->connect(nodes));
  return network;
}

}  // namespace coterie::torture
