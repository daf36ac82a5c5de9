// A hash: fields with values (commands_hash.cc), of which some may have a deadline
// (commands_hash_expiry.cc).
//
// Fields without a deadline are in one tree, in the order of their hashes. The others are in two
// more trees, by field and by deadline, which exist only while there are such fields. An expired
// field stays until remove_expired() takes it. Ranks go by deadline, so the live fields are always
// those from rank expired() on: counting, listing and picking them never walks over expired ones.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <utility>

#include "coterie/base/digest.h"
#include "coterie/store/state/bytes.h"
#include "coterie/store/state/command.h"
#include "coterie/store/state/cow_tree.h"
#include "coterie/store/state/deadlines.h"
#include "coterie/store/state/snapshot_format.h"

namespace coterie::state {

struct HashField {
  Bytes field;
  Bytes value;
};

struct HashTraits {
  using Element = HashField;
  static constexpr bool ordered = true;
  static constexpr unsigned leaf_max = 64;
  using Probe = std::string_view;
  static Probe probe(const HashField& element) { return element.field.view(); }
  static uint64_t place(Probe field) { return hash_of(field); }
  static uint64_t digest(const HashField& element) {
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
    Digest digest;
    digest.add(HashTraits::digest(element));
    digest.add(static_cast<uint64_t>(element.deadline_ms));
    return digest.value();
  }
};

class HashValue {
 public:
  static constexpr std::string_view type_name = "hash";
  static constexpr int64_t deadline_ms_max = (int64_t{1} << 46) - 1;  // of a field, as in Redis
  static std::span<const CommandDefinition> commands();

  HashValue() = default;
  HashValue(const HashValue& other) : persistent_(other.persistent_), word_(other.word_) {
    if (has_deadlines()) ++expiring().references;
  }
  HashValue(HashValue&& other) noexcept
      : persistent_(std::move(other.persistent_)), word_(std::exchange(other.word_, word_of(0))) {}
  HashValue& operator=(HashValue other) noexcept {
    persistent_ = std::move(other.persistent_);
    std::swap(word_, other.word_);
    return *this;
  }
  ~HashValue();

  const Bytes* find(std::string_view field, int64_t now_ms) const;  // nullptr: absent or expired
  uint64_t expired(int64_t now_ms) const;                           // how many fields are

  // All that follows takes expired fields for present.
  uint64_t size() const { return persistent_.size() + expiring_size(); }
  const HashField& at(uint64_t rank) const;  // REQUIRES: rank < size()
  // Calls visit(const HashField&) for up to `count` fields from rank `first`, in order.
  template <class Visit>
  void visit(uint64_t first, uint64_t count, Visit&& visit) const {
    if (count == 0) return;
    visit_while(first,
                [&](const HashField& element, int64_t) { return visit(element), --count > 0; });
  }
  // The fields without a deadline and those with one, each in the order of their hashes.
  const CowTree<HashTraits>& persistent_fields() const { return persistent_; }
  CowTree<ExpiringFieldTraits> expiring_fields() const {
    return has_deadlines() ? expiring().by_field : CowTree<ExpiringFieldTraits>();
  }

  bool has_deadlines() const { return (word_ & 1) == 0; }
  int64_t deadline_ms(std::string_view field) const;  // no_deadline: it has none, or is absent
  int64_t first_deadline_ms() const;                  // no_deadline: no field has one
  int64_t last_deadline_ms() const;                   // no_deadline: some field has none

  // Changes. REQUIRES: the views are none into this hash; a deadline is no_deadline, or from 1 to
  // deadline_ms_max.
  // True: the field is new.
  bool set(std::string_view field, std::string_view value, int64_t deadline_ms = no_deadline);
  void set_deadline(std::string_view field, int64_t deadline_ms);  // REQUIRES: it is there
  bool erase(std::string_view field);                              // false: it is not there
  uint64_t remove_expired(int64_t now_ms, uint64_t most);  // the earliest first; returns how many

  // What each type of value has; see value.h. If has_deadlines(), each element is written with one.
  uint64_t elements() const { return size(); }
  uint64_t content_bytes() const;
  uint64_t digest() const;
  uint64_t write_elements(uint64_t first, snapshot::ElementWriter& out) const;
  bool read_element(snapshot::FrameReader& in, bool with_deadline = false);

 private:
  struct Expiring {
    uint32_t references = 1;
    uint64_t hash_bytes = 0;  // bytes(), whose place the reference to this has taken
    CowTree<ExpiringFieldTraits> by_field;
    CowTree<DeadlineTraits> by_deadline;
  };

  static constexpr uint64_t word_of(uint64_t bytes) { return bytes << 1 | 1; }
  uint64_t bytes() const;  // of all fields and values
  void set_bytes(uint64_t bytes);
  // REQUIRES: has_deadlines()
  Expiring& expiring() const { return *reinterpret_cast<Expiring*>(word_); }
  Expiring& expiring_for_write();  // made if there is none, copied if it is shared
  uint64_t expiring_size() const { return has_deadlines() ? expiring().by_field.size() : 0; }
  const ExpiringField* find_expiring(std::string_view field) const;
  void insert(HashField element, int64_t deadline_ms);  // REQUIRES: it is not there
  HashField take(std::string_view field);               // REQUIRES: it is there

  // Calls visit(const HashField&, deadline) -> bool from a rank on, until it returns false.
  template <class Visit>
  void visit_while(uint64_t first, Visit&& visit) const {
    bool more = true;
    if (has_deadlines()) {
      expiring().by_deadline.visit(first, [&](const Deadline& one) {
        return more = visit(*find_expiring(one.key.view()), one.deadline_ms);
      });
    }
    if (!more) return;
    persistent_.visit(first - std::min(first, expiring_size()),
                      [&](const HashField& element) { return visit(element, no_deadline); });
  }

  CowTree<HashTraits> persistent_;
  // A Value has room for one more word. Odd: word_of(bytes()). Even: a counted Expiring*.
  uint64_t word_ = word_of(0);
};

}  // namespace coterie::state
