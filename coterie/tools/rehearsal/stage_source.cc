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
  ~Line() override {
    socket_->has_left = true;
    source_.stage_.simulation().poke(socket_->node);
  }

  Result<void> send(std::span<const std::string_view> words) override {
    if (source_.is_cut_off) return fail(Fault::io, "no route");
    source_.stage_.write(*socket_,
                         trial::encode_request(asked_.emplace_back(words.begin(), words.end())));
    return {};
  }

  Result<resp::Value> receive(Duration patience) override {
    std::optional<resp::Value> reply;
    source_.stage_.pass(patience, [&] {
      socket_->parser.feed(std::exchange(socket_->received, {}));
      reply = socket_->parser.next().value_or(std::nullopt);
      return reply || socket_->is_closed || source_.is_cut_off;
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
