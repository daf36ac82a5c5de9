// See documents.h.
#include "coterie/operate/import/documents.h"

#include <algorithm>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/json/path/path.h"
#include "coterie/server/state/json/text.h"

namespace coterie::importer {

namespace {

namespace json = state::json;

class DocumentParts {
 public:
  DocumentParts(std::string_view key, size_t batch_bytes, const CommandSink& sink)
      : key_(key), batch_bytes_(batch_bytes), sink_(sink) {}

  Result<void> write(const std::string& path, const json::Node& node) {
    if (is_small(node) || !has_paths_below(path, node))
      return send({"JSON.SET", key_, path, json::print(node)});
    if (node.is(json::Kind::string)) return write_string(path, node.as_string());
    const bool is_array = node.is(json::Kind::array);
    Result<void> result = send({"JSON.SET", key_, path, is_array ? "[]" : "{}"});
    node.visit(0, [&](uint32_t rank, const std::string_view* name, const json::Node& child) {
      if (result) result = write_child(path, rank, name, child);
      return result.has_value();
    });
    COTERIE_CHECK(result);
    return send_gathered();
  }

 private:
  bool is_small(const json::Node& node) const {
    return node.weight().content_bytes <= batch_bytes_ ||
           (node.size() == 0 && !node.is(json::Kind::string));
  }

  static bool has_paths_below(const std::string& path, const json::Node& node) {
    constexpr size_t index_bytes = 10, bracket_bytes = 2;
    return node.visit(0, [&](uint32_t, const std::string_view* name, const json::Node&) {
      const uint64_t step = name != nullptr ? json::quoted_bytes(*name) : index_bytes;
      return path.size() + step + bracket_bytes <= json::PathLimits::bytes_max;
    });
  }

  Result<void> write_child(const std::string& path, uint32_t rank, const std::string_view* name,
                           const json::Node& child) {
    const auto own_path = [&] {
      return fmt::format(
          "{}[{}]", path,
          name != nullptr ? json::print(json::Node::string(*name)) : std::to_string(rank));
    };
    // A large one gets its place in the order now, and its content afterwards.
    const json::Node first = is_small(child) ? child : json::Node();
    if (gathered_.empty())
      gathered_ = name != nullptr ? Texts{"JSON.MSET"} : Texts{"JSON.ARRAPPEND", key_, path};
    if (name != nullptr) {
      gathered_.insert(gathered_.end(), {key_, own_path()});
      gathered_bytes_ += key_.size() + gathered_.back().size();
    }
    gathered_.push_back(json::print(first));
    gathered_bytes_ += first.weight().content_bytes;
    if (gathered_bytes_ >= batch_bytes_ || !is_small(child)) COTERIE_CHECK(send_gathered());
    return is_small(child) ? Result<void>() : write(own_path(), child);
  }

  Result<void> write_string(const std::string& path, std::string_view rest) {
    COTERIE_CHECK(send({"JSON.SET", key_, path, "\"\""}));
    while (!rest.empty()) {
      size_t end = std::min(rest.size(), batch_bytes_);
      while (end < rest.size() && (rest[end] & 0xc0) == 0x80) ++end;  // of a character
      COTERIE_CHECK(send(
          {"JSON.STRAPPEND", key_, path, json::print(json::Node::string(rest.substr(0, end)))}));
      rest.remove_prefix(end);
    }
    return {};
  }

  using Texts = std::vector<std::string>;
  Result<void> send(const Texts& words) {
    return sink_(std::vector<std::string_view>(words.begin(), words.end()));
  }
  Result<void> send_gathered() {
    gathered_bytes_ = 0;
    return gathered_.empty() ? Result<void>() : send(std::exchange(gathered_, {}));
  }

  const std::string key_;
  const size_t batch_bytes_;
  const CommandSink& sink_;
  Texts gathered_;
  uint64_t gathered_bytes_ = 0;
};

}  // namespace

Result<void> write_document(std::string_view key, const json::Node& root, size_t batch_bytes,
                            const CommandSink& sink) {
  return DocumentParts(key, batch_bytes, sink).write("$", root);
}

}  // namespace coterie::importer
