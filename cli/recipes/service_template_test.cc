#include "cli/recipes/service_template.h"

#include <gtest/gtest.h>

namespace coterie::cli {
namespace {

const std::vector<recipes::Instance> two_instances = {
    {"10.0.0.1:80", 3, "east", {{"version", "1.2"}, {"path", "/a b"}}}, {"[fd00::2]:81"}};

std::string rendered(std::string_view text,
                     const std::vector<recipes::Instance>& instances = two_instances) {
  const Result<ServiceTemplate> parsed = ServiceTemplate::parse(text, "t.in");
  return parsed ? parsed->render({"web", "east", instances}) : parsed.error().message;
}

std::string for_each_instance(const std::string& text,
                              const std::vector<recipes::Instance>& instances = two_instances) {
  return rendered("{{#instances}}\n" + text + "\n{{/instances}}\n", instances);
}

TEST(ServiceTemplate, HasEveryValue) {
  EXPECT_EQ(for_each_instance("{{service}} {{count}} {{id}} {{address}} {{host}} {{port}} "
                              "{{weight}} {{ zone }} {{meta.version}}"),
            "web 2 10.0.0.1:80 10.0.0.1:80 10.0.0.1 80 3 east 1.2\n"
            "web 2 fd00::2:81 [fd00::2]:81 fd00::2 81 1 _ _\n");
}

TEST(ServiceTemplate, OnlyAnIpAddressIsAnIp) {
  EXPECT_EQ(for_each_instance("{{ip}} {{ip_hex}}{{^ip}} name{{/ip}}",
                              {{"10.0.0.255:80"}, {"[FD00::2]:81"}, {"10.0.0.1.example:82"}}),
            "10.0.0.255 0a0000ff\nFD00::2 fd000000000000000000000000000002\n_ _ name\n");
}

TEST(ServiceTemplate, SectionsDependOnValuesAndTakeTheirLinesWithThem) {
  EXPECT_EQ(for_each_instance("{{port}}{{#meta.version}} new{{/meta.version}}{{^local}} "
                              "backup{{/local}}{{^last}},{{/last}}"),
            "80 new,\n81 backup\n");
  const std::string_view text =
      "a\n  {{^instances}} \nnone\n\t{{/instances}}\n{{! two\nlines }}\nb";
  EXPECT_EQ(rendered(text), "a\nb\n");
  EXPECT_EQ(rendered(text, {}), "a\nnone\nb\n");
  EXPECT_EQ(rendered("{{#count}}some{{/count}}", {}), "");
  EXPECT_EQ(rendered("{{braces}}x}} {{{count}}} { a }"), "{{x}} {2} { a }\n");
}

TEST(ServiceTemplate, FiltersChooseTheEscaping) {
  EXPECT_EQ(for_each_instance("{{meta.path}} {{meta.path|url}} {{meta.path | json}} "
                              "{{meta.path|raw}} {{meta.path | url | or /}}"),
            "_2Fa_20b /a%20b \"/a b\" /a b /a%20b\n_ _ \"\"  /\n");
}

TEST(ServiceTemplate, AnyValueIsOneHarmlessWord) {
  for (int byte = 0; byte < 256; ++byte) {
    const std::string value(2, static_cast<char>(byte));
    const std::string word = for_each_instance("{{zone}}", {{"a:1", 1, value}});
    EXPECT_EQ(word.find_first_not_of("abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                                     "0123456789-._:"),
              word.size() - 1)
        << byte;
    EXPECT_NE(word.front(), '-');
  }
  EXPECT_EQ(for_each_instance("{{zone}}", {{"a:1", 1, "{{count}}"}}), "_7B_7Bcount_7D_7D\n");
}

TEST(ServiceTemplate, MistakesAreNamedWithTheirLine) {
  std::string deep;
  for (int i = 0; i < 17; ++i) deep += "{{#count}}\n";
  const std::pair<std::string, std::string> mistakes[] = {
      {"\n{{count\n}}", "t.in:2: this {{ has no }}"},
      {"{{count} {{count}}", "t.in:1: this {{ has no }}"},
      {" \n", "t.in:1: the template is empty"},
      {"{{", "t.in:1: this {{ has no }}"},
      {"{{}}", "t.in:1: there is no value ''"},
      {"{{#instances}}\n\n{{adress}}",
       "t.in:3: there is no value 'adress'; did you mean 'address'?"},
      {"\n{{port}}", "t.in:2: 'port' belongs to an instance"},
      {"{{^instances}}{{port}}", "t.in:1: 'port' belongs to an instance"},
      {"{{instances}}", "t.in:1: 'instances' is a section"},
      {"\n{{#instances}}\n\n", "t.in:2: the section 'instances' has no end"},
      {"{{#instances}}\n{{#instances}}", "t.in:2: the section 'instances' is still open"},
      {"{{#instances}}\n{{#zone}}\n{{/instances}}",
       "t.in:3: the section 'zone' of line 2 must end"},
      {"{{/zone}}", "t.in:1: the section 'zone' ends, but has not begun"},
      {"{{service|upper}}", "t.in:1: 'upper' cannot follow here"},
      {"{{service|url|raw}}", "t.in:1: 'raw' cannot follow here"},
      {deep, "t.in:17: sections may be nested only 16 deep"},
  };
  for (const auto& [text, message] : mistakes)
    EXPECT_EQ(rendered(text).substr(0, message.size()), message);
}

}  // namespace
}  // namespace coterie::cli
