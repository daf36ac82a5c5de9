// See field_types.h.
#include "coterie/server/state/values/field_types.h"

#include "coterie/base/codec.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/containers/from_malloc.h"

namespace coterie::state {

VectorParts::VectorParts(std::string_view bytes) {
  if (bytes.size() < header_bytes) return;
  const bool is_quantized = bytes[0] != 0;
  const size_t count = load_le<uint16_t>(&bytes[1]), exact_bytes = is_quantized ? 0 : 4 * count;
  bytes.remove_prefix(header_bytes);
  if (count > dimensions_max || bytes.size() < sketch_bytes(count) + exact_bytes) return;
  dimensions = count;
  sketch = bytes.substr(0, sketch_bytes(count));
  exact = bytes.substr(sketch.size(), exact_bytes);
  attributes = bytes.substr(sketch.size() + exact_bytes);
}

// The first eight bytes, so that places have the order of the names.
uint64_t NameTraits::place(Probe name) {
  uint64_t prefix = 0;
  for (size_t i = 0; i < sizeof prefix; ++i)
    prefix = prefix << 8 | (i < name.size() ? static_cast<uint8_t>(name[i]) : 0u);
  return prefix;
}

struct VectorSetValue::Shared : FromMalloc {
  uint32_t references = 1;
  HashValue fields;
  CowTree<NameTraits> names;
  CowTree<OutlinedElementTraits> outlines;
  uint64_t with_attributes = 0;

  // The first element decides. With fewer dimensions, outlines would add too much to the memory.
  void set_outline(const Bytes& name, const VectorParts& parts) {
    if (parts.dimensions < 2 * outlined_dimensions_least) return outlines.clear();
    if (outlines.size() < names.size()) return;
    const OutlineSketch outline = outline_of_sketch(parts.sketch);
    if (outlines.empty() && !is_telling(outline)) return;
    *outlines.find_or_insert(name.view(), NameTraits::place(name.view())).first = {name, outline};
  }
  // Only a short one is a copy, because shared bytes cannot be defragmented. REQUIRES: `fields` has it
  Bytes name_to_keep(std::string_view name) const {
    constexpr size_t copied_bytes_max = 56;
    if (name.size() <= copied_bytes_max || fields.is_packed()) return Bytes(name);
    return fields.persistent_tree().find(name)->field;
  }
  void uncount(std::string_view name) {
    const auto old = fields.find(name, 0);
    if (old && !VectorParts(old->view()).attributes.empty()) --with_attributes;
  }
};

VectorSetValue::VectorSetValue(const VectorSetValue& other) : shared_(other.shared_) {
  if (shared_ != nullptr) ++shared_->references;
}

VectorSetValue::~VectorSetValue() {
  if (shared_ != nullptr && --shared_->references == 0) delete shared_;
}

auto VectorSetValue::get() const -> const Shared& {
  static const Shared empty;
  return shared_ != nullptr ? *shared_ : empty;
}

auto VectorSetValue::change() -> Shared& {
  if (shared_ == nullptr || shared_->references > 1) {
    const VectorSetValue old = std::exchange(*this, {});
    shared_ = new Shared(old.get());
    shared_->references = 1;
  }
  return *shared_;
}

const HashValue& VectorSetValue::fields() const { return get().fields; }
const CowTree<NameTraits>& VectorSetValue::names() const { return get().names; }
const CowTree<OutlinedElementTraits>& VectorSetValue::outlines() const { return get().outlines; }
uint64_t VectorSetValue::with_attributes() const { return get().with_attributes; }

bool VectorSetValue::set(std::string_view name, std::string_view bytes) {
  Shared& own = change();
  own.uncount(name);
  const VectorParts parts(bytes);
  if (!parts.attributes.empty()) ++own.with_attributes;
  const bool is_new = own.fields.set(name, bytes);
  const Bytes kept = own.name_to_keep(name);
  own.set_outline(kept, parts);
  return is_new && own.names.insert(kept).second;
}

bool VectorSetValue::erase(std::string_view name) {
  Shared& own = change();
  own.uncount(name);
  own.outlines.erase(name);
  return own.fields.erase(name) && own.names.erase(name);
}

bool VectorSetValue::read_element(snapshot::FrameReader& in) {
  const std::string_view name = in.get_bytes();
  return set(name, in.get_bytes());
}

bool VectorSetValue::defragment(Mover& mover) {
  if (shared_ == nullptr || shared_->references > 1) return true;
  mover.offer(shared_);
  const auto of_name = [&](Bytes& name) { name.defragment(mover); };
  return mover.in_turn([&] { return shared_->fields.defragment(mover); },
                       [&] { return shared_->names.defragment(mover, of_name); },
                       [&] { return shared_->outlines.defragment(mover); });
}

}  // namespace coterie::state
