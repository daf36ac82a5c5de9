// A run is calm if no fault and no operator disturbs its clients. Each request must then be executed and
// answered, however many others want its keys.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "coterie/tools/trial/cluster/runner.h"
#include "coterie/tools/trial/cluster/tiered_nodes.h"

namespace coterie::trial {

class CalmCheck {
 public:
  // All outlive it. A refusal becomes Seen::surprise.
  CalmCheck(const Plan& plan, Seen& seen, const TieredNodes& tiered);

  // For a connection, which this outlives. It passes everything on to `next`.
  std::unique_ptr<Wiretap> tap(std::unique_ptr<Wiretap> next);
  // When the clients have ended. Returns what is wrong.
  std::optional<std::string> unanswered() const;
  void end() { is_calm_ = false; }  // a fault follows

 private:
  class Tap;

  // A damaged value file is a fault, but it may come late, or find no file.
  bool holds() const { return is_calm_ && !tiered_.has_damaged(); }

  const Plan& plan_;
  Seen& seen_;
  const TieredNodes& tiered_;
  bool is_calm_;
};

}  // namespace coterie::trial
