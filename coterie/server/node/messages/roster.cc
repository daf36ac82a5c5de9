// See roster.h.
#include "coterie/server/node/messages/roster.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/codec.h"
#include "coterie/base/mutant.h"
#include "coterie/base/text/host.h"
#include "coterie/base/text/readable.h"

namespace coterie::node {

namespace {

constexpr size_t peer_address_bytes_max = 259;  // the longest host name, and a port

std::string_view host_of_peer(std::string_view address) {
  const std::string_view host = address.substr(0, address.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

}  // namespace

const Seat* Roster::find(NodeId node) const {
  const auto at =
      std::find_if(seats.begin(), seats.end(), [&](const Seat& seat) { return seat.node == node; });
  return at == seats.end() ? nullptr : &*at;
}

Seat* Roster::find(NodeId node) { return const_cast<Seat*>(std::as_const(*this).find(node)); }

bool Roster::was_removed(NodeId node) const {
  return find(node) == nullptr &&
         (node <= removed_up_to ||
          std::find(removed.begin(), removed.end(), node) != removed.end());
}

// A roster from before the directory was made speaks of an earlier holder of the id.
bool Roster::bars(NodeId node, uint64_t generation) const {
  if (const Seat* seat = find(node))
    return seat->generation > generation && !COTERIE_MUTANT("old-data-take-the-new-seat");
  return was_removed(node) && (version > generation || COTERIE_MUTANT("old-removal-bars-new-node"));
}

void Roster::add(Seat seat) {
  seat.generation = was_removed(seat.node) ? version : 0;
  std::erase(removed, seat.node);
  const auto behind = std::find_if(seats.begin(), seats.end(),
                                   [&](const Seat& other) { return other.node > seat.node; });
  seats.insert(behind, std::move(seat));
}

void Roster::remove(NodeId node) {
  std::erase_if(seats, [&](const Seat& seat) { return seat.node == node; });
  removed.push_back(node);
  if (removed.size() <= removed_listed_max) return;
  removed_up_to = std::max(removed_up_to, removed.front());
  removed.erase(removed.begin());
}

std::string encode_roster(const Roster& roster) { return to_wire(roster).text(); }

Roster roster_in(std::string_view context, ClusterId cluster) {
  if (context.empty()) return {};
  auto roster = from_wire<Roster>(Payload::copy_of(context));
  return roster && roster->cluster == cluster ? *std::move(roster) : Roster();
}

bool is_well_formed(const Roster& roster) {
  NodeId last;
  for (const Seat& seat : roster.seats) {
    if (seat.node <= std::exchange(last, seat.node) || seat.node.value > node_id_max) return false;
    if (std::max(seat.address.size(), seat.stated.size()) > peer_address_bytes_max) return false;
  }
  // Raft may have taken in a node of --cluster while the roster was full.
  return roster.seats.size() <= 2 * seats_max && roster.removed.size() <= removed_listed_max;
}

bool is_on_loopback(std::string_view address) { return is_loopback_host(host_of_peer(address)); }

Result<void> check_peer_address(std::string_view address) {
  const size_t colon = address.rfind(':');
  const std::string_view host = host_of_peer(address);
  const std::string_view digits = colon == address.npos ? "" : address.substr(colon + 1);
  const bool lacks_brackets = host.find(':') != host.npos && host.data() == address.data();
  uint16_t port = 0;
  const char* end = digits.data() + digits.size();
  const bool has_port = std::from_chars(digits.data(), end, port).ptr == end && port != 0;
  if (!has_port || host.empty() || address.size() > peer_address_bytes_max || lacks_brackets ||
      !why_no_host(host).empty()) {
    return fail(Fault::invalid,
                fmt::format("'{}' is not a peer address: give HOST:PORT, as in 10.0.0.4:7579",
                            readable(address.substr(0, peer_address_bytes_max))));
  }
  if (!is_wildcard_host(host)) return {};
  return fail(Fault::invalid, fmt::format("nobody can connect to {}: give the name or the address "
                                          "at which the other nodes reach that node",
                                          address));
}

}  // namespace coterie::node
