// Keeps two clusters a primary and its standby, whichever of them is which: it follows in the direction that
// their roles have, and fences a primary that has been replaced. It is the standby job of a cluster
// (docs/decisions/0132-jobs.md).
#pragma once

#include <functional>

#include "coterie/operate/standby/feeder.h"

namespace coterie::standby {

class Partners {
 public:
  // `own`: the cluster whose job this is. It is made a standby if it is empty, has never been promoted, and
  // `may_create` has no objection. The links outlive this object.
  Partners(ClusterLink& own, ClusterLink& other, FollowOptions options,
           std::function<Result<void>()> may_create)
      : own_(own),
        other_(other),
        options_(std::move(options)),
        may_create_(std::move(may_create)) {}

  // Until the sources are told to stop. Fault::refused: a login or an address is wrong.
  Result<void> run();

  // What is to be done now. Both null: nothing. Fault::invalid: the operator must decide.
  struct Direction {
    ClusterLink *primary = nullptr, *standby = nullptr;
  };
  Result<Direction> settle_roles();

 private:
  Result<bool> other_has_job();

  ClusterLink& own_;
  ClusterLink& other_;
  const FollowOptions options_;
  const std::function<Result<void>()> may_create_;
};

}  // namespace coterie::standby
