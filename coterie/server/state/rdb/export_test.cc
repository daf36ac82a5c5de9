// The parts of an export that need no other server: targets, manifests and vector sets.
#include <cfloat>

#include <gmock/gmock.h>

#include "coterie/base/random.h"
#include "coterie/server/state/rdb/dump.h"
#include "coterie/server/state/rdb/linked_vectors.h"
#include "coterie/server/state/rdb/manifest.h"
#include "coterie/server/state/rdb/rdb_file.h"

namespace coterie::state::rdb {
namespace {

TEST(RdbExports, EachReleaseGetsItsOwnVersion) {
  const std::pair<const char*, int> versions[] = {
      {"redis-6.2", 9},  {"redis-7", 10},    {"redis-7.2.14", 11}, {"redis-8.4+json", 12},
      {"redis-8.6", 13}, {"redis-8.10", 14}, {"valkey-8.1", 11},   {"valkey-9.0", 80}};
  for (const auto& [name, version] : versions) {
    const Target target = Target::of_number(Target::parse(name).value().number());
    EXPECT_EQ(target.file_version(), version) << name;
    EXPECT_EQ(target.has_documents(), version == 12) << name;
  }
  for (const char* name : {"", "+json", "redis", "redis-", "redis-5.0", "redis-7.", "redis-7.0.1.2",
                           "redis-7.-1", "redis-663", "valkey-7.0"})
    EXPECT_FALSE(Target::parse(name)) << name;
}

TEST(RdbExports, AManifestIsReadOnlyWhenItIsWhole) {
  Manifest manifest{70'000, 2, {}};
  manifest.name(Remark::Kind::changed, "a: b", "line\nbreak", 3);
  manifest.count(Remark::Kind::note, "others", 5);
  Writer out;
  out.raw(file_header(version_of_valkey_9));
  manifest.write_remarks(out);
  manifest.write_totals(out);
  const std::string file = out.take();
  EXPECT_EQ(Manifest::read(file), manifest);
  for (size_t size = 0; size < file.size(); ++size)
    EXPECT_FALSE(Manifest::read(file.substr(0, size))) << size;
}

// A quarter of the vectors differ, and the others are equal or zero, so that many nodes fill up.
TEST(RdbExports, LinksGoBothWaysAndConnectAllVectorsWithBoundedWork) {
  Random random(1);
  std::vector<std::string> vectors(12'000, std::string(8, '\0'));
  VectorGraph graph;
  for (size_t i = 0; i < vectors.size(); ++i) {
    for (char& code : vectors[i]) code = static_cast<char>(i % 4 == 0 ? random.next() : i % 2);
    ASSERT_LT(graph.add(vectors[i]), 6'000u);
  }
  std::vector<std::vector<VectorGraph::Links>> nodes(vectors.size());
  for (size_t i = 0; i < vectors.size(); ++i) nodes[i] = graph.take_links(i);
  for (uint32_t i = 1; i < nodes.size(); ++i) {
    ASSERT_THAT(nodes[i][0], ::testing::Contains(::testing::Lt(i)));
    for (size_t layer = 0; layer < nodes[i].size(); ++layer) {
      ASSERT_LE(nodes[i][layer].size(), VectorGraph::links_max(layer));
      for (const uint32_t other : nodes[i][layer])
        ASSERT_TRUE(other != i && std::ranges::count(nodes[other].at(layer), i) == 1);
    }
  }
}

TEST(RdbExports, ExtremeVectorsComeBack) {
  using enum search::Quantization;
  constexpr double most = FLT_MAX, least = FLT_TRUE_MIN;
  for (const auto quantization : {none, bytes, signs}) {
    for (const auto& vector : {search::Vector{0, 0}, {most, -most}, {least, least}, {3, -7}}) {
      const std::string sent = search::VectorElement::encode(vector, quantization, "{}");
      VectorSetValue set;
      set.set("17", sent);
      Writer out;
      out.byte(LinkedVectors::encoding);
      for (LinkedVectors linked(set, ""); !linked.complete();) linked.advance(out);
      const Result<Value> value = restore_value(out.take_payload(version_of_redis_8_8), 0);
      ASSERT_TRUE(value) << vector[0];
      const FieldText field = value->fields().at(0);
      EXPECT_THAT(search::VectorElement(field.value.view()).vector(),
                  ::testing::Pointwise(::testing::DoubleNear(vector[0] * 1e-6),
                                       search::VectorElement(sent).vector()));
    }
  }
}

}  // namespace
}  // namespace coterie::state::rdb
