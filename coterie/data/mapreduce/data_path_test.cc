// Splitting, sorting, runs and records, without any process.
#include <algorithm>
#include <filesystem>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "coterie/base/random.h"
#include "coterie/base/test_golden.h"
#include "coterie/base/text/escaping.h"
#include "coterie/data/mapreduce/fingerprint.h"
#include "coterie/data/mapreduce/reporter.h"
#include "coterie/data/mapreduce/sorter.h"
#include "coterie/data/mapreduce/splits.h"

namespace coterie::map_reduce {
namespace {

Result<std::string> all_text_of(Source& source) {
  for (std::string text;;) {
    COTERIE_TRY(piece, source.next());
    if (piece.empty()) return text;
    text += piece;
  }
}

class MapReduceData : public ::testing::Test {
 protected:
  MapReduceData() { std::filesystem::create_directories(workspace_.folder); }
  ~MapReduceData() override { remove_tree(workspace_.folder); }

  std::string saved(std::string_view bytes) {
    std::string path = workspace_.new_path();
    EXPECT_TRUE(create_small_file(path, bytes));
    return path;
  }

  std::string sorted_run(std::string_view text, uint32_t partitions) {
    Sorter sorter(workspace_, partitions, "the text");
    for (size_t at = 0; at < text.size(); at += 1'001)
      EXPECT_TRUE(sorter.take(text.substr(at, 1'001)));
    std::string path = workspace_.new_path();
    EXPECT_TRUE(sorter.finish(path));
    return path;
  }

  Result<std::string> merged(std::vector<std::string> runs, uint32_t partition,
                             uint32_t partitions) {
    Merge merge(workspace_, std::move(runs), partition, partitions);
    MergedText text(merge);
    const Result<void> opened = merge.open();
    Result<std::string> all = opened ? all_text_of(text) : std::unexpected(opened.error());
    lost_ = merge.lost();
    return all;
  }

  Activity activity_ = 0;
  Workspace workspace_{::testing::TempDir() + "/mapreduce", 1 << 20, 100'000, &activity_};
  std::vector<uint32_t> lost_;
};

TEST_F(MapReduceData, SortsLikeASimpleSortInAnyMemory) {
  Random random(1);
  std::string texts[3], expected[2];
  std::vector<std::pair<std::string, std::string>> lines;
  for (int i = 0; i < 6'000; ++i) {
    // Shared prefixes of many lengths, and the bytes on both sides of the tab.
    std::string line(std::array{0, 0, 7, 16, 200}[random.below(5)], 'p');
    for (uint64_t size = random.below(7); size > 0; --size)
      line += "\0\x08\t\x0b\xff"[random.below(5)];
    if (i % 1'000 == 0) line.append(70'000, 'x');
    texts[i % 3] += line + '\n';
    lines.emplace_back(line.substr(0, line.find('\t')), line);
  }
  std::sort(lines.begin(), lines.end());
  for (const auto& [key, line] : lines) expected[partition_of(key, 2)] += line + '\n';
  for (const uint64_t memory : {8 << 10, 200 << 10, 8 << 20}) {
    workspace_.memory_bytes = memory;
    const std::vector runs = {sorted_run(texts[0], 2), sorted_run(texts[1], 2), sorted_run("", 2),
                              sorted_run(texts[2], 2)};
    EXPECT_TRUE(merged(runs, 0, 2).value() == expected[0]) << memory;
    EXPECT_TRUE(merged(runs, 1, 2).value() == expected[1]) << memory;
  }
  const std::filesystem::directory_iterator files(workspace_.folder);
  EXPECT_EQ(std::distance(begin(files), end(files)), 12) << "temporary runs are left";
}

TEST_F(MapReduceData, EqualLinesAreStoredOnce) {
  std::string text;
  for (int i = 0; i < 50'001; ++i) text += "word\t1\n";
  const std::string run = sorted_run(text, 1);
  EXPECT_LT(std::filesystem::file_size(run), 50u);
  EXPECT_TRUE(merged({run}, 0, 1).value() == text);
}

TEST_F(MapReduceData, EveryDamageToARunIsNoticed) {
  const std::string good = sorted_run("a\t1\nb\t2\nc\t3\nd\t4\ne\t5\n", 2);
  const std::string bytes = file_text(good);
  for (size_t at = 0; at < bytes.size(); ++at) {
    std::string flipped = bytes;
    flipped[at] ^= 1;
    for (const std::string& damaged : {flipped, bytes.substr(0, at)}) {
      const std::vector runs = {good, saved(damaged)};
      EXPECT_FALSE(merged(runs, 0, 2) && merged(runs, 1, 2)) << at;
      EXPECT_EQ(lost_, std::vector<uint32_t>{1});
    }
  }
}

TEST_F(MapReduceData, EachLineIsInExactlyOneSplit) {
  const std::string path = saved("\xef\xbb\xbfone\r\n\n\r\nlone\rreturn\n\xef\xbb\xbf\nlast\r");
  for (uint64_t size = 1; size < 40; ++size) {
    std::vector<Split> splits;
    ASSERT_TRUE(split_file(path, size, false, splits));
    std::string text;
    for (const Split& split : splits)
      text += all_text_of(*SplitReader::open(path, split, 100).value()).value();
    EXPECT_EQ(text, "one\n\n\nlone\rreturn\n\xef\xbb\xbf\nlast\n") << size;
  }
}

TEST_F(MapReduceData, TheLongestLinePasses) {
  for (const size_t size : {100'000, 100'001}) {
    const std::string text = "a\n" + std::string(size, 'x') + "\n";
    std::vector<Split> splits;
    ASSERT_TRUE(split_file(saved(text), 1 << 20, false, splits));
    const auto reader = SplitReader::open(splits[0].path, splits[0], 100'000);
    EXPECT_EQ(all_text_of(**reader).has_value(), size == 100'000);
    EXPECT_EQ(Sorter(workspace_, 1, "the text").take(text).has_value(), size == 100'000);
  }
}

TEST_F(MapReduceData, AJobHasAtMostAMillionMaps) {
  std::vector<Split> splits(maps_max - 1);
  EXPECT_TRUE(split_file(saved("a\n"), 100, false, splits));
  EXPECT_EQ(split_file(saved("a\n"), 100, false, splits).error().fault, Fault::invalid);
}

TEST_F(MapReduceData, AFingerprintCoversScriptsButNotWhatTheyWrite) {
  const std::string script = saved("1"), log = saved("1");
  Job job;
  job.mapper = fmt::format("awk -f'' '{}' 2>> {}|cat", script, log);
  const std::string before = fingerprint_of_programs(job);
  ASSERT_TRUE(overwrite_file(log, "2"));
  EXPECT_EQ(fingerprint_of_programs(job), before);
  ASSERT_TRUE(overwrite_file(script, "2"));
  EXPECT_NE(fingerprint_of_programs(job), before);
}

TEST_F(MapReduceData, TheFormatsAreThoseOfTheirPage) {
  std::string page = file_text(source_path("docs/formats/mapreduce.md"));
  std::erase_if(page, [](char c) { return c == ' ' || c == '\n'; });
  for (const std::string& bytes :
       {file_text(sorted_run("tea\t1\nten\t1\ntea\t1\n", 1)), seal(Pulse{7, "busy"})})
    EXPECT_TRUE(page.contains(in_hex(bytes))) << in_hex(bytes);
  EXPECT_EQ(partition_of("tea", 1'000), 440u);
}

TEST(MapReduceText, ALineEndMayBeDividedBetweenPieces) {
  TextFilter filter(Split{});
  std::string text;
  for (const char* piece : {"a\r", "\nb\r", "\r", "c", ""}) text += filter.convert(piece).value();
  EXPECT_EQ(text, "a\nb\r\rc\n");
}

TEST(MapReduceText, FieldsSeparatedByZerosAreNotUtf16) {
  using namespace std::string_view_literals;
  EXPECT_EQ(form_of_text("a\0b\0c\n"sv, "").value(), TextForm::plain);
  EXPECT_FALSE(form_of_text("a\0b\0\n\0"sv, ""));
  EXPECT_EQ(form_of_text("a\0b\0\n\0"sv, "utf-8").value(), TextForm::plain);
}

TEST(MapReduceReporter, ReadsLinesInAnyPiecesAndKeepsLittle) {
  Reporter reporter;
  const std::string line = fmt::format("reporter:counter:g,a,b,{}\n", INT64_MAX);
  for (const char byte : line + line + "reporter:status:busy\n")
    ASSERT_TRUE(reporter.take({&byte, 1}));
  for (int i = 0; i < 100; ++i) ASSERT_TRUE(reporter.take(std::string(5'000, 'x') + "\nend\n"));
  EXPECT_EQ(reporter.counters(), (std::vector<Counter>{{"g", "a,b", INT64_MAX}}));
  EXPECT_EQ(unseal<Pulse>(seal(reporter.pulse()) + "older bytes").value().status, "busy");
  EXPECT_EQ(reporter.other_text().size(), 2'000u);
  EXPECT_TRUE(reporter.other_text().ends_with("x\nend\n"));
}

}  // namespace
}  // namespace coterie::map_reduce
