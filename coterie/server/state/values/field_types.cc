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

namespace {

// With fewer dimensions, outlines would add too much to the memory.
bool may_have_outline(const VectorParts& parts) {
  return parts.dimensions >= 2 * outlined_dimensions_least;
}

// It depends on the element alone, so it includes an outline that the set may do without.
uint64_t derived_bytes_of(std::string_view name, const VectorParts& parts) {
  constexpr uint64_t in_names = 29, in_outlines = 137;
  const uint64_t slab = estimate::slab_bytes(name.size());
  return in_names + slab + (may_have_outline(parts) ? in_outlines + slab : 0);
}

}  // namespace

struct VectorSetValue::Shared : FromMalloc {
  uint32_t references = 1;
  HashValue fields;
  CowTree<NameTraits> names;
  CowTree<OutlinedElementTraits> outlines;
  uint64_t with_attributes = 0, derived_bytes = 0;

  // The first element decides.
  void set_outline(std::string_view name, const VectorParts& parts) {
    if (!may_have_outline(parts)) return outlines.clear();
    if (outlines.size() < names.size()) return;
    const OutlineSketch outline = outline_of_sketch(parts.sketch);
    if (outlines.empty() && !is_telling(outline)) return;
    *outlines.find_or_insert(name, NameTraits::place(name)).first = {Bytes(name), outline};
  }
  void uncount(std::string_view name) {
    const auto old = fields.find(name, 0);
    if (!old) return;
    const VectorParts parts(old->view());
    if (!parts.attributes.empty()) --with_attributes;
    derived_bytes -= derived_bytes_of(name, parts);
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
uint64_t VectorSetValue::derived_bytes() const { return get().derived_bytes; }

bool VectorSetValue::set(std::string_view name, std::string_view bytes) {
  Shared& own = change();
  own.uncount(name);
  const VectorParts parts(bytes);
  if (!parts.attributes.empty()) ++own.with_attributes;
  own.derived_bytes += derived_bytes_of(name, parts);
  own.set_outline(name, parts);
  return own.fields.set(name, bytes) && own.names.insert(Bytes(name)).second;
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
