// Manifests and append-only files that are made by hand. tests/e2e/import has those of real servers.
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "coterie/operate/import/aof_manifest.h"
#include "coterie/operate/import/aof_reader.h"

namespace coterie::importer {
namespace {

TEST(Manifests, ListTheBaseFirstAndNoHistory) {
  EXPECT_EQ(files_in_manifest("# a comment\nfile old seq 1 type h\r\n"
                              "file \"a b\\xc3\\xa9\" seq 2 type i startoffset 7\n"
                              "type b SEQ 9 file base\n\nfile last seq 3 type i\n")
                .value(),
            (std::vector<std::string>{"base", "a b\xc3\xa9", "last"}));
}

TEST(Manifests, NameTheLineThatIsWrong) {
  for (const char* line :
       {"file c seq 2 type b\n", "file c seq 1 type i\n", "file b seq 2 type i\n",
        "file ../c seq 2 type i\n", "file c seq 2 type x\n", "file c seq 2\n",
        "file c seq 2 type i", "file \"c seq 2 type i\n",
        "file c seq 2 type i file d seq 3 type i\n"}) {
    const auto names =
        files_in_manifest(std::string("file a seq 1 type b\nfile b seq 1 type i\n") + line);
    ASSERT_FALSE(names) << line;
    EXPECT_TRUE(names.error().message.starts_with("is damaged in line 3")) << line;
  }
  EXPECT_FALSE(files_in_manifest(""));
}

const std::string increment = "*2\r\n$4\r\nINCR\r\n$1\r\na\r\n";

TEST(AppendOnlyFiles, CanBeTornAtAnyByteWithOrWithoutZeros) {
  std::string whole;
  for (const std::string& unit :
       {increment, std::string("#TS:1700000000\r\n"), increment,
        "*1\r\n$5\r\nMULTI\r\n" + increment + "#TS:1700000001\r\n*1\r\n$4\r\nexec\r\n",
        increment}) {
    for (size_t cut = 0; cut < unit.size(); ++cut) {
      for (const size_t zeros : {0u, 1u, 4'096u}) {
        const AofEnd end =
            find_aof_end(whole + unit.substr(0, cut) + std::string(zeros, '\0'), 0).value();
        EXPECT_EQ(end.offset, whole.size()) << unit << cut;
        EXPECT_EQ(end.torn.empty(), cut + zeros == 0) << unit << cut;
      }
    }
    whole += unit;
  }
}

TEST(AppendOnlyFiles, DamageBeforeTheEndIsNoTornEnd) {
  for (const std::string& bad : std::vector<std::string>{
           "INCR a\r\n", "*0\r\n", "*1\r\n$2\r\nPING\r\n", "*1\r\n$4\r\nPINGxx",
           "*2\r\n$4\r\nPING\r\n", "*1\r\n$900\r\nPING\r\n", std::string(9, '\0')}) {
    const Result<AofEnd> end = find_aof_end(increment + bad + increment, 0);
    ASSERT_FALSE(end) << bad;
    EXPECT_TRUE(end.error().message.starts_with("is damaged at byte 21 ")) << end.error().message;
  }
}

}  // namespace
}  // namespace coterie::importer
