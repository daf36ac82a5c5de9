// The handshake of two nodes before the first frame (docs/formats/peer_link.md). The dialler sends
// a preamble: who it is and whom it means to reach, since addresses can be mistaken and reused. The
// other side answers with a welcome or says why not, and then only listens: a connection carries
// frames in one direction. The first eight bytes are the same in all versions, so that two versions
// can tell each other. With TLS (peer_tls.h) the same bytes follow the TLS handshake. Without it, a
// challenge and its response (peer_secret.h) may come before the answer.
//
//   preamble, 32 bytes:  "COTP"  u16 version  u16 flags    u64 from  u64 to  u64 process
//   answer, 16 bytes:    "COTP"  u16 version  u16 answer code  u64 who answers
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "coterie/base/ids.h"
#include "coterie/base/result.h"

namespace coterie::world {

inline constexpr uint16_t peer_protocol_version = 2;
inline constexpr size_t opening_bytes = 8;  // magic and version
inline constexpr size_t preamble_bytes = 32;
inline constexpr size_t answer_bytes = 16;

enum class AnswerCode : uint16_t {
  welcome,
  other_version,      // the two speak different versions of the protocol
  other_target,       // the dialler wants to reach another node than this one
  unknown_node,       // the dialler is not named in this node's cluster
  taken,              // another process that says it is this node is connected, and alive
  tls_required,       // the dialler speaks plaintext, and this node accepts only TLS
  wrong_certificate,  // the dialler's certificate does not name the node that it claims to be
  challenge,          // no answer code yet: the dialler is to prove the secret
  wrong_secret,       // it has not
  other_account,      // it has proved nothing, and is not known to run under this node's account
};

struct Preamble {
  uint16_t version = peer_protocol_version;
  NodeId from;
  NodeId to;
  uint64_t process = 0;       // random, another one at each start of a process
  bool takes_notice = false;  // bit 0 of the flags: see notices.h
  bool has_secret = false;    // bit 1: it can respond to a challenge
};

struct Answer {
  uint16_t version = peer_protocol_version;
  AnswerCode answer_code = AnswerCode::welcome;
  NodeId from;
};

std::array<char, preamble_bytes> encode_preamble(const Preamble& preamble);
std::array<char, answer_bytes> encode_answer(const Answer& answer);

// REQUIRES: exactly opening_bytes, preamble_bytes or answer_bytes. Fault::corrupt: not a Coterie
// node at all.
Result<uint16_t> decode_version(std::string_view opening);
Result<Preamble> decode_preamble(std::string_view bytes);
Result<Answer> decode_answer(std::string_view bytes);

// Whether notices follow this refusal, if the dialler takes them.
inline bool notices_follow(AnswerCode answer_code) {
  return answer_code == AnswerCode::unknown_node || answer_code == AnswerCode::taken;
}

inline constexpr std::string_view other_account_text =
    "the two nodes are not known to run under one account of this machine. Give them the same "
    "--requirepass-file or TLS, or trust all who reach their ports with --insecure-network";

// Why a connection was refused, for the log of the one that dialled.
std::string_view answer_code_text(AnswerCode answer_code);

}  // namespace coterie::world
