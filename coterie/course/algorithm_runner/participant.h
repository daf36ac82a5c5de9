// An algorithm as the runner sees it: bytes, typed commands and time go in, and an Output comes out.
// A participant does no I/O. Most are written with adapters/adapter.h.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/payload.h"
#include "coterie/base/result.h"

namespace coterie::algorithm_runner {

inline constexpr size_t nodes_max = 31;
inline constexpr size_t file_bytes_max = 64u << 20;

struct Output {
  std::vector<Payload> records;  // synced to the journal before anything else here is acted on
  std::map<std::string, std::string> files;  // by name, for the node's folder; not synced
  std::vector<Outgoing<Payload>> messages;
  std::vector<std::string> events;  // lines for the user
};

class Participant {
 public:
  virtual ~Participant() = default;

  virtual void begin(Output& out) = 0;  // the first call
  virtual void tick(Now now, Output& out) = 0;
  // Returns the name of the message's kind. After an error nothing has changed.
  virtual Result<std::string> receive(NodeId from, const Payload& bytes, Now now, Output& out) = 0;
  // False: this node has no such command.
  virtual bool command(std::string_view verb, const std::string& argument, Now now,
                       Output& out) = 0;
  virtual Instant next_deadline() const = 0;
};

using Records = std::vector<Payload>;
using Started = Result<std::unique_ptr<Participant>>;

// What a node knows when its process starts.
struct Start {
  NodeId self;
  size_t nodes = 0;   // they are 1 to `nodes`
  uint64_t seed = 0;  // new at each start
  Now now;
  Records records;  // those of Algorithm::prepare, then those of all earlier Outputs

  std::vector<NodeId> all_nodes() const {
    std::vector<NodeId> all;
    for (NodeId node(1); node.value <= nodes; node = node.next()) all.push_back(node);
    return all;
  }
};

struct Algorithm {
  std::string_view name;
  std::string_view summary;
  std::string_view commands = {};  // for the help
  size_t nodes_min = 2;
  size_t nodes_default = 3;
  Started (*start)(const Start& start) = nullptr;
  // Optional: the first records of each node, such as its key. `file` is the content of --file.
  Result<std::vector<Records>> (*prepare)(size_t nodes, std::string_view file) = nullptr;
  bool takes_file = false;
  bool never_resends = false;  // so its messages wait for a link that is down
  Duration delay = {};         // of every message
};

}  // namespace coterie::algorithm_runner
