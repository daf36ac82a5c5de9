// Ann sends payments to her bank over a simulated link that belongs to Eve. Eve has no key. She
// knows the format of a payment, reads what she can, and alters or repeats some.
#pragma once

#include <cstdint>
#include <string>

#include "coterie/course/algorithms/secure/channel.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::untrusted {

// Probabilities for each payment; at most one of the three things happens to it.
struct Link {
  double noise = 0;   // one bit flips by accident
  double tamper = 0;  // Eve alters it; and as often she sends it twice
};

struct Payments {
  uint64_t read = 0;                                // by Eve
  uint64_t damaged = 0, altered = 0, repeated = 0;  // and carried out by the bank
  uint64_t good_refused = 0;
};

// Payments overtake each other on the way, by a few places.
Payments send_payments(const secure::Protection& protection, const Link& link, uint64_t count,
                       uint64_t seed);
// Three payments: one passes, one is altered, one is repeated.
picture::Run tell_payments(const secure::Protection& protection);

// With what Eve takes the place of one end in the handshake.
enum class Credential : uint8_t {
  self_made,  // a certificate for the right name, signed by herself
  copied,     // the right certificate, without its private key
  her_own,    // a valid certificate for her own name
};
// Why the other end refuses her; empty: it shares its keys with her.
std::string refusal_of(Credential credential, bool as_client, bool names_checked);

}  // namespace coterie::labs::untrusted
