// One direction of a protected channel for datagrams, built as IPsec's ESP is (RFC 4303): encrypt,
// then authenticate the ciphertext with its sequence number; the receiver keeps a window of the
// numbers that it has seen (section 3.4.3). The cryptography is symbolic (symbolic.h); the
// checksum is a real CRC32C. Each protection can be left out, to see what it is for.
//
//   Assumes     The key is known to both ends alone, and is new for each direction and after each
//               restart (handshake.h): the window is not stored.
//   Guarantees  With all protections: what is opened was sealed by the other end, and is opened
//               once at most. The link learns its length and nothing else of it.
//   Does not    Keep the link from dropping, delaying or reordering records.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coterie/base/result.h"
#include "coterie/course/algorithms/secure/symbolic.h"

namespace coterie::secure {

struct Protection {
  bool checksum = true;  // four bytes behind the message, little-endian, inside the encryption
  bool encryption = true;
  bool authentication = true;
  bool sequence_numbers = true;
  uint64_t window = 64;  // a record this far behind the newest is refused
};

struct Record {
  struct Content {
    uint64_t sequence = 0;
    Text text;
    bool operator==(const Content&) const = default;
  };
  Content content;
  std::optional<Mac<Content>> mac = {};
};

class Sender {
 public:
  Sender(const Protection& protection, SharedKey key) : protection_(protection), key_(key) {}

  Record seal(std::string message);

 private:
  Protection protection_;
  SharedKey key_;
  uint64_t sent_ = 0;
};

class Receiver {
 public:
  Receiver(const Protection& protection, SharedKey key);  // REQUIRES: 1 <= window <= 64

  // Fault::corrupt: it was changed. Fault::refused: seen before, or too old to tell. Neither
  // changes the receiver, so a forged number cannot move the window.
  Result<std::string> open(const Record& record);

 private:
  Result<void> note_sequence(uint64_t sequence);

  Protection protection_;
  SharedKey key_;
  uint64_t newest_ = 0;
  uint64_t seen_ = 1;  // bit i: the number newest_ - i
};

// The four bytes that Protection::checksum appends.
std::string checksum_of(std::string_view message);

}  // namespace coterie::secure
