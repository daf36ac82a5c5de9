// See protection_keeper.h.
#include "coterie/server/serve/security/protection_keeper.h"

#include <utility>

#include "coterie/server/log/keyring.h"

namespace coterie::server {

namespace {
constexpr Duration protection_tend_interval = milliseconds(200);
}  // namespace

ProtectionKeeper::ProtectionKeeper(const ServeOptions& options, ProtectionRecord found)
    : options_(options),
      saved_(std::move(found)),
      demands_secret_(saved_.demands_secret && has_password()) {
  std::vector<world::PeerKey>& keys = secret_->keys = saved_.peer_keys;
  if (has_password()) {
    const world::PeerKey newest = world::key_of_password(options.password);
    std::erase(keys, newest);
    keys.insert(keys.begin(), newest);
  }
  // The oldest is the one that a member which has long been down may need.
  if (keys.size() > world::peer_keys_max)
    keys.erase(keys.begin() + (world::peer_keys_max - 1), keys.end() - 1);
  secret_->is_demanded = demands_secret_;
  secret_->trusts_network = options.peers_may_be_remote;
}

node::NodeSafeguards ProtectionKeeper::safeguards() const {
  return {safeguards_of(options_) & ~ended_, safeguards_lacked_by(options_), demands_secret_};
}

void ProtectionKeeper::tend(world::NetWorld& world, node::ControlGroup& control, Instant now,
                            bool allows_all_clients) {
  // A node may be restarted with other settings as soon as it has said that its old key is unused.
  const store::KeyId master_key = options_.keys ? options_.keys->current() : 0;
  const bool has_other_key = std::exchange(master_key_, master_key) != master_key;
  if (now < tend_at_ && control.is_enrolled() == was_enrolled_ && !has_other_key) return;
  tend_at_ = now + protection_tend_interval;
  was_enrolled_ = control.is_enrolled();
  ended_ = allows_all_clients ? bit_of(Safeguard::client_allow_list) : 0;
  if (!secret_->keys.empty()) follow_members(control);
  // No stranger may claim a lone node, not even while it is empty.
  secret_->is_demanded =
      demands_secret_ || (has_password() && !options_.join && control.may_be_claimed());
  control.set_safeguards(safeguards());
  // An empty directory has nothing to protect, and its flags may still be corrected.
  if (control.belongs_to() && options_.node_parameters.stand_in != StandIn::temporary)
    save(world, control);
}

void ProtectionKeeper::follow_members(const node::ControlGroup& control) {
  using enum world::PeerSecret::Proof;
  bool all_proved = true, all_newest = true, all_open = true;
  bool one_demands = false, one_is_open = !has_password();
  const raft::Membership members = control.membership().newest;
  for (const NodeId peer : control.peers()) {
    const node::Hello* hello = control.hello_of(peer);
    const raft::Member* member = members.find(peer);
    if (hello == nullptr && (member == nullptr || !member->replica))
      continue;  // it is only awaited
    const auto found = secret_->proofs.find(peer);
    const auto proof = hello == nullptr || found == secret_->proofs.end() ? none : found->second;
    const bool is_open = hello != nullptr && (hello->safeguards & bit_of(Safeguard::login)) == 0;
    all_proved = all_proved && proof != none;
    all_newest = all_newest && proof == newest_key;
    all_open = all_open && is_open;
    one_demands = one_demands || (proof != none && hello->demands_secret);
    // An empty node is no member yet, and cannot end the demand.
    one_is_open = one_is_open || (is_open && hello->belongs_to());
  }
  const bool is_settled = control.is_enrolled() && control.has(Feature::cluster_safeguards);
  demands_secret_ = !one_is_open && (demands_secret_ || one_demands || (all_proved && is_settled));
  if (!control.is_enrolled()) return;
  if (all_newest) secret_->keys.resize(1);
  if (all_open && !has_password()) secret_->keys.clear();
}

void ProtectionKeeper::save(world::NetWorld& world, const node::ControlGroup& control) {
  // What the node has no use for now, such as a login for HTTP, it needs again with its next port.
  uint32_t known = 0;
  for (const auto& [safeguard, has] : protection_of(options_)) known |= bit_of(safeguard);
  ProtectionRecord record{safeguards().has | (saved_.safeguards & ~known), demands_secret_};
  if (!control.peers().empty()) record.peer_keys = secret_->keys;
  if (!record.peer_keys.empty()) record.master_key = master_key_;
  if (record == saved_) return;
  const Result<void> written = save_protection(options_, record);
  if (written) saved_ = std::move(record);
  if (!std::exchange(has_complained_, !written) && !written)
    world.log(world::LogLevel::warning, written.error().message);
}

}  // namespace coterie::server
