// A node for `coterie exercise`: messages, timers and durable state over standard input and output.
// It needs Boost.JSON (Debian: libboost-json1.81-dev; link with -lboost_json).
//
// Handlers run one at a time, and no time passes while they do. Use now, after() and seed; do not
// sleep or start threads. Print to std::cerr, and see --log.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <iostream>
#include <map>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include <boost/json.hpp>

namespace json = boost::json;

// Codes of errors. All but `maybe` promise that the request has had no effect, and will have none.
inline constexpr int maybe = 0, not_supported = 10, unavailable = 11, no_such_key = 20,
                     precondition_failed = 22;

struct Message {
  std::string src;
  json::object body;

  std::string type() const { return json::value_to<std::string>(body.at("type")); }
};

class Node {
 public:
  using Handler = std::function<void(const Message&)>;  // copy a message to keep it
  using Action = std::function<void()>;

  std::string id;
  std::vector<std::string> nodes, peers;
  json::object stored;  // what was durable when this process started
  int64_t now = 0;      // ms since this process started
  int64_t wall = 0;     // ms since 1970; may jump either way
  int64_t seed = 0;     // for your random numbers

  Node() {
    const json::object init = read().body;
    id = json::value_to<std::string>(init.at("node_id"));
    peers = nodes = json::value_to<std::vector<std::string>>(init.at("node_ids"));
    std::erase(peers, id);
    stored = init.at("stored").as_object();
    // Each start counts from another number, or a late reply could meet the wrong call.
    last_id_ = seed = init.at("seed").as_int64();
  }

  void on(const std::string& type, Handler handler) { handlers_[type] = std::move(handler); }

  void send(const std::string& dest, const std::string& type, json::object fields = {}) {
    fields["type"] = type;
    print({{"dest", dest}, {"body", fields}});
  }

  // Sends once. `on_reply` gets the first reply, which may be an error, or may never come.
  void call(const std::string& dest, const std::string& type, json::object fields,
            Handler on_reply) {
    fields["msg_id"] = ++last_id_;
    calls_[last_id_] = std::move(on_reply);
    send(dest, type, std::move(fields));
  }

  void reply(const Message& request, json::object fields = {}) {
    fields["in_reply_to"] = request.body.at("msg_id");
    send(request.src, request.type() + "_ok", std::move(fields));
  }

  void fail(const Message& request, int code, const std::string& text = "") {
    send(request.src, "error",
         {{"in_reply_to", request.body.at("msg_id")}, {"code", code}, {"text", text}});
  }

  // Makes all of them durable at once. Null removes one.
  void store(const json::object& values) { print({{"store", values}}); }

  // Shows the text in the picture of the run.
  void note(const std::string& text) { print({{"note", text}}); }

  void after(int64_t ms, Action action) {
    timers_.emplace(now + std::max<int64_t>(ms, 1), std::move(action));
  }

  void every(int64_t ms, const Action& action) {
    after(ms, action);
    after(ms, [this, ms, action] { every(ms, action); });
  }

  void run() {
    for (done(); std::cin.peek() != std::char_traits<char>::eof(); done()) {
      const Message message = read();
      while (!timers_.empty() && timers_.begin()->first <= now)
        timers_.extract(timers_.begin()).mapped()();
      if (!message.body.empty()) receive(message);
    }
  }

 private:
  void receive(const Message& message) {
    if (const json::value* call_id = message.body.if_contains("in_reply_to")) {
      if (const auto open = calls_.extract(call_id->is_int64() ? call_id->get_int64() : -1))
        open.mapped()(message);
    } else if (handlers_.contains(message.type())) {
      handlers_.at(message.type())(message);
    } else {
      throw std::runtime_error("no handler for messages of type " + message.type());
    }
  }

  Message read() {
    std::string text;
    std::getline(std::cin, text);
    const json::object line = json::parse(text).as_object();
    step_ = line.at("step").as_int64();
    now = line.at("now").as_int64();
    wall = line.at("wall").as_int64();
    if (!line.contains("body")) return {};
    return {json::value_to<std::string>(line.at("src")), line.at("body").as_object()};
  }

  void done() {
    json::object line{{"done", step_}};
    if (!timers_.empty()) line["wake"] = timers_.begin()->first;
    print(line);
    std::cout.flush();
  }

  // On a line of its own, even after other output that has not ended its line.
  static void print(const json::object& line) { std::cout << '\n' << line << '\n'; }

  int64_t step_ = 0, last_id_ = 0;
  std::map<std::string, Handler> handlers_;
  std::map<int64_t, Handler> calls_;
  std::multimap<int64_t, Action> timers_;
};
