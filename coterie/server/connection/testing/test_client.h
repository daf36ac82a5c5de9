// For tests only: a client without a socket, and two gateways: one that records what is asked and
// answers as it is told, and one that answers from a real state, at moments that the test chooses.
#pragma once

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "coterie/server/connection/hub.h"
#include "coterie/server/connection/testing/stub_node.h"
#include "coterie/server/resp/value.h"
#include "coterie/server/state/access.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/execution/observer.h"
#include "coterie/server/state/format/batch.h"
#include "coterie/server/state/state.h"

namespace coterie::server {

inline std::string request(const std::vector<std::string>& words) {
  std::string out = "*" + std::to_string(words.size()) + "\r\n";
  for (const std::string& word : words)
    out += "$" + std::to_string(word.size()) + "\r\n" + word + "\r\n";
  return out;
}

// A connection and what it has put out.
class TestClient final : public StreamHost {
 public:
  explicit TestClient(Hub& hub, std::string remote = "127.0.0.1:50000",
                      SocketFacts socket_facts = {})
      : socket_(std::move(socket_facts)), connection_(hub.accept(std::move(remote), *this)) {}
  ~TestClient() { leave(); }
  TestClient(const TestClient&) = delete;
  TestClient& operator=(const TestClient&) = delete;

  void touch() override { ++touches; }
  size_t unsent_bytes() const override { return unsent; }
  SocketFacts socket() const override { return socket_; }

  void send(std::string_view bytes) {
    const std::string lent(bytes);  // gone after the call, so that a view kept too long is noticed
    connection_->on_bytes(lent);
  }
  void ask(const std::vector<std::string>& words) { send(request(words)); }
  // What has come out since the last look.
  std::string take() {
    std::string out;
    for (const Payload& piece : connection_->all_output()) out += piece.view();
    connection_->all_output().clear();
    return out;
  }
  // Sends a command and takes what comes out at once.
  std::string call(const std::vector<std::string>& words) {
    ask(words);
    return take();
  }
  void leave() {
    if (connection_ == nullptr) return;
    connection_->on_disconnect();
    connection_.reset();
  }
  Connection& connection() { return *connection_; }
  bool closed() const { return connection_->closed(); }

  size_t touches = 0;
  size_t unsent = 0;

 private:
  SocketFacts socket_;
  std::unique_ptr<Connection> connection_;
};

class FakeGateway : public StubNode {
 public:
  struct Asked {
    node::Ticket ticket = 0;
    std::string way;   // log | read | stale
    std::string text;  // "set k v"
    uint8_t db = 0;
    std::vector<std::string> args;
    bool cancelled = false;
    bool operator==(const std::string& other) const { return way + ": " + text == other; }
  };

  node::ClientSink* sink = nullptr;
  std::vector<Asked> asked;
  uint64_t pending = 0;
  node::MemoryPressure pressure = node::MemoryPressure::none;
  node::NodeStatus current;
  std::vector<uint64_t> transfers;
  mutable int digests_asked = 0;

  node::Ticket write(node::Asker, const state::CommandDefinition& definition, uint8_t db,
                     std::span<const std::string_view> args, state::Caller) override {
    return record("log", definition, db, args);
  }
  node::Ticket read(node::Asker, const state::CommandDefinition& definition, uint8_t db,
                    std::span<const std::string_view> args, bool stale, state::Caller) override {
    return record(stale ? "stale" : "read", definition, db, args);
  }
  void cancel(node::Ticket ticket) override {
    for (Asked& a : asked) a.cancelled = a.cancelled || a.ticket == ticket;
  }
  uint64_t pending_bytes() const override { return pending; }
  node::MemoryPressure memory_pressure() const override { return pressure; }
  node::NodeStatus status() const override { return current; }
  std::optional<uint64_t> state_digest() const override {
    ++digests_asked;
    return 0xabcdef;
  }
  bool transfer_leadership(NodeId to) override {
    transfers.push_back(to.value);
    return current.leader == current.node;
  }

  // Answers the i-th that was asked.
  void answer(size_t i, std::string_view canonical) {
    sink->on_reply(asked.at(i).ticket, Payload::copy_of(canonical));
  }
  std::vector<std::string> lines() const {
    std::vector<std::string> out;
    out.reserve(asked.size());
    for (const Asked& a : asked) out.push_back(a.way + ": " + a.text);
    return out;
  }

 private:
  node::Ticket record(std::string way, const state::CommandDefinition& definition, uint8_t db,
                      std::span<const std::string_view> args) {
    Asked a;
    a.ticket = ++last_ticket_;
    a.way = std::move(way);
    a.text = definition.name;
    a.db = db;
    for (std::string_view arg : args) {
      a.args.emplace_back(arg);
      a.text.append(" ").append(arg);
    }
    asked.push_back(std::move(a));
    return last_ticket_;
  }

  node::Ticket last_ticket_ = 0;
};

// One session of one node in front of a State. Nothing happens by itself: apply_next() and serve()
// say when.
class StateGateway : public StubNode {
 public:
  StateGateway() {
    const std::string_view args[] = {"1", "000000000000000000000000000000aa", "1"};
    PayloadBuilder command;
    state::encode_command(command, state::number::open_session, 0, args);
    session_ = apply_block({}, command.view()).opened.at(0).session;
  }

  node::ClientSink* sink = nullptr;
  state::State state;

  node::Ticket write(node::Asker, const state::CommandDefinition& definition, uint8_t db,
                     std::span<const std::string_view> args, state::Caller caller) override {
    PayloadBuilder command;
    state::encode_command(command, definition.number, db, args, caller);
    log_.emplace_back(command.view());
    pending_bytes_ += command.size();
    tickets_[first_number + applied_ + log_.size() - 1] = ++last_ticket_;
    return last_ticket_;
  }
  node::Ticket read(node::Asker, const state::CommandDefinition& definition, uint8_t db,
                    std::span<const std::string_view> args, bool, state::Caller caller) override {
    Read& read = reads_.emplace_back();
    read.ticket = ++last_ticket_;
    read.definition = &definition;
    read.db = db;
    read.caller = caller;
    for (std::string_view arg : args) read.args.emplace_back(arg);
    pending_bytes_ += bytes_of(read);
    return last_ticket_;
  }
  void cancel(node::Ticket ticket) override { cancelled.push_back(ticket); }
  uint64_t pending_bytes() const override { return pending_bytes_; }
  node::Ticket ticket_of(uint64_t number) const override { return tickets_.at(number); }
  bool unblock(node::Ticket ticket) override {
    for (const auto& [number, its] : tickets_) {
      if (its != ticket || !state.waiting(session_, number)) continue;
      const std::string text = std::to_string(number);
      const std::string_view args[] = {text};
      write({}, *state::command_by_number(state::number::cancel_request), 0, args, {});
      return true;
    }
    return false;
  }
  node::NodeStatus status() const override {
    node::NodeStatus status;
    status.ready = true;
    return status;
  }
  std::optional<uint64_t> state_digest() const override { return state.digest(); }
  const state::State* shown_state() const override { return &state; }
  node::MemoryPressure memory_pressure() const override { return pressure; }
  node::MemoryPressure pressure = node::MemoryPressure::none;
  bool transfer_leadership(NodeId) override { return false; }

  size_t log_waiting() const { return log_.size(); }
  size_t reads_waiting() const { return reads_.size(); }
  size_t answers_waiting() const { return answers_.size(); }

  // Applies the oldest write. Its answers wait for deliver().
  void apply_next() {
    observe();
    const uint64_t number = first_number + applied_;
    const std::string command = std::move(log_.front());
    log_.erase(log_.begin());
    pending_bytes_ -= command.size();
    ++applied_;
    const state::ApplyEffects effects = apply_block(
        {.session = session_, .first_number = number, .acknowledged = number - 1}, command);
    for (const state::SessionReply& reply : effects.replies) {
      answers_.emplace_back(tickets_.at(reply.number), reply.reply);
      tickets_.erase(reply.number);
    }
    for (const state::Published& published : effects.published)
      sink->on_published(published.channel, published.message);
  }
  // Executes the i-th read that waits, on the state as it is. Its answer waits for deliver().
  void serve(size_t i) {
    const Read read = std::move(reads_[i]);
    reads_.erase(reads_.begin() + static_cast<std::ptrdiff_t>(i));
    pending_bytes_ -= bytes_of(read);
    const std::vector<std::string_view> args(read.args.begin(), read.args.end());
    observe().set_origin({{}, read.ticket, true});
    state.report_to(sink->key_activity());
    state::name_read(state.data(), read.ticket);
    std::optional<Reply> reply;
    if (state.users() != nullptr)
      reply = state::refuse_read(state, read.caller, *read.definition, read.db, args);
    if (!reply) reply = state.read(*read.definition, read.db, args, 0, read.caller.user);
    answers_.emplace_back(read.ticket, *reply);
    sink->on_key_accesses();
    observe().clear_origin();
  }
  void deliver(size_t i) {
    const auto [ticket, reply] = answers_[i];
    answers_.erase(answers_.begin() + static_cast<std::ptrdiff_t>(i));
    sink->on_reply(ticket, reply);
  }
  // Applies a command that the leader proposes outside of any session.
  void apply_as_leader(uint16_t number, std::span<const std::string_view> args) {
    PayloadBuilder command;
    state::encode_command(command, number, 0, args);
    apply_block({}, command.view());
  }
  // Log time goes on, and an entry says so.
  void pass(int64_t ms) {
    now_ms_ += ms;
    apply_entry(EntryKind::stamp, "");
  }
  // Until nothing is left to do.
  void run_until_idle(Hub& hub) {
    while (!log_.empty() || !reads_.empty() || !answers_.empty() || hub.has_work()) {
      if (!log_.empty()) apply_next();
      if (!reads_.empty()) serve(0);
      while (!answers_.empty()) deliver(0);
      hub.turn({});
    }
  }

  std::vector<node::Ticket> cancelled;
  bool as_another_node = false;  // to the observer

 private:
  struct Read {
    node::Ticket ticket;
    const state::CommandDefinition* definition;
    uint8_t db;
    state::Caller caller;
    std::vector<std::string> args;
  };
  static uint64_t bytes_of(const Read& read) {
    uint64_t bytes = 0;
    for (const std::string& arg : read.args) bytes += arg.size() + 1;
    return bytes;
  }

  state::Observer& observe() {
    state.observe_by(sink->observer());
    state.observer()->own_session = as_another_node ? SessionId(0) : session_;
    return *state.observer();
  }
  state::ApplyEffects apply_block(const state::SectionHeader& about, std::string_view command) {
    state::SectionHeader header = about;
    header.count = 1;
    if (header.first_number == 0) header.first_number = 1;
    PayloadBuilder body;
    state::encode_section_header(body, header, command.size());
    body.append(command);
    return apply_entry(EntryKind::commands, body.view());
  }
  state::ApplyEffects apply_entry(EntryKind kind, std::string_view body) {
    const Entry entry = make_entry({.group = GroupId(1),
                                    .kind = kind,
                                    .feature_level = feature_level_known,
                                    .term = Term(1),
                                    .index = state.applied().next(),
                                    .stamp_ms = now_ms_,
                                    .bytes = {}},
                                   body);
    state::ApplyEffects effects;
    state::Activity* activity = sink != nullptr ? sink->key_activity() : nullptr;
    state.report_to(activity);
    state.apply(entry, effects);
    if (activity == nullptr) return effects;
    for (state::KeyAccess& access : activity->accesses) {
      if (access.origin.session) access.origin = {{}, tickets_.at(access.origin.number)};
    }
    sink->on_key_accesses();
    return effects;
  }

  int64_t now_ms_ = 1'000;
  SessionId session_;
  static constexpr uint64_t first_number = 1;
  uint64_t applied_ = 0;
  node::Ticket last_ticket_ = 0;
  uint64_t pending_bytes_ = 0;
  std::vector<std::string> log_;
  std::map<uint64_t, node::Ticket> tickets_;
  std::vector<Read> reads_;
  std::vector<std::pair<node::Ticket, node::Response>> answers_;
};

// A hub with its gateway.
template <class SomeGateway>
struct TestNode {
  explicit TestNode(Settings settings = {}) : hub(std::move(settings)) {
    gateway.sink = &hub;
    hub.attach(gateway.interfaces());
    hub.turn({});
  }
  void turn() { hub.turn({}); }
  // Only with a StateGateway: what the client has received when nothing is left to do.
  std::string settled(TestClient& client) {
    gateway.run_until_idle(hub);
    return client.take();
  }
  std::string call(TestClient& client, const std::vector<std::string>& words) {
    client.ask(words);
    return settled(client);
  }

  SomeGateway gateway;
  Hub hub;
};

using FakeNode = TestNode<FakeGateway>;
using StateNode = TestNode<StateGateway>;

}  // namespace coterie::server
