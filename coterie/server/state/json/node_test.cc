// Nodes against a model made of vectors, what a change copies, and the differences between versions.
#include "coterie/server/state/json/node.h"

#include <algorithm>
#include <string>
#include <unordered_set>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/server/state/containers/reclaim.h"
#include "coterie/server/state/diff/document_changes.h"
#include "coterie/server/state/json/builder.h"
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

// The same content without any packed container.
Node as_trees(const Node& node) {
  if (!node.is_container()) return node;
  Builder tree(node.kind(), Builder::Purpose::reply);
  node.visit(0, [&](uint32_t, const std::string_view* name, const Node& child) {
    return tree.add(name, as_trees(child));
  });
  return tree.finish();
}

void expect_as_text(const Node& root, const std::string& text) {
  ASSERT_EQ(print(root), text);
  ASSERT_EQ(root.is_packed(), root.size() > 0 && text.size() <= packed_text_bytes_max);
  const Node fresh = parse(text).value(), trees = as_trees(root);
  ASSERT_TRUE(identical(root, fresh) && identical(root, trees));
  ASSERT_EQ(root.digest(), fresh.digest());
  ASSERT_EQ(root.digest(), trees.digest());
  ASSERT_EQ(root.weight(), fresh.weight());
  ASSERT_EQ(root.weight().text_bytes, text.size());
  ASSERT_EQ(root.weight().content_bytes, expected_weight(text).content_bytes);
  ASSERT_EQ(root.weight().nodes, expected_weight(text).nodes);
}

void change_and_compare(Random& random, Node& root, ModelNode& model, int changes, bool grows) {
  const Node before = root;
  ModelNode patched = model;
  for (; changes > 0; --changes) change_anywhere(random, root, model, grows);
  ASSERT_EQ(print(before), patched.text()) << "a copy has changed";
  const std::string text = model.text();
  expect_as_text(root, text);
  ASSERT_EQ(root.digest() == before.digest(), text == patched.text());
  ASSERT_EQ(differences_text(before, root), differences_text(before, as_trees(root)));
  const auto found = differences(before, root, UINT64_MAX);
  for (const Difference& one : found.value()) apply_difference(patched, one.pointer, one.node);
  ASSERT_EQ(patched.text(), text);
}

TEST(JsonNode, BehavesAsItsModelWhateverItsHistory) {
  Random random(1);
  for (Node root : {Node::array(), Node::object()}) {
    ModelNode model(root);
    for (int round = 0; round < 60; ++round)
      ASSERT_NO_FATAL_FAILURE(
          change_and_compare(random, root, model, round % 3 == 0 ? 1 : 35, round < 35));
  }
}

TEST(JsonNode, BehavesAsItsModelAroundTheLimitOfPacking) {
  Random random(2);
  for (Node root : {Node::array(), Node::object()}) {
    ModelNode model(root);
    int crossings = 0;
    for (int round = 0; round < 600; ++round) {
      const bool was_small = root.weight().text_bytes <= packed_text_bytes_max;
      ASSERT_NO_FATAL_FAILURE(change_and_compare(random, root, model, 2, was_small));
      crossings += !was_small && root.is_packed() ? 1 : 0;
    }
    EXPECT_GT(crossings, 10);
  }
}

std::string array_of(const std::string& element, size_t bytes_max) {
  std::string text = '[' + element;
  while (text.size() + element.size() + 2 <= bytes_max) text += ',' + element;
  return text + ']';
}

TEST(JsonNode, PackingKeepsEveryValue) {
  const std::string deepest = std::string(depth_max - 1, '[') + std::string(depth_max - 1, ']');
  for (const char* element : {"0",
                              "99",
                              "100",
                              "-1",
                              "-9223372036854775808",
                              "9223372036854775807",
                              "18446744073709551615",
                              "0.0",
                              "-0.0",
                              "0.1",
                              "-0.0001",
                              "0.00001",
                              "999999999.9999",
                              "5e-324",
                              "1e16",
                              "-1.7976931348623157e308",
                              "false",
                              "{}",
                              R"("")",
                              R"({"":"\u0000"})",
                              deepest.c_str()}) {
    for (const size_t bytes : {1, 255, 257, 2'047, 2'048, 2'049, 2'400}) {
      const std::string text = array_of(element, bytes);
      ASSERT_NO_FATAL_FAILURE(expect_as_text(parse(text).value(), text));
    }
  }
}

TEST(JsonNode, APackedValueIsOverwrittenOnlyIfNobodySharesIt) {
  Node root = parse(R"({"a":[1,2]})").value();
  const auto set = [&](int value) {
    root.change(Location{0, 1}, [&](Node& node) { node = Node::integer(value); });
  };
  const void* const place = root.name_at(0).data();
  const uint64_t digest = root.digest();
  set(3);
  EXPECT_EQ(root.name_at(0).data(), place);
  EXPECT_NE(root.digest(), digest);
  const Node inner = root.at(0);
  set(4);
  EXPECT_EQ(print(inner), "[1,3]");
  expect_as_text(root, R"({"a":[1,4]})");
}

TEST(JsonNode, AKilobyteTakesLessThanTwiceItsText) {
  constexpr uint64_t key_bytes = 100;
  for (const char* element :
       {"7", "0.1", "[1,2]", R"("a")", R"({"x":1,"y":2})",
        R"({"id":100001,"name":"user-000001","score":0.5,"tags":["a","b"]})"}) {
    const std::string text = array_of(element, 1'000);
    EXPECT_LE(key_bytes + parse(text)->weight().heap_bytes, 2 * text.size()) << element;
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
  const std::string small = R"({"name":"Ann","tags":[1,2.5],"none":{}})";
  EXPECT_EQ(parse(small)->weight().content_bytes, 359u);
  EXPECT_EQ(parse(small)->weight().heap_bytes, 64u);
  EXPECT_EQ(parse(array_of(small, 2'001))->weight().heap_bytes, 2'048u);
  EXPECT_EQ(parse(array_of(small, 2'401))->weight().heap_bytes, 48u + 1'024 + 60 * 64);
}

TEST(JsonNode, ALargeOneIsFreedInSteps) {
  reclaim_all();
  Node inner = Node::array(), outer = Node::array();
  for (int i = 0; i < 50; ++i) inner.push_back(parse(array_of("1", 50)).value());
  for (int i = 0; i < 50; ++i) outer.push_back(parse(print(inner)).value());
  reclaim_all();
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
