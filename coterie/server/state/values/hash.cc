// See values/hash.h.
#include "coterie/server/state/values/hash.h"

#include "coterie/server/state/containers/defragment.h"

namespace coterie::state {

HashValue::Trees::Trees(const PackedFields& fields) {
  const Packed& packed = fields.pairs();
  packed.visit(0, [&](Packed::Cursor one) {
    const FieldText element = text_of(packed, one);
    insert({Bytes(element.field.view()), Bytes(element.value.view())},
           fields.deadline_ms(PackedFields::index_of(one)));
    return true;
  });
}

void HashValue::Trees::insert(HashField element, int64_t deadline_ms) {
  texts.add(element.field.size());
  texts.add(element.value.size());
  if (deadline_ms == no_deadline) {
    persistent.insert(std::move(element));
    return;
  }
  by_deadline.insert({deadline_ms, element.field});
  expiring.insert({std::move(element), deadline_ms});
}

HashField HashValue::Trees::take(std::string_view field) {
  HashField gone;
  if (find_expiring(field) == nullptr) {
    gone = persistent.take(field);
  } else {
    ExpiringField taken = expiring.take(field);
    by_deadline.take(DeadlineTraits::Probe{taken.deadline_ms, field});
    gone = {std::move(taken.field), std::move(taken.value)};
  }
  texts.remove(gone.field.size());
  texts.remove(gone.value.size());
  return gone;
}

const ExpiringField* HashValue::Trees::find_expiring(std::string_view field) const {
  return expiring.empty() ? nullptr : expiring.find(field);
}

bool HashValue::Trees::contains(std::string_view field) const {
  return persistent.find(field) != nullptr || find_expiring(field) != nullptr;
}

bool HashValue::Trees::set(std::string_view field, std::string_view value, int64_t deadline_ms) {
  if (deadline_ms == no_deadline) {
    if (HashField* old = persistent.find_for_write(field)) {
      texts.remove(old->value.size());
      texts.add(value.size());
      old->value = Bytes(value);
      return false;
    }
  }
  const bool replaces = (!expiring.empty() || deadline_ms != no_deadline) && contains(field);
  if (replaces) take(field);
  insert({Bytes(field), Bytes(value)}, deadline_ms);
  return !replaces;
}

HashValue::Part::Part(const HashValue& hash, bool expiring) : hash_(hash), expiring_(expiring) {
  if (!hash.is_packed() || size() == 0) return;
  const bool is_all = size() == hash.size();
  if (!is_all) indexes_ = hash.fields().earliest(hash.expiring_size());
  if (is_all || !expiring) indexes_.flip();
}

uint64_t HashValue::Part::size() const {
  return expiring_ ? hash_.expiring_size() : hash_.size() - hash_.expiring_size();
}

uint64_t HashValue::Part::index_at(uint64_t rank) const {
  if (size() == hash_.size()) return rank;
  size_t index = 0;
  for (uint64_t seen = 0; seen <= rank; ++index) seen += indexes_[index] ? 1 : 0;
  return index - 1;
}

uint64_t HashValue::Part::place_at(uint64_t rank) const {
  if (!hash_.is_packed())
    return expiring_ ? hash_.expiring_tree().place_at(rank)
                     : hash_.persistent_tree().place_at(rank);
  return HashTraits::place(hash_.packed().text(hash_.packed().seek(index_at(rank))).view());
}

uint64_t HashValue::Part::rank_of_place(uint64_t place) const {
  if (size() == 0) return 0;
  if (!hash_.is_packed())
    return expiring_ ? hash_.expiring_tree().rank_of_place(place)
                     : hash_.persistent_tree().rank_of_place(place);
  const auto index = static_cast<size_t>(hash_.packed().rank_of_place(place));
  return size() == hash_.size() ? index : (indexes_ << (indexes_.size() - index)).count();
}

void HashValue::Part::visit(uint64_t first, uint64_t count, int64_t now_ms,
                            const std::function<void(const FieldText&)>& visit) const {
  if (count == 0) return;
  if (!expiring_) return hash_.visit(hash_.expiring_size() + first, count, visit);
  if (!hash_.is_packed()) {
    return hash_.expiring_tree().visit(first, [&](const ExpiringField& one) {
      if (one.deadline_ms > now_ms) visit(one.text());
      return --count > 0;
    });
  }
  const PackedFields::Indexes expired = hash_.fields().earliest(hash_.expired(now_ms));
  hash_.packed().visit(index_at(first), [&](Packed::Cursor one) {
    const size_t index = PackedFields::index_of(one);
    if (!indexes_[index]) return true;
    if (!expired[index]) visit(text_of(hash_.packed(), one));
    return --count > 0;
  });
}

std::optional<ElementText> HashValue::find(std::string_view field, int64_t now_ms) const {
  if (is_packed()) {
    const Packed& all = packed();
    const auto found = all.find(field);
    if (!found || fields().is_expired(PackedFields::index_of(*found), now_ms)) return std::nullopt;
    return all.text(all.next_text(*found));
  }
  if (const HashField* found = trees().persistent.find(field))
    return ElementText(found->value.view());
  const ExpiringField* found = trees().find_expiring(field);
  if (found == nullptr || found->deadline_ms <= now_ms) return std::nullopt;
  return ElementText(found->value.view());
}

int64_t HashValue::deadline_ms(std::string_view field) const {
  if (!has_deadlines()) return no_deadline;
  if (is_packed()) {
    const auto found = packed().find(field);
    return found ? fields().deadline_ms(PackedFields::index_of(*found)) : no_deadline;
  }
  const ExpiringField* found = trees().expiring.find(field);
  return found == nullptr ? no_deadline : found->deadline_ms;
}

FieldText HashValue::at(uint64_t rank) const {
  COTERIE_ASSERT(rank < size());
  const uint64_t expiring = expiring_size();
  if (is_packed()) {
    const uint64_t index = expiring == 0     ? rank
                           : rank < expiring ? fields().expiry_at(rank).index
                                             : persistent_fields().index_at(rank - expiring);
    return text_of(packed(), packed().seek(index));
  }
  if (rank >= expiring) return trees().persistent.at(rank - expiring)->text();
  return trees().expiring.find(trees().by_deadline.at(rank)->key.view())->text();
}

uint64_t HashValue::expired(int64_t now_ms) const {
  if (!has_deadlines()) return 0;
  return is_packed() ? fields().expired(now_ms) : count_passed(trees().by_deadline, now_ms);
}

int64_t HashValue::deadline_at(uint64_t rank) const {
  return is_packed() ? fields().expiry_at(rank).deadline_ms
                     : DeadlineTraits::deadline_at(trees().by_deadline.place_at(rank));
}

int64_t HashValue::first_deadline_ms() const {
  return has_deadlines() ? deadline_at(0) : no_deadline;
}

int64_t HashValue::last_deadline_ms() const {
  return has_deadlines() && expiring_size() == size() ? deadline_at(size() - 1) : no_deadline;
}

bool HashValue::is_listed_by_place() const {
  return has_deadlines() && content_bytes() > storable::collection_bytes_max;
}

void HashValue::visit_by_place(uint64_t first, uint64_t count,
                               const std::function<void(const FieldText&, int64_t)>& visit) const {
  if (count == 0) return;
  trees().expiring.visit(first, [&](const ExpiringField& one) {
    return visit(one.text(), one.deadline_ms), --count > 0;
  });
  if (count == 0) return;
  trees().persistent.visit(first - std::min(first, expiring_size()), [&](const HashField& one) {
    return visit(one.text(), no_deadline), --count > 0;
  });
}

HashValue HashValue::sorted_by_place() const {
  HashValue sorted = *this;
  if (is_packed()) sorted.form_.packed().sort_by_place();
  return sorted;
}

bool HashValue::set(std::string_view field, std::string_view value, int64_t deadline_ms,
                    FieldOrder order) {
  if (is_packed()) {
    if (const auto is_new = form_.packed().set(field, value, deadline_ms, order)) return *is_new;
  }
  const bool is_new = form_.large_for_write().set(field, value, deadline_ms);
  pack_if_small();
  return is_new;
}

void HashValue::set_deadline(std::string_view field, int64_t deadline_ms, FieldOrder order) {
  if (is_packed())
    return form_.packed().set_deadline(PackedFields::index_of(*packed().find(field)), deadline_ms,
                                       order);
  Trees& own = form_.large_for_write();
  own.insert(own.take(field), deadline_ms);
}

bool HashValue::erase(std::string_view field) {
  if (is_packed()) {
    const auto found = packed().find(field);
    if (found) form_.packed().erase(*found);
    return found.has_value();
  }
  if (!trees().contains(field)) return false;
  form_.large_for_write().take(field);
  pack_if_small();
  return true;
}

uint64_t HashValue::remove_expired(int64_t now_ms, uint64_t most) {
  const uint64_t count = std::min(most, expired(now_ms));
  for (uint64_t i = 0; i < count; ++i) {
    if (is_packed()) {
      form_.packed().erase(packed().seek(fields().expiry_at(0).index));
    } else {
      const Bytes field = trees().by_deadline.at(0)->key;
      form_.large_for_write().take(field.view());
    }
  }
  pack_if_small();
  return count;
}

void HashValue::pack_if_small() {
  if (is_packed() || trees().texts.too_long > 0 || !Packed::is_small(size(), text_bytes())) return;
  PackedOrLarge<PackedFields, Trees> small;
  const auto add = [&](const HashField& one, int64_t deadline_ms) {
    return small.packed().set(one.field.view(), one.value.view(), deadline_ms).has_value();
  };
  // In this order, fewer deadlines have to be renumbered.
  trees().persistent.visit(0, [&](const HashField& one) { return add(one, no_deadline); });
  trees().expiring.visit(0, [&](const ExpiringField& one) { return add(one, one.deadline_ms); });
  COTERIE_ASSERT(small.packed().pairs().size() == size());
  form_ = std::move(small);
}

uint64_t HashValue::content_bytes() const {
  constexpr uint64_t field_allowance = 40;
  return text_bytes() + size() * field_allowance + expiring_size() * deadline_allowance;
}

uint64_t HashValue::heap_bytes() const {
  constexpr uint64_t holder_bytes = 64;
  constexpr estimate::Tree persistent{40, 63}, expiring{48, 63}, by_deadline{32, 64};
  const uint64_t count = size(), bytes = text_bytes();
  if (is_packed() && Packed::is_small(count, bytes)) return fields().heap_bytes();
  if (count == 0) return holder_bytes;  // it is about to arrive tree by tree
  const bool may_be_packed =
      is_packed() || (trees().texts.too_long == 0 && Packed::fits(count, bytes));
  const uint64_t timed = expiring_size();
  return holder_bytes + persistent.bytes(count - timed) + expiring.bytes(timed) +
         by_deadline.bytes(timed) +
         (may_be_packed ? estimate::average_slab_bytes(2 * count, bytes) : trees().texts.slabs);
}

bool HashValue::defragment(Mover& mover) {
  Trees* own = form_.defragment(mover);
  if (own == nullptr) return true;
  const auto persistent = [&](HashField& one) {
    one.field.defragment(mover);
    one.value.defragment(mover);
  };
  const auto expiring = [&](ExpiringField& one) {
    one.value.defragment(mover);
    if (!one.field.has_one_twin()) return;
    Deadline* twin =
        own->by_deadline.find_unshared(DeadlineTraits::Probe{one.deadline_ms, one.field.view()});
    one.field.defragment_with(mover, twin != nullptr ? &twin->key : nullptr);
  };
  return mover.in_turn([&] { return own->persistent.defragment(mover, persistent); },
                       [&] { return own->expiring.defragment(mover, expiring); },
                       [&] { return own->by_deadline.defragment(mover); });
}

// 0 for the order of the places, so that both forms and all feature levels agree on such a hash.
uint64_t HashValue::order_digest() const {
  if (packed().is_sorted()) return 0;
  Digest order;
  uint64_t last = 0;
  bool rises = true;
  visit(expiring_size(), size(), [&](const FieldText& one) {
    const uint64_t place = HashTraits::place(one.field.view());
    rises = std::exchange(last, place) <= place && rises;
    order.add(place);
  });
  return rises ? 0 : order.value();
}

uint64_t HashValue::digest() const {
  if (!is_packed())
    return trees().persistent.digest() + (has_deadlines() ? trees().expiring.digest() : 0);
  uint64_t persistent = 0, expiring = 0;
  visit_packed(0, [&](const FieldText& element, int64_t deadline_ms) {
    if (deadline_ms == no_deadline) return persistent += HashTraits::digest(element), true;
    return expiring += ExpiringFieldTraits::digest(element, deadline_ms), true;
  });
  return tree::whole_digest(size() - expiring_size(), persistent) + order_digest() +
         (has_deadlines() ? tree::whole_digest(expiring_size(), expiring) : 0);
}

uint64_t HashValue::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  uint64_t written = 0;
  if (is_packed()) {
    visit_packed(first, [&](const FieldText& element, int64_t deadline_ms) {
      if (!out.has_room()) return false;
      if (has_deadlines()) out.put_number(deadline_ms);
      out.put(element.field.view());
      out.put(element.value.view());
      return ++written, true;
    });
    return written;
  }
  trees().visit(first, [&](const HashField& element, int64_t deadline_ms) {
    if (!out.has_room()) return false;
    if (has_deadlines()) out.put_number(deadline_ms);
    out.put(element.field);
    out.put_last(element.value);
    return ++written, true;
  });
  return written;
}

bool HashValue::read_element(snapshot::FrameReader& in, bool with_deadline) {
  const int64_t deadline = with_deadline ? in.get<int64_t>() : no_deadline;
  if (deadline != no_deadline && (deadline <= 0 || deadline > deadline_ms_max)) return false;
  const std::string_view field = in.get_bytes();
  return set(field, in.get_bytes(), deadline, FieldOrder::by_insertion);
}

}  // namespace coterie::state
