// See values/hash.h.
#include "coterie/server/state/values/hash.h"

#include "coterie/base/mutant.h"

namespace coterie::state {

HashValue::Trees::Trees(const Packed& packed) {
  packed.visit(0, [&](Packed::Cursor one) {
    const FieldText element = text_of(packed, one);
    insert({Bytes(element.field.view()), Bytes(element.value.view())}, no_deadline);
    return true;
  });
}

void HashValue::Trees::insert(HashField element, int64_t deadline_ms) {
  text_bytes += element.field.size() + element.value.size();
  if (deadline_ms == no_deadline) {
    persistent.insert(std::move(element));
    return;
  }
  by_deadline.insert({deadline_ms, element.field});
  expiring.insert({std::move(element), deadline_ms});
}

HashField HashValue::Trees::take(std::string_view field) {
  HashField gone;
  if (expiring.empty() || expiring.find(field) == nullptr) {
    gone = persistent.take(field);
  } else {
    ExpiringField taken = expiring.take(field);
    by_deadline.take(DeadlineTraits::Probe{taken.deadline_ms, field});
    gone = {std::move(taken.field), std::move(taken.value)};
  }
  text_bytes -= gone.field.size() + gone.value.size();
  return gone;
}

uint64_t HashValue::PersistentFields::place_at(uint64_t rank) const {
  return HashTraits::place(hash.at(first_rank() + rank).field.view());
}

uint64_t HashValue::PersistentFields::rank_of_place(uint64_t place) const {
  return hash.is_packed() ? hash.packed().rank_of_place(place)
                          : hash.trees().persistent.rank_of_place(place);
}

const ExpiringField* HashValue::find_expiring(std::string_view field) const {
  return has_deadlines() ? trees().expiring.find(field) : nullptr;
}

std::optional<ElementText> HashValue::find(std::string_view field, int64_t now_ms) const {
  if (is_packed()) {
    const auto found = packed().find(field);
    if (!found) return std::nullopt;
    return packed().text(packed().next_text(*found));
  }
  if (const HashField* found = trees().persistent.find(field))
    return ElementText(found->value.view());
  const ExpiringField* found = find_expiring(field);
  if (found == nullptr || found->deadline_ms <= now_ms) return std::nullopt;
  return ElementText(found->value.view());
}

int64_t HashValue::deadline_ms(std::string_view field) const {
  const ExpiringField* found = find_expiring(field);
  return found == nullptr ? no_deadline : found->deadline_ms;
}

FieldText HashValue::at(uint64_t rank) const {
  COTERIE_ASSERT(rank < size());
  if (is_packed()) return text_of(packed(), packed().seek(rank));
  if (rank >= expiring_size()) return trees().persistent.at(rank - expiring_size())->text();
  return find_expiring(trees().by_deadline.at(rank)->key.view())->text();
}

uint64_t HashValue::expired(int64_t now_ms) const {
  return has_deadlines() ? count_passed(trees().by_deadline, now_ms) : 0;
}

int64_t HashValue::first_deadline_ms() const {
  return has_deadlines() ? trees().by_deadline.at(0)->deadline_ms : no_deadline;
}

int64_t HashValue::last_deadline_ms() const {
  if (!has_deadlines() || !trees().persistent.empty()) return no_deadline;
  return trees().by_deadline.at(size() - 1)->deadline_ms;
}

bool HashValue::set(std::string_view field, std::string_view value, int64_t deadline_ms) {
  if (COTERIE_MUTANT("hset-keeps-field-deadline") && deadline_ms == no_deadline)
    deadline_ms = this->deadline_ms(field);
  if (is_packed() && deadline_ms == no_deadline) {
    const auto [place, found] = packed().locate(field);
    const bool fits = found ? form_.packed().replace_text(packed().next_text(place), value)
                            : form_.packed().insert(place, {field, value});
    if (fits) return !found;
  }
  Trees& own = form_.large_for_write();
  if (deadline_ms == no_deadline) {
    if (HashField* old = own.persistent.find_for_write(field)) {
      own.text_bytes = own.text_bytes - old->value.size() + value.size();
      old->value = Bytes(value);
      return false;
    }
  }
  const bool replaced = (has_deadlines() || deadline_ms != no_deadline) && erase(field);
  own.insert({Bytes(field), Bytes(value)}, deadline_ms);
  return !replaced;
}

void HashValue::set_deadline(std::string_view field, int64_t deadline_ms) {
  Trees& own = form_.large_for_write();
  own.insert(own.take(field), deadline_ms);
}

bool HashValue::erase(std::string_view field) {
  if (is_packed()) {
    const auto found = packed().find(field);
    if (found) form_.packed().erase(*found);
    return found.has_value();
  }
  if (trees().persistent.find(field) == nullptr && find_expiring(field) == nullptr) return false;
  form_.large_for_write().take(field);
  return true;
}

uint64_t HashValue::remove_expired(int64_t now_ms, uint64_t most) {
  const uint64_t count = std::min(most, expired(now_ms));
  for (uint64_t i = 0; i < count; ++i) {
    const Bytes field = trees().by_deadline.at(0)->key;
    form_.large_for_write().take(field.view());
  }
  return count;
}

uint64_t HashValue::content_bytes() const {
  constexpr uint64_t persistent_allowance = 40, expiring_allowance = 80;
  if (is_packed()) return packed().text_bytes() + size() * persistent_allowance;
  return trees().text_bytes + trees().persistent.size() * persistent_allowance +
         expiring_size() * expiring_allowance;
}

uint64_t HashValue::digest() const {
  if (!is_packed())
    return trees().persistent.digest() + (has_deadlines() ? trees().expiring.digest() : 0);
  uint64_t sum = 0;
  visit(0, size(), [&](const FieldText& element) { sum += HashTraits::digest(element); });
  return tree::whole_digest(size(), sum);
}

uint64_t HashValue::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  uint64_t written = 0;
  if (is_packed()) {
    packed().visit(first, [&](Packed::Cursor one) {
      if (!out.has_room()) return false;
      const FieldText element = text_of(packed(), one);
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
  return set(field, in.get_bytes(), deadline);
}

}  // namespace coterie::state
