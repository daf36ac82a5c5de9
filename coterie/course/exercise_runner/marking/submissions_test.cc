// Names of files as students write them. Whole classes are in tests/exercise.
#include "coterie/course/exercise_runner/marking/submissions.h"

#include <gmock/gmock.h>

namespace coterie::exercise {
namespace {

std::string_view meant_by(const std::string& name) {
  const Exercise* exercise = match_name(name).exercise;
  return exercise == nullptr ? "none" : exercise->name();
}

TEST(SubmissionNames, AreUnderstood) {
  for (const char* name : {"unique_ids", "UniqueIds", "uniqueids", "02-unique-id",
                           "Unique IDs - Copy (1)", "ada_uniqe_ids_v2"})
    EXPECT_EQ(meant_by(name), "unique-ids") << name;
  EXPECT_EQ(meant_by("lokc"), "lock");
  EXPECT_EQ(meant_by("maelstrom-kafka"), "log");
  EXPECT_EQ(match_name("Zoë_Long_echo").other_words, "Zoë Long");
}

TEST(SubmissionNames, OthersMeanNothing) {
  for (const char* name : {"", "main", "node", "homework (1)", "helpers", "vector_clock", "\xff"})
    EXPECT_EQ(meant_by(name), "none") << name;
}

}  // namespace
}  // namespace coterie::exercise
