// See users.h.
#include "coterie/server/state/acl/users.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/codec.h"
#include "coterie/base/digest.h"
#include "coterie/server/state/acl/rules.h"
#include "coterie/server/state/containers/one_copy.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/format/snapshot_format.h"

namespace coterie::state {

namespace {

constexpr uint32_t id_of_no_user = Caller::confirmed;  // in an encoding, the accounts end here

template <class Accounts>
auto place_of_name(Accounts& by_name, std::string_view name) {
  return std::ranges::lower_bound(by_name, name, {}, [](const SharedAccount& account) {
    return std::string_view(account->name);
  });
}

constexpr uint32_t job_user_id = Caller::confirmed;  // the serial numbers end below it

// Whether somebody who could log in before cannot any more.
bool locks_out(const acl::User& before, const acl::User& after) {
  if (!before.on) return false;
  if (!after.on) return true;
  if (after.nopass) return false;
  if (before.nopass) return true;
  return std::ranges::any_of(before.passwords, [&](const std::string& hash) {
    return std::ranges::find(after.passwords, hash) == after.passwords.end();
  });
}

}  // namespace

std::string Account::encoded() const {
  PayloadBuilder bytes;
  snapshot::FrameWriter out(bytes);
  out.put(id);
  out.put(locked_at);
  out.put_bytes(name);
  out.put_bytes(acl::describe(rules));
  return std::string(bytes.view());
}

const ConfiguredLogins::OfNode* ConfiguredLogins::of(uint64_t node) const {
  const auto found = std::ranges::find(nodes, node, &OfNode::node);
  return found == nodes.end() ? nullptr : &*found;
}

Users::Users() {
  store({.name = std::string(default_user_name), .rules = acl::unrestricted_user()});
}

const Users& Users::initial() {
  static const Users users;
  return users;
}

const Users::Slot* Users::slot_of(uint32_t id) const {
  const auto slot = std::ranges::lower_bound(by_id_, id, {}, &Slot::id);
  return slot != by_id_.end() && slot->id == id ? &*slot : nullptr;
}

const SharedAccount& Users::of_jobs() {
  static const SharedAccount account = std::make_shared<const Account>(
      Account{.id = job_user_id, .name = "(a job)", .rules = acl::unrestricted_user()});
  return account;
}

const Account* Users::find(uint32_t id) const {
  const Slot* slot = slot_of(id);
  return slot != nullptr ? slot->account.get() : id == job_user_id ? of_jobs().get() : nullptr;
}

SharedAccount Users::share(uint32_t id) const {
  const Slot* slot = slot_of(id);
  return slot != nullptr ? slot->account : id == job_user_id ? of_jobs() : nullptr;
}

SharedAccount Users::named(std::string_view name) const {
  const auto place = place_of_name(by_name_, name);
  return place != by_name_.end() && (*place)->name == name ? *place : nullptr;
}

// REQUIRES: it replaces the account of its id and name, or both are new and the id is the highest
void Users::store(Account account) {
  const std::string bytes = account.encoded();
  Slot slot{account.id, bytes.size(), hash_of(bytes),
            std::make_shared<const Account>(std::move(account))};
  bytes_ += slot.bytes;
  const auto by_name = place_of_name(by_name_, slot.account->name);
  const auto by_id = std::ranges::lower_bound(by_id_, slot.id, {}, &Slot::id);
  if (by_id == by_id_.end()) {
    by_name_.insert(by_name, slot.account);
    by_id_.push_back(std::move(slot));
    return;
  }
  bytes_ -= by_id->bytes;
  *by_name = slot.account;
  *by_id = std::move(slot);
}

Result<void> Users::put(Account account) {
  const SharedAccount before = named(account.name);
  if (before == nullptr && by_id_.size() >= users_max) {
    return fail(Fault::invalid,
                fmt::format("ERR too many users: at most {}. Delete some first", users_max));
  }
  const bool takes_serial = before == nullptr || locks_out(before->rules, account.rules);
  if (takes_serial && serial_ + 1 == Caller::confirmed)
    return fail(Fault::invalid, "ERR users have been created or locked as often as is possible");
  account.id = before == nullptr ? serial_ + 1 : before->id;
  account.locked_at = before == nullptr ? 0 : takes_serial ? serial_ + 1 : before->locked_at;
  const std::string bytes = account.encoded();
  if (before != nullptr && bytes == before->encoded()) return {};
  const uint64_t bytes_before = before == nullptr ? 0 : slot_of(before->id)->bytes;
  // The default user can always be reset, which is the way back for an operator.
  const bool grows =
      bytes.size() > bytes_before && (account.id != 0 || account.rules != acl::unrestricted_user());
  if (grows && bytes_ - bytes_before + bytes.size() > bytes_max) {
    return fail(Fault::invalid,
                fmt::format("ERR the rules of all users would take more than {} bytes: delete "
                            "users, or give them fewer rules",
                            bytes_max));
  }
  if (takes_serial) ++serial_;
  store(std::move(account));
  return {};
}

bool Users::remove(std::string_view name) {
  COTERIE_ASSERT(name != default_user_name);
  const SharedAccount account = named(name);
  if (account == nullptr) return false;
  const auto slot = std::ranges::lower_bound(by_id_, account->id, {}, &Slot::id);
  bytes_ -= slot->bytes;
  by_id_.erase(slot);
  by_name_.erase(place_of_name(by_name_, name));
  return true;
}

std::optional<Users> Users::replaced_by(const Users& primary) const {
  Users next;
  next.resets_ = resets_;
  next.configured_ = configured_;
  next.serial_ = std::max(serial_, primary.serial_);
  const uint32_t lock = next.serial_ + 1;
  if (lock == Caller::confirmed) return std::nullopt;
  for (const Slot& slot : primary.by_id_) {
    Account account = *slot.account;
    const Account* own = find(account.id);
    const bool keeps_logins =
        own != nullptr && own->name == account.name && !locks_out(own->rules, account.rules);
    account.locked_at = keeps_logins ? own->locked_at : lock;
    next.serial_ = std::max(next.serial_, account.locked_at);
    next.store(std::move(account));
  }
  return next;
}

bool Users::was_reset_by(std::string_view label) const {
  return std::ranges::find(resets_, label) != resets_.end();
}

void Users::note_reset(std::string_view label) {
  if (resets_.size() == resets_kept) resets_.erase(resets_.begin());
  resets_.emplace_back(label);
}

std::string Users::encode() const {
  PayloadBuilder bytes;
  snapshot::FrameWriter out(bytes);
  out.put(serial_);
  out.put(static_cast<uint32_t>(resets_.size()));
  for (const std::string& label : resets_) out.put_bytes(label);
  for (const Slot& slot : by_id_) bytes.append(slot.account->encoded());
  if (!configured_.nodes.empty()) {
    out.put(id_of_no_user);
    out.put_bytes(to_wire(configured_).view());
  }
  return std::string(bytes.view());
}

Result<Users> Users::decode(std::string_view bytes) {
  const auto malformed = [] { return fail(Fault::corrupt, "snapshot with malformed users"); };
  Users users;
  snapshot::FrameReader in(bytes);
  users.serial_ = in.get<uint32_t>();
  const auto resets = in.get<uint32_t>();
  if (resets > resets_kept || users.serial_ == Caller::confirmed) return malformed();
  for (uint32_t i = 0; i < resets; ++i) users.note_reset(in.get_bytes());
  for (bool first = true; first || !in.at_end(); first = false) {
    Account account;
    account.id = in.get<uint32_t>();
    if (!first && account.id == id_of_no_user) {
      auto configured = from_wire<ConfiguredLogins>(Payload::copy_of(in.get_bytes()));
      if (!configured || configured->nodes.empty() || !in.ok() || !in.at_end()) return malformed();
      users.configured_ = *std::move(configured);
      break;
    }
    account.locked_at = in.get<uint32_t>();
    account.name = in.get_bytes();
    auto rules = acl::parse_user(in.get_bytes());
    const bool in_order =
        first ? account.id == 0 && account.name == default_user_name
              : account.id > users.by_id_.back().id && users.named(account.name) == nullptr;
    if (!in.ok() || !rules || !in_order || !acl::check_user_name(account.name) ||
        std::max(account.id, account.locked_at) > users.serial_ || users.by_id_.size() >= users_max)
      return malformed();
    account.rules = *std::move(rules);
    users.store(std::move(account));
  }
  return users;
}

Result<std::shared_ptr<const Users>> Users::decode_shared(std::string_view bytes) {
  return one_copy_of<Users>(bytes, [&] { return decode(bytes); });
}

uint64_t Users::digest() const {
  Digest digest;
  digest.add(uint64_t{serial_});
  for (const std::string& label : resets_) digest.add(label);
  for (const Slot& slot : by_id_) digest.add(slot.digest);
  if (!configured_.nodes.empty()) digest.add(to_wire(configured_).view());
  return digest.value();
}

}  // namespace coterie::state
