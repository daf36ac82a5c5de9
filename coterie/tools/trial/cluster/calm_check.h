// A run is calm if no fault and no operator disturbs its clients. Each request must then be executed and
// answered, however many others want its keys.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "coterie/tools/trial/cluster/runner.h"

namespace coterie::trial {

class CalmCheck {
 public:
  // Both outlive it. A refusal becomes Seen::surprise.
  CalmCheck(const Plan& plan, Seen& seen);

  // For a connection, which this outlives. It passes everything on to `next`.
  std::unique_ptr<Wiretap> tap(std::unique_ptr<Wiretap> next);
  // When the clients have ended. Returns what is wrong.
  std::optional<std::string> unanswered() const;
  void end() { is_calm_ = false; }  // a fault follows

 private:
  class Tap;

  const Plan& plan_;
  Seen& seen_;
  bool is_calm_;
};

}  // namespace coterie::trial
