// Unique identifiers by a detour through every part of the library: a timer, a call to itself, a store.
#include "coterie/course/exercises/lib/coterie_node.h"

int main() {
  Node node;
  const int64_t start = node.stored.contains("start") ? node.stored["start"].as_int64() + 1 : 1;
  node.store({{"start", start}});
  node.note(node.id + " is ready");
  std::vector<Message> waiting;
  int counter = 0;

  node.on("generate", [&](const Message& request) { waiting.push_back(request); });
  node.on("next", [&](const Message& request) {
    node.reply(request,
               {{"id", node.id + "-" + std::to_string(start) + "-" + std::to_string(++counter)}});
  });
  node.every(50, [&] {
    for (const Message& request : std::exchange(waiting, {}))
      node.call(node.id, "next", {}, [&node, request](const Message& reply) {
        node.reply(request, {{"id", reply.body.at("id")}});
      });
  });
  node.run();
}
