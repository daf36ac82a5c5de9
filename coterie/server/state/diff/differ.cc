// See differ.h.
#include "coterie/server/state/diff/differ.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "coterie/server/state/values/collection_trees.h"

namespace coterie::state {

namespace {

bool is_either_string(const Value& value) {
  return value.is(ValueType::string) || value.is(ValueType::paged_string);
}

uint64_t length_of_either_string(const Value& value) {
  return value.is(ValueType::string) ? value.string().size() : value.as<PagedString>().size();
}

bool is_packed_collection(const Value& value) {
  if (value.has_fields()) return value.fields().is_packed();
  if (value.is(ValueType::list)) return value.list().is_packed();
  if (value.is(ValueType::set)) return value.set().is_packed();
  return value.is(ValueType::sorted_set) && value.sorted_set().is_packed();
}

// REQUIRES: `after` is not shorter
class StringDiffer : public Differ {
 public:
  StringDiffer(const Value& before, const Value& after) : before_(before), after_(after) {}

  bool resume(WorkBudget& work, const Encoder& encode) override {
    static constexpr char zeros[1'024] = {};
    const uint64_t length = length_of_either_string(after_);
    for (; offset_ < length; work.charge(WorkBudget::work_of_element)) {
      if (!work.has_room()) return false;
      std::string_view old = piece_of(before_), now = piece_of(after_);
      if (old.data() != now.data() || old.size() != now.size()) {
        now = now.substr(0, sizeof zeros);
        // A paged string fills a gap with zeros when something is written behind it.
        if (old.empty() && after_.is(ValueType::paged_string) && offset_ + now.size() < length)
          old = {zeros, sizeof zeros};
        if (!old.starts_with(now) && !encode(WrittenBytes{offset_, now})) return false;
      }
      offset_ += now.size();
    }
    return true;
  }

 private:
  std::string_view piece_of(const Value& value) const {
    if (offset_ >= length_of_either_string(value)) return {};
    return value.is(ValueType::string) ? value.string().substr(static_cast<size_t>(offset_))
                                       : value.as<PagedString>().piece_at(offset_);
  }

  const Value &before_, &after_;
  uint64_t offset_ = 0;
};

class ElementDiffer : public Differ {
 public:
  ElementDiffer(const Value& before, const Value& after)
      : before_(unpacked(before)), after_(unpacked(after)) {}

  bool resume(WorkBudget& work, const Encoder& encode) override {
    if (after_.is(ValueType::set))
      return walk(before_.set().tree(), after_.set().tree(), at_, work, encode);
    if (after_.is(ValueType::sorted_set))
      return walk(before_.sorted_set().by_member(), after_.sorted_set().by_member(), at_, work,
                  encode);
    const HashValue &old = before_.hash(), &now = after_.hash();
    return walk(old.persistent_tree(), now.persistent_tree(), at_, work, encode) &&
           walk(old.expiring_tree(), now.expiring_tree(), expiring_at_, work, encode);
  }

 private:
  using Content = ElementChange::Content;

  // Each type with fields becomes a hash.
  static Value unpacked(const Value& value) {
    Value copy = value.has_fields() ? Value(ValueType::hash) : value;
    if (value.has_fields()) copy.hash() = value.fields();
    copy.load();
    if (is_packed_collection(copy)) CollectionTrees::for_write(copy);
    return copy;
  }

  static Content content(const Bytes&) { return {}; }
  static Content content(const ScoredMember& one) { return {.score = one.score}; }
  static Content content(const HashField& one) { return {one.value.view()}; }
  static Content content(const ExpiringField& one) { return {one.value.view(), one.deadline_ms}; }

  template <class Traits>
  bool walk(const CowTree<Traits>& before, const CowTree<Traits>& after, TreePosition& at,
            WorkBudget& work, const Encoder& encode) const {
    using Element = typename Traits::Element;
    const auto same = [](const Element& a, const Element& b) {
      const Content first = content(a), second = content(b);
      return first.score == second.score && first.deadline_ms == second.deadline_ms &&
             same_text(Traits::probe(a), Traits::probe(b)) && same_text(first.text, second.text);
    };
    return visit_changes(before, after, at, work, same,
                         [&](const Element* old, const Element* now) {
                           if (now != nullptr)
                             return encode(ElementChange{Traits::probe(*now), content(*now)});
                           const std::string_view name = Traits::probe(*old);
                           // A field that gains or loses its deadline moves to the hash's other tree.
                           return (after_.has_fields() && after_.hash().find(name, INT64_MIN)) ||
                                  encode(ElementChange{name, std::nullopt});
                         });
  }

  const Value before_, after_;
  TreePosition at_, expiring_at_;
};

class ListDiffer : public Differ {
 public:
  ListDiffer(const ListValue& before, const ListValue& after) : splices_(before, after) {}

  bool resume(WorkBudget& work, const Encoder& encode) override {
    return splices_.resume(work, encode);
  }

 private:
  ListSplices splices_;
};

class DocumentDiffer : public Differ {
 public:
  explicit DocumentDiffer(std::vector<json::Difference> all) : all_(std::move(all)) {}

  bool resume(WorkBudget& work, const Encoder& encode) override {
    for (; yielded_ < all_.size(); ++yielded_) {
      if (!work.has_room() || !encode(all_[yielded_])) return false;
      work.charge(WorkBudget::work_of_element);
    }
    return true;
  }

 private:
  std::vector<json::Difference> all_;
  size_t yielded_ = 0;
};

class StreamDiffer : public Differ {
 public:
  StreamDiffer(const Stream& before, const Stream& after) : before_(before), after_(after) {}

  bool resume(WorkBudget& work, const Encoder& encode) override {
    if (!walk_blocks(work, encode)) return false;
    has_counters_ = has_counters_ || encode(StreamCounters{});
    return has_counters_ && walk_groups(work, encode) && walk_messages(work, encode);
  }

 private:
  using Message = StreamProducers::Message;
  struct GroupPosition {
    bool has_begun = false;
    TreePosition made_consumers, pending, removed_consumers;
  };

  // It reads no stored block.
  bool walk_blocks(WorkBudget& work, const Encoder& encode) {
    const auto same = [](const StreamBlock& a, const StreamBlock& b) {
      if (a.base != b.base || a.last_added != b.last_added || a.added != b.added ||
          a.redis_bytes != b.redis_bytes || a.packed.is_stored() != b.packed.is_stored())
        return false;
      return a.packed.is_stored() ? a.packed.stored().name == b.packed.stored().name
                                  : a.packed == b.packed;
    };
    return visit_changes(before_.entries.blocks(), after_.entries.blocks(), blocks_, work, same,
                         [&](const StreamBlock* old, const StreamBlock* now) {
                           return encode(BlockChange{old, now, blocks_.after});
                         });
  }

  bool walk_groups(WorkBudget& work, const Encoder& encode) {
    const auto same = [](const StreamGroup& a, const StreamGroup& b) {
      return a.last_delivered == b.last_delivered && a.entries_read == b.entries_read &&
             a.consumers().shares_all_with(b.consumers()) &&
             a.pending().shares_all_with(b.pending()) && same_bytes(a.name, b.name);
    };
    const auto visit = [&](const StreamGroup* old, const StreamGroup* now) {
      group_.has_begun = group_.has_begun || encode(GroupChange{old, now});
      if (!group_.has_begun) return false;
      const StreamGroup none;
      if (now != nullptr && !walk_group(old != nullptr ? *old : none, *now, work, encode))
        return false;
      group_ = {};
      return true;
    };
    return visit_changes(before_.groups.all(), after_.groups.all(), groups_, work, same, visit);
  }

  bool walk_group(const StreamGroup& before, const StreamGroup& after, WorkBudget& work,
                  const Encoder& encode) {
    const std::string_view name = after.name.view();
    const auto same_consumer = [](const StreamConsumer& a, const StreamConsumer& b) {
      return a.seen_ms == b.seen_ms && a.active_ms == b.active_ms && same_bytes(a.name, b.name);
    };
    const auto same_entry = [](const PendingEntry& a, const PendingEntry& b) {
      return a.id == b.id && a.delivered_ms == b.delivered_ms && a.deliveries == b.deliveries &&
             same_bytes(a.consumer, b.consumer);
    };
    const auto walk_consumers = [&](TreePosition& at, bool removed) {
      return visit_changes(
          before.consumers(), after.consumers(), at, work, same_consumer,
          [&](const StreamConsumer* old, const StreamConsumer* now) {
            return (now == nullptr) != removed || encode(ConsumerChange{name, old, now});
          });
    };
    const auto visit = [&](const PendingEntry* old, const PendingEntry* now) {
      return encode(PendingChange{name, old, now});
    };
    return walk_consumers(group_.made_consumers, false) &&
           visit_changes(before.pending(), after.pending(), group_.pending, work, same_entry,
                         visit) &&
           walk_consumers(group_.removed_consumers, true);
  }

  bool walk_messages(WorkBudget& work, const Encoder& encode) {
    const CowTree<StreamProducers::MessageTraits> none;
    const bool forgotten = before_.producers.retention() != after_.producers.retention();
    const auto same = [](const Message& a, const Message& b) {
      return a.arrival == b.arrival && a.entry == b.entry && same_bytes(a.producer, b.producer) &&
             same_bytes(a.name, b.name);
    };
    const auto walk = [&](TreePosition& at, bool removed) {
      return visit_changes(forgotten ? none : before_.producers.messages(),
                           after_.producers.messages(), at, work, same,
                           [&](const Message* old, const Message* now) {
                             const Message* one = removed ? old : now;
                             return one == nullptr || encode(MessageChange{one, removed});
                           });
    };
    return walk(removed_messages_, true) && walk(added_messages_, false);
  }

  const Stream &before_, &after_;
  bool has_counters_ = false;
  TreePosition blocks_, groups_, removed_messages_, added_messages_;
  GroupPosition group_;  // of the one at groups_
};

}  // namespace

std::unique_ptr<Differ> Differ::between(const Value& before, const Value& after) {
  if (is_either_string(after)) {
    if (length_of_either_string(after) < length_of_either_string(before)) return nullptr;
    return std::make_unique<StringDiffer>(before, after);
  }
  if (after.is(ValueType::list)) {
    if (before.list().is_packed() || after.list().is_packed()) return nullptr;
    return std::make_unique<ListDiffer>(before.list(), after.list());
  }
  if (after.is(ValueType::stream))
    return std::make_unique<StreamDiffer>(before.stream().get(), after.stream().get());
  if (!after.is(ValueType::json)) return std::make_unique<ElementDiffer>(before, after);
  // The changes of a document are found in one step, so their size is bounded.
  const uint64_t text_bytes = after.json().root().weight().text_bytes;
  const uint64_t bytes_max = std::max(std::min<uint64_t>(text_bytes, 1 << 20), text_bytes / 16);
  auto all = json::differences(before.json().root(), after.json().root(), bytes_max);
  return all ? std::make_unique<DocumentDiffer>(*std::move(all)) : nullptr;
}

bool Differ::pays(const Value& before, const Value& after) {
  constexpr uint64_t small_bytes_max = 512;
  return before.type() == after.type() && after.content_bytes() > small_bytes_max &&
         after.elements() >= before.elements() / 2 && !is_packed_collection(before) &&
         !is_packed_collection(after);
}

bool element_differs(const Value& before, const Value& after, std::string_view name) {
  if (after.is(ValueType::set)) return before.set().contains(name) != after.set().contains(name);
  if (after.is(ValueType::sorted_set))
    return before.sorted_set().score(name) != after.sorted_set().score(name);
  const auto old = before.fields().find(name, INT64_MIN),
             now = after.fields().find(name, INT64_MIN);
  return !old || !now || old->view() != now->view() ||
         before.fields().deadline_ms(name) != after.fields().deadline_ms(name);
}

}  // namespace coterie::state
