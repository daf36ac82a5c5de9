// See stream_end.h.
#include "coterie/server/shard/groups/stream_end.h"

#include <algorithm>
#include <utility>

namespace coterie::shard {

namespace {
constexpr Duration acknowledgement_delay = milliseconds(50);
constexpr Duration congestion_look = milliseconds(5);
constexpr unsigned timeout_doublings_max = 3;
constexpr uint64_t message_bytes_max = reply_bytes_max + (128u << 20);

Payload join_pieces(const std::vector<Payload>& pieces, uint64_t bytes) {
  if (pieces.size() == 1) return pieces.front();
  PayloadBuilder whole(static_cast<size_t>(bytes));
  for (const Payload& piece : pieces) whole.append(piece.view());
  return whole.take();
}
}  // namespace

void StreamEnd::send(const Payload& message) {
  unacknowledged_bytes_ += message.size();
  size_t at = 0;
  do {
    const size_t size = std::min(message.size() - at, piece_bytes_max);
    pieces_.push_back({message.slice(at, size), at + size == message.size()});
    at += size;
  } while (at < message.size());
}

void StreamEnd::send_again() {
  sent_ = 0;
  sent_bytes_ = 0;
  resend_at_ = Instant::never();
}

void StreamEnd::link_is_slow(Instant now) { resend_at_ = std::max(resend_at_, now + patience_); }

void StreamEnd::take_acknowledgement(const Segment& segment, Instant now) {
  const bool advances = segment.received > acknowledged_;
  for (; acknowledged_ < segment.received; ++acknowledged_) {
    const size_t size = pieces_.front().bytes.size();
    pieces_.pop_front();
    unacknowledged_bytes_ -= size;
    if (sent_ == 0) continue;
    --sent_;
    sent_bytes_ -= size;
  }
  if (advances) {
    timeouts_ = 0;
    resend_at_ = sent_ > 0 ? now + patience_ : Instant::never();
  }
  // Each piece behind a lost one draws this complaint.
  if (segment.missing && segment.received == acknowledged_ &&
      std::exchange(went_back_to_, acknowledged_) != acknowledged_)
    send_again();
}

std::optional<std::vector<Payload>> StreamEnd::receive(Segment&& segment, Instant now) {
  if (segment.received > acknowledged_ + pieces_.size()) return std::nullopt;
  take_acknowledgement(segment, now);
  std::vector<Payload> messages;
  if (segment.pieces.empty()) return messages;
  missing_ = segment.first > received_;
  const bool is_expected = segment.first == received_;
  for (uint64_t i = received_ - segment.first; !missing_ && i < segment.pieces.size(); ++i) {
    Piece& piece = segment.pieces[static_cast<size_t>(i)];
    ++received_;
    untold_bytes_ += piece.bytes.size();
    begun_bytes_ += piece.bytes.size();
    if (begun_bytes_ > message_bytes_max) return std::nullopt;
    begun_.push_back(std::move(piece.bytes));
    if (!piece.is_last) continue;
    messages.push_back(join_pieces(begun_, std::exchange(begun_bytes_, 0)));
    begun_.clear();
  }
  const bool may_wait = is_expected && untold_bytes_ < window_bytes / 4;
  acknowledge_at_ = std::min(acknowledge_at_, may_wait ? now + acknowledgement_delay : now);
  return messages;
}

std::optional<Segment> StreamEnd::next_segment(Instant now, bool congested) {
  if (now >= resend_at_ && congested) {
    resend_at_ = now + patience_;  // the pieces may not have left yet
  } else if (now >= resend_at_) {
    timeouts_ = std::min(timeouts_ + 1, timeout_doublings_max);
    send_again();
  }
  look_at_ = congested && may_send() ? now + congestion_look : Instant::never();
  if ((congested || !may_send()) && now < acknowledge_at_) return std::nullopt;
  Segment segment{received_, std::exchange(missing_, false), acknowledged_ + sent_};
  acknowledge_at_ = Instant::never();
  untold_bytes_ = 0;
  for (size_t bytes = 0; !congested && may_send() && bytes < piece_bytes_max; ++sent_) {
    segment.pieces.push_back(pieces_[sent_]);
    bytes += pieces_[sent_].bytes.size();
    sent_bytes_ += pieces_[sent_].bytes.size();
  }
  if (sent_ > 0 && resend_at_ == Instant::never())
    resend_at_ = now + patience_ * (int64_t{1} << timeouts_);
  return segment;
}

Instant StreamEnd::next_deadline() const {
  return std::min({resend_at_, acknowledge_at_, look_at_});
}

}  // namespace coterie::shard
