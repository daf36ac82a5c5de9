// See values/sequence.h.
#include "coterie/server/state/values/sequence.h"

#include "coterie/server/state/values/list.h"
#include "coterie/server/state/values/set.h"

namespace coterie::state {

template <class Traits>
SequenceValue<Traits>::Large::Large(const Packed& packed) : text_bytes(packed.text_bytes()) {
  packed.visit(0, [&](Packed::Cursor one) {
    Bytes element(packed.text(one).view());
    if constexpr (Traits::ordered) {
      tree.insert(std::move(element));
    } else {
      tree.push_back(std::move(element));
    }
    return true;
  });
}

template <class Traits>
Bytes SequenceValue<Traits>::erase_at(uint64_t rank) {
  COTERIE_ASSERT(rank < size());
  if (is_packed()) {
    const Packed::Cursor one = packed().seek(rank);
    Bytes gone(packed().text(one).view());
    form_.packed().erase(one);
    return gone;
  }
  Large& large = form_.large_for_write();
  Bytes gone = large.tree.erase_at(rank);
  large.text_bytes -= gone.size();
  return gone;
}

template <class Traits>
uint64_t SequenceValue<Traits>::digest() const {
  if (!is_packed()) return tree().digest();
  uint64_t combined = 0;
  visit(0, size(), [&](const ElementText& element) {
    const uint64_t one = Traits::digest(element.view());
    combined = Traits::ordered ? combined + one : tree::follow(combined, tree::reduce(one), 1);
  });
  return tree::whole_digest(size(), combined);
}

template <class Traits>
uint64_t SequenceValue<Traits>::write_elements(uint64_t first, snapshot::ElementWriter& out) const {
  uint64_t written = 0;
  if (!out.has_room()) return written;
  if (is_packed()) {
    visit_while(first, [&](const ElementText& element) {
      out.put(element.view());
      return ++written, out.has_room();
    });
  } else {
    tree().visit(first, [&](const Bytes& element) {
      out.put_last(element);
      return ++written, out.has_room();
    });
  }
  return written;
}

template class SequenceValue<ListTraits>;
template class SequenceValue<SetTraits>;

}  // namespace coterie::state
