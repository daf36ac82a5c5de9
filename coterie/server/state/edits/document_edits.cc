// The edits of a JSON document (value_edits.h) are its differences (json/difference.h). A new node travels
// as the elements that it has in a snapshot, so that every number stays what it was.
#include <algorithm>
#include <charconv>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "coterie/base/text/utf8.h"
#include "coterie/server/state/edits/value_edits.h"
#include "coterie/server/state/json/difference.h"

namespace coterie::state {

namespace {

Payload elements_of_node(const json::Node& node) {
  JsonValue value;
  value.root() = node;
  PayloadBuilder all, piece;
  snapshot::ElementWriter::Bookmark bookmark;
  for (uint64_t written = 0; written < value.elements(); piece.clear()) {
    snapshot::FrameWriter frame(piece);
    snapshot::ElementWriter out(frame, &bookmark);
    written += value.write_elements(written, out);
    all.append(piece.view());
    all.append(out.tail().view());
  }
  return all.take();
}

class DocumentEdits : public ValueEdits {
 public:
  explicit DocumentEdits(std::vector<json::Difference> all) : all_(std::move(all)) {}

  bool write(EditWriter& out) override {
    for (; written_ < all_.size(); ++written_) {
      if (!out.has_room()) return false;
      const json::Difference& one = all_[written_];
      out.begin(one.node ? EditKind::set_node : EditKind::remove_node).put_bytes(one.pointer);
      out.end(one.node ? elements_of_node(*one.node).view() : "");
    }
    return true;
  }

 private:
  std::vector<json::Difference> all_;
  size_t written_ = 0;
};

// Takes the first step off a JSON Pointer. REQUIRES: it begins with a slash
std::string take_pointer_step(std::string_view& pointer) {
  std::string step;
  size_t i = 1;
  for (; i < pointer.size() && pointer[i] != '/'; ++i) {
    const bool escaped = pointer[i] == '~' && i + 1 < pointer.size();
    step += !escaped ? pointer[i] : pointer[++i] == '1' ? '/' : '~';
  }
  pointer.remove_prefix(i);
  return step;
}

// size(): the child would be a new one. None: the node can have no such child.
std::optional<uint32_t> rank_of_pointer_step(const json::Node& node, const std::string& step) {
  if (node.is(json::Kind::object))
    return is_utf8(step) ? std::optional(node.rank_of(step).value_or(node.size())) : std::nullopt;
  uint32_t rank = 0;
  const auto [end, error] = std::from_chars(step.data(), step.data() + step.size(), rank);
  const bool fits = node.is(json::Kind::array) && error == std::errc() &&
                    end == step.data() + step.size() && rank <= node.size();
  return fits ? std::optional(rank) : std::nullopt;
}

bool apply_difference(json::Node& root, std::string_view pointer, std::optional<json::Node> node) {
  if (!pointer.empty() && pointer.front() != '/') return false;
  json::Location location;
  std::string step;
  json::NodeRef found(root);  // nullptr: the last step leads to a new child
  while (!pointer.empty()) {
    step = take_pointer_step(pointer);
    const auto rank = found == nullptr ? std::nullopt : rank_of_pointer_step(*found, step);
    if (!rank) return false;
    location.push_back(*rank);
    found = *rank < found->size() ? found->child_at(*rank) : nullptr;
  }
  if (node ? location.size() + json::depth_of(*node) > json::depth_max
           : found == nullptr || location.empty())
    return false;
  if (node && found != nullptr)
    return root.change(location, [&](json::Node& old) { old = *std::move(node); }), true;
  const uint32_t rank = location.back();
  location.pop_back();
  root.change(location, [&](json::Node& parent) {
    if (!node) {
      parent.erase(rank);
    } else if (parent.is(json::Kind::array)) {
      parent.push_back(*std::move(node));
    } else {
      parent.set(Bytes(step), *std::move(node));
    }
  });
  return true;
}

}  // namespace

std::unique_ptr<ValueEdits> document_edits(const JsonValue& before, const JsonValue& after) {
  // They are found in one step, so their size is bounded.
  const uint64_t text_bytes = after.root().weight().text_bytes;
  const uint64_t bytes_max = std::max(std::min<uint64_t>(text_bytes, 1 << 20), text_bytes / 16);
  auto all = json::differences(before.root(), after.root(), bytes_max);
  return all ? std::make_unique<DocumentEdits>(*std::move(all)) : nullptr;
}

bool apply_document_edit(EditKind edit, snapshot::FrameReader& in, JsonValue& document) {
  const std::string_view pointer = in.get_bytes();
  if (edit == EditKind::remove_node)
    return apply_difference(document.root(), pointer, std::nullopt);
  if (edit != EditKind::set_node) return false;
  JsonValue node;
  do {
    if (node.read_elements(in, UINT64_MAX) == 0) return false;
  } while (!in.at_end());
  return apply_difference(document.root(), pointer, node.root()) &&
         document.content_bytes() <= JsonValue::content_bytes_max;
}

}  // namespace coterie::state
