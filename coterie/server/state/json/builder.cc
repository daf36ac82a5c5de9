// See builder.h.
#include "coterie/server/state/json/builder.h"

#include <algorithm>

#include "coterie/base/digest.h"
#include "coterie/server/state/json/packed.h"

namespace coterie::state::json {

Builder::Builder(Kind kind, Purpose purpose)
    : purpose_(purpose),
      tree_(Node::empty(kind)),
      items_(purpose == Purpose::document ? new Items : nullptr) {}

bool Builder::add(const std::string_view* name, const Node& child) {
  if (items_) {
    if (add_packed(name, child)) return true;
    tree_ = packed();
    tree_.unpack();
    items_.reset();
  }
  Node own = child;
  if (purpose_ == Purpose::document) own.detach();
  if (name == nullptr) return tree_.insert_in_tree(tree_.size(), std::move(own)), true;
  const std::optional<uint32_t> rank = tree_.rank_of(*name);
  if (rank) return tree_.replace_in_tree(*rank, std::move(own)), false;
  return tree_.add_to_tree(Bytes(*name), std::move(own)), true;
}

Node Builder::finish() {
  if (items_) return packed();
  if (purpose_ == Purpose::document) tree_.pack_if_small();
  return std::move(tree_);
}

bool Builder::add_packed(const std::string_view* name, const Node& child) {
  Weight sum = of_children_;
  sum += child.weight_as_child(name);
  if (!PackedWriter::fits(sum) || (name != nullptr && !note_name(*name))) return false;
  of_children_ = sum;
  if (name != nullptr) std::ranges::copy(*name, add_item(name->size()));
  const PackedValue value(child);
  value.write(add_item(value.size()));
  return true;
}

bool Builder::note_name(std::string_view name) {
  auto is_known = name_hashes_[static_cast<size_t>(hash_of(name) % name_hashes_.size())];
  if (!is_known) return is_known = true, true;
  const auto& [starts, bytes] = *items_;
  for (uint32_t i = 0; i < count_; i += 2) {
    if (std::string_view(bytes + starts[i], bytes + starts[i + 1]) == name) return false;
  }
  return true;
}

char* Builder::add_item(size_t bytes) {
  items_->starts[count_++] = static_cast<uint16_t>(bytes_);
  return items_->bytes + std::exchange(bytes_, bytes_ + bytes);
}

Node Builder::packed() const {
  if (count_ == 0) return tree_;
  PackedWriter out(tree_.kind(), of_children_, count_, bytes_);
  out.add_all({items_->bytes, bytes_}, {items_->starts, count_});
  return out.finish();
}

}  // namespace coterie::state::json
