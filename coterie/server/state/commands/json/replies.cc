// See replies.h.
#include "coterie/server/state/commands/json/replies.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/json/walk.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::json {

namespace {

struct RespWriter {
  bool enter(const Node& node, const std::string_view* name, const Location&) {
    if (left == 0) return false;
    --left;
    if (name != nullptr) reply.bulk(*name);
    if (expands && node.is_container()) {
      node.is(Kind::array) ? reply.array(node.size()) : reply.map(node.size());
    } else if (expands && node.is(Kind::boolean)) {
      reply.boolean(node.as_boolean());
    } else if (node.is_container()) {
      const bool is_array = node.is(Kind::array);
      reply.array(1 + size_t{node.size()} * (is_array ? 1 : 2));
      reply.simple(is_array ? "[" : "{");
    } else if (node.is(Kind::string)) {
      reply.bulk(node.as_string());
    } else if (node.is(Kind::boolean)) {
      reply.simple(node.as_boolean() ? "true" : "false");
    } else {
      node.is_number() ? reply_number(reply, node) : reply.null();
    }
    return true;
  }
  void leave(const Node&, size_t) {}

  ReplyBuilder& reply;
  uint64_t& left;
  bool expands;  // false: as JSON.RESP does it
};

bool is_shown_as_text(const Node& node, ReplyForm form) {
  return form == ReplyForm::text ||
         (form == ReplyForm::scalars && (node.is_container() || node.is(Kind::string)));
}

// Its elements are nodes, members, or so many bytes of text.
constexpr uint64_t text_element_bytes = 32;

class NodesReply final : public LargeReply {
 public:
  // `bytes`: of the text of each node.
  NodesReply(Shown shown, std::vector<uint64_t> bytes, Cost cost)
      : shown_(std::move(shown)), bytes_(std::move(bytes)), cost_(cost) {}

  Cost cost() const override { return cost_; }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    if (shown_.in_array && !std::exchange(has_header_, true))
      reply.array(shown_.groups.empty() ? shown_.nodes.size() : shown_.groups.size());
    for (open_groups(reply); next_ < shown_.nodes.size() && !reply.too_large();
         open_groups(reply)) {
      if (elements == 0) return false;
      const std::optional<Node>& node = shown_.nodes[next_];
      if (!node) reply.null(), --elements;
      is_begun_ = node && !write_part(*node, elements, reply);
      if (is_begun_) continue;
      position_ = {};
      next_name_ = 0;
      ++next_;
    }
    return true;
  }

 private:
  // Those that begin at the next node. All but the last are empty.
  void open_groups(ReplyBuilder& reply) {
    while (next_ == group_end_ && next_group_ < shown_.groups.size()) {
      reply.array(shown_.groups[next_group_]);
      group_end_ += shown_.groups[next_group_++];
    }
  }

  // Takes from `elements` what it has used, one at least. True: the node is complete.
  bool write_part(const Node& node, uint64_t& elements, ReplyBuilder& reply) {
    if (is_shown_as_text(node, shown_.form)) return write_text(node, elements, reply);
    if (shown_.form != ReplyForm::names) {
      RespWriter writer{reply, elements, shown_.form != ReplyForm::resp};
      return walk(node, position_.next, writer);
    }
    if (!is_begun_) reply.array(node.size()), --elements;
    return node.visit(next_name_, [&](uint32_t, const std::string_view* name, const Node&) {
      if (elements == 0) return false;
      reply.bulk(*name);
      return --elements, ++next_name_, true;
    });
  }

  bool write_text(const Node& node, uint64_t& elements, ReplyBuilder& reply) {
    const uint64_t bytes =
        std::min(elements, slice_bytes / text_element_bytes) * text_element_bytes;
    std::string piece;
    piece.reserve(static_cast<size_t>(std::min(bytes, bytes_[next_])));
    const bool complete = print_piece(node, position_, bytes, piece, shown_.layout);
    elements -= std::min<uint64_t>(elements, 1 + piece.size() / text_element_bytes);
    if (!is_begun_ && complete) return reply.bulk(piece), true;
    if (!is_begun_) reply.raw(fmt::format("${}\r\n", bytes_[next_]));
    reply.raw(piece);
    if (complete) reply.raw("\r\n");
    return complete;
  }

  Shown shown_;
  std::vector<uint64_t> bytes_;
  Cost cost_;
  bool has_header_ = false;
  size_t next_group_ = 0, group_end_ = 0;
  size_t next_ = 0;        // the node that is being written
  bool is_begun_ = false;  // some of it is in the reply
  PrintPosition position_;
  uint32_t next_name_ = 0;
};

}  // namespace

std::optional<ReplyForm> format_at(const Execution& x, size_t at, std::string_view text_word) {
  if (x.predates(Old::more_json) || at + 1 >= x.argc() || !same_word(x.arg(at), "format"))
    return {};
  // Redis, too, takes these words in capitals only.
  if (x.arg(at + 1) == text_word) return ReplyForm::text;
  if (x.arg(at + 1) == "EXPAND") return ReplyForm::expanded;
  if (x.arg(at + 1) == "EXPAND1") return ReplyForm::scalars;
  return {};
}

void reply_node(ReplyBuilder& reply, const Node& node, ReplyForm form) {
  if (is_shown_as_text(node, form)) return reply.bulk(print(node));
  uint64_t unlimited = UINT64_MAX;
  RespWriter writer{reply, unlimited, true};
  Location start;
  walk(node, start, writer);
}

Result<void> reply_nodes(Request& request, Shown shown) {
  LargeReply::Cost cost{.elements = shown.nodes.size()};
  std::vector<uint64_t> bytes(shown.nodes.size());
  for (size_t i = 0; i < shown.nodes.size(); ++i) {
    const std::optional<Node>& node = shown.nodes[i];
    if (!node) continue;
    const Weight weight = node->weight();
    if (shown.form == ReplyForm::names) {
      cost.elements += node->size();
      // The names are only a part of the text, so this may be far too much.
      cost.bytes += std::min(weight.text_bytes, node->size() * text_element_bytes);
      continue;
    }
    if (!shown.layout.is_compact()) {
      COTERIE_CHECK(request.may_reply(weight.text_bytes));  // so the count of nodes is right
      COTERIE_CHECK(request.spend(weight.nodes));
    }
    bytes[i] = printed_bytes(*node, shown.layout);
    cost.bytes += bytes[i];
    const bool is_text = is_shown_as_text(*node, shown.form);
    cost.elements += is_text ? bytes[i] / text_element_bytes : weight.nodes;
    if (is_text) COTERIE_CHECK(request.may_reply(cost.bytes));
  }
  request.x.reply_large<NodesReply>(std::move(shown), std::move(bytes), cost);
  return {};
}

void reply_number(ReplyBuilder& reply, const Node& number) {
  number.is(Kind::integer) ? reply.integer(number.as_integer()) : reply.real(number.as_real());
}

}  // namespace coterie::state::json
