// See key_changes.h.
#include "coterie/tools/trial/key_changes.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/server/log/backlog_format.h"
#include "coterie/server/log/segment_format.h"
#include "coterie/server/log/snapshot.h"
#include "coterie/server/log/snapshot_format.h"
#include "coterie/server/log/value_format.h"
#include "coterie/server/node/testing/inspect.h"
#include "coterie/tools/trial/cluster/served_node.h"
#include "coterie/tools/trial/cluster/stall.h"

namespace coterie::trial {

namespace {

constexpr size_t keys_in_pool = 6;  // few, so that a node also returns to an earlier key
constexpr int64_t key_change_pause_ms_max = 4'000;
constexpr size_t markers_max = 24;
// Not counting zeros: the few numbers of an empty block could stand in any file.
constexpr size_t marker_bytes_min = 16;
constexpr uint64_t segment_key_at = 64;
// The polynomial of CRC32C. Added to any bytes, it leaves their CRC as it is; added to a ciphertext
// of GCM, it does the same to the plaintext.
constexpr uint64_t invisible_change = 0x1'05EC'76F1;
constexpr uint64_t invisible_change_bytes = 5;

store::Cryptography* real_cryptography = nullptr;

struct FileHeader {
  store::KeyId master = 0;
  uint64_t end = 0;
};

// Of a segment, snapshot or backlog file, finished or not. None: it is another file, or its header is bad.
std::optional<FileHeader> header_of(std::string_view content) {
  if (const auto segment = store::decode_segment_header(content)) {
    const store::DataKey key{segment->wrapped_key, nullptr};
    return FileHeader{key.master(), store::segment_header_bytes};
  }
  if (const auto backlog = store::decode_backlog_header(content))
    return FileHeader{backlog->key.master(), content.size()};
  const auto snapshot = store::load_snapshot_header(
      content.size(), [&](uint64_t offset, uint64_t size_bytes) -> Result<Payload> {
        return Payload::copy_of(content.substr(offset, size_bytes));
      });
  if (!snapshot) return std::nullopt;
  return FileHeader{snapshot->key.master(), store::snapshot_block_offset(*snapshot, 0)};
}

}  // namespace

void use_cryptography(store::Cryptography& cryptography) { real_cryptography = &cryptography; }

bool tamper(sim::SimDisk& disk, const std::string& name, uint64_t offset, uint64_t seed) {
  const std::string content = disk.content(name);
  const auto header = header_of(content);
  if (!header || header->master == 0 || seed % 3 == 0) return false;
  if (seed % 3 == 1 && store::segment_sequence(name)) {
    disk.flip_bit(name, segment_key_at + seed / 3 % 16, 0);  // the master key's id, or the nonce
    return true;
  }
  if (offset < header->end || offset + invisible_change_bytes > content.size()) return false;
  for (unsigned bit = 0; bit < 8 * invisible_change_bytes; ++bit) {
    if ((invisible_change >> bit & 1) != 0) disk.flip_bit(name, offset + bit / 8, bit % 8);
  }
  return true;
}

// Its random bytes stand for the kernel's: no crash of a node sets them back.
class KeyChanges::SeededCryptography final : public store::Cryptography {
 public:
  explicit SeededCryptography(uint64_t seed) : random_(seed) {}

  std::unique_ptr<store::Cipher> cipher(const store::KeyBytes& key) override {
    return std::make_unique<WatchedCipher>(real_cryptography->cipher(key), nonces_[key], repeated_);
  }
  store::KeyId key_id(const store::KeyBytes& key) override {
    return real_cryptography->key_id(key);
  }
  void fill_random(std::span<char> bytes) override {
    for (char& byte : bytes) byte = static_cast<char>(random_.below(256));
  }
  bool nonce_repeated() const { return repeated_; }

 private:
  class WatchedCipher final : public store::Cipher {
   public:
    WatchedCipher(std::unique_ptr<store::Cipher> real, std::set<store::Nonce>& used, bool& repeated)
        : real_(std::move(real)), used_(used), repeated_(repeated) {}

    void encrypt(const store::Nonce& nonce, std::string_view associated, std::span<char> bytes,
                 char* tag) override {
      if (!used_.insert(nonce).second) repeated_ = true;
      real_->encrypt(nonce, associated, bytes, tag);
    }
    bool decrypt(const store::Nonce& nonce, std::string_view associated, std::span<char> bytes,
                 const char* tag) override {
      return real_->decrypt(nonce, associated, bytes, tag);
    }

   private:
    std::unique_ptr<store::Cipher> real_;
    std::set<store::Nonce>& used_;
    bool& repeated_;
  };

  Random random_;
  std::map<store::KeyBytes, std::set<store::Nonce>> nonces_;
  bool repeated_ = false;
};

KeyChanges::KeyChanges(sim::Simulation& simulation, const Plan& plan)
    : simulation_(simulation), plan_(plan), random_(mix_seed(plan.seed, 4'601)) {
  if (!plan.encryption) return;
  COTERIE_ASSERT(real_cryptography != nullptr);
  cryptography_ = std::make_unique<SeededCryptography>(mix_seed(plan.seed, 4'602));
  pool_.resize(keys_in_pool);
  ids_.reserve(keys_in_pool);
  for (store::KeyBytes& key : pool_) {
    cryptography_->fill_random(key);
    ids_.push_back(cryptography_->key_id(key));
  }
  all_keys_ = std::make_unique<store::Keyring>(*cryptography_, std::nullopt, pool_);
  for (uint64_t node = 1; node <= plan.nodes; ++node) {
    NodeKeys& keys = nodes_[NodeId(node)];
    keys.configured = random_.chance(0.75);
    if (keys.configured && random_.chance(0.7)) keys.current = random_.below(keys_in_pool);
  }
  markers_.emplace_back(2 * marker_bytes_min, 'x');  // what long values are padded with
}

KeyChanges::~KeyChanges() = default;

std::shared_ptr<const store::Keyring> KeyChanges::keyring_of(NodeId node) const {
  const NodeKeys& keys = nodes_.at(node);
  if (!keys.configured) return nullptr;
  std::optional<store::KeyBytes> current;
  if (keys.current) current = pool_[*keys.current];
  std::vector<store::KeyBytes> previous;
  previous.reserve(keys.previous.size());
  for (const size_t key : keys.previous) previous.push_back(pool_[key]);
  return std::make_shared<const store::Keyring>(*cryptography_, current, previous);
}

node::NodeOptions KeyChanges::prepare(node::NodeOptions options) {
  if (plan_.encryption) options.log.keys = keyring_of(options.node);
  return options;
}

void KeyChanges::start() {
  for (const auto& [node, keys] : nodes_) {
    const auto pause = [&] { return milliseconds(random_.between(1, key_change_pause_ms_max)); };
    for (Duration at = pause(); at < plan_.duration; at = at + pause()) {
      std::optional<size_t> key;
      if (random_.chance(0.85)) key = random_.below(keys_in_pool);
      simulation_.after(at, [this, id = node, key] { change(id, key); });
    }
  }
}

// A node that was started without the setting hears of it at its next start.
void KeyChanges::change(NodeId node, std::optional<size_t> key) {
  NodeKeys& keys = nodes_.at(node);
  if (keys.current) keys.previous.insert(*keys.current);
  keys.configured = true;
  keys.changed = keys.changed || keys.current != key;
  keys.current = key;
  keys.checked_in.reset();
  simulation_.poke(node, [this, node] {
    ServedNode* served = served_at(simulation_, node);
    if (served != nullptr && served->node()->status().encryption)
      served->sharded()->set_keys(keyring_of(node));
  });
}

bool KeyChanges::reports_up_to_date(NodeId node) const {
  const node::ControlGroup* served = node_of(simulation_, node);
  if (served == nullptr || node::inspect(served) == nullptr) return false;
  if (node::inspect(served)->log().keys() == nullptr) return false;
  const node::EncryptionStatus status = node::inspect(served)->snapshotter().renewal().status();
  if (!status.up_to_date || status.key_id != id_of(nodes_.at(node).current)) return false;
  return plan_.shards == 0 ||
         served_at(simulation_, node)->sharded()->status().encryption->up_to_date;
}

NodeId KeyChanges::behind(const std::vector<NodeId>& members) const {
  if (!plan_.encryption) return {};
  for (const NodeId node : members) {
    const node::ControlGroup* served = node_of(simulation_, node);
    const bool without_setting = served != nullptr && node::inspect(served) != nullptr &&
                                 node::inspect(served)->log().keys() == nullptr;
    if (!without_setting && !reports_up_to_date(node)) return node;
  }
  return {};
}

std::optional<std::string> KeyChanges::look() {
  if (!plan_.encryption) return std::nullopt;
  if (cryptography_->nonce_repeated()) return "a key was used twice with the same nonce";
  for (const NodeId node : simulation_.touched()) {
    if (const raft::Raft* raft = raft_of(simulation_, node)) note_markers(*raft);
    NodeKeys& keys = nodes_.at(node);
    const uint64_t incarnation = simulation_.node(node).incarnation();
    if (keys.checked_in == incarnation || !reports_up_to_date(node)) continue;
    keys.checked_in = incarnation;
    keys.previous.clear();
    if (std::exchange(keys.changed, false)) ++completed_;
    if (auto broken = check_files(node)) return broken;
  }
  return std::nullopt;
}

std::optional<std::string> KeyChanges::check_all_files() const {
  for (const auto& [node, keys] : nodes_) {
    if (!reports_up_to_date(node)) continue;
    if (auto broken = check_files(node)) return broken;
  }
  return std::nullopt;
}

// A sample of the entries: the intervals grow, so that old and new ones are among them.
void KeyChanges::note_markers(const raft::Raft& raft) {
  const Index last = raft.last_index();
  if (markers_.size() == markers_max || last.value <= marked_.value + marked_.value / 2) return;
  const Entry* entry = raft.entry_at(last);
  if (entry == nullptr || entry->kind != EntryKind::commands) return;
  std::string body = entry->body().text();
  const auto zeros = static_cast<size_t>(std::ranges::count(body, '\0'));
  if (body.size() - zeros < marker_bytes_min) return;
  markers_.push_back(std::move(body));
  marked_ = last;
}

std::optional<std::string> KeyChanges::check_files(NodeId node) const {
  const sim::SimDisk& disk = simulation_.disk(node);
  auto files = disk.removed_files();
  for (const std::string& name : disk.names()) files.emplace_back(name, disk.content(name));
  const store::KeyId current = id_of(nodes_.at(node).current);
  for (const auto& [name, content] : files) {
    auto header = header_of(content);
    if (const auto number = store::value_file_number(name.substr(name.find('-') + 1))) {
      if (const auto format = store::ValueFormat::decode_header(
              content.substr(0, store::value_header_bytes), *number))
        header = FileHeader{format->key.master(), 0};
    }
    if (header && header->master != current) {
      return fmt::format("node {} reports all files under the key {}, but that of {} is {}", node,
                         store::key_id_text(current), name, store::key_id_text(header->master));
    }
    if (current == 0) continue;
    for (const std::string& marker : markers_) {
      // From its first byte that is not zero: most of a segment is zeros.
      const size_t from = marker.find_first_not_of('\0');
      if (content.find(std::string_view(marker).substr(from)) == std::string::npos) continue;
      return fmt::format("node {} reports all files as encrypted, but {} shows users' data", node,
                         name);
    }
  }
  return std::nullopt;
}

}  // namespace coterie::trial
