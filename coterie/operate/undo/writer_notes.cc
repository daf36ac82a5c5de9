// See writer_notes.h.
#include "coterie/operate/undo/writer_notes.h"

#include <algorithm>
#include <map>
#include <span>
#include <utility>

#include "coterie/base/codec.h"
#include "coterie/base/digest.h"

namespace coterie::undo {

namespace {

constexpr size_t hashes_in_a_piece = 4'096;

struct WriterPiece {
  bool is_first = false;
  std::string command = {}, user = {};
  uint8_t within = 0;
  std::vector<uint64_t> hashes = {};  // none: all keys without a note of their own
};

}  // namespace

void WriterNotes::clear() {
  by_hash_.clear();
  causes_.clear();
  of_others_ = nullptr;
}

void WriterNotes::add(std::string_view key, const Cause& cause) {
  const uint64_t hash = hash_of(key);
  if (by_hash_.size() < keys_max || by_hash_.contains(hash)) {
    by_hash_[hash] = &*causes_.insert(cause).first;
  } else {
    of_others_ = nullptr;
  }
}

void WriterNotes::add_for_all(const Cause& cause) {
  clear();
  of_others_ = &*causes_.insert(cause).first;
}

std::vector<Payload> WriterNotes::take_pieces() {
  std::vector<Payload> pieces;
  const auto add_piece = [&](const Cause& cause, std::span<const uint64_t> hashes) {
    pieces.push_back(to_wire(WriterPiece{pieces.empty(),
                                         cause.command,
                                         cause.author.user,
                                         static_cast<uint8_t>(cause.within),
                                         {hashes.begin(), hashes.end()}}));
  };
  std::map<Cause, std::vector<uint64_t>> by_cause;
  for (const auto& [hash, cause] : by_hash_) by_cause[*cause].push_back(hash);
  if (of_others_ != nullptr) add_piece(*of_others_, {});
  for (auto& [cause, hashes] : by_cause) {
    std::ranges::sort(hashes);
    for (size_t at = 0; at < hashes.size(); at += hashes_in_a_piece)
      add_piece(cause,
                std::span(hashes).subspan(at, std::min(hashes_in_a_piece, hashes.size() - at)));
  }
  clear();
  if (std::exchange(has_given_notes_, !pieces.empty()) && pieces.empty()) add_piece({}, {});
  return pieces;
}

void WriterNotes::read(std::string_view piece) {
  const Result<WriterPiece> notes = from_wire<WriterPiece>(Payload::copy_of(piece));
  const bool is_valid =
      notes && notes->within <= static_cast<uint8_t>(Cause::Within::several_groups);
  if (!is_valid || notes->is_first) clear();
  if (!is_valid || notes->command.empty()) return;
  const Cause* cause =
      &*causes_.insert({notes->command, Cause::Within{notes->within}, {notes->user, true}}).first;
  if (notes->hashes.empty()) of_others_ = cause;
  for (const uint64_t hash : notes->hashes) by_hash_[hash] = cause;
}

const Cause* WriterNotes::find(std::string_view key) const {
  const auto found = by_hash_.find(hash_of(key));
  return found != by_hash_.end() ? found->second : of_others_;
}

}  // namespace coterie::undo
