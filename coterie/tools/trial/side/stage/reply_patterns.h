// What a scene or an incident expects of a reply, and the values that it remembers.
//
//     *              any text                     <a>        a word or a number, which is remembered as ^a
//     <10..20>       an integer in this range     x | y      either of them
//     x && y         both of them                 !x         not this
//
// In a scene, commands and patterns may have ^a for what was remembered, and <text*3> for a repeated text. In that
// text, the first ^# counts from 0.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace coterie::trial {

class ReplyPatterns {
 public:
  void remember(char name, std::string value) { values_[name] = std::move(value); }
  std::string filled(std::string_view text) const;
  bool matches(std::string_view pattern, std::string_view text);  // REQUIRES: the pattern is filled

 private:
  bool matches_signs(std::string_view pattern, std::string_view text);

  std::map<char, std::string> values_;
};

}  // namespace coterie::trial
