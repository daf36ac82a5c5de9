// Without TLS, the two ends of a link prove to each other that they know the cluster's password, by
// challenge and response (HMAC, RFC 2104; docs/formats/peer_link.md). The dialler proves it first, so
// a stranger who connects gets nothing against which to try passwords.
//
// While the password is changed node by node, a node also has the keys of its earlier passwords, and
// one key in common is enough. Frames are neither hidden nor signed: that takes TLS.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/server/net/peers/local_owner.h"

namespace coterie::world {

inline constexpr size_t peer_keys_max = 4;
inline constexpr size_t proof_bytes = 32;  // also of a challenge
inline constexpr size_t response_bytes = (1 + peer_keys_max) * proof_bytes;

using PeerKey = std::array<char, 32>;
PeerKey key_of_password(std::string_view password);  // takes some milliseconds, on purpose

// The links and their owner share it, on the loop's thread.
struct PeerSecret {
  // `newest_key`: it is the first of both nodes. A certificate counts as that.
  enum class Proof : uint8_t { none, earlier_key, newest_key };

  std::vector<PeerKey> keys;  // the newest first, and at most peer_keys_max
  bool is_demanded = false;   // no link without a proof is made or kept
  std::map<NodeId, Proof>
      proofs;  // of the peers that are connected to this node; the links write it

  // Whether the node believes a peer that has given no proof.
  bool trusts(LocalOwner owner) const {
    return trusts_network || owner == LocalOwner::this_account ||
           (owner == LocalOwner::unknown && !guards_users);
  }
  bool trusts_network = true;  // false: only this account of the machine
  bool guards_users = false;   // the cluster has some
};

// One end of one exchange. The functions of each end are called in their order.
class SecretExchange {
 public:
  // The end that has accepted the connection. REQUIRES: `response` has response_bytes
  std::string challenge(std::string_view preamble);
  PeerSecret::Proof check_response(const PeerSecret& secret, std::string_view response);
  std::string confirmation(std::string_view answer) const;

  // The dialler.
  std::string respond(const PeerSecret& secret, std::string_view preamble,
                      std::string_view challenge);
  bool check_confirmation(const PeerSecret& secret, std::string_view answer,
                          std::string_view confirmation) const;

  bool has_begun() const { return !transcript_.empty(); }

 private:
  std::string transcript_;  // the preamble, and the random bytes of both ends
  std::optional<PeerKey> common_key_;
};

}  // namespace coterie::world
