// See plan_writer.h.
#include "coterie/operate/undo/plan_writer.h"

#include <algorithm>
#include <map>
#include <utility>

#include "coterie/operate/undo/restore_notes.h"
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

// WATCH does not notice deliveries and acknowledgements, so a transaction checks a stream's consumer groups with
// this script. It answers their digest, and fails if it is given another one.
constexpr std::string_view groups_script = R"(
local groups = redis.pcall('XINFO', 'GROUPS', KEYS[1])
local all = {groups}
for _, group in ipairs(groups) do table.insert(all, redis.call('XPENDING', KEYS[1], group[2])) end
local digest = redis.sha1hex(cmsgpack.pack(all))
if ARGV[1] and ARGV[1] ~= digest then return redis.error_reply('GROUPSCHANGED') end
return digest)";

// A large key is a batch of its own.
class BatchWriter {
 public:
  // `in_doubt`: the notes of transactions for these keys whose replies were lost.
  BatchWriter(LiveCluster& cluster, std::vector<PlannedKey*> keys,
              std::vector<std::string> in_doubt = {})
      : cluster_(cluster), open_(std::move(keys)), in_doubt_(std::move(in_doubt)) {}

  Result<void> run() {
    Result<void> done = write();
    // A cluster that is out of memory refuses the note, and deletions are what helps it.
    if (!done && done.error().fault == Fault::refused && !open_.empty() &&
        open_[0]->fate == Fate::remove) {
      adds_note_ = false;
      done = write();
    }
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
    const std::vector<PlannedKey*> keys = std::exchange(open_, {});
    const auto middle = keys.begin() + std::ssize(keys) / 2;
    COTERIE_CHECK(BatchWriter(cluster_, {keys.begin(), middle}, in_doubt_).run());
    return BatchWriter(cluster_, {middle, keys.end()}, in_doubt_).run();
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
    return open_.empty() ? cluster_.run({"UNWATCH"}) : execute(now_ms);
  }

  Result<void> execute(int64_t now_ms) {
    Transaction transaction(cluster_);
    COTERIE_CHECK(transaction.add({"ONERROR", "ROLLBACK"}));
    for (const PlannedKey* key : open_) {
      if (const auto found = groups_.find(key); found != groups_.end())
        COTERIE_CHECK(transaction.add({"EVAL_RO", groups_script, "1", key->name, found->second}));
      COTERIE_CHECK(add_write(*key, now_ms, transaction));
    }
    in_doubt_.push_back(make_note(cluster_, open_));
    if (adds_note_) COTERIE_CHECK(add_note(in_doubt_.back(), transaction));
    const Result<resp::Value> replies = transaction.execute();
    if (!replies && !replies.error().message.contains("GROUPSCHANGED"))
      return std::unexpected(replies.error());
    in_doubt_.pop_back();
    if (replies && !replies->is_null()) close_all();
    return {};
  }

  void close_all() {
    for (PlannedKey* key : std::exchange(open_, {})) key->is_done = true;
  }

  // Watches the open keys, and closes those that are not as the plan has seen them. Returns the time.
  Result<int64_t> look_again() {
    std::vector<std::string_view> names;
    names.reserve(open_.size());
    for (const PlannedKey* key : open_) {
      names.emplace_back(key->name);
      if (!key->seen.is_of_stream()) continue;
      COTERIE_TRY(digest, cluster_.ask({"EVAL_RO", groups_script, "1", key->name}));
      groups_[key] = digest.text;
    }
    COTERIE_TRY(seen, cluster_.read(names, true));
    for (const std::string& note : in_doubt_) {
      COTERIE_TRY(has_run, has_note(cluster_, note));
      if (has_run) close_all();
    }
    for (size_t i = 0; i < open_.size(); ++i) {
      open_[i]->is_done = seen.keys[i].equals(open_[i]->wanted, seen.now_ms);
      if (!open_[i]->is_done && !seen.keys[i].equals(open_[i]->seen, seen.now_ms))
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
  std::vector<std::string> in_doubt_;
  std::map<const PlannedKey*, std::string> groups_;  // what the script has answered for a stream
  bool adds_note_ = true;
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
  // Deletions come first, because the other keys may need their room.
  for (const bool removes : {true, false}) {
    for (PlannedKey& key : plan.keys) {
      if (!key.is_written() || (key.fate == Fate::remove) != removes) continue;
      if (is_large(key)) COTERIE_CHECK(write_batch());
      batch.push_back(&key);
      bytes += key.name.size() + (removes ? 0 : key.record->value.content_bytes());
      if (is_large(key) || batch.size() == batch_keys_max || bytes >= batch_bytes_max)
        COTERIE_CHECK(write_batch());
    }
    COTERIE_CHECK(write_batch());
  }
  return {};
}

}  // namespace coterie::undo
