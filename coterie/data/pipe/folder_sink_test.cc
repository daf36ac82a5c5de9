#include "coterie/data/pipe/folder_sink.h"

#include <gmock/gmock.h>

#include "coterie/base/test_paths.h"
#include "coterie/data/pipe/folder_files.h"
#include "coterie/data/pipe/schedules_for_test.h"

namespace coterie::pipe::fakes {
namespace {

using Parts = std::map<std::string, std::string>;

Result<PipeState> write_rows(FolderOptions folder, const std::vector<std::string>& rows,
                             const char* owner = "first") {
  std::vector<Batch> batches;
  batches.reserve(rows.size());
  for (const std::string& row : rows) batches.push_back({.records = {{.value = row}}});
  return FakeProcess(owner).run(batches, *make_folder_sink(std::move(folder), {}));
}

TEST(FolderSink, HasTheSameFilesAfterAKillAtAnyStep) {
  EXPECT_TRUE(folder_is_killed_at_every_step());
}

TEST(FolderSink, RefusesAStaleWriter) { EXPECT_TRUE(folder_refuses_stale_writer()); }

TEST(FolderSink, FillsEachPartHoweverSmallTheCommitsAre) {
  const std::string folder = new_folder();
  ASSERT_TRUE(write_rows({.path = folder, .part_bytes = 9}, std::vector<std::string>(4, "{}")));
  EXPECT_EQ(parts_in(folder),
            (Parts{{"part-0000000001.jsonl", "{}\n{}\n{}\n"}, {"part-0000000002.jsonl", "{}\n"}}));
}

TEST(FolderSink, BeginsANewPartIfTheLastWasMovedAway) {
  const std::string folder = new_folder();
  ASSERT_TRUE(write_rows({.path = folder}, {"{}"}));
  std::filesystem::remove(folder + "/part-0000000001.jsonl");
  ASSERT_TRUE(write_rows({.path = folder}, {"{}", R"({"a":1})"}, "second"));
  EXPECT_EQ(parts_in(folder), (Parts{{"part-0000000002.jsonl", "{\"a\":1}\n"}}));
}

TEST(FolderSink, WritesCsvWithAHeaderInEachPart) {
  const std::string folder = new_folder();
  const auto state = write_rows({.path = folder, .format = "csv", .part_bytes = 30},
                                {R"({"a":"x,\"y\"\nz","b c":1.50})", R"({"b c":[1,2],"a":""})",
                                 R"({"other":1})", R"({"a":null})"});
  ASSERT_TRUE(state);
  EXPECT_EQ(state->rejected, 1u);
  Parts parts = parts_in(folder);
  EXPECT_EQ(parts["part-0000000001.csv"], "a,b c\n\"x,\"\"y\"\"\nz\",1.50\n\"\",\"[1,2]\"\n");
  EXPECT_EQ(parts["part-0000000002.csv"], "a,b c\n,\n");
  EXPECT_THAT(parts["_rejected/part-0000000001.jsonl"], ::testing::HasSubstr("no column 'other'"));
  EXPECT_THAT(write_rows({.path = folder, .format = "jsonl"}, {}, "second").error().message,
              ::testing::HasSubstr("has the format csv"));
}

TEST(FolderSink, RemovesOnlyItsOwnFiles) {
  const std::string folder = new_folder();
  const Parts foreign{{"_pending/part-list", "a"}, {"_rejected/part-00000", "b"}};
  for (const auto& [name, text] : foreign) {
    const std::filesystem::path path = std::filesystem::path(folder) / name;
    std::filesystem::create_directories(path.parent_path());
    std::ofstream(path) << text;
  }
  const auto sink = make_folder_sink({.path = folder}, {});
  ASSERT_TRUE(FakeProcess().run({{.rejected = {make_rejected("a", "why", "")}}}, *sink));
  EXPECT_EQ(parts_in(folder).size(), 3u);
  ASSERT_TRUE(sink->remove());
  EXPECT_EQ(parts_in(folder), foreign);
}

TEST(FolderSink, TellsAFieldFromTheMemberOfAChange) {
  const std::string folder = new_folder();
  const Record backfilled{.op = Op::put, .key = "k", .value = R"({"time":"noon","n":1})"};
  Record changed = backfilled;
  changed.time = 5;
  const auto sink = make_folder_sink(
      {.path = folder, .format = "csv", .columns = {"time", "value.time", "n"}}, {});
  ASSERT_TRUE(FakeProcess().run({{.records = {backfilled, changed}}}, *sink));
  EXPECT_EQ(parts_in(folder)["part-0000000001.csv"], "time,value.time,n\n,noon,1\n5,noon,1\n");
}

TEST(FolderSink, WritesNoFormulaUnlessAskedTo) {
  for (const bool keeps : {false, true}) {
    const std::string folder = new_folder();
    int notes = 0;
    const auto say = [&](const std::string&) { ++notes; };
    ASSERT_TRUE(write_rows({.path = folder, .format = "csv", .keeps_formulas = keeps, .say = say},
                           {R"({"=a":"=1+1","b":" @x"})", R"({"=a":"-1+A1","b":"-1.5e-3"})",
                            R"({"=a":"+49","b":-2})"}));
    EXPECT_EQ(parts_in(folder)["part-0000000001.csv"],
              keeps ? "=a,b\n=1+1, @x\n-1+A1,-1.5e-3\n+49,-2\n"
                    : "'=a,b\n'=1+1,' @x\n'-1+A1,-1.5e-3\n+49,-2\n");
    EXPECT_EQ(notes, keeps ? 0 : 1);
  }
}

TEST(FolderSink, ListsAndForgetsRejectedRecords) {
  const std::string folder = new_folder();
  const auto sink = make_folder_sink({.path = folder}, {});
  ASSERT_TRUE(FakeProcess().run(some_batches(), *sink));
  FakeProcess again("second");
  again.options.restarts = true;
  const Rejected rejected = make_rejected("a\xff", "why", "two\nlines");
  ASSERT_TRUE(again.run({{.rejected = {rejected}}}, *sink));
  std::vector<Rejected> listed;
  ASSERT_TRUE(sink->list_rejected([&](const Rejected& one) { listed.push_back(one); }));
  EXPECT_EQ(listed, std::vector{rejected});
  EXPECT_EQ(parts_in(folder).size(), 2u);
}

TEST(FolderSink, NeverOverwritesThePartsOfARemovedPipe) {
  const std::string folder = new_folder();
  ASSERT_TRUE(write_rows({.path = folder}, {"{}"}));
  ASSERT_TRUE(make_folder_sink({.path = folder}, {})->remove());
  EXPECT_THAT(write_rows({.path = folder}, {R"({"a":1})"}).error().message,
              ::testing::HasSubstr("belong to no pipe"));
  EXPECT_EQ(parts_in(folder), (Parts{{"part-0000000001.jsonl", "{}\n"}}));
}

TEST(FolderSink, ReadsTheManifestOfTheFormatsPage) {
  std::ifstream page(source_path("docs/formats/pipe.md"));
  std::string line;
  while (std::getline(page, line) && !line.starts_with(R"(    {"format":1,"type")")) continue;
  const Result<Manifest> manifest = decode_manifest(line);
  ASSERT_TRUE(manifest);
  EXPECT_EQ("    " + encode_manifest(*manifest), line + "\n");
  const Result<Checkpoint> checkpoint = decode_checkpoint(manifest->checkpoint);
  ASSERT_TRUE(checkpoint);
  EXPECT_EQ(encode_checkpoint(*checkpoint), manifest->checkpoint);
  EXPECT_FALSE(decode_manifest(line.substr(0, line.size() / 2)));
  EXPECT_THAT(decode_checkpoint(R"({"format":2})").error().message,
              ::testing::HasSubstr("later version"));
}

}  // namespace
}  // namespace coterie::pipe::fakes
