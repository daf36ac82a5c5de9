// See mixture.h.
#include "coterie/tools/load/mixture.h"

#include <algorithm>

#include <fmt/format.h>

namespace coterie::load {

namespace {

constexpr size_t different_values = 4'096;

uint64_t piece_bytes_max(const Mixture& mixture, const Piece& piece) {
  if (piece.kind == Piece::Kind::text) return piece.text.size();
  if (piece.kind == Piece::Kind::number) return fmt::format_int(piece.bound).size();
  return piece.kind == Piece::Kind::value ? mixture.value_bytes : mixture.key_bytes;
}

}  // namespace

uint64_t Mixture::key_bytes_min() const {
  return key_prefix.size() + fmt::format_int(keys.count - 1).size();
}

uint64_t Mixture::request_bytes_max() const {
  uint64_t most = 0;
  for (const RequestTemplate& request : templates) {
    uint64_t bytes = 0;
    for (const CommandTemplate& command : request.commands) {
      for (const WordTemplate& word : command) {
        for (const Piece& piece : word) bytes += piece_bytes_max(*this, piece);
      }
    }
    most = std::max(most, bytes);
  }
  return most;
}

RequestSource::RequestSource(const Mixture& mixture, Share share)
    : mixture_(mixture),
      random_(mix_seed(mixture.seed, share.index)),
      keys_(mixture.keys, share),
      key_(key_prefix) {
  key_.resize(mixture.key_bytes, '0');
  letters_.resize(mixture.value_bytes + different_values);
  for (char& letter : letters_) letter = static_cast<char>(random_.between('a', 'z'));
  for (const RequestTemplate& one : mixture.templates) {
    weights_ += one.weight;
    requests_.push_back({requests_.size(), {}});
    for (const CommandTemplate& command : one.commands)
      requests_.back().commands.emplace_back(command.size());
  }
}

const Request& RequestSource::next() {
  Request& request = requests_[choose_template()];
  const auto& commands = mixture_.templates[request.template_index].commands;
  for (size_t i = 0; i < commands.size(); ++i) {
    for (size_t j = 0; j < commands[i].size(); ++j) fill(commands[i][j], request.commands[i][j]);
  }
  return request;
}

size_t RequestSource::choose_template() {
  if (requests_.size() == 1) return 0;
  uint64_t drawn = random_.below(weights_);
  size_t index = 0;
  while (drawn >= mixture_.templates[index].weight) drawn -= mixture_.templates[index++].weight;
  return index;
}

void RequestSource::choose_key() {
  const fmt::format_int digits(keys_.next(random_));
  char* const first_digit = key_.data() + key_.size() - digits.size();
  std::fill(key_.data() + key_prefix.size(), first_digit, '0');
  std::copy_n(digits.data(), digits.size(), first_digit);
}

void RequestSource::fill(const WordTemplate& pieces, std::string& word) {
  word.clear();
  for (const Piece& piece : pieces) {
    switch (piece.kind) {
      case Piece::Kind::text:
        word += piece.text;
        break;
      case Piece::Kind::key:
        choose_key();
        [[fallthrough]];
      case Piece::Kind::same_key:
        word += key_;
        break;
      case Piece::Kind::value:
        word.append(letters_, random_.next() % different_values, mixture_.value_bytes);
        break;
      case Piece::Kind::number:
        word += fmt::format_int(random_.below(piece.bound)).c_str();
        break;
    }
  }
}

}  // namespace coterie::load
