// Nodes against a model made of vectors, what a change copies, and the differences between versions.
#include "coterie/server/state/json/node.h"

#include <algorithm>
#include <string>
#include <unordered_set>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/json/difference.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/testing/random_json.h"

namespace coterie::state::json {
namespace {

struct ModelNode {
  explicit ModelNode(const Node& node) : kind(node.kind()) {
    if (!node.is_container()) scalar = print(node);
    node.visit(0, [&](uint32_t, const std::string_view* name, const Node& child) {
      names.push_back(name != nullptr ? std::string(*name) : "");
      return children.emplace_back(child), true;
    });
  }

  std::string text() const {
    if (!scalar.empty()) return scalar;
    std::string all;
    for (size_t i = 0; i < children.size(); ++i) {
      if (i > 0) all += ',';
      if (kind == Kind::object) all += print(Node::string(names[i])) + ':';
      all += children[i].text();
    }
    return kind == Kind::array ? '[' + all + ']' : '{' + all + '}';
  }
  size_t rank_of(std::string_view name) const {
    return static_cast<size_t>(std::ranges::find(names, name) - names.begin());
  }
  void insert(size_t rank, std::string_view name, const Node& child) {
    names.emplace(names.begin() + static_cast<ptrdiff_t>(rank), name);
    children.emplace(children.begin() + static_cast<ptrdiff_t>(rank), child);
  }
  void put(size_t rank, std::string_view name, const Node& child) {
    if (rank == children.size()) return insert(rank, name, child);
    children.at(rank) = ModelNode(child);
  }
  void erase(size_t rank) {
    ASSERT_LT(rank, children.size());
    names.erase(names.begin() + static_cast<ptrdiff_t>(rank));
    children.erase(children.begin() + static_cast<ptrdiff_t>(rank));
  }

  Kind kind;
  std::string scalar;
  std::vector<std::string> names;
  std::vector<ModelNode> children;
};

void change_node_and_model(Random& random, Node& node, ModelNode& model, bool grows) {
  const Node value = random_node(random, 1);
  const auto rank = static_cast<uint32_t>(random.below(node.size() + 1));
  if (node.is(Kind::string)) {
    node.append_to_string(std::string(100, '\t'));
    for (int i = 0; i < 100; ++i) model.scalar.insert(model.scalar.size() - 1, "\\t");
  } else if (!node.is_container()) {
    node = value;
    model = ModelNode(value);
  } else if (rank < node.size() && random.below(4) < (grows ? 1u : 3u)) {
    ASSERT_EQ(print(node.erase(rank)), model.children[rank].text());
    model.erase(rank);
  } else if (node.is(Kind::array)) {
    node.insert(rank, value);
    model.insert(rank, "", value);
  } else {
    const Bytes name = random_name(random);
    ASSERT_EQ(node.rank_of(name.view()).value_or(node.size()), model.rank_of(name.view()));
    node.set(name, value);
    model.put(model.rank_of(name.view()), name.view(), value);
  }
}

void change_anywhere(Random& random, Node& root, ModelNode& model, bool grows) {
  Location location;
  ModelNode* reached = &model;
  while (!reached->children.empty() && random.below(3) == 0) {
    location.push_back(static_cast<uint32_t>(random.below(reached->children.size())));
    reached = &reached->children[location.back()];
  }
  root.change(location, [&](Node& node) { change_node_and_model(random, node, *reached, grows); });
}

void apply_difference(ModelNode& model, std::string_view pointer, const std::optional<Node>& node) {
  if (pointer.empty()) return void(model = ModelNode(node.value()));
  const size_t end = std::min(pointer.find('/', 1), pointer.size());
  std::string name;
  for (size_t i = 1; i < end; ++i)
    name += pointer[i] != '~' ? pointer[i] : pointer[++i] == '0' ? '~' : '/';
  const size_t rank = model.kind == Kind::array ? std::stoul(name) : model.rank_of(name);
  if (end < pointer.size())
    return apply_difference(model.children.at(rank), pointer.substr(end), node);
  node ? model.put(rank, name, *node) : model.erase(rank);
}

std::string differences_text(const Node& before, const Node& after,
                             uint64_t bytes_max = UINT64_MAX) {
  const auto found = differences(before, after, bytes_max);
  if (!found) return "too many";
  std::string text;
  for (const Difference& one : *found)
    text += one.pointer + '=' + (one.node ? print(*one.node) : "gone") + ' ';
  return text;
}

TEST(JsonNode, BehavesAsItsModelWhateverItsHistory) {
  Random random(1);
  for (Node root : {Node::array(), Node::object()}) {
    ModelNode model(root);
    for (int round = 0; round < 60; ++round) {
      const Node before = root;
      ModelNode patched = model;
      for (int i = round % 3 == 0 ? 1 : 35; i > 0; --i)
        change_anywhere(random, root, model, round < 35);
      ASSERT_EQ(print(before), patched.text()) << "a copy has changed";
      const std::string text = model.text();
      ASSERT_EQ(print(root), text);
      const Node fresh = parse(text).value();
      ASSERT_TRUE(identical(root, fresh));
      ASSERT_EQ(root.digest(), fresh.digest());
      ASSERT_EQ(root.digest() == before.digest(), text == patched.text());
      ASSERT_EQ(root.weight().text_bytes, text.size());
      ASSERT_EQ(root.weight().content_bytes, fresh.weight().content_bytes);
      ASSERT_EQ(root.weight().nodes, fresh.weight().nodes);
      ASSERT_EQ(differences_text(before, root), differences_text(before, fresh));
      const auto found = differences(before, root, UINT64_MAX);
      for (const Difference& one : found.value()) apply_difference(patched, one.pointer, one.node);
      ASSERT_EQ(patched.text(), text);
    }
  }
}

TEST(JsonNode, TheDigestTellsKindsAndOrdersApart) {
  std::unordered_set<uint64_t> digests;
  for (const char* text :
       {"null", "false", "0", "0.0", "-0.0", "\"\"", "[]", "{}", "[[]]", "[0,1]", "[1,0]",
        R"({"a":0,"b":0})", R"({"b":0,"a":0})", "-1", "18446744073709551615"})
    EXPECT_TRUE(digests.insert(parse(text)->digest()).second) << text;
}

TEST(JsonNode, TheEstimateIsPinned) {
  EXPECT_EQ(parse(R"({"name":"Ann","tags":[1,2.5],"none":{}})")->weight().content_bytes, 359u);
}

TEST(JsonNode, ALargeOneIsFreedInSteps) {
  reclaim_all();
  Node inner = Node::array(), outer = Node::array();
  for (int i = 0; i < 50; ++i) inner.push_back(parse("[1,2,3,4,5,6,7,8,9]").value());
  for (int i = 0; i < 50; ++i) outer.push_back(parse(print(inner)).value());
  outer = Node();
  EXPECT_EQ(reclaim_backlog(), 1u);
  reclaim_some();
  EXPECT_EQ(reclaim_backlog(), 50u);
  reclaim_all();
}

TEST(JsonDifferences, NameOnlyWhatHasChanged) {
  const auto between = [](const char* before, const char* after, uint64_t bytes_max = 100) {
    return differences_text(parse(before).value(), parse(after).value(), bytes_max);
  };
  EXPECT_EQ(between("[1,{}]", "[1,{}]", 0), "");
  EXPECT_EQ(between("1", "1.0"), "=1.0 ");
  EXPECT_EQ(between(R"({"a":1,"~/":[1]})", R"({"~/":[2,3],"c":null})"),
            "/a=gone /~0~1/0=2 /~0~1/1=3 /c=null ");
  EXPECT_EQ(between("[1,2,3,4]", "[1,4]"), "/2=gone /1=gone ");
  EXPECT_EQ(between(R"({"a":1,"b":2})", R"({"b":2,"a":1})"), "/a=gone /a=1 ");
  EXPECT_EQ(between("[1,2]", "[3,4]", 6), "/0=3 /1=4 ");
  EXPECT_EQ(between("[1,2]", "[3,4]", 5), "too many");
}

}  // namespace
}  // namespace coterie::state::json
