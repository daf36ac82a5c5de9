// See plan_writer.h.
#include "coterie/operate/undo/plan_writer.h"

#include <algorithm>
#include <utility>

#include "coterie/operate/undo/staged_value.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::undo {

namespace {

// A client has written one of the keys, or a slot has moved.
constexpr int conflicts_before_halving = 3, conflicts_of_one_key_max = 20;

bool is_large(const PlannedKey& key) {
  const state::Record* record = key.record.get();
  return key.fate != Fate::remove && (record->value.is(state::ValueType::paged_string) ||
                                      record->value.content_bytes() > batch_bytes_max);
}

// A large key is a batch of its own.
class BatchWriter {
 public:
  BatchWriter(LiveCluster& cluster, std::vector<PlannedKey*> keys)
      : cluster_(cluster), open_(std::move(keys)) {}

  Result<void> run() {
    Result<void> done = write();
    if (staged_) staged_->discard();
    return done;
  }

 private:
  Result<void> write() {
    for (int conflicts = 0; !open_.empty(); ++conflicts) {
      if (conflicts >= conflicts_before_halving && open_.size() > 1) return write_halves();
      if (conflicts == conflicts_of_one_key_max) return open_[0]->fate = Fate::kept, Result<void>();
      COTERIE_CHECK(cluster_.retry([this] { return attempt(); }));
    }
    return {};
  }

  Result<void> write_halves() {
    const auto middle = open_.begin() + std::ssize(open_) / 2;
    COTERIE_CHECK(BatchWriter(cluster_, {open_.begin(), middle}).run());
    return BatchWriter(cluster_, {middle, open_.end()}).run();
  }

  // Leaves the keys open if the transaction has not run.
  Result<void> attempt() {
    if (open_.empty()) return {};
    COTERIE_TRY(now_ms, look_again());
    if (!open_.empty() && is_large(*open_[0]) && open_[0]->wanted.exists(now_ms)) {
      if (!staged_) staged_.emplace(cluster_, open_[0]->name);
      COTERIE_TRY(is_ready, staged_->watch());
      if (!is_ready) {
        COTERIE_CHECK(cluster_.ask({"UNWATCH"}));
        return staged_->build(*open_[0]->record, now_ms);
      }
    }
    if (open_.empty()) return cluster_.run({"UNWATCH"});
    Transaction transaction(cluster_);
    for (const PlannedKey* key : open_) COTERIE_CHECK(add_write(*key, now_ms, transaction));
    const bool was_in_doubt = std::exchange(is_in_doubt_, true);
    COTERIE_TRY(replies, transaction.execute());
    is_in_doubt_ = was_in_doubt;
    if (replies.is_null()) return {};
    for (PlannedKey* key : std::exchange(open_, {})) key->is_done = true;
    return {};
  }

  // Watches the open keys, and closes those that are not as the plan has seen them. Returns the time.
  Result<int64_t> look_again() {
    std::vector<std::string_view> names;
    names.reserve(open_.size());
    for (const PlannedKey* key : open_) names.emplace_back(key->name);
    COTERIE_TRY(seen, cluster_.read(names, true));
    bool has_run = false;
    for (size_t i = 0; i < open_.size(); ++i) {
      open_[i]->is_done = seen.keys[i].equals(open_[i]->wanted, seen.now_ms);
      has_run |= is_in_doubt_ && open_[i]->is_done;
    }
    // If the transaction has run, a key that looks untouched has been deleted or written back since.
    for (size_t i = 0; i < open_.size(); ++i) {
      if (!open_[i]->is_done && (has_run || !seen.keys[i].equals(open_[i]->seen, seen.now_ms)))
        open_[i]->fate = Fate::kept;
    }
    std::erase_if(open_, [](const PlannedKey* key) { return key->is_done || !key->is_written(); });
    return seen.now_ms;
  }

  Result<void> add_write(const PlannedKey& key, int64_t now_ms, Transaction& transaction) {
    if (!key.wanted.exists(now_ms)) return transaction.add({"UNLINK", key.name});
    const int64_t deadline_ms = key.record->deadline_ms();
    if (is_large(key)) return staged_->add_rename(deadline_ms, transaction);
    return transaction.add({"RESTORE", key.name,
                            std::to_string(deadline_ms == state::no_deadline ? 0 : deadline_ms),
                            dump_of(key.record->value, now_ms), "REPLACE", "ABSTTL"});
  }

  LiveCluster& cluster_;
  std::vector<PlannedKey*> open_;
  bool is_in_doubt_ = false;  // the reply to a transaction was lost
  std::optional<StagedValue> staged_;
};

}  // namespace

Result<void> carry_out(Plan& plan, LiveCluster& cluster,
                       const std::function<void(uint64_t keys)>& progress) {
  std::vector<PlannedKey*> batch;
  uint64_t bytes = 0, keys = 0;
  const auto write_batch = [&]() -> Result<void> {
    keys += batch.size();
    bytes = 0;
    COTERIE_CHECK(BatchWriter(cluster, std::exchange(batch, {})).run());
    if (plan.stored_values != nullptr) plan.stored_values->trim();
    progress(keys);
    return {};
  };
  for (PlannedKey& key : plan.keys) {
    if (!key.is_written()) continue;
    if (is_large(key)) COTERIE_CHECK(write_batch());
    batch.push_back(&key);
    bytes += key.name.size() + (key.fate == Fate::remove ? 0 : key.record->value.content_bytes());
    if (is_large(key) || batch.size() == batch_keys_max || bytes >= batch_bytes_max)
      COTERIE_CHECK(write_batch());
  }
  return write_batch();
}

}  // namespace coterie::undo
