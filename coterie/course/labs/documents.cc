// See documents.h. documents() itself is made by documents.cmake.
#include "coterie/course/labs/documents.h"

#include <utility>

#include "coterie/course/labs/all.h"

namespace coterie::labs {

namespace {

std::string document_of(const lab::Lab& lab, const char* file) {
  const auto found = documents().find("coterie/course/labs/" + lab.folder + "/" + file);
  return found == documents().end() ? std::string() : std::string(found->second);
}

}  // namespace

std::string readme_of(const lab::Lab& lab) { return document_of(lab, "README.md"); }
std::string solutions_of(const lab::Lab& lab) { return document_of(lab, "solutions.md"); }

Result<lab::Syllabus> syllabus() {
  COTERIE_TRY(listed, lab::parse_syllabus(documents().at(lab::syllabus_path)));
  return fitted_to(std::move(listed), all());
}

}  // namespace coterie::labs
