// See course_node.h.
#include "coterie/course/labs/01-day-one/course_node.h"

#include <set>

namespace coterie::labs {

void CourseNode::send_all(const Message& message, Effects& out) const {
  for (uint64_t i = 1; i <= nodes_; ++i)
    if (NodeId(i) != self_) out.messages.push_back({NodeId(i), message});
}

void CourseNode::step(Input&& input, Now, Effects& out) {
  if (auto* received = std::get_if<Received<Message>>(&input)) {
    heard_ += 1;
    if (!received->message.key.empty()) data_[received->message.key] = received->message.value;
  } else if (auto* tell = std::get_if<Tell>(&input)) {
    out.messages.push_back({tell->to, {"", tell->text}});
  } else if (auto* broadcast = std::get_if<Broadcast>(&input)) {
    send_all({"", broadcast->text}, out);
  } else if (auto* put = std::get_if<Put>(&input)) {
    data_[put->key] = put->value;
  } else if (auto* replicate = std::get_if<Replicate>(&input)) {
    data_[replicate->key] = replicate->value;
    send_all({replicate->key, replicate->value}, out);
  }
}

Found course_check(const std::vector<const CourseNode::Data*>& alive, const std::string& key) {
  std::set<std::string> values;
  for (const CourseNode::Data* data : alive) {
    const auto found = data->find(key);
    values.insert(found == data->end() ? "None" : found->second);
  }
  return values.size() == 1 ? Found::consistent : Found::inconsistent;
}

}  // namespace coterie::labs
