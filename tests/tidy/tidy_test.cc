// The checks over the project itself. COTERIE_REWRITE=1 in the environment rewrites what is
// generated: the picture of the modules.
#include <cstdlib>
#include <fstream>

#include <gtest/gtest.h>

#include "coterie/base/test_golden.h"
#include "coterie/base/test_paths.h"
#include "tests/tidy/course_map.h"
#include "tests/tidy/layers.h"
#include "tests/tidy/picture.h"
#include "tests/tidy/rules.h"

namespace coterie::tidy {
namespace {

const std::filesystem::path root = source_path("");

const std::vector<SourceFile>& tree() {
  static const std::vector<SourceFile> files = load_tree(root);
  return files;
}

Layers layers() {
  Result<Layers> parsed = parse_layers(file_text(root / "coterie/LAYERS"));
  EXPECT_TRUE(parsed) << parsed.error().message;
  return parsed ? *parsed : Layers{};
}

void expect_none(const std::vector<Finding>& findings) {
  for (const Finding& finding : findings) ADD_FAILURE() << finding.text();
}

// Compares a generated file with what it should be, or writes it.
void expect_fresh(const std::filesystem::path& path, const std::string& expected,
                  std::string_view source) {
  if (std::getenv("COTERIE_REWRITE") != nullptr) std::ofstream(path, std::ios::binary) << expected;
  EXPECT_TRUE(file_text(path) == expected)
      << path << " is older than " << source << ": run COTERIE_REWRITE=1 ./dev lint";
}

TEST(Tidy, FindsTheProject) { EXPECT_GT(tree().size(), 50u); }
TEST(Tidy, IncludesFollowTheLayers) { expect_none(check_includes(layers(), tree())); }
TEST(Tidy, FilesAndFunctionsAreShort) { expect_none(check_lengths(tree())); }
TEST(Tidy, NoForbiddenNames) { expect_none(check_names(tree())); }
TEST(Tidy, LocalFunctionsCannotClash) { expect_none(check_local_functions(tree())); }
TEST(Tidy, FeaturesHaveNames) { expect_none(check_feature_levels(tree())); }
TEST(Tidy, CommandsAreKnownByTheirTraits) { expect_none(check_command_names(tree())); }
TEST(Tidy, MostPlantedBugsArePatches) { expect_none(check_hooks(tree())); }
TEST(Tidy, ThingsHaveOneName) { expect_none(check_vocabulary(tree())); }
TEST(Tidy, HeadersOpenWithTheirIdea) { expect_none(check_headers(tree())); }
TEST(Tidy, NothingUnfinishedAndNoSleepingTests) { expect_none(check_hygiene(tree())); }

TEST(Tidy, EveryPromiseHasItsTests) {
  EXPECT_FALSE(file_text(root / promises_page).empty());
  expect_none(check_promises(tree()));
}

TEST(Tidy, EverySourceIsBuilt) {
#if defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
  GTEST_SKIP() << "a build with a sanitizer leaves some tests out";
#endif
  std::string commands = file_text(build_path("compile_commands.json"));
  ASSERT_FALSE(commands.empty());
  // In a unity build, generated sources include ours, or come with a list of them.
  for (const auto& entry : std::filesystem::recursive_directory_iterator(build_path(""))) {
    const std::string name = entry.path().filename().string();
    if ((name.starts_with("unity_") && name.ends_with(".cxx")) ||
        (name.starts_with("joined_") && name.ends_with(".txt")))
      commands += file_text(entry.path());
  }
  expect_none(check_built(tree(), commands));
}

TEST(Tidy, ThePictureOfTheModulesIsFresh) {
  expect_fresh(root / "docs/internals/architecture.svg", draw_svg(layers()), "coterie/LAYERS");
}

TEST(Tidy, TheMapOfTheCourseIsTrue) { expect_none(check_course_map(tree())); }

TEST(Tidy, ThePageOfTheCourseMapIsFresh) {
  expect_fresh(root / course_page, draw_course_map(tree()), "course-map.tsv");
}

TEST(Tidy, LinksLeadSomewhere) {
  expect_none(check_links(
      tree(), [](const std::string& path) { return std::filesystem::exists(root / path); }));
}

}  // namespace
}  // namespace coterie::tidy
