// See flags.h.
#include "cli/common/flags.h"

#include <algorithm>
#include <cstdio>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "cli/common/exit_codes.h"
#include "cli/common/flag_hints.h"
#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/written_number.h"
#include "coterie/base/text/written_text.h"
#include "coterie/client/redis_url.h"
#include "coterie/client/warning.h"

namespace coterie::cli {

struct Flags::Impl {
  Impl(std::string command_name, const std::string& summary)
      : app(summary, command_name), command(command_name) {}

  std::string hint_for(const std::string& word) const;
  std::string unexpected() const;
  std::string about_name(std::string message) const;
  void print_help(Arguments arguments) const;

  CLI::App app;
  std::string command;
  std::function<std::string(const std::string&)> advice{};
};

namespace {

// Word processors and web pages make one long dash of the two before a flag. Other words may be a
// user's data, and stay as they are.
std::string with_plain_dashes(std::string argument, const CLI::App& app) {
  constexpr size_t dash_bytes = 3;
  const bool is_long = argument.starts_with("\xe2\x80\x93") || argument.starts_with("\xe2\x80\x94");
  if (!is_long) return argument;
  const std::string flag = "--" + argument.substr(dash_bytes);
  return app.get_option_no_throw(flag.substr(0, flag.find('='))) != nullptr ? flag : argument;
}

// CLI11 says "--tiering: 1 required yes|no missing".
std::string about_missing_value(std::string message) {
  constexpr std::string_view middle = ": 1 required ", end = " missing";
  const size_t at = message.find(middle);
  if (at == std::string::npos || !message.ends_with(end)) return message;
  message.resize(message.size() - end.size());
  return message.replace(at, middle.size(), " needs a value: ");
}

}  // namespace

Flags::Flags(std::string command, std::string summary)
    : impl_(std::make_unique<Impl>(std::move(command), summary)) {
  impl_->app.set_help_flag("-h,--help", "print this help");
  impl_->app.get_formatter()->column_width(34);
  impl_->app.get_formatter()->label("REQUIRED", "");
}

Flags::~Flags() = default;

void Flags::text(std::string name, std::string value, std::string& variable, std::string help) {
  CLI::Option* option = impl_->app.add_option(std::move(name), variable, std::move(help));
  option->type_name(std::move(value));
  if (!variable.empty()) option->capture_default_str();
}

void Flags::number(std::string name, std::string value, uint64_t& variable, std::string help) {
  const auto take = [name, value, &variable](const std::string& given) {
    const auto number = read_whole_number(given);
    if (!number) {
      const std::string of = value == "N" ? "" : " of " + in_lower_case(value);
      throw CLI::ValidationError(
          fmt::format("{} takes a whole number{}, not '{}'", name, of, given),
          CLI::ExitCodes::ValidationError);
    }
    variable = *number;
  };
  impl_->app.add_option_function<std::string>(std::move(name), take, std::move(help))
      ->type_name(std::move(value))
      ->default_str(std::to_string(variable));
}

void Flags::texts(std::string name, std::string value, std::vector<std::string>& variable,
                  std::string help) {
  impl_->app.add_option(std::move(name), variable, std::move(help))->type_name(std::move(value));
}

void Flags::repeated(std::string name, std::string value, std::vector<std::string>& variable,
                     std::string help) {
  impl_->app.add_option(std::move(name), variable, std::move(help))
      ->type_name(std::move(value))
      ->allow_extra_args(false)
      ->default_str(fmt::format("{}", fmt::join(variable, ",")));
}

void Flags::choice(std::string name, std::vector<std::string> choices, std::string& variable,
                   std::string help) {
  const std::string all = fmt::format("{}", fmt::join(choices, "|"));
  const auto take = [name, all, choices, &variable](const std::string& given) {
    const auto choice = std::find(choices.begin(), choices.end(), in_lower_case(given));
    if (choice == choices.end()) {
      throw CLI::ValidationError(fmt::format("{}: {} is not one of {}", name, given, all),
                                 CLI::ExitCodes::ValidationError);
    }
    variable = *choice;
  };
  impl_->app.add_option_function<std::string>(std::move(name), take, std::move(help))
      ->type_name(all)
      ->default_str(variable);
}

void Flags::on(std::string name, bool& variable, std::string help) {
  impl_->app.add_flag(std::move(name), variable, std::move(help));
}

void Flags::argument(std::string name, std::string& variable, std::string help, bool required) {
  impl_->app.add_option(std::move(name), variable, std::move(help))
      ->type_name("")
      ->required(required);
}

void Flags::heading(const std::string& title) { impl_->app.option_defaults()->group(title); }

void Flags::on_unexpected(std::function<std::string(const std::string&)> advice) {
  impl_->advice = std::move(advice);
}

void Flags::epilogue(std::string text) { impl_->app.footer(std::move(text)); }

// What may have been meant by a word that was not expected. Empty: nothing is likely.
std::string Flags::Impl::hint_for(const std::string& word) const {
  std::vector<std::string> names;
  for (const CLI::Option* option : app.get_options()) names.append_range(option->get_lnames());
  const auto has = [&](std::string_view flag) { return std::ranges::contains(names, flag); };
  // Dashes would count as letters, and make --port look like --cert.
  const std::string name = word.substr(std::min(word.find_first_not_of('-'), word.size()));
  if (!has(name)) {
    if (has("url") && client::has_redis_scheme(word)) return "write --url before it";
    if (std::string own = advice ? advice(word) : ""; !own.empty()) return own;
    const std::string_view other = counterpart_of(name, names);
    if (word.starts_with('-') && !other.empty()) return std::string(other);
  }
  const std::string closest = closest_name(name, names);
  return closest.empty() ? "" : fmt::format("did you mean '--{}'?", closest);
}

// What the parser has left over, and what may have been meant.
std::string Flags::Impl::unexpected() const {
  const std::vector<std::string> left = app.remaining();
  const std::string word = left.empty()                    ? ""
                           : left.front().starts_with('-') ? left.front()
                                                           : client::without_password(left.front());
  const std::string first = word.substr(0, word.find('='));
  const std::string hint = hint_for(first);
  return fmt::format("{} was not expected{}{}", first, hint.empty() ? "" : "; ", hint);
}

void Flags::Impl::print_help(Arguments arguments) const {
  std::string text = app.help();
  // Some versions of CLI11 put two empty lines before a heading.
  for (size_t at = text.find("\n\n\n"); at != std::string::npos; at = text.find("\n\n\n", at))
    text.erase(at, 1);
  std::fputs(text.c_str(), stdout);
  const auto names_host = [](const std::string& flag, const std::string& value) {
    return flag == "-h" && !value.starts_with('-');  // as for redis-cli
  };
  if (app.get_option_no_throw("--url") == nullptr ||
      std::adjacent_find(arguments.begin(), arguments.end(), names_host) == arguments.end())
    return;
  std::fflush(stdout);
  fmt::print(stderr, "{}: -h prints this help; to name a host, use --url redis://HOST:PORT\n",
             command);
}

// Improves the message of a subcommand whose NAME can also be written as --name.
std::string Flags::Impl::about_name(std::string message) const {
  const CLI::Option* name = app.get_option_no_throw("--name");
  if (name == nullptr || !name->get_positional()) return message;
  if (message == "--name is required") message = "NAME is required";
  const std::vector<std::string> left = app.remaining();
  if (left.empty() || !left.front().starts_with('-') ||
      (name->count() > 0 && left.front().starts_with("--")))
    return message;
  return message + "; write a name that begins with a dash as --name=-x";
}

std::optional<int> Flags::parse(Arguments arguments) {
  // CLI11 takes them last first.
  std::vector<std::string> reversed(arguments.rbegin(), arguments.rend());
  for (std::string& argument : reversed)
    argument = with_plain_dashes(std::move(argument), impl_->app);
  std::string message;
  try {
    impl_->app.parse(reversed);
    return std::nullopt;
  } catch (const CLI::CallForHelp&) {
    impl_->print_help(arguments);
    return exit_done;
  } catch (const CLI::ExtrasError&) {
    message = impl_->unexpected();
  } catch (const CLI::ArgumentMismatch& error) {
    message = about_missing_value(error.what());
  } catch (const CLI::ParseError& error) {
    message = error.what();
  }
  message = impl_->about_name(std::move(message));
  std::replace(message.begin(), message.end(), '\n', ' ');
  fmt::print(stderr, "{}: {} (see {} --help)\n", impl_->command, message, impl_->command);
  return exit_usage;
}

bool Flags::given(const std::string& name) const {
  return impl_->app.get_option(name)->count() > 0;
}

void Flags::warn_unused(std::initializer_list<const char*> names, std::string_view when) const {
  for (const char* name : names) {
    const CLI::Option* option = impl_->app.get_option_no_throw(name);
    if (option != nullptr && option->count() > 0)
      client::warn(fmt::format("{} has no effect {}", name, when));
  }
}

std::string Flags::value(const std::string& name) const {
  return impl_->app.get_option(name)->results().back();
}

}  // namespace coterie::cli
