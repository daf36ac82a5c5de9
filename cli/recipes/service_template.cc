// See service_template.h.
#include "cli/recipes/service_template.h"

#include <algorithm>

#include <arpa/inet.h>
#include <fmt/format.h>

#include "coterie/base/text/closest_name.h"
#include "coterie/base/text/escaping.h"
#include "coterie/base/text/readable.h"
#include "coterie/base/text/utf8.h"
#include "coterie/base/text/written_text.h"

namespace coterie::cli {

namespace {

constexpr size_t template_depth_max = 16;
constexpr std::string_view metadata_prefix = "meta.";

// Letters, digits and `plain` stay. Every other byte becomes `mark` and two hexadecimal digits, and so
// does a dash at the front, which would make the word an option.
std::string escaped_word(std::string_view value, std::string_view plain, char mark) {
  std::string word = percent_encoded(value, plain);
  if (word.starts_with('-')) word.replace(0, 1, "%2D");
  std::ranges::replace(word, '%', mark);
  // An empty value would leave its place to the next word.
  return word.empty() ? "_" : word;
}

// 8 digits for IPv4 and 32 for IPv6, which fit a label of a DNS name. Empty for a host name.
std::string ip_in_hex(const std::string& host) {
  uint8_t bytes[16];
  const bool is_ipv6 = host.find(':') != std::string::npos;
  if (::inet_pton(is_ipv6 ? AF_INET6 : AF_INET, host.c_str(), bytes) != 1) return "";
  return fmt::format("{:02x}", fmt::join(bytes, bytes + (is_ipv6 ? 16 : 4), ""));
}

std::string template_value(std::string_view name, const TemplateData& data,
                           const recipes::Instance* instance) {
  if (name == "service") return std::string(data.service);
  if (name == "count") return std::to_string(data.instances.size());
  if (name == "weight") return std::to_string(instance->weight);
  if (name == "zone") return instance->zone;
  if (name == "local") return data.own_zone.empty() || instance->zone == data.own_zone ? "yes" : "";
  if (name == "last") return instance == &data.instances.back() ? "yes" : "";
  if (name.starts_with(metadata_prefix)) {
    const auto found = instance->metadata.find(std::string(name.substr(metadata_prefix.size())));
    return found == instance->metadata.end() ? "" : found->second;
  }
  std::string address = instance->address;
  if (name == "address") return address;
  std::erase_if(address, [](char c) { return c == '[' || c == ']'; });
  if (name == "id") return address;
  const size_t colon = address.rfind(':');
  if (name == "port") return address.substr(colon + 1);
  std::string host = address.substr(0, colon);
  if (name == "host") return host;
  std::string hex = ip_in_hex(host);
  if (name == "ip_hex") return hex;
  return hex.empty() ? "" : host;
}

}  // namespace

class ServiceTemplate::Parser {
 public:
  Parser(std::string_view text, std::string_view file) : text_(text), file_(file) {}

  Result<std::vector<Part>> parse() {
    // A failed copy must not wipe out a proxy's configuration.
    if (text_.find_first_not_of(" \t\n") == std::string_view::npos)
      return wrong("the template is empty");
    while (done_ < text_.size()) {
      tag_ = std::min(text_.find("{{", done_), text_.size());
      // In "{{{zone}}}" the outer braces are text.
      while (tag_ + 2 < text_.size() && text_[tag_ + 2] == '{') ++tag_;
      if (tag_ == text_.size()) {
        add_text(text_.substr(done_));
        break;
      }
      COTERIE_CHECK(read_tag());
    }
    if (open_.empty()) return std::move(parts_);
    tag_ = open_.back().tag;
    const std::string name = readable(parts_[open_.back().part].text);
    return wrong("the section '" + name + "' has no end: add {{/" + name + "}}");
  }

 private:
  struct OpenSection {
    size_t part;
    size_t tag;
  };

  size_t line_of(size_t place) const {
    const std::string_view before = text_.substr(0, place);
    return 1 + static_cast<size_t>(std::count(before.begin(), before.end(), '\n'));
  }

  std::unexpected<Error> wrong(const std::string& why) const {
    return fail(Fault::invalid, fmt::format("{}:{}: {}", file_, line_of(tag_), why));
  }

  void add_text(std::string_view text) {
    if (!text.empty()) parts_.push_back({.text = std::string(text)});
  }

  Result<void> read_tag() {
    const size_t close = text_.find("}}", tag_ + 2);
    const std::string_view inside = without_blanks(text_.substr(tag_ + 2, close - tag_ - 2));
    const char sign = inside.empty() ? ' ' : inside.front();
    if (close == std::string_view::npos || inside.find("{{") != std::string_view::npos ||
        (sign != '!' && inside.find('\n') != std::string_view::npos))
      return wrong("this {{ has no }}. For two braces as text, write {{braces}}");
    const bool is_value = std::string_view("#^/!").find(sign) == std::string_view::npos;
    size_t from = tag_;
    size_t to = close + 2;
    if (!is_value) widen_to_own_line(from, to);
    add_text(text_.substr(done_, from - done_));
    done_ = to;
    if (is_value) return add_value(inside);
    if (sign == '!') return {};
    const std::string name(without_blanks(inside.substr(1)));
    return sign == '/' ? end_section(name) : begin_section(name, sign == '^');
  }

  // A section's tag or a comment that is alone on its line takes the line with it.
  void widen_to_own_line(size_t& from, size_t& to) const {
    const size_t begin = text_.substr(0, from).rfind('\n') + 1;
    const size_t end = std::min(text_.find('\n', to), text_.size());
    if (!without_blanks(text_.substr(begin, from - begin)).empty() ||
        !without_blanks(text_.substr(to, end - to)).empty())
      return;
    from = begin;
    to = std::min(end + 1, text_.size());
  }

  bool in_section(Part::Kind kind) const {
    return std::any_of(open_.begin(), open_.end(), [&](const OpenSection& section) {
      return parts_[section.part].text == "instances" && parts_[section.part].kind == kind;
    });
  }

  Result<void> check_name(const std::string& name) const {
    if (name == "service" || name == "count") return {};
    const std::vector<std::string> names = {"address",   "host",  "port",  "id",      "weight",
                                            "zone",      "local", "last",  "service", "count",
                                            "instances", "ip",    "ip_hex"};
    if (name == "instances")
      return wrong("'instances' is a section: write {{#instances}} ... {{/instances}}");
    if (std::find(names.begin(), names.end(), name) == names.end() &&
        !(name.starts_with(metadata_prefix) && name != metadata_prefix)) {
      const std::string hint = did_you_mean(name, names);
      return wrong(fmt::format("there is no value '{}'{}", readable(name),
                               hint.empty() ? ". Metadata is written meta.NAME" : hint));
    }
    if (in_section(Part::Kind::section)) return {};
    return wrong("'" + readable(name) +
                 "' belongs to an instance: put it between {{#instances}} and {{/instances}}");
  }

  Result<void> add_value(std::string_view inside) {
    if (inside == "braces") {
      add_text("{{");
      return {};
    }
    size_t bar = inside.find('|');
    Part part{Part::Kind::value, std::string(without_blanks(inside.substr(0, bar)))};
    COTERIE_CHECK(check_name(part.text));
    while (bar != std::string_view::npos) {
      inside.remove_prefix(bar + 1);
      bar = inside.find('|');
      const std::string_view filter = without_blanks(inside.substr(0, bar));
      if (filter.starts_with("or ") && part.fallback.empty())
        part.fallback = without_blanks(filter.substr(3));
      else if ((filter == "url" || filter == "json" || filter == "raw") && part.filter.empty())
        part.filter = filter;
      else
        return wrong("'" + readable(filter) +
                     "' cannot follow here: a value takes one of url, json and raw, and 'or TEXT'");
    }
    parts_.push_back(std::move(part));
    return {};
  }

  Result<void> begin_section(const std::string& name, bool inverted) {
    if (name != "instances") {
      COTERIE_CHECK(check_name(name));
    } else if (in_section(Part::Kind::section) || in_section(Part::Kind::inverted_section)) {
      return wrong("the section 'instances' is still open: end it with {{/instances}} first");
    }
    if (open_.size() == template_depth_max)
      return wrong(fmt::format("sections may be nested only {} deep", template_depth_max));
    open_.push_back({parts_.size(), tag_});
    parts_.push_back({inverted ? Part::Kind::inverted_section : Part::Kind::section, name});
    return {};
  }

  Result<void> end_section(const std::string& name) {
    if (open_.empty()) return wrong("the section '" + readable(name) + "' ends, but has not begun");
    Part& section = parts_[open_.back().part];
    if (section.text != name)
      return wrong(fmt::format("the section '{}' of line {} must end here, not '{}'",
                               readable(section.text), line_of(open_.back().tag), readable(name)));
    section.end = parts_.size();
    open_.pop_back();
    return {};
  }

  std::string_view text_;
  std::string_view file_;
  size_t done_ = 0;  // the text before it has become parts
  size_t tag_ = 0;   // where the current tag begins
  std::vector<Part> parts_;
  std::vector<OpenSection> open_;
};

Result<ServiceTemplate> ServiceTemplate::parse(std::string_view text, std::string_view file) {
  COTERIE_TRY(parts, Parser(text, file).parse());
  ServiceTemplate result;
  result.parts_ = std::move(parts);
  return result;
}

std::string ServiceTemplate::render(const TemplateData& data) const {
  std::string out;
  render_parts(0, parts_.size(), data, nullptr, out);
  // HAProxy refuses a file whose last line has no end.
  if (!out.empty() && out.back() != '\n') out += '\n';
  return out;
}

void ServiceTemplate::render_parts(size_t from, size_t to, const TemplateData& data,
                                   const recipes::Instance* instance, std::string& out) const {
  while (from < to) {
    const Part& part = parts_[from++];
    if (part.kind == Part::Kind::text) {
      out += part.text;
    } else if (part.kind == Part::Kind::value) {
      const std::string value = template_value(part.text, data, instance);
      if (value.empty() && !part.fallback.empty())
        out += part.fallback;
      else if (part.filter == "raw")
        out += value;
      else if (part.filter == "json")
        out += json_quoted(is_utf8(value) ? value : readable(value, value.size()));
      else if (part.filter == "url")
        out += escaped_word(value, "-._/", '%');
      else
        out += escaped_word(value, part.text == "address" ? "-._:[]" : "-._:", '_');
    } else if (part.kind == Part::Kind::section && part.text == "instances") {
      for (const recipes::Instance& one : data.instances)
        render_parts(from, part.end, data, &one, out);
      from = part.end;
    } else {
      const bool is_empty = part.text == "instances" || part.text == "count"
                                ? data.instances.empty()
                                : template_value(part.text, data, instance).empty();
      if (is_empty != (part.kind == Part::Kind::inverted_section)) from = part.end;
    }
  }
}

}  // namespace coterie::cli
