// From the text of templates to the words of requests.
#include "coterie/tools/load/mixture.h"

#include <cmath>

#include <gmock/gmock.h>

namespace coterie::load {
namespace {

using testing::ElementsAre;
using testing::MatchesRegex;

Mixture mixture_of(std::initializer_list<std::string_view> texts) {
  Mixture mixture;
  for (const std::string_view text : texts)
    mixture.templates.push_back(parse_request_template(text).value());
  return mixture;
}

TEST(Mixture, PlaceholdersAreFilledIn) {
  Mixture mixture =
      mixture_of({"MSET {key} {value} {{tag}{key} n{number:3}; GET {same-key} ; ECHO ';' ''"});
  mixture.keys.distribution = Distribution::sequential;
  EXPECT_THAT(RequestSource(mixture, {}).next().commands,
              ElementsAre(ElementsAre("MSET", "key:000000000000", MatchesRegex("[a-z]{64}"),
                                      "{tag}key:000000000001", MatchesRegex("n[012]")),
                          Command{"GET", "key:000000000001"}, Command{"ECHO", ";", ""}));
}

TEST(Mixture, MistakesInATemplateAreRefused) {
  for (const char* text : {"", ";", "3:", "0: PING", "0.5: PING", "1000001: PING", "GET {kye}",
                           "GET {key", "GET {number:0}", "GET 'k"})
    EXPECT_FALSE(parse_request_template(text)) << text;
}

TEST(Mixture, TemplatesAreDrawnByWeight) {
  const Mixture mixture = mixture_of({"6: A", "B", "3:C"});
  RequestSource source(mixture, {});
  int counts[3] = {};
  for (int i = 0; i < 10'000; ++i) ++counts[source.next().template_index];
  EXPECT_NEAR(counts[0], 6'000, 200);
  EXPECT_NEAR(counts[1], 1'000, 200);
}

TEST(Mixture, ThreadsDrawDifferentKeysAndASeedTheSame) {
  const Mixture mixture = mixture_of({"GET {key}"});
  const auto first = [&](uint64_t thread) {
    return RequestSource(mixture, {thread, 2}).next().commands;
  };
  EXPECT_EQ(first(0), first(0));
  EXPECT_NE(first(0), first(1));
}

TEST(Mixture, SequentialKeysBeginAgain) {
  Mixture mixture = mixture_of({"{key} {key} {key}"});
  mixture.keys = {.count = 12, .distribution = Distribution::sequential};
  mixture.key_bytes = mixture.key_bytes_min();
  EXPECT_THAT(RequestSource(mixture, {4, 7}).next().commands[0],
              ElementsAre("key:04", "key:11", "key:06"));
}

TEST(KeyChooser, ZipfHasTheFrequenciesOfItsDefinition) {
  constexpr int keys = 10, draws = 200'000;
  for (const double skew : {0.0, 0.99, 1.0, 3.0}) {
    KeyChooser chooser({keys, Distribution::zipf, skew}, {});
    Random random(1);
    std::vector<int> counts(keys);
    for (int i = 0; i < draws; ++i) ++counts.at(chooser.next(random));
    double weights = 0;
    for (int k = 0; k < keys; ++k) weights += std::pow(k + 1, -skew);
    for (int k = 0; k < keys; ++k) {
      const double expected = draws * std::pow(k + 1, -skew) / weights;
      EXPECT_NEAR(counts[k], expected, 4 * std::sqrt(expected)) << skew << " " << k;
    }
  }
}

}  // namespace
}  // namespace coterie::load
