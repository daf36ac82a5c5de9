// Applies entries to a state, and tells which selected keys each request has changed, by which command and for
// whom. It compares a key before and after the request, so work that was undone does not show. Nor do the
// streams of feeds, or keys that move between groups.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/operate/undo/selection.h"
#include "coterie/operate/undo/writer_notes.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/state.h"

namespace coterie::undo {

enum class Effect : uint8_t { created, changed, deleted };

// All of it is valid only during the call that gets it.
struct KeyChange {
  std::string_view key;
  Effect effect;
  const Cause& cause;
  const state::Record* before;  // nullptr: it was absent, or the tracker does not keep records
  const state::Record* after;   // nullptr: it is absent
};

// One tracker may serve all groups of a cluster.
class ChangeTracker final : private state::Observer, private state::KeyspaceWatcher {
 public:
  using Sink = std::function<void(const KeyChange&)>;

  // With `keeps_records`, each request that changes a part of a selected string copies it.
  ChangeTracker(Selection selection, bool keeps_records, Sink sink);

  // If it is set, a flush or a swap of the database calls it, and no key of those is reported.
  std::function<void(const Cause&)> on_whole_database;

  // As State::apply(). The state loses its copies of views, and `effects` must want all replies.
  void apply(const Entry& entry, state::State& state, state::ApplyEffects& effects);

 private:
  using SharedCause = std::shared_ptr<const Cause>;
  using Causes = std::map<std::string, SharedCause, std::less<>>;  // by key

  // A key as it was before the request.
  struct Touch {
    int64_t end_ms = INT64_MIN;  // INT64_MIN: it was not stored
    Revision revision = {};
    state::SharedRecord record = {};
    SharedCause cause = {};  // nullptr: it moves to or from another group
  };
  // What an entry does that no observer is told of.
  struct Unobserved {
    Causes by_key;
    SharedCause without_keys;  // such as FLUSHALL
    bool swaps = false, moves_keys = false;
  };

  void begin(state::ObservedCall& call) override;
  void end(state::ObservedCall& call, std::string_view reply) override;
  void begin_speculation() override;
  void end_speculation() override;
  void suspend(state::ObservedCall&) override {}
  void resume(state::ObservedCall&) override {}
  void refused(const state::CommandDefinition&, std::string_view) override {}
  void logged(std::string_view) override {}
  void failed_late(const state::CommandDefinition&) override {}
  void changing(const state::KeyPlace& place, const state::Record* stored) override;
  void flushing(uint8_t db) override;

  void look_ahead(const state::CommandView& request);
  void look_ahead(const state::Step& step);
  void name_keys(const state::CommandDefinition& command, std::span<const std::string_view> args,
                 const SharedCause& cause, Causes& causes) const;
  Author author_of(std::optional<uint32_t> user) const;
  SharedCause cause_of(std::string_view command, Cause::Within within,
                       std::optional<uint32_t> user) const;
  SharedCause observed_cause() const;
  SharedCause unobserved_cause(std::string_view key, const state::Record* stored);
  void touch(std::string_view key, const state::Record* stored, SharedCause cause);
  void touch_all(const SharedCause& cause);
  void place_new_key();
  void settle();
  void report(const std::string& key, const Touch& touch);

  const Selection selection_;
  const bool keeps_records_;
  const Sink sink_;
  const SharedCause unknown_ = std::make_shared<const Cause>(Cause{"unknown"});
  state::StateData* data_ = nullptr;  // during apply()
  std::vector<const state::ObservedCall*> calls_;
  bool is_speculating_ = false;
  Unobserved unobserved_;
  WriterNotes primary_writers_;  // in a standby, of the current round
  Causes prepared_;              // by transactions across groups, which a later entry applies
  SharedCause waiter_;           // that was served last
  SharedCause swap_;             // nullptr: the request exchanges no databases
  std::map<std::string, Touch, std::less<>> touched_;
  // A key that is being added to some database, and the records of the selected one until then.
  std::optional<std::string> new_key_;
  uint64_t records_before_new_key_ = 0;
};

}  // namespace coterie::undo
