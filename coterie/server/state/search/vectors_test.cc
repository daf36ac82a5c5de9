// A sketch may only rule out vectors that the exact distance rules out too.
#include "coterie/server/state/search/vectors.h"

#include <bit>
#include <cmath>
#include <numeric>
#include <set>

#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/server/state/json/text.h"
#include "coterie/server/state/search/dot_product.h"
#include "coterie/server/state/search/sketch_column.h"
#include "coterie/server/state/values/value.h"

namespace coterie::state::search {

namespace {

Vector drawn_vector(Random& random, size_t dimensions, int exponent) {
  Vector vector(dimensions);
  for (double& number : vector)
    number = std::ldexp(static_cast<double>(random.below(2'000'001)) - 1e6, exponent - 20);
  return vector;
}

TEST(Vectors, TheBoundOfASketchIsNeverAboveTheDistance) {
  Random random(1);
  for (int i = 0; i < 3'000; ++i) {
    const size_t dimensions = i % 100 == 0 ? 5'000 : 1 + random.below(40);
    const int exponent = static_cast<int>(random.below(200)) - 100;
    const Vector one = drawn_vector(random, dimensions, exponent);
    const Vector other = i % 7 == 0 ? one
                         : i % 11 == 0
                             ? Vector(dimensions)
                             : drawn_vector(random, dimensions, i % 2 == 0 ? exponent : 0);
    for (const Metric metric : {Metric::cosine, Metric::l2, Metric::inner_product}) {
      const Probe probe(one, metric);
      ASSERT_LE(probe.distance_least(sketch_of(other)), probe.distance(other)) << i;
    }
  }
}

TEST(Vectors, TheBoundOfAnOutlineIsNeverAboveTheDistance) {
  Random random(5);
  size_t ruled_out = 0;
  for (int i = 0; i < 300; ++i) {
    const size_t dimensions = 256 + random.below(600);
    const auto smooth = [&] {
      Vector walk = drawn_vector(random, dimensions, static_cast<int>(random.below(3)));
      return std::partial_sum(walk.begin(), walk.end(), walk.begin()), walk;
    };
    const Vector one = smooth(), other = i % 7 == 0   ? one
                                         : i % 5 == 0 ? drawn_vector(random, dimensions, 0)
                                                      : smooth();
    const OutlineSketch outline = outline_of_sketch(sketch_of(other));
    for (const Metric metric : {Metric::cosine, Metric::l2, Metric::inner_product}) {
      const Probe probe(one, metric), coarse = probe.for_outlines().value();
      const double distance = probe.distance(other);
      ASSERT_EQ(coarse.possibly_within({outline.data(), outline.size()}, distance), 1u) << i;
      ruled_out += 1 - coarse.possibly_within({outline.data(), outline.size()},
                                              distance - std::abs(distance) / 2);
    }
  }
  EXPECT_GT(ruled_out, 450u);
}

TEST(Vectors, TheBoundIsCloseEnoughToRuleOutMostVectors) {
  Random random(2);
  const Probe probe(drawn_vector(random, 768, 0), Metric::cosine);
  const Vector other = drawn_vector(random, 768, 0);
  EXPECT_NEAR(probe.distance_least(sketch_of(other)), probe.distance(other), 0.01);
}

TEST(Vectors, DistancesAreThoseOfTheirDefinitions) {
  EXPECT_EQ(Probe({3, 4}, Metric::l2).distance({0, 2}), 13);
  EXPECT_EQ(Probe({3, 4}, Metric::inner_product).distance({0, 2}), -7);
  EXPECT_EQ(Probe({3, 4}, Metric::cosine).distance({0, 2}), 0.2f);
  EXPECT_EQ(Probe({3, 4}, Metric::cosine).distance({0, 0}), 1);
}

TEST(Vectors, AColumnFollowsItsDocuments) {
  Random random(4);
  SketchColumn column;
  const std::string_view definition[] = {
      "i", "ON",   "JSON",    "SCHEMA", "$[*]", "VECTOR",          "FLAT",
      "6", "TYPE", "FLOAT32", "DIM",    "1",    "DISTANCE_METRIC", "L2"};
  const SharedSchema schema = *Schema::parse(definition);
  std::set<uint32_t> expected;
  for (int i = 0; i < 3'000; ++i) {
    const auto id = static_cast<uint32_t>(random.below(100));
    const bool is_near = random.chance(0.5);
    const uint64_t count = random.below(3);
    const std::string one = is_near ? "[1]" : "[9]";
    Value value(ValueType::json);
    value.json().root() = (*json::parse(count == 0   ? "[]"
                                        : count == 1 ? "[" + one + "]"
                                                     : "[" + one + "," + one + "]"));
    const Document document = Document::of(*schema, "key", value, 0);
    set_sketches(column, *schema, 0, id, &document);
    expected.erase(id);
    if (count == 2 || (count == 1 && is_near)) expected.insert(id);
    std::set<uint32_t> found;
    column.visit(0, [&](const SketchBlock& block) {
      for (uint32_t left = block.possibly_within(Probe({0.0}, Metric::l2), 2, UINT32_MAX);
           left != 0; left &= left - 1)
        found.insert(block.first_id + static_cast<uint32_t>(std::countr_zero(left)));
      return true;
    });
    ASSERT_EQ(found, expected) << i;
  }
}

TEST(Vectors, AllSetsOfInstructionsAgree) {
  Random random(3);
  for (const size_t size : {size_t{1}, size_t{31}, size_t{65}, size_t{777}, dot_product_size_max}) {
    std::vector<int16_t> wide(size, wide_code_max);
    std::string narrow(size, '\x80');
    int64_t expected = 0;
    for (size_t i = 0; i < size; ++i) {
      if (size < dot_product_size_max)
        wide[i] = static_cast<int16_t>(random.below(8'191) - 4'095),
        narrow[i] = static_cast<char>(random.next());
      expected += int64_t{wide[i]} * static_cast<int8_t>(narrow[i]);
    }
    for (const DotProduct product : dot_products())
      EXPECT_EQ(product(wide.data(), narrow.data(), size), expected);
  }
}

TEST(Vectors, EveryFiniteNumberOfSixteenBitsComesBack) {
  EXPECT_EQ(decode_vector("\xff\x7b", NumberType::float16), Vector{65'504});
  EXPECT_EQ(decode_vector("\xc0\xbf", NumberType::bfloat16), Vector{-1.5});
  for (const auto& [type, not_finite] :
       {std::pair(NumberType::float16, 2'048), {NumberType::bfloat16, 256}}) {
    int refused = 0;
    for (unsigned bits = 0; bits < 65'536; ++bits) {
      const std::string bytes{static_cast<char>(bits), static_cast<char>(bits >> 8)};
      const auto vector = decode_vector(bytes, type);
      refused += vector ? 0 : 1;
      ASSERT_TRUE(!vector || bits == 0x8000 || encode_vector(*vector, type) == bytes) << bits;
    }
    EXPECT_EQ(refused, not_finite);
  }
}

}  // namespace

}  // namespace coterie::state::search
