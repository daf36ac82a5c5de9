// A hash: fields with values (commands/hash.cc), of which some may have a deadline
// (commands/hash_expiry.cc).
//
// A small hash is packed (packed_fields.h), and can keep the order of insertion. In any other, the fields
// without a deadline are in one tree, in the order of their hashes, and the others in two more, by field and by
// deadline. An expired field stays until remove_expired() takes it. Ranks go by deadline, so the live
// fields are always those from rank expired() on: counting, listing and picking them never walks
// over expired ones.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <span>
#include <string_view>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/server/state/containers/bytes.h"
#include "coterie/server/state/containers/cow_tree.h"
#include "coterie/server/state/containers/heap_estimate.h"
#include "coterie/server/state/containers/packed_or_large.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/values/deadlines.h"
#include "coterie/server/state/values/packed_fields.h"

namespace coterie::state {

class CollectionTrees;  // collection_trees.h

struct FieldText {
  ElementText field;
  ElementText value;
};

struct HashField {
  Bytes field;
  Bytes value;

  FieldText text() const { return {ElementText(field.view()), ElementText(value.view())}; }
};

struct HashTraits {
  using Element = HashField;
  using Storage = LeafStorage;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 63;  // a leaf takes 2.5 KiB, one of the allocator's sizes
  using Probe = std::string_view;
  static Probe probe(const HashField& element) { return element.field.view(); }
  static uint64_t place(Probe field) { return hash_of(field); }
  static uint64_t digest(const HashField& element) { return digest(element.text()); }
  static uint64_t digest(const FieldText& element) {
    return hash_of(element.value.view(), hash_of(element.field.view(), 2));
  }
};

struct ExpiringField : HashField {
  int64_t deadline_ms = 0;
};

struct ExpiringFieldTraits : HashTraits {
  using Element = ExpiringField;
  static constexpr unsigned leaf_max = 63;  // a leaf takes 3 KiB, one of the allocator's sizes
  static uint64_t digest(const ExpiringField& element) {
    return digest(element.text(), element.deadline_ms);
  }
  static uint64_t digest(const FieldText& element, int64_t deadline_ms) {
    Digest digest;
    digest.add(HashTraits::digest(element));
    digest.add(static_cast<uint64_t>(deadline_ms));
    return digest.value();
  }
};

class HashValue {
 public:
  using Packed = PackedFields::Pairs;
  // The fields with a deadline, or those without one, with ranks of their own. Valid until the hash is
  // changed. Places, and the order of the expiring fields, are defined only after sorted_by_place().
  class Part {
   public:
    Part(const HashValue& hash, bool expiring);

    uint64_t size() const;
    uint64_t place_at(uint64_t rank) const;
    uint64_t rank_of_place(uint64_t place) const;  // how many have a lower one
    // Visits those of `count` fields that have not expired.
    void visit(uint64_t first, uint64_t count, int64_t now_ms,
               const std::function<void(const FieldText&)>& visit) const;

   private:
    friend class HashValue;
    uint64_t index_at(uint64_t rank) const;  // in the packed form

    const HashValue& hash_;
    bool expiring_;
    PackedFields::Indexes indexes_;  // if the hash is packed
  };

  static constexpr std::string_view type_name = "hash";
  static constexpr int64_t deadline_ms_max = (int64_t{1} << 46) - 1;  // of a field, as in Redis
  static constexpr uint64_t deadline_allowance = 40;                  // in content_bytes()

  bool is_packed() const { return form_.is_packed(); }  // no reply may depend on it
  // The value. None: the field is absent or expired.
  std::optional<ElementText> find(std::string_view field, int64_t now_ms) const;
  uint64_t expired(int64_t now_ms) const;  // how many fields are

  // All that follows takes expired fields for present.
  uint64_t size() const {
    return is_packed() ? packed().size() : trees().persistent.size() + expiring_size();
  }
  FieldText at(uint64_t rank) const;  // REQUIRES: rank < size()
  // Calls visit(const FieldText&) for up to `count` fields from rank `first`, in order.
  template <class Visit>
  void visit(uint64_t first, uint64_t count, Visit&& visit) const {
    if (count == 0) return;
    if (is_packed()) {
      visit_packed(first, [&](const FieldText& one, int64_t) { return visit(one), --count > 0; });
    } else {
      trees().visit(first,
                    [&](const HashField& one, int64_t) { return visit(one.text()), --count > 0; });
    }
  }
  // In the order of ranks, each field of such a hash could cost a block (docs/decisions/0117-blocks.md). So
  // whoever wants all fields takes them by place.
  bool is_listed_by_place() const;
  // Calls visit(field, deadline) for up to `count` fields from that position, also for expired ones. Those with
  // a deadline come first. REQUIRES: is_listed_by_place()
  void visit_by_place(uint64_t first, uint64_t count,
                      const std::function<void(const FieldText&, int64_t)>& visit) const;
  HashValue sorted_by_place() const;
  Part persistent_fields() const { return {*this, false}; }
  Part expiring_fields() const { return {*this, true}; }
  // REQUIRES: !is_packed()
  const CowTree<HashTraits>& persistent_tree() const { return trees().persistent; }
  const CowTree<ExpiringFieldTraits>& expiring_tree() const { return trees().expiring; }

  bool has_stored_leaves() const {
    return !is_packed() &&
           (trees().persistent.has_stored_leaves() || trees().expiring.has_stored_leaves() ||
            trees().by_deadline.has_stored_leaves());
  }

  bool has_deadlines() const {
    return is_packed() ? fields().has_deadlines() : !trees().expiring.empty();
  }
  uint64_t expiring_size() const {
    return is_packed() ? fields().expiring_size() : trees().expiring.size();
  }
  int64_t deadline_ms(std::string_view field) const;  // no_deadline: it has none, or is absent
  int64_t first_deadline_ms() const;                  // no_deadline: no field has one
  int64_t last_deadline_ms() const;                   // no_deadline: some field has none

  // Changes. REQUIRES: the views are none into this hash; a deadline is no_deadline, or from 1 to
  // deadline_ms_max.
  // True: the field is new.
  bool set(std::string_view field, std::string_view value, int64_t deadline_ms = no_deadline,
           FieldOrder order = FieldOrder::by_place);
  // REQUIRES: it is there
  void set_deadline(std::string_view field, int64_t deadline_ms,
                    FieldOrder order = FieldOrder::by_place);
  bool erase(std::string_view field);                      // false: it is not there
  uint64_t remove_expired(int64_t now_ms, uint64_t most);  // the earliest first; returns how many

  // What each type of value has; see value.h. If has_deadlines(), each element is written with one.
  uint64_t elements() const { return size(); }
  uint64_t content_bytes() const;
  uint64_t heap_bytes() const;
  uint64_t digest() const;
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool read_element(snapshot::FrameReader& in, bool with_deadline = false);
  bool defragment(Mover& mover);

 private:
  friend class CollectionTrees;
  struct Trees {
    explicit Trees(const PackedFields& fields);

    CowTree<HashTraits> persistent;
    CowTree<ExpiringFieldTraits> expiring;
    CowTree<DeadlineTraits> by_deadline;           // of the expiring ones
    estimate::Texts<PackedItem::bytes_max> texts;  // of all fields and values

    bool contains(std::string_view field) const;
    const ExpiringField* find_expiring(std::string_view field) const;
    bool set(std::string_view field, std::string_view value, int64_t deadline_ms);
    void insert(HashField element, int64_t deadline_ms);  // REQUIRES: it is not there
    HashField take(std::string_view field);               // REQUIRES: it is there
    // Calls visit(const HashField&, deadline) -> bool from a rank on, until it returns false.
    template <class Visit>
    void visit(uint64_t first, Visit&& visit) const {
      bool more = true;
      by_deadline.visit(first, [&](const Deadline& one) {
        const HashField* found = expiring.find(one.key.view());
        HashField copy;  // the visitor may push its block out of the cache
        if (expiring.has_stored_leaves()) found = &(copy = *found);
        return more = visit(*found, one.deadline_ms);
      });
      if (!more) return;
      persistent.visit(first - std::min(first, expiring.size()),
                       [&](const HashField& element) { return visit(element, no_deadline); });
    }
  };

  static FieldText text_of(const Packed& packed, Packed::Cursor field) {
    return {packed.text(field), packed.text(packed.next_text(field))};
  }
  const PackedFields& fields() const { return form_.packed(); }
  const Packed& packed() const { return fields().pairs(); }
  const Trees& trees() const { return form_.large(); }
  uint64_t text_bytes() const { return is_packed() ? packed().text_bytes() : trees().texts.bytes; }
  int64_t deadline_at(uint64_t rank) const;  // REQUIRES: rank < expiring_size()
  void pack_if_small();
  uint64_t order_digest() const;  // REQUIRES: is_packed()

  // As Trees::visit(), with a FieldText.
  template <class Visit>
  void visit_packed(uint64_t first, Visit&& visit) const {
    const Packed& all = packed();
    if (!has_deadlines())
      return all.visit(first,
                       [&](Packed::Cursor one) { return visit(text_of(all, one), no_deadline); });
    const uint64_t expiring = expiring_size();
    for (; first < expiring; ++first) {
      const PackedFields::Expiry one = fields().expiry_at(first);
      if (!visit(text_of(all, all.seek(one.index)), one.deadline_ms)) return;
    }
    if (first >= all.size()) return;
    const Part rest = persistent_fields();
    all.visit(rest.index_at(first - expiring), [&](Packed::Cursor one) {
      return !rest.indexes_[PackedFields::index_of(one)] || visit(text_of(all, one), no_deadline);
    });
  }

  PackedOrLarge<PackedFields, Trees> form_;
};

}  // namespace coterie::state
