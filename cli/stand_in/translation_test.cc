#include "cli/stand_in/translation.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "cli/serve/serve_options.h"
#include "cli/stand_in/directive_table.h"
#include "coterie/base/test_golden.h"
#include "coterie/server/connection/commands/parameters.h"

namespace coterie::cli {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

Result<Translation> translated(const std::string& text) {
  const auto directives = directives_in_text(text, "r.conf");
  if (!directives) return std::unexpected(directives.error());
  return translate_directives(*directives);
}

// Or the error.
std::string setting_from(const std::string& text, const std::string& name = "") {
  Result<Translation> translation = translated(text);
  return translation ? translation->settings[name].text : translation.error().message;
}

TEST(RedisDirectives, BecomeSettings) {
  EXPECT_EQ(setting_from("", "listen"), "0.0.0.0:6379,-[::]:6379,");
  EXPECT_EQ(setting_from("", "http"), "off");
  EXPECT_EQ(setting_from("port 1\n  # port 3\n\tPORT\t2\nbind '127.0.0.1 -::1'", "listen"),
            "127.0.0.1:2,-[::1]:2,");
  EXPECT_EQ(setting_from("port 0\nunixsocket s", "listen"), "off");
  EXPECT_EQ(setting_from(R"(requirepass "a #\x41\"")", "requirepass"), "a #A\"");
  EXPECT_EQ(setting_from("busy-reply-threshold 1\nlua-time-limit 2", "busy-reply-threshold"), "2");
  EXPECT_EQ(setting_from("save 1 2\nsave \"\"\nsave 3 4\nsave '5 6'", "save"), "3 4 5 6");
  EXPECT_EQ(setting_from("tls-port 1\ntls-cert-file c", "tls-auth-clients"), "yes");
  EXPECT_EQ(setting_from("replicaof a 1\nreplicaof NO ONE\ntiering yes", "tiering"), "yes");
  EXPECT_THAT(
      translated("tls-cert-file c\nappendfsync no\ncluster-port 1\ntimeout 1")->without_effect,
      ElementsAre("appendfsync", "cluster-port", "tls-cert-file"));
}

TEST(RedisDirectives, AreRefusedWithTheirPlaceAndWithoutTheirValue) {
  for (const std::string line :
       {"rename-command NOSUCH secret", "replicaof secret 1", "min-slaves-to-write 1",
        "cluster-enabled yes", "databases 17", "loadmodule /json/secret.so",
        "requirepass secret # mine", "requirepass=secret", "requirepass \"secret",
        "requirepas secret", "requirepass", "port 65536", "tls-port 1", "dbfilename ../secret",
        "user ann >secret +nosuch", R"(user ann "~a\nuser bob")", "user ann '~a allcommands'",
        "daemonize true"}) {
    EXPECT_THAT(setting_from("\n" + line),
                testing::AllOf(testing::StartsWith("r.conf:2:"), Not(HasSubstr("secret"))))
        << line;
  }
}

TEST(RedisDirectives, ComeAsFlagsToo) {
  const std::vector<std::string> words{"--port 1", "--save", "--requirepass",     "--x y", "--bind",
                                       "a",        "-b",     "--insecure-network"};
  Translation translation = translate_directives(directives_in_flags(words).value()).value();
  EXPECT_EQ(translation.settings["listen"].text, "a:1,-b:1,");
  EXPECT_EQ(translation.settings["requirepass"].text, "--x y");
  EXPECT_EQ(translation.settings["insecure-network"].text, "true");
  EXPECT_FALSE(translation.saves);
}

TEST(RedisDirectives, OfTheSameNameExist) {
  for (const DirectiveRule& rule : directive_rules()) {
    for (const std::string& name : words_between_spaces(rule.names)) {
      EXPECT_EQ(find_directive_rule(name), &rule) << name;
      if (rule.treatment != Treatment::same ||
          std::ranges::count(serve_settings, name, &ServeSetting::name) > 0)
        continue;
      const server::Parameter* parameter = server::find_parameter(name);
      EXPECT_TRUE(parameter != nullptr && !parameter->fixed()) << name;
    }
  }
}

TEST(RedisDirectives, AreInTheManual) {
  std::string page =
      "# Redis' directives\n\nWhat the [stand-in](../../operate/stand-in.md) does with each "
      "directive. The first row that names one counts. "
      "Coterie's own\n[settings](../configuration.md) and [parameters](../parameters.md) are "
      "accepted too, and any other name is refused.\n"
      "This page is [generated](../README.md#generated-pages).\n\n| directives | treatment | in "
      "Coterie |\n|---|---|---|\n";
  for (const DirectiveRule& rule : directive_rules()) {
    std::string treatment = rule.treatment == Treatment::refused     ? "refused"
                            : rule.treatment == Treatment::warned    ? "a warning"
                            : rule.treatment == Treatment::no_effect ? "no effect"
                                                                     : "translated";
    if (const char* value = rule.harmless_value)
      treatment += *value == '\0' ? ", unless empty" : fmt::format(", unless `{}`", value);
    page += fmt::format("| `{}` | {} | {} |\n", fmt::join(words_between_spaces(rule.names), "` `"),
                        treatment, rule.note);
  }
  expect_golden("docs/reference/operate/redis-directives.md", page);
}

}  // namespace
}  // namespace coterie::cli
