// See stage_source.h.
#include "coterie/tools/rehearsal/stage_source.h"

#include <deque>
#include <utility>

namespace coterie::rehearsal {

class StageSource::Line final : public backup::Link {
 public:
  Line(StageSource& source, trial::Stage::Socket socket)
      : source_(source), socket_(std::move(socket)) {
    socket_->piece_bytes = 64u << 10;
  }
  ~Line() override { leave(); }

  Result<void> send(std::span<const std::string_view> words) override {
    const bool breaks = source_.before_request && source_.before_request(words);
    if (is_broken()) return fail(Fault::io, "the connection is broken");
    trial::Stage& stage = source_.stage_;
    stage.write(*socket_, trial::encode_request(asked_.emplace_back(words.begin(), words.end())));
    if (!breaks) return {};
    stage.pass(microseconds(stage.random().between(0, 20'000)));
    leave();
    return {};
  }

  Result<resp::Value> receive(Duration patience) override {
    std::optional<resp::Value> reply;
    source_.stage_.pass(patience, [&] {
      if (reply || socket_->has_left) return true;
      socket_->parser.feed(std::exchange(socket_->received, {}));
      reply = socket_->parser.next().value_or(std::nullopt);
      return reply || is_broken();
    });
    if (!reply) return fail(Fault::io, "the connection broke");
    const trial::Stage::Words words = std::move(asked_.front());
    asked_.pop_front();
    if (auto call = std::exchange(source_.after_request, nullptr)) {
      call(words);
      source_.after_request = std::move(call);
    }
    if (source_.is_cut_off || source_.stage_.random().chance(source_.loss))
      return fail(Fault::io, "the reply is lost");
    return *std::move(reply);
  }

 private:
  bool is_broken() const { return socket_->has_left || socket_->is_closed || source_.stopping(); }
  void leave() {
    socket_->has_left = true;
    source_.stage_.simulation().poke(socket_->node);
  }

  StageSource& source_;
  const trial::Stage::Socket socket_;
  std::deque<trial::Stage::Words> asked_;
};

std::vector<client::RedisUrl> StageSource::urls() {
  std::vector<client::RedisUrl> all;
  for (const NodeId node : trial::Stage::founders) {
    client::RedisUrl& url = all.emplace_back();
    url.host = "node-" + std::to_string(node.value);
    url.port = static_cast<uint16_t>(7'300 + node.value);
  }
  return all;
}

Result<std::unique_ptr<backup::Link>> StageSource::connect(const client::RedisUrl& node) {
  if (stopping()) return fail(Fault::io, "no route");
  return std::unique_ptr<backup::Link>(
      std::make_unique<Line>(*this, stage_.connect(NodeId(node.port - 7'300u))));
}

void StageSource::wait(Duration time) {
  if (stage_.broken()) skipped_ = skipped_ + std::max(time, milliseconds(1));
  stage_.pass(std::max(time, Duration()));
  if (auto call = std::exchange(after_wait, nullptr)) {
    call();
    after_wait = std::move(call);
  }
}

}  // namespace coterie::rehearsal
