// What caches and their origin say to each other, and what clients ask of a cache.
#pragma once

#include <cstdint>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"

namespace coterie::cache {

struct Message {
  enum class Kind : uint8_t {
    read,
    write,
    reply,       // to either: what the key holds now
    refused,     // a write that met a limit; another copy of it may yet be applied
    invalidate,  // copies older than `version` must go
    invalidated,
  };

  Kind kind = Kind::read;
  uint64_t number = 0;  // the sender's, rising; the answer repeats it. 0: none is wanted
  std::string key;
  std::string value = {};
  uint64_t version = 0;        // the origin numbers its writes; 0: never written
  Duration time_to_live = {};  // of a reply, counted from when the request was sent
  bool wants_copy = false;     // of a read or write: the cache would keep the reply
};

// `request` is the client's own number and comes back in the Answer.
struct Get {
  uint64_t request = 0;
  std::string key;
};
struct Put {
  uint64_t request = 0;
  std::string key, value;
};

enum class Outcome : uint8_t {
  done,
  failed,   // a limit was met, or the origin did not answer a read
  unknown,  // a write that the origin has not confirmed: it may take effect later, or never
};

struct Answer {
  uint64_t request = 0;
  Outcome outcome = Outcome::done;
  std::string value = {};  // of a read; empty: the key is absent
};

using Input = std::variant<Tick, Received<Message>, Get, Put>;

struct Effects {
  std::vector<Outgoing<Message>> messages;
  std::vector<Answer> answers;  // one for each Get and Put
  void clear() { messages.clear(), answers.clear(); }
};

}  // namespace coterie::cache
