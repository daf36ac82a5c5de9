// The course's Node, made to run: it sends each message once, without acknowledgement. Data is
// written into all live nodes from outside, past the network, as the course's code does it (Put),
// or told to the others like any message (Replicate), as it would have to be. A node that comes
// back after a failure goes on with what it had.
//
// Assumes that nothing is lost and nobody fails; guarantees nothing when that is not so. n-1
// messages a broadcast.
#pragma once

#include <map>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/time.h"

namespace coterie::labs {

struct CourseText {
  std::string key;  // empty: words for people, not data
  std::string value;
};
struct Tell {  // one node
  NodeId to;
  std::string text;
};
struct Broadcast {
  std::string text;
};
struct Put {  // here, and nowhere else
  std::string key, value;
};
struct Replicate {
  std::string key, value;
};

class CourseNode {
 public:
  using Message = CourseText;
  using Input = std::variant<Tick, Received<Message>, Tell, Broadcast, Put, Replicate>;
  using Data = std::map<std::string, std::string>;
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    void clear() { messages.clear(); }
  };

  CourseNode(NodeId self, uint64_t nodes, Data data)
      : self_(self), nodes_(nodes), data_(std::move(data)) {}

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const { return Instant::never(); }
  const Data& data() const { return data_; }
  uint64_t heard() const { return heard_; }

 private:
  void send_all(const Message& message, Effects& out) const;

  NodeId self_;
  uint64_t nodes_;
  Data data_;
  uint64_t heard_ = 0;
};

// The course's check: what all live nodes hold is compared, as somebody outside would see it.
enum class Found : uint8_t { consistent, inconsistent };
Found course_check(const std::vector<const CourseNode::Data*>& alive, const std::string& key);

}  // namespace coterie::labs
