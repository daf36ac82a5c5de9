// Makes a Participant of any machine of base/machine.h. The adapter steps the machine and carries
// its messages. A subclass adds what differs between algorithms: commands, events and durable state.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/course/algorithm_runner/participant.h"

namespace coterie {

// Maps, which base/codec.h finds by argument-dependent lookup: a count, then keys and values in turn.
template <class Key, class Value>
void encode(PayloadBuilder& out, const std::map<Key, Value>& map) {
  wire::put_integer(out, static_cast<uint32_t>(map.size()));
  for (const auto& [key, value] : map) {
    wire::encode(out, key);
    wire::encode(out, value);
  }
}

template <class Key, class Value>
void decode(WireReader& in, std::map<Key, Value>& map) {
  for (auto count = in.integer<uint32_t>(); count > 0 && in.ok(); --count) {
    Key key{};
    wire::decode(in, key);
    wire::decode(in, map[key]);
  }
}

}  // namespace coterie

namespace coterie::algorithm_runner {

// For messages that are plain aggregates.
template <class Message>
struct PlainCodec {
  Payload encode(const Message& message) const { return to_wire(message); }
  Result<Message> decode(const Payload& bytes) const { return from_wire<Message>(bytes); }
};

template <SpeaksInMessages Machine, class Codec = PlainCodec<typename Machine::Message>>
class Adapter : public Participant {
 public:
  using Message = typename Machine::Message;
  using Effects = typename Machine::Effects;

  explicit Adapter(Machine machine, Codec codec = {})
      : machine_(std::move(machine)), codec_(std::move(codec)) {}

  void begin(Output& out) override { report_status(out); }
  void tick(Now now, Output& out) final { step(Tick{}, now, out); }
  Result<std::string> receive(NodeId from, const Payload& bytes, Now now, Output& out) final {
    COTERIE_TRY(message, codec_.decode(bytes));
    if (!well_formed(message)) return fail(Fault::corrupt, "a field is out of range");
    std::string kind = name_of(message);
    step(Received<Message>{from, std::move(message)}, now, out);
    return kind;
  }
  bool command(std::string_view, const std::string&, Now, Output&) override { return false; }
  Instant next_deadline() const final { return machine_.next_deadline(); }

 protected:
  // A machine trusts its messages. Check every enum, and every number that it indexes or loops by.
  virtual bool well_formed(const Message& message) const = 0;
  // Turns the effects of a step, other than its messages, into records and events.
  virtual void report(const Effects&, Output&) {}
  // Printed whenever it changes.
  virtual std::string status() const { return {}; }

  const Machine& machine() const { return machine_; }
  const Codec& codec() const { return codec_; }
  void step(typename Machine::Input input, Now now, Output& out) {
    Effects effects;
    machine_.step(std::move(input), now, effects);
    for (const auto& [to, message] : effects.messages)
      out.messages.push_back({to, codec_.encode(message)});
    report_status(out);
    report(effects, out);
  }

 private:
  static std::string name_of(const Message& message) {
    if constexpr (requires { kind_name(message.kind); }) {
      return kind_name(message.kind);
    } else if constexpr (requires { kind_name(message); }) {
      return kind_name(message);
    } else if constexpr (requires { message.kind; }) {
      return fmt::format("kind {}", static_cast<int>(message.kind));
    } else {
      return "message";
    }
  }

  void report_status(Output& out) {
    const std::string before = std::exchange(status_, status());
    if (status_ != before) out.events.push_back(status_);
  }

  Machine machine_;
  Codec codec_;
  std::string status_;
};

// Fault::corrupt: the record is missing, or is no T.
template <class T>
Result<T> read_record(const Start& start, size_t place) {
  Result<T> value = from_wire<T>(place < start.records.size() ? start.records[place] : Payload());
  if (value) return value;
  return fail(Fault::corrupt, "the journal does not fit the algorithm: prepare a new group");
}

// For a counter that is recorded whenever it changes, behind `skipped` other records. 0 at first.
inline Result<uint64_t> last_number(const Start& start, size_t skipped = 0) {
  if (start.records.size() <= skipped) return 0;
  return read_record<uint64_t>(start, start.records.size() - 1);
}

}  // namespace coterie::algorithm_runner
