// See packet_network.h.
#include "coterie/tools/torture/packet_network.h"

#include <cstdlib>
#include <sstream>

#include <fmt/format.h>
#include <unistd.h>

#include "coterie/tools/torture/net_namespace.h"

namespace coterie::torture {

namespace {

constexpr uint16_t port_for_clients = 24'000, port_for_peers = 24'100;
constexpr uint64_t bridge_number = 254;
// Without one, a node would accept only clients from its own namespace.
constexpr const char* node_password = "torture";
constexpr const char* empty_rules =
    "add table bridge torture; add counter bridge torture dropped; "
    "add chain bridge torture faults { type filter hook forward priority filter; }";

// In a range that is reserved for tests (RFC 2544).
std::string host_address(uint64_t number) { return fmt::format("198.18.0.{}", number); }

Result<std::string> find_system_program(std::string_view name, std::string_view package) {
  const char* path = std::getenv("PATH");
  std::istringstream folders(fmt::format("{}:/usr/sbin:/sbin", path == nullptr ? "" : path));
  for (std::string folder; std::getline(folders, folder, ':');) {
    std::string program = fmt::format("{}/{}", folder, name);
    if (::access(program.c_str(), X_OK) == 0) return program;
  }
  return fail(Fault::not_found,
              fmt::format("the program {} is missing: install the package {}", name, package));
}

// ARP still passes. Otherwise the sender would learn that the host is unreachable.
std::string drop_rule(const ScheduledFault& fault, uint64_t from, uint64_t to) {
  const bool some =
      fault.kind == FaultKind::loss && (fault.nodes.contains(from) || fault.nodes.contains(to));
  if (!some && !blocks(fault, from, to)) return {};
  return fmt::format(
      "; add rule bridge torture faults ip saddr {} ip daddr {} {} counter name dropped drop",
      host_address(from), host_address(to),
      some ? fmt::format("numgen random mod 100 < {}", fault.loss_percent) : "");
}

class PacketNetwork final : public Network {
 public:
  PacketNetwork(std::string ip, std::string nft, std::unique_ptr<NetNamespace> bridge)
      : ip_(std::move(ip)), nft_(std::move(nft)), bridge_(std::move(bridge)) {}

  Result<void> connect(uint64_t nodes) {
    COTERIE_CHECK(bridge_->run({nft_, empty_rules}));
    COTERIE_CHECK(bridge_->run({ip_, "link", "add", "hub", "type", "bridge"}));
    COTERIE_CHECK(bring_up(*bridge_, "hub", bridge_number));
    for (uint64_t node = 1; node <= nodes; ++node) {
      COTERIE_TRY(host, NetNamespace::create());
      COTERIE_CHECK(bridge_->run({ip_, "link", "add", fmt::format("node{}", node), "up", "master",
                                  "hub", "type", "veth", "peer", "eth0", "netns", host->path()}));
      COTERIE_CHECK(bring_up(*host, "eth0", node));
      hosts_.push_back(std::move(host));
    }
    COTERIE_TRY(visit, bridge_->visit());
    visit_ = std::move(visit);
    return {};
  }

  client::RedisUrl url(uint64_t node) const override {
    return {.host = host_address(node), .port = port_for_clients, .password = node_password};
  }

  std::string peer_address(uint64_t /*from*/, uint64_t to) const override {
    return fmt::format("{}:{}", host_address(to), port_for_peers);
  }

  Result<os::ProcessId> spawn(uint64_t node, os::SpawnOptions options) override {
    options.arguments.insert(options.arguments.end(),
                             {"--insecure-network", "--requirepass", node_password});
    return hosts_.at(node - 1)->spawn(options);
  }

  Result<void> set_faults(const std::vector<ScheduledFault>& faults) override {
    // One call is one transaction, so no packet meets half of the rules.
    std::vector<std::string> words{nft_, "flush chain bridge torture faults"};
    for (const ScheduledFault& fault : faults) {
      std::string& rules = words.emplace_back();
      for (uint64_t from = 1; from <= hosts_.size(); ++from) {
        for (uint64_t to = 1; to <= hosts_.size(); ++to) {
          if (from != to) rules += drop_rule(fault, from, to);
        }
      }
    }
    COTERIE_CHECK(bridge_->run(words));
    return {};
  }

  Result<std::optional<uint64_t>> dropped_packets() const override {
    COTERIE_TRY(listing, bridge_->run({nft_, "list counter bridge torture dropped"}));
    std::istringstream words(listing);
    uint64_t packets = 0;
    for (std::string word; words >> word;) {
      if (word == "packets" && words >> packets) return packets;
    }
    return fail(Fault::io, fmt::format("{} does not say how many packets were dropped", nft_));
  }

 private:
  Result<void> bring_up(const NetNamespace& place, const std::string& link, uint64_t number) const {
    COTERIE_CHECK(place.run({ip_, "address", "add", host_address(number) + "/24", "dev", link}));
    COTERIE_CHECK(place.run({ip_, "link", "set", link, "up"}));
    COTERIE_CHECK(place.run({ip_, "link", "set", "lo", "up"}));
    return {};
  }

  std::string ip_, nft_;
  std::unique_ptr<NetNamespace> bridge_;
  std::vector<std::unique_ptr<NetNamespace>> hosts_;  // by node - 1
  std::unique_ptr<NetNamespace::Visit> visit_;
};

}  // namespace

Result<std::unique_ptr<Network>> make_packet_network(uint64_t nodes) {
  COTERIE_TRY(ip, find_system_program("ip", "iproute2"));
  COTERIE_TRY(nft, find_system_program("nft", "nftables"));
  COTERIE_TRY(bridge, NetNamespace::create());
  auto network = std::make_unique<PacketNetwork>(std::move(ip), std::move(nft), std::move(bridge));
  COTERIE_CHECK(network->connect(nodes));
  return network;
}

}  // namespace coterie::torture
