// Finds who has handed in what. Each folder in the folder of a class is a student, with files named
// after the exercises at any depth; so is each file that lies there by itself. Names are taken as
// people write them, and every guess is told in a remark.
#pragma once

#include <filesystem>
#include <map>
#include <span>
#include <string>
#include <vector>

#include "coterie/course/exercise_runner/language.h"

namespace coterie::exercise {

inline constexpr size_t student_files_max = 2'000;

struct Submission {
  std::filesystem::path file;
  const Language* language = nullptr;
  std::filesystem::path root = {};  // the student's folder; empty for a file by itself
  std::vector<std::string> remarks = {};
};

struct Student {
  std::string name;
  std::map<const Exercise*, Submission> submissions = {};
  std::vector<std::string> remarks = {};
};

// What a file's name without its ending, or a folder's, stands for.
struct NameMatch {
  enum class Quality : uint8_t { none, misspelt, among_other_words, exact };

  const Exercise* exercise = nullptr;
  Quality quality = Quality::none;
  std::string other_words = {};
};
NameMatch match_name(const std::string& name);

// By name. `wanted`: the exercises to look for; if it is one, a student's only program is taken for
// it whatever its name. Fault::not_found: the folder cannot be read.
Result<std::vector<Student>> find_students(const std::filesystem::path& folder,
                                           std::span<const Exercise* const> wanted);

// The regular files below `folder`, in order, without links, hidden files and what tools leave
// behind. Fault::invalid: there are more than student_files_max.
Result<std::vector<std::filesystem::path>> files_below(const std::filesystem::path& folder);

// "lock/main.go": its folder names the exercise, and the files beside it are its parts.
bool is_main(const std::filesystem::path& file);

// Also of "echo.PY" and "echo.py.txt". Null: the file is no program.
const Language* language_of(const std::filesystem::path& file);

}  // namespace coterie::exercise
