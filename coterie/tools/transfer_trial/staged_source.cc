// See staged_source.h.
#include "coterie/tools/transfer_trial/staged_source.h"

#include <utility>

#include <fmt/format.h>

namespace coterie::trial {

namespace {
constexpr uint16_t staged_port_of_node_0 = 7'300;
}

class StagedSource::Line final : public backup::Link {
 public:
  Line(StagedSource& source, NodeId node)
      : source_(source), stage_(source.stage_), socket_(stage_.connect(node)) {
    socket_->piece_bytes = 64u << 10;
  }
  ~Line() override { leave(); }

  Result<void> send(std::span<const std::string_view> words) override {
    const bool breaks = source_.before_request && source_.before_request(words);
    if (is_broken()) return fail(Fault::io, "the connection is broken");
    stage_.write(*socket_, encode_request({words.begin(), words.end()}));
    if (!breaks) return {};
    stage_.pass(microseconds(stage_.random().between(0, 20'000)));
    leave();
    return {};
  }

  Result<resp::Value> receive(Duration patience) override {
    std::optional<resp::Value> reply;
    stage_.pass(patience, [&] {
      if (reply || socket_->has_left) return true;
      socket_->parser.feed(std::exchange(socket_->received, {}));
      reply = socket_->parser.next().value_or(std::nullopt);
      return reply || is_broken();
    });
    if (!reply) return fail(Fault::io, "no reply has come");
    return *std::move(reply);
  }

 private:
  bool is_broken() const { return socket_->has_left || socket_->is_closed || source_.stopping(); }
  void leave() {
    socket_->has_left = true;
    stage_.write(*socket_, "");
  }

  StagedSource& source_;
  Stage& stage_;
  const Stage::Socket socket_;
};

std::vector<client::RedisUrl> StagedSource::urls() {
  std::vector<client::RedisUrl> all;
  for (const NodeId node : Stage::founders) {
    client::RedisUrl& url = all.emplace_back();
    url.host = fmt::format("node-{}", node);
    url.port = static_cast<uint16_t>(staged_port_of_node_0 + node.value);
  }
  return all;
}

Result<std::unique_ptr<backup::Link>> StagedSource::connect(const client::RedisUrl& node) {
  const NodeId id(static_cast<uint64_t>(node.port - staged_port_of_node_0));
  return std::unique_ptr<backup::Link>(std::make_unique<Line>(*this, id));
}

}  // namespace coterie::trial
