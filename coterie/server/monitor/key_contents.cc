// See key_contents.h.
#include "coterie/server/monitor/key_contents.h"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/escaping.h"
#include "coterie/base/text/readable.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::monitor::browse {

namespace {

constexpr uint64_t page_bytes = 256u << 10;     // of the elements of a page, about
constexpr uint64_t offset_max = 1ull << 53;     // cursors of elements are below it too
constexpr size_t entry_words_max = 128;         // fields and values of one entry of a stream
constexpr size_t dimensions_shown = 6;          // of a vector
constexpr uint64_t member_bytes_shown = 1'024;  // a larger member of a document must be opened

std::string cell_of(const CutReply& text) {
  return "{" + text_members(text.text, text.size()) + "}";
}

std::string cell_of(std::string_view text) { return "{" + text_members(text, text.size()) + "}"; }

std::string note_cell(std::string_view note) {
  return fmt::format(R"({{"note":{}}})", json_quoted(note));
}

class Contents final : public Query {
 public:
  Contents(std::string key, std::string at, std::string path)
      : key_(std::move(key)), at_(std::move(at)), path_(std::move(path)) {}

  Step next(const Replies& replies, const Rights& rights) override {
    if (stage_ == nullptr) return begin(rights);
    return (this->*stage_)(replies);
  }

 private:
  using Stage = Step (Contents::*)(const Replies&);
  struct Type {
    std::string_view name, length_command;
    std::string_view columns;  // in JSON
    Stage read;                // gets the reply to that command
    bool has_offsets = true;   // `at` is a number
  };
  struct Member {
    std::string cell, path;  // the path is empty if it would be too long
    uint64_t bytes = 0;
  };

  Step ask(Stage then, std::vector<Command> commands, Keep keep = {}) {
    stage_ = then;
    return {std::move(commands), keep};
  }

  Step begin(const Rights& rights) {
    std::vector<Command> commands{{"TYPE", key_}};
    const Command ttl{"PTTL", key_}, usage{"MEMORY", "USAGE", key_};
    if (rights.may_run(ttl)) commands.push_back(ttl), ttl_ms_ = -1;
    if (rights.may_run(usage)) commands.push_back(usage), bytes_ = 0;
    return ask(&Contents::described, std::move(commands));
  }

  Step described(const Replies& replies) {
    static constexpr Type types[] = {
        {"string", "STRLEN", "", &Contents::read_string},
        {"list", "LLEN", R"("Index","Element")", &Contents::read_list},
        {"hash", "HLEN", R"("Field","Value")", &Contents::read_hash},
        {"set", "SCARD", R"("Member")", &Contents::read_set},
        {"zset", "ZCARD", R"("Score","Member")", &Contents::read_sorted_set},
        {"stream", "XLEN", R"("ID","Field","Value")", &Contents::read_stream, false},
        {"vectorset", "VCARD", R"("Element","Vector","Attributes")", &Contents::read_vectors,
         false},
        {"MBbloom--", "BF.INFO", R"("Property","Value")", &Contents::show_filter},
        {"ReJSON-RL", "", R"("Member","Value")", &Contents::read_document}};
    type_ = replies[0].text;
    if (type_ == "none") return {.reply = refusal_reply(404, "this key does not exist")};
    if (ttl_ms_) ttl_ms_ = replies[1].number;
    if (bytes_) bytes_ = replies.back().size();
    const Type* type = std::ranges::find(types, type_, &Type::name);
    if (type == std::end(types)) return finish();
    columns_ = type->columns;
    if (type->has_offsets && !at_.empty() &&
        (!state::parse_unsigned(at_, offset_) || offset_ > offset_max))
      return {.reply = refusal_reply(400, "'at' must be a whole number for this type")};
    if (!type->length_command.empty())
      return ask(type->read, {{std::string(type->length_command), key_}});
    if (path_.empty()) path_ = ".";
    return ask(type->read, {{"JSON.DEBUG", "MEMORY", key_, path_}, {"JSON.TYPE", key_, path_}});
  }

  // Notes the length, and returns how many elements the page should have.
  uint64_t count_for(const CutReply& length) {
    length_ = length.size();
    if (!bytes_) return page_elements_max / 10;
    const uint64_t average = *bytes_ / std::max<uint64_t>(*length_, 1) + 1;
    return std::clamp<uint64_t>(page_bytes / average, 1, page_elements_max);
  }

  Command range(const char* name, uint64_t count) const {
    return {name, key_, std::to_string(offset_), std::to_string(offset_ + count - 1)};
  }

  void add_row(std::initializer_list<std::string> cells) {
    rows_ += fmt::format("{}[{}]", rows_.empty() ? "" : ",", fmt::join(cells, ","));
  }

  Step finish_at_offset() {
    if (shown_ > 0 && offset_ + shown_ < length_) next_ = std::to_string(offset_ + shown_);
    return finish();
  }

  Step read_string(const Replies& replies) {
    length_ = replies[0].size();
    return ask(&Contents::show_text, {range("GETRANGE", page_text_bytes)},
               {.bytes = page_text_bytes});
  }

  Step show_text(const Replies& replies) {
    if (!length_) length_ = replies[0].size();
    std::string_view text = replies[0].text;
    if (offset_ + text.size() < length_) text = whole_characters(text);
    text_ = json_quoted(readable(text, SIZE_MAX));
    shown_ = text.size();
    return finish_at_offset();
  }

  Step read_list(const Replies& replies) {
    return ask(&Contents::show_list, {range("LRANGE", count_for(replies[0]))});
  }

  Step show_list(const Replies& replies) {
    for (const CutReply& element : replies[0].elements)
      add_row({cell_of(std::to_string(offset_ + shown_++)), cell_of(element)});
    return finish_at_offset();
  }

  Step read_sorted_set(const Replies& replies) {
    Command command = range("ZRANGE", count_for(replies[0]));
    command.emplace_back("WITHSCORES");
    return ask(&Contents::show_sorted_set, {std::move(command)});
  }

  Step show_sorted_set(const Replies& replies) {
    const CutReply& words = replies[0];
    for (; 2 * shown_ < words.elements.size(); ++shown_)
      add_row({cell_of(words[2 * shown_ + 1]), cell_of(words[2 * shown_])});
    return finish_at_offset();
  }

  Step scan(const char* name, const CutReply& length) {
    return ask(&Contents::show_scanned,
               {{name, key_, std::to_string(offset_), "COUNT", std::to_string(count_for(length))}});
  }
  Step read_hash(const Replies& replies) { return scan("HSCAN", replies[0]); }
  Step read_set(const Replies& replies) { return scan("SSCAN", replies[0]); }

  Step show_scanned(const Replies& replies) {
    const CutReply& words = replies[0][1];
    const bool has_values = type_ == "hash";
    for (size_t i = 0; i < words.elements.size(); i += has_values ? 2 : 1, ++shown_)
      has_values ? add_row({cell_of(words[i]), cell_of(words[i + 1])})
                 : add_row({cell_of(words[i])});
    if (replies[0][0].text != "0") next_ = replies[0][0].text;
    return finish();
  }

  // This one and the next ask for one element more, which shows whether there is another page.
  Step read_stream(const Replies& replies) {
    count_ = (count_for(replies[0]) + 1) / 2;
    return ask(
        &Contents::show_stream,
        {{"XRANGE", key_, at_.empty() ? "-" : at_, "+", "COUNT", std::to_string(count_ + 1)}},
        {.elements = entry_words_max});
  }

  Step read_vectors(const Replies& replies) {
    count_ = (count_for(replies[0]) + 1) / 2;
    return ask(&Contents::describe_vectors,
               {{"VRANGE", key_, at_.empty() ? "-" : at_, "+", std::to_string(count_ + 1)}});
  }

  Step show_stream(const Replies& replies) {
    for (const CutReply& entry : replies[0].elements) {
      if (shown_ == count_ || rows_.size() > page_bytes) {
        next_ = entry[0].text;
        break;
      }
      ++shown_;
      const CutReply& words = entry[1];
      for (size_t i = 0; i < words.elements.size(); i += 2)
        add_row(
            {i == 0 ? cell_of(entry[0]) : note_cell(""), cell_of(words[i]), cell_of(words[i + 1])});
      if (const uint64_t more = (words.size() - words.elements.size()) / 2; more > 0)
        add_row({note_cell(""), note_cell(fmt::format("{} more fields", more)), note_cell("")});
    }
    return finish();
  }

  Step describe_vectors(const Replies& replies) {
    names_ = replies[0].elements;
    if (names_.size() > count_) {
      names_.pop_back();
      // No page can begin among names that agree in all the bytes that are kept.
      next_ = "(" + names_.back().text + (names_.back().is_cut() ? "\xff" : "");
    }
    std::vector<Command> commands;
    for (const CutReply& name : names_) {
      commands.push_back({"VEMB", key_, name.text});
      commands.push_back({"VGETATTR", key_, name.text});
    }
    return ask(&Contents::show_vectors, std::move(commands), {.elements = dimensions_shown});
  }

  Step show_vectors(const Replies& replies) {
    for (const CutReply& name : names_) {
      const CutReply &vector = replies[2 * shown_], &attributes = replies[2 * shown_ + 1];
      ++shown_;
      if (name.is_cut()) {
        add_row({cell_of(name), note_cell("the name is too long"), note_cell("")});
        continue;
      }
      std::string numbers;
      for (const CutReply& number : vector.elements)
        numbers += fmt::format("{}{:.4g}", numbers.empty() ? "" : ", ",
                               state::parse_double(number.text).value_or(0));
      if (vector.elements.size() < vector.size())
        numbers += fmt::format(", … ({} dimensions)", vector.size());
      add_row({cell_of(name), cell_of(numbers),
               attributes.kind == CutReply::Kind::null ? note_cell("") : cell_of(attributes)});
    }
    return finish();
  }

  Step show_filter(const Replies& replies) {
    const CutReply& words = replies[0];
    for (size_t i = 0; i < words.elements.size(); i += 2) {
      const bool is_null = words[i + 1].kind == CutReply::Kind::null;
      add_row({cell_of(words[i]),
               is_null ? note_cell("none") : cell_of(std::to_string(words[i + 1].number))});
    }
    return finish();
  }

  // Paths have the legacy form, whose replies are not wrapped in an array of matches.
  Step read_document(const Replies& replies) {
    const bool is_large = replies[0].size() > whole_document_bytes_max;
    if (is_large && replies[1].text == "object") {
      return ask(&Contents::measure_members, {{"JSON.OBJKEYS", key_, path_}},
                 {.from = offset_, .elements = page_elements_max});
    }
    if (is_large && replies[1].text == "array")
      return ask(&Contents::measure_members, {{"JSON.ARRLEN", key_, path_}});
    return ask(&Contents::show_text,
               {{"JSON.GET", key_, "INDENT", "  ", "NEWLINE", "\n", "SPACE", " ", path_}},
               {.from = offset_, .bytes = page_text_bytes});
  }

  Step measure_members(const Replies& replies) {
    length_ = replies[0].size();
    std::vector<Command> commands;
    const auto add = [&](std::string cell, const std::string& selector, bool is_cut) {
      std::string path = fmt::format("{}[{}]", path_ == "." ? "" : path_, selector);
      if (is_cut || path.size() > text_bytes_max) path.clear();
      if (!path.empty()) commands.push_back({"JSON.DEBUG", "MEMORY", key_, path});
      members_.push_back({std::move(cell), std::move(path)});
    };
    for (const CutReply& name : replies[0].elements)
      add(cell_of(name), json_quoted(name.text), name.is_cut());
    if (replies[0].kind == CutReply::Kind::integer) {
      for (uint64_t i = offset_; i < std::min(*length_, offset_ + page_elements_max); ++i)
        add(cell_of(std::to_string(i)), std::to_string(i), false);
    }
    return ask(&Contents::read_members, std::move(commands));
  }

  Step read_members(const Replies& replies) {
    std::vector<Command> commands;
    auto reply = replies.begin();
    for (Member& member : members_) {
      if (member.path.empty()) continue;
      member.bytes = reply++->size();
      if (member.bytes <= member_bytes_shown) commands.push_back({"JSON.GET", key_, member.path});
    }
    return ask(&Contents::show_members, std::move(commands));
  }

  Step show_members(const Replies& replies) {
    auto reply = replies.begin();
    for (const Member& member : members_) {
      ++shown_;
      if (member.path.empty()) {
        add_row({member.cell, note_cell("the path is too long")});
      } else if (member.bytes <= member_bytes_shown) {
        add_row({member.cell, cell_of(*reply++)});
      } else {
        add_row({member.cell,
                 fmt::format(R"({{"path":"{}","bytes":{}}})",
                             percent_encoded(member.path, http::plain_in_query), member.bytes)});
      }
    }
    return finish_at_offset();
  }

  Step finish() const {
    const auto or_null = [](const auto& number) {
      return number ? std::to_string(*number) : "null";
    };
    return {.reply = json_reply(fmt::format(
                R"({{"name":{},"path":{},"type":{},"ttlMs":{},"bytes":{},"length":{},"shown":{},)"
                R"("next":"{}","text":{},"columns":[{}],"rows":[{}]}})",
                cell_of(key_), cell_of(path_), json_quoted(type_), or_null(ttl_ms_),
                or_null(bytes_), or_null(length_), shown_,
                percent_encoded(next_, http::plain_in_query), text_, columns_, rows_))};
  }

  const std::string key_, at_;
  std::string path_;
  Stage stage_ = nullptr;
  uint64_t offset_ = 0, count_ = 0;
  std::vector<CutReply> names_;  // of vectors
  std::vector<Member> members_;  // of a document
  // What the page gets. Lengths count bytes of a text, and otherwise elements.
  std::string type_, next_, rows_, text_ = "null";
  std::string_view columns_;
  std::optional<int64_t> ttl_ms_;  // this and the next: none if the user may not ask
  std::optional<uint64_t> bytes_, length_;
  uint64_t shown_ = 0;
};

}  // namespace

Result<std::unique_ptr<Query>> key_contents(const http::QueryValues& values) {
  if (!values.contains("key")) return fail(Fault::invalid, "the parameter 'key' is missing");
  COTERIE_TRY(key, text_parameter(values, "key", text_bytes_max));
  COTERIE_TRY(at, text_parameter(values, "at", text_bytes_max + 2));
  COTERIE_TRY(path, text_parameter(values, "path", text_bytes_max));
  if (!path.empty() && !path.starts_with('['))
    return fail(Fault::invalid, R"(a path has the form ["name"][0])");
  return std::make_unique<Contents>(std::move(key), std::move(at), std::move(path));
}

}  // namespace coterie::monitor::browse
