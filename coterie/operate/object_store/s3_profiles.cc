// See s3_profiles.h.
#include "coterie/operate/object_store/s3_profiles.h"

#include <algorithm>
#include <fstream>
#include <sstream>

#include "coterie/base/text/written_text.h"

namespace coterie::object_store {

namespace {

// The NAME of a line "[PREFIX NAME]". Empty: the section is of another kind.
std::string name_of_section(std::string_view line, std::string_view prefix) {
  const std::string_view name = without_outer(line.substr(1, line.find(']') - 1));
  if (prefix.empty() || (prefix == "profile " && name == "default")) return std::string(name);
  return name.starts_with(prefix) ? std::string(without_outer(name.substr(prefix.size()), " \t\"'"))
                                  : "";
}

// INI parsers do not know the indented settings.
void add_sections(std::string text, std::string_view prefix, AwsProfiles& profiles) {
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);
  std::istringstream lines(text);
  AwsProfile* profile = nullptr;
  std::string parent;
  size_t parent_indent = 0;
  for (std::string whole; std::getline(lines, whole);) {
    const std::string_view line = without_outer(whole);
    if (line.empty() || line[0] == '#' || line[0] == ';') continue;
    if (line[0] == '[') {
      const std::string name = name_of_section(line, prefix);
      profile = name.empty() ? nullptr : &profiles[name];
      parent.clear();
      continue;
    }
    const size_t equals = line.find('='), indent = whole.find_first_not_of(" \t");
    if (profile == nullptr || equals == line.npos) continue;
    std::string name = in_lower_case(without_outer(line.substr(0, equals)));
    const std::string_view value = without_outer(line.substr(equals + 1));
    if (!parent.empty() && indent > parent_indent) {
      name.insert(0, parent + ".");
    } else {
      parent = value.empty() ? name : "";
      parent_indent = indent;
    }
    (*profile)[name] = value;
  }
}

std::string shared_file(const Variables& variables, const char* variable, const char* usual) {
  std::string path = aws_variable(variables, variable);
  if (path.empty()) path = usual;
  if (path.starts_with("~/")) {
    const std::string home = variables("HOME");
    if (home.empty()) return {};
    path.replace(0, 1, home);
  }
  return read_aws_file(path).value_or("");
}

}  // namespace

std::string_view without_outer(std::string_view text, std::string_view characters) {
  text.remove_prefix(std::min(text.find_first_not_of(characters), text.size()));
  return text.substr(0, text.find_last_not_of(characters) + 1);
}

std::string aws_variable(const Variables& variables, const char* name) {
  return std::string(without_outer(variables(name)));
}

std::optional<std::string> read_aws_file(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return std::nullopt;
  std::string text(1u << 20, '\0');
  file.read(text.data(), std::ssize(text));
  if (file.bad()) return std::nullopt;
  return text.substr(0, static_cast<size_t>(file.gcount()));
}

AwsProfiles read_aws_profiles(const Variables& variables) {
  AwsProfiles profiles;
  add_sections(shared_file(variables, "AWS_CONFIG_FILE", "~/.aws/config"), "profile ", profiles);
  add_sections(shared_file(variables, "AWS_SHARED_CREDENTIALS_FILE", "~/.aws/credentials"), "",
               profiles);
  return profiles;
}

AwsProfiles read_aws_services(const Variables& variables) {
  AwsProfiles services;
  add_sections(shared_file(variables, "AWS_CONFIG_FILE", "~/.aws/config"), "services ", services);
  return services;
}

std::string named_aws_profile(const Variables& variables) {
  const std::string name = aws_variable(variables, "AWS_PROFILE");
  return name.empty() ? aws_variable(variables, "AWS_DEFAULT_PROFILE") : name;
}

}  // namespace coterie::object_store
