// See guess.h.
#include "coterie/course/lab_runner/page/guess.h"

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/course/lab_runner/page/rows.h"

namespace coterie::lab {

namespace {

// One voice of the answer; the script puts a dot on its line where numbers can be compared.
std::string voice(std::string_view who, std::string_view name, const std::string& answer) {
  const bool reader = who == "you";
  if (answer.empty() && !reader) return "";
  return fmt::format("<div class=\"{}\"{}><dt>{}</dt><dd>{}</dd></div>\n", who,
                     reader ? " hidden" : "", name, html_text(answer));
}

std::string number_html(const Question& question, const Answer& answer, size_t i) {
  std::string out = fmt::format(
      "<label class=\"ask\"><input name=\"q{}\" inputmode=\"decimal\" autocomplete=\"off\" "
      "aria-labelledby=\"question-{}\"> {}</label>\n<dl class=\"told\">\n",
      i, i, html_text(question.unit));
  out += voice("you", "You", "");
  out += voice("course", "Course text", question.course);
  out += voice("theory", "Theory", answer.theory);
  out += voice("measured", "Measured", answer.measured);
  return out + "</dl>\n";
}

// The choices stay where they are; who chose which is written behind them.
std::string choices_html(const Question& question, const Answer& answer, size_t i) {
  std::string out;
  bool course = false;
  for (size_t j = 0; j < question.choices.size(); ++j) {
    const std::string& choice = question.choices[j];
    const bool theirs = !question.course.empty() && choice == question.course;
    course = course || theirs;
    out += fmt::format(
        "<label class=\"choice{}\"><input type=\"radio\" name=\"q{}\" value=\"{}\"> "
        "<span>{} <small class=\"you\" hidden>you</small>{}</span></label>\n",
        answer.choice == j ? " right" : "", i, j, html_text(choice),
        theirs ? " <small class=\"theirs\">course text</small>" : "");
  }
  std::string told = course ? "" : voice("course", "Course text", question.course);
  told += voice("theory", "Theory", answer.theory) + voice("measured", "Measured", answer.measured);
  return told.empty() ? out : out + "<dl class=\"told\">\n" + told + "</dl>\n";
}

}  // namespace

std::string guess_html(const std::vector<Question>& questions, const std::vector<Answer>& answers) {
  if (questions.empty()) return "";
  COTERIE_ASSERT(answers.size() == questions.size());
  std::string out =
      "<form class=\"guess\" id=\"guess\" autocomplete=\"off\">\n"
      "<h2 tabindex=\"-1\"><span class=\"before\">Guess first</span><span class=\"after\">The "
      "answers</span></h2>\n";
  for (size_t i = 0; i < questions.size(); ++i) {
    const Question& question = questions[i];
    const bool number = question.choices.empty();
    out += fmt::format(
        "<div class=\"question\" role=\"group\" aria-labelledby=\"question-{0}\" "
        "data-unit=\"{1}\">\n"
        "<p id=\"question-{0}\">{2}</p>\n",
        i + 1, html_text(question.unit), html_text(question.text));
    out += number ? number_html(question, answers[i], i + 1)
                  : choices_html(question, answers[i], i + 1);
    out += "</div>\n";
  }
  return out +
         "<p class=\"send\"><button id=\"show\" class=\"before\">Just show me</button>\n"
         "<button type=\"button\" id=\"again\" class=\"after\">Ask me again</button>\n"
         "<button type=\"button\" id=\"link\" title=\"A link to this page in its current "
         "state\">Copy "
         "link</button></p>\n"
         "</form>\n";
}

}  // namespace coterie::lab
