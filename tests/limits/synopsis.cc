// See synopsis.h.
#include "tests/limits/synopsis.h"

#include <algorithm>
#include <regex>
#include <sstream>

#include "coterie/server/state/all_commands.h"

namespace coterie::state::synopsis {

namespace {

// The alternatives for one place of a synopsis. The first of an optional place is empty.
using Choice = std::vector<Words>;

std::vector<Choice> choices_in(std::string_view synopsis) {
  static const std::regex repeated(R"(\[(\w+)[a-z ]* \.\.\.\])"), bracket(R"([\[\]])"),
      angle("[<>]");
  static const std::regex tuples(R"(\[key [a-z ]+ \.\.\.\])");
  std::string text =
      std::regex_replace(std::regex_replace(std::string(synopsis), angle, ""), tuples, "");
  text = std::regex_replace(std::regex_replace(text, repeated, "$1..."), bracket, " $& ");
  std::vector<Choice> choices;
  int depth = 0;
  bool is_alternative = false;
  for (const std::string& word : split(text)) {
    if (word == "[") {
      if (depth++ == 0) choices.emplace_back(2);
    } else if (word == "]") {
      --depth;
    } else if (word == "|") {
      choices.back().emplace_back();
    } else {
      if (depth == 0 && !is_alternative) choices.emplace_back(1);
      choices.back().back().push_back(word);
    }
    is_alternative = word == "|";
  }
  return choices;
}

}  // namespace

Words split(const std::string& text) {
  std::istringstream in(text);
  Words words;
  for (std::string word; in >> word;) words.push_back(word);
  return words;
}

std::vector<const CommandDefinition*> swept_commands() {
  std::vector<const CommandDefinition*> all;
  for (uint16_t number = 1; number < UINT16_MAX; ++number) {
    const CommandDefinition* command = command_by_number(number);
    if (command != nullptr && command->kind != CommandClass::internal &&
        (command->run != nullptr || command->nested_at != 0))
      all.push_back(command);
  }
  return all;
}

std::vector<Words> forms_of(const CommandDefinition& command, const Vocabulary& vocabulary) {
  std::string name(command.name);
  std::ranges::replace(name, '|', ' ');
  const Words name_words = split(name);
  const std::vector<Choice> choices = choices_in(command.arguments);
  std::vector<Words> forms;
  for (const auto& [names, text] : vocabulary.written) {
    if (std::ranges::count(split(std::string(names)), command.name) == 0) continue;
    std::ranges::replace(forms.emplace_back(split(text))[0], '/', ' ');
  }
  const auto add = [&](const auto& pick) {
    Words form;
    for (const Choice& choice : choices) {
      for (const std::string& word : choice[pick(choice)])
        form.push_back(vocabulary.meaning_of(word, name_words[0]));
    }
    if (std::ranges::count(forms, form) == 0) forms.push_back(form);
  };
  add([](const Choice& choice) { return choice.size() - 1; });
  for (const Choice& varied : choices) {
    for (size_t i = 0; i < varied.size(); ++i)
      add([&](const Choice& choice) { return &choice == &varied ? i : 0; });
  }
  for (Words& form : forms) form.insert(form.begin(), name_words.begin(), name_words.end());
  return forms;
}

}  // namespace coterie::state::synopsis
