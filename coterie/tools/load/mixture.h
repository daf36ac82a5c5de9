// Draws requests from weighted templates. The words of each template are kept and filled in anew,
// so that a request costs no allocation.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/tools/load/key_chooser.h"
#include "coterie/tools/load/request_template.h"

namespace coterie::load {

// A key is this and its number, padded with zeros: by default the keys of redis-benchmark.
inline constexpr std::string_view key_prefix = "key:";

struct Mixture {
  std::vector<RequestTemplate> templates;
  Keys keys;
  uint64_t key_bytes = 16;
  uint64_t value_bytes = 64;
  uint64_t seed = 1;

  // What the key with the highest number needs.
  uint64_t key_bytes_min() const;
  // The words of no request have more bytes together.
  uint64_t request_bytes_max() const;
};

using Command = std::vector<std::string>;

struct Request {
  size_t template_index = 0;
  std::vector<Command> commands;
};

class RequestSource {
 public:
  // REQUIRES: `mixture` outlives this, has a template, and key_bytes >= key_bytes_min()
  RequestSource(const Mixture& mixture, Share share);

  // Valid until the next call. The same seed and share give the same requests.
  const Request& next();

 private:
  size_t choose_template();
  void choose_key();
  void fill(const WordTemplate& pieces, std::string& word);

  const Mixture& mixture_;
  Random random_;
  KeyChooser keys_;
  uint64_t weights_ = 0;
  std::vector<Request> requests_;  // one for each template
  std::string key_;                // the last that was chosen
  std::string letters_;            // a value is a run of these
};

}  // namespace coterie::load
