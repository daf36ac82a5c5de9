// See language.h.
#include "coterie/course/exercise_runner/language.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/written_text.h"
#include "coterie/course/exercise_runner/host/process_group.h"

namespace coterie::exercise {

namespace {

constexpr std::string_view python_frame = R"(# {title}
from coterie_node import NOT_SUPPORTED, Message, Node

node = Node()  # has id, peers, stored, now ...: see coterie_node.py
{handlers}

node.run()
)";
constexpr std::string_view python_handler = R"(

@node.on("{type}")
def {type}(request: Message) -> None:
    # {example}
    # Read with request["name"], answer with node.reply(request, name=value).
    node.fail(request, NOT_SUPPORTED, "{type} is not written yet")
)";

constexpr std::string_view javascript_frame = R"(// {title}
const {{ Node, NOT_SUPPORTED }} = require("./coterie_node.js");

const node = new Node(); // has id, peers, stored, now ...: see coterie_node.js
{handlers}
node.run();
)";
constexpr std::string_view javascript_handler = R"(
node.on("{type}", (request) => {{
  // {example}
  // Read with request.body.name, answer with node.reply(request, {{ name: value }}).
  node.fail(request, NOT_SUPPORTED, "{type} is not written yet");
}});
)";

constexpr std::string_view go_frame = R"(// {title}
package main

func main() {{
	node := NewNode() // has ID, Peers, Stored, Now ...: see coterie_node.go
{handlers}
	node.Run()
}}
)";
constexpr std::string_view go_handler = R"(
	node.On("{type}", func(request Message) {{
		// {example}
		// Read with As[int](request.Body["name"]), answer with node.Reply(request, Body{{"name": value}}).
		node.Fail(request, NotSupported, "{type} is not written yet")
	}})
)";

constexpr std::string_view cpp_frame = R"(// {title}
#include "coterie_node.h"

int main() {{
  Node node;  // has id, peers, stored, now ...: see coterie_node.h
{handlers}
  node.run();
}}
)";
constexpr std::string_view cpp_handler = R"(
  node.on("{type}", [&](const Message& request) {{
    // {example}
    // Read with request.body.at("name"), answer with node.reply(request, {{{{"name", value}}}}).
    node.fail(request, not_supported, "{type} is not written yet");
  }});
)";

constexpr Language table[] = {
    {"python", "py", "python3", "", "python3 {file}", "coterie_node.py", python_frame,
     python_handler},
    {"javascript", "js", "node", "", "node {file}", "coterie_node.js", javascript_frame,
     javascript_handler},
    {"go", "go", "go", "go build -o {stem} {file} coterie_node.go", "./{stem}", "coterie_node.go",
     go_frame, go_handler},
    {"c++", "cc", "g++", "g++ -std=c++23 -o {stem} {file} -lboost_json", "./{stem}",
     "coterie_node.h", cpp_frame, cpp_handler},
    {"ruby", "rb", "ruby", "", "ruby {file}"},
    {"shell", "sh", "bash", "", "bash {file}"},
};

}  // namespace

const Language* find_language(std::string_view name) {
  std::string meant = in_lower_case(name);
  if (meant == "cpp" || meant == "cxx") meant = "cc";
  for (const Language& one : table) {
    if (meant == one.name || meant == one.ending) return &one;
  }
  return nullptr;
}

std::string command_for(std::string_view pattern, const std::string& file) {
  const std::string path = file.starts_with('-') ? "./" + file : file;
  return fmt::format(fmt::runtime(pattern), fmt::arg("file", shell_word(path)),
                     fmt::arg("stem", shell_word(path.substr(0, path.rfind('.')))));
}

std::string file_name(const Exercise& exercise, const Language& language) {
  std::string name = fmt::format("{}.{}", exercise.name(), language.ending);
  std::replace(name.begin(), name.end(), '-', '_');
  return name;
}

std::string starting_point(const Exercise& exercise, const Language& language) {
  std::string handlers;
  for (const Request& request : exercise.requests)
    handlers += fmt::format(fmt::runtime(language.handler), fmt::arg("type", request.type),
                            fmt::arg("example", request.example));
  const std::string title = fmt::format("{0}: {1}. The task: coterie exercise show {0}",
                                        exercise.name(), exercise.summary);
  return fmt::format(fmt::runtime(language.frame), fmt::arg("title", title),
                     fmt::arg("handlers", handlers));
}

}  // namespace coterie::exercise
