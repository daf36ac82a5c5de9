// The calls that a driver has made to the groups, so that it can abandon them together.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "coterie/server/shard/router/routing.h"

namespace coterie::shard {

class OpenCalls {
 public:
  explicit OpenCalls(Routing& routing) : routing_(routing) {}
  ~OpenCalls() { abandon(); }
  OpenCalls(const OpenCalls&) = delete;
  OpenCalls& operator=(const OpenCalls&) = delete;

  // For a call that can be cancelled. Its callback says that it is answered. REQUIRES: !has(group)
  void add(GroupId group, CallId call);
  void answered(GroupId group);
  bool has(GroupId group) const;
  bool empty() const { return calls_.empty(); }

  // For a call that must take its course: the callback does nothing once it is abandoned.
  template <class Callback>
  auto guard(Callback callback) {
    return [wanted = token(), then = std::move(callback)](auto&&... args) {
      if (*wanted) then(std::forward<decltype(args)>(args)...);
    };
  }
  std::shared_ptr<const bool> token();  // true until then

  void abandon();

 private:
  struct Call {
    GroupId group;
    CallId id = 0;
  };

  Routing& routing_;
  std::vector<Call> calls_;       // by group
  std::shared_ptr<bool> wanted_;  // made when it is first needed
};

}  // namespace coterie::shard
