// The steps that one pass of a speculation has noted for each group, and the questions to their owners.
// A hash stands for each step together with those before it. So a reply that an owner has given, or a snapshot
// that it has kept, is used only after exactly the same steps.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string_view>
#include <vector>

#include "coterie/server/shard/speculation/transaction_speculation.h"

namespace coterie::shard {

class StepLog {
 public:
  struct Noted {
    state::Step step;
    uint64_t hash = 0;
    uint64_t bytes = 0;
    bool grows = false;
  };
  // The hash of a step that would come next. `bytes` and `salt` distinguish that step from any other.
  uint64_t hash_of_next(GroupId group, std::string_view bytes, uint64_t salt) const;
  Noted& note(GroupId group, state::Step step, std::string_view bytes, uint64_t salt);
  size_t size() const { return order_.size(); }
  void keep(size_t count);  // drops all later steps. REQUIRES: there are no questions
  uint64_t bytes() const { return bytes_; }

  // The owner is to answer the group's last step, or else `read`, which is never committed.
  struct Question {
    uint64_t hash = 0;
    std::optional<state::CommandStep> read = {};
    std::optional<state::Crossing> crossing = {};
  };
  void ask(GroupId group, Question question);
  void drop_questions() { questions_.clear(); }
  void begin_guessing();  // the steps from here on may turn out wrong
  // For each group, its questions and the steps that its kept snapshot lacks.
  std::map<GroupId, OwnerSpeculation> owner_speculations(const Knowledge& known) const;

  void move_steps_to(Speculated& result, int64_t time_ms);  // each step with a time gets `time_ms`

 private:
  struct OfGroup {
    std::vector<Noted> steps;
    size_t certain = 0;  // how many steps were noted before the first guess
  };
  struct Asked {
    Question question;
    size_t after = 0;  // so many steps come before it
    bool is_guessed = false;
  };
  OwnerSpeculation owner_speculation(const OfGroup& group, const std::vector<Asked>& questions,
                                     KeptSnapshot kept) const;

  std::map<GroupId, OfGroup> groups_;
  std::map<GroupId, std::vector<Asked>> questions_;
  std::vector<GroupId> order_;
  uint64_t bytes_ = 0;
  bool guessing_ = false;
};

}  // namespace coterie::shard
