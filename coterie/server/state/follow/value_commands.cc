// See value_commands.h. The deltas of strings, sets, hashes and sorted sets are here.
#include "coterie/server/state/follow/value_commands.h"

#include "coterie/server/state/commands/string_handlers.h"
#include "coterie/server/state/edits/tree_changes.h"

namespace coterie::state::follow {

namespace {

Progress done_if(bool has_ended) { return has_ended ? Progress::done : Progress::paused; }

class StringDelta : public ValueCommands {
 public:
  StringDelta(std::string_view key, const Value& before, const Value& after)
      : key_(key), before_(before), after_(after) {}

  Progress write(CommandWriter& out) override {
    constexpr uint64_t block_bytes = 1'024;
    if (after_.size() < before_.size()) return Progress::gave_up;
    for (; offset_ < after_.size() && out.has_room();
         out.budget().charge(EditWriter::work_of_element)) {
      const std::string_view old = before_.piece_at(offset_);
      std::string_view now = after_.piece_at(offset_);
      if (old.data() != now.data() || old.size() != now.size()) {
        now = now.substr(0, block_bytes);
        if (!old.starts_with(now)) out.command("SETRANGE", key_, offset_, now);
      }
      offset_ += now.size();
    }
    return done_if(offset_ == after_.size());
  }

 private:
  const std::string_view key_;
  const StringText before_, after_;
  uint64_t offset_ = 0;
};

class SetDelta : public ValueCommands {
 public:
  SetDelta(std::string_view key, const SetValue& before, const SetValue& after)
      : key_(key), before_(before), after_(after) {}

  Progress write(CommandWriter& out) override {
    const auto put = [&](const Bytes* old, const Bytes* now) {
      now != nullptr ? out.command("SADD", key_, now->view())
                     : out.command("SREM", key_, old->view());
      return true;
    };
    return done_if(
        visit_changes(before_.tree(), after_.tree(), at_, out.budget(), same_bytes, put));
  }

 private:
  const std::string_view key_;
  const SetValue &before_, &after_;
  TreePosition at_;
};

class HashDelta : public ValueCommands {
 public:
  HashDelta(std::string_view key, const HashValue& before, const HashValue& after,
            rdb::Target target)
      : key_(key), before_(before), after_(after), target_(target) {}

  Progress write(CommandWriter& out) override {
    const auto same = [](const HashField& a, const HashField& b) {
      return same_bytes(a.field, b.field) && same_bytes(a.value, b.value);
    };
    const auto same_expiring = [&](const ExpiringField& a, const ExpiringField& b) {
      return a.deadline_ms == b.deadline_ms && same(a, b);
    };
    const auto put = [&](const HashField* old, const HashField* now) {
      if (now != nullptr) {
        write_field(out, key_, after_, now->text(), target_);
      } else if (!after_.find(old->field.view(), INT64_MIN)) {  // or else it is in the other tree
        out.command("HDEL", key_, old->field.view());
      }
      return true;
    };
    return done_if(visit_changes(before_.persistent_tree(), after_.persistent_tree(), persistent_,
                                 out.budget(), same, put) &&
                   visit_changes(before_.expiring_tree(), after_.expiring_tree(), expiring_,
                                 out.budget(), same_expiring, put));
  }

 private:
  const std::string_view key_;
  const HashValue &before_, &after_;
  const rdb::Target target_;
  TreePosition persistent_, expiring_;
};

class SortedSetDelta : public ValueCommands {
 public:
  SortedSetDelta(std::string_view key, const SortedSetValue& before, const SortedSetValue& after)
      : key_(key), before_(before.by_member()), after_(after.by_member()) {}

  Progress write(CommandWriter& out) override {
    const auto same = [](const ScoredMember& a, const ScoredMember& b) {
      return a.score == b.score && same_bytes(a.member, b.member);
    };
    const auto put = [&](const ScoredMember* old, const ScoredMember* now) {
      now != nullptr ? out.command("ZADD", key_, now->score, now->member.view())
                     : out.command("ZREM", key_, old->member.view());
      return true;
    };
    return done_if(visit_changes(before_, after_, at_, out.budget(), same, put));
  }

 private:
  const std::string_view key_;
  const SortedSetValue::MemberTree before_, after_;
  TreePosition at_;
};

class BloomFilterDelta : public ValueCommands {
 public:
  BloomFilterDelta(std::string_view key, const HashValue* before, const HashValue& after)
      : key_(key), must_unlink_(before == nullptr), after_(after.persistent_tree()) {
    if (before != nullptr) before_ = before->persistent_tree();
  }

  Progress write(CommandWriter& out) override {
    if (std::exchange(must_unlink_, false)) out.command("UNLINK", key_);
    bool has_lost_block = false;  // it is another filter
    const auto same = [](const HashField& a, const HashField& b) {
      return same_bytes(a.field, b.field) && same_bytes(a.value, b.value);
    };
    const auto put = [&](const HashField* /*old*/, const HashField* now) {
      if (now != nullptr) out.command("standby-filter", key_, now->field.view(), now->value.view());
      has_lost_block = now == nullptr;
      return !has_lost_block;
    };
    const bool has_ended = visit_changes(before_, after_, at_, out.budget(), same, put);
    return has_lost_block ? Progress::gave_up : done_if(has_ended);
  }

 private:
  using Tree = std::remove_cvref_t<decltype(std::declval<HashValue>().persistent_tree())>;

  const std::string_view key_;
  bool must_unlink_;
  Tree before_;
  const Tree after_;
  TreePosition at_;
};

template <class Collection>
bool are_trees(const Collection& before, const Collection& after) {
  return !before.is_packed() && !after.is_packed();
}

}  // namespace

void write_field(CommandWriter& out, std::string_view key, const HashValue& hash,
                 const FieldText& one, rdb::Target target) {
  out.command("HSET", key, one.field.view(), one.value.view());
  const int64_t deadline_ms = hash.deadline_ms(one.field.view());
  if (deadline_ms != no_deadline && target.has_field_deadlines())
    out.command("HPEXPIREAT", key, deadline_ms, "FIELDS", "1", one.field.view());
}

std::unique_ptr<ValueCommands> bloom_filter_delta(std::string_view key, const HashValue* before,
                                                  const HashValue& after) {
  return std::make_unique<BloomFilterDelta>(key, before, after);
}

std::unique_ptr<ValueCommands> value_delta(std::string_view key, const Value& before,
                                           const Value& after, rdb::Target target) {
  constexpr uint64_t small_bytes_max = 512;
  if (before.type() != after.type() || before.is_stored() || after.is_stored() ||
      after.content_bytes() <= small_bytes_max || after.elements() < before.elements() / 2)
    return nullptr;
  if (holds_string(after)) return std::make_unique<StringDelta>(key, before, after);
  if (after.is(ValueType::list) && are_trees(before.list(), after.list()))
    return list_delta(key, before.list(), after.list());
  if (after.is(ValueType::hash) && are_trees(before.hash(), after.hash()))
    return std::make_unique<HashDelta>(key, before.hash(), after.hash(), target);
  if (after.is(ValueType::set) && are_trees(before.set(), after.set()))
    return std::make_unique<SetDelta>(key, before.set(), after.set());
  if (after.is(ValueType::sorted_set) && are_trees(before.sorted_set(), after.sorted_set()))
    return std::make_unique<SortedSetDelta>(key, before.sorted_set(), after.sorted_set());
  if (after.is(ValueType::vector_set) && are_trees(before.fields(), after.fields()))
    return vector_set_delta(key, before.fields(), after.fields());
  if (after.is(ValueType::bloom_filter) && are_trees(before.fields(), after.fields()))
    return bloom_filter_delta(key, &before.fields(), after.fields());
  if (after.is(ValueType::stream))
    return stream_delta(key, before.stream().get(), after.stream().get(), target);
  return nullptr;
}

}  // namespace coterie::state::follow
