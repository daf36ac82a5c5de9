// See values/sequence.h.
#include "coterie/server/state/values/sequence.h"

#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/values/list.h"
#include "coterie/server/state/values/set.h"

namespace coterie::state {

template <class Traits>
SequenceValue<Traits>::Large::Large(const Packed& packed) {
  packed.visit(0, [&](Packed::Cursor one) {
    Bytes element(packed.text(one).view());
    texts.add(element.size());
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
    if constexpr (Traits::ordered) form_.packed().narrow();
    return gone;
  }
  Large& large = form_.large_for_write();
  Bytes gone = large.tree.erase_at(rank);
  large.texts.remove(gone.size());
  pack_if_small();
  return gone;
}

template <class Traits>
void SequenceValue<Traits>::pack_if_small() {
  const auto& texts = form_.large().texts;
  if (texts.too_long > 0 || !Packed::is_small(size(), texts.bytes)) return;
  Packed small(Traits::ordered && size() > 0 ? PackedItems::with_one_width() : PackedItems());
  tree().visit(0, [&](const Bytes& element) {
    return small.insert(small.seek(small.size()), {element.view()});
  });
  COTERIE_ASSERT(small.size() == size());
  form_ = {};
  form_.packed() = std::move(small);
}

template <class Traits>
uint64_t SequenceValue<Traits>::heap_bytes() const {
  constexpr uint64_t large_bytes = 48;
  const uint64_t count = size();
  const uint64_t bytes = is_packed() ? packed().text_bytes() : form_.large().texts.bytes;
  if (is_packed() && Packed::is_small(count, bytes)) return packed().heap_bytes();
  const bool fits =
      is_packed() || (form_.large().texts.too_long == 0 && Packed::fits(count, bytes));
  return large_bytes + Traits::nodes.bytes(count) +
         (fits ? estimate::average_slab_bytes(count, bytes) : form_.large().texts.slabs);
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

template <class Traits>
bool SequenceValue<Traits>::defragment(Mover& mover) {
  Large* own = form_.defragment(mover);
  return own == nullptr || own->tree.defragment(mover, [&](Bytes& one) { one.defragment(mover); });
}

template class SequenceValue<ListTraits>;
template class SequenceValue<SetTraits>;

}  // namespace coterie::state
