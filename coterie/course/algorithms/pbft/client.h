// A client of PBFT believes no single replica. It takes a result when f + 1 have signed it, since one
// of them is correct. It asks the primary first, and then all replicas until it has its result: that
// is how the backups learn of a request that the primary ignores. Castro and Liskov, "Practical
// Byzantine Fault Tolerance", 1999, section 4.1.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/course/algorithms/pbft/group.h"
#include "coterie/course/algorithms/pbft/message.h"

namespace coterie::pbft {

struct ClientOptions {
  Group group = {};
  Duration timeout = milliseconds(100);
  uint64_t timestamp = 0;  // at least the last one of an earlier incarnation
};

struct Invoke {
  std::string operation;
};

class Client {
 public:
  using Message = pbft::Message;
  using Input = std::variant<Tick, Received<Message>, Invoke>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Reply> accepted;       // one for each operation
    std::vector<std::string> refused;  // given back: an earlier one is under way
    void clear() { messages.clear(), accepted.clear(), refused.clear(); }
  };

  // REQUIRES: the key is a client's; timeout > 0
  Client(const ClientOptions& options, Key key);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return request_ ? repeat_at_ : Instant::never(); }

 private:
  void count(const Signed<Reply>& reply, Effects& out);

  ClientOptions options_;
  Key key_;
  uint64_t timestamp_;
  uint64_t view_ = 0;
  RequestOrNull request_;  // under way
  std::map<NodeId, Reply> replies_;
  Instant repeat_at_;
};

}  // namespace coterie::pbft
