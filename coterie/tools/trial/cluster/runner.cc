// See runner.h.
#include "coterie/tools/trial/cluster/runner.h"

#include <fmt/ranges.h>

namespace coterie::trial {

void Runner::start() {
  started_ = simulation_.now();
  go_on();
}

void Runner::begin_conversation() {
  const auto planned = held_.find(conversation_);
  connection_->begin(conversation_, planned == held_.end() ? NodeId() : planned->second.node);
}

void Runner::record_conversation(const std::vector<std::string>& first_command) {
  if (decisions_ == nullptr) return;
  if (decisions_->conversations.size() >= Decisions::most) {
    decisions_->complete = false;
    return;
  }
  std::string words = fmt::to_string(fmt::join(first_command, " "));
  constexpr size_t shown_bytes = 60;
  if (words.size() > shown_bytes) words = words.substr(0, shown_bytes) + "...";
  decisions_->conversations.push_back(
      {number_, conversation_, simulation_.now() - started_, connection_->at(), std::move(words)});
}

}  // namespace coterie::trial
