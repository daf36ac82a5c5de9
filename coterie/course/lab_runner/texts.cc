// See texts.h. coterie/course/labs/README.md has the same table.
#include "coterie/course/lab_runner/texts.h"

#include <array>

#include <fmt/format.h>

namespace coterie::lab {

namespace {

struct Text {
  std::string_view name, what;
};
constexpr std::array<Text, 5> texts = {{
    {"Module 01", "a notebook, \"Module 01: Introduction to Distributed Systems\""},
    {"Comprehensive Introduction", "\"Distributed Systems: A Comprehensive Introduction\""},
    {"BEGINNER", "\"Distributed Systems - BEGINNER\""},
    {"Day 001", "a lesson, \"Day 001: Introduction to Distributed Systems\""},
    {"Smith", "John Smith's slides, \"Introduction to Distributed Systems\""},
}};

}  // namespace

std::string all_texts() {
  std::string names;
  for (const Text& text : texts) names += std::string(text.name) + " ";
  return texts_named(names);
}

std::string texts_named(std::string_view mentions) {
  std::string sentence;
  for (const Text& text : texts) {
    if (mentions.find(text.name) == std::string_view::npos) continue;
    sentence += fmt::format("{}{} is {}", sentence.empty() ? "" : "; ", text.name, text.what);
  }
  return sentence.empty() ? sentence : sentence + ".";
}

}  // namespace coterie::lab
