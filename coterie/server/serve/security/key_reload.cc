// See key_reload.h.
#include "coterie/server/serve/security/key_reload.h"

#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/net/loop/signal_events.h"
#include "coterie/server/serve/security/node_audit.h"

namespace coterie::server {

namespace {
constexpr Duration key_check_interval = milliseconds(10);

std::string key_in_words(store::KeyId id) {
  return id == 0 ? "new files are not encrypted"
                 : "new files are encrypted under the key " + store::key_id_text(id);
}
}  // namespace

KeyReload::KeyReload(world::NetWorld& world, node::Node& node, ServeOptions& options,
                     NodeAudit* audit)
    : world_(world), node_(node), options_(options), audit_(audit), needed_(options.keys->ids()) {
  world_.log(world::LogLevel::info, key_in_words(options_.keys->current()));
  world_.on_hangup([this] { begin(); });
}

void KeyReload::begin() {
  again_ = reading_ != nullptr;
  if (again_) return;
  auto reading = std::make_shared<Reading>();
  auto thread = world::start_thread_without_signals([reading, read = options_.read_keys] {
    reading->keys = read();
    reading->done = true;
  });
  if (!thread) return adopt(std::unexpected(thread.error()));
  thread->detach();
  reading_ = std::move(reading);
  await_keys();
}

void KeyReload::await_keys() {
  if (!reading_->done) {
    world_.call_at(world_.now().monotonic + key_check_interval, [this] { await_keys(); });
    return;
  }
  adopt(std::exchange(reading_, nullptr)->keys);
  if (again_) begin();
}

void KeyReload::adopt(const Result<std::shared_ptr<const store::Keyring>>& keys) {
  const auto refuse = [&](const std::string& why) {
    if (audit_ != nullptr) audit_->reloaded("encryption-key", why);
    world_.log(world::LogLevel::warning, "the encryption keys stay as they are: " + why);
  };
  if (!keys) return refuse(keys.error().message);
  if (const auto files = node_.status().encryption; files && files->up_to_date) needed_.clear();
  if (const store::KeyId before = options_.keys->current(); before != 0) needed_.insert(before);
  std::vector<std::string> missing;
  std::vector<std::string> lost;
  for (const store::KeyId id : needed_) {
    if (!(*keys)->has(id))
      ((*keys)->is_lost(id) ? lost : missing).push_back(store::key_id_text(id));
  }
  if (!missing.empty()) {
    return refuse(fmt::format(
        "files may still need the key {}, which the source lacks. Keep a previous key until INFO "
        "shows encryption_up_to_date:1. If it is gone for good, add the line `lost {}`",
        fmt::join(missing, " and the key "), fmt::join(missing, "` and the line `lost ")));
  }
  if (audit_ != nullptr) audit_->reloaded("encryption-key", "");
  options_.keys = *keys;
  node_.set_keys(options_.keys);
  world_.log(world::LogLevel::info,
             "the encryption keys were read again: " + key_in_words(options_.keys->current()));
  if (lost.empty()) return;
  world_.log(
      world::LogLevel::warning,
      fmt::format("the files under the lost key {} are being replaced. Do not stop this node "
                  "until INFO shows encryption_up_to_date:1: it could not start again",
                  fmt::join(lost, " and the lost key ")));
}

}  // namespace coterie::server
