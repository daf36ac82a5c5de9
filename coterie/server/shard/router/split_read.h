// Reads that the groups execute themselves: those of a pipeline, those that are split by key (MGET,
// EXISTS, XREAD, WATCH), and those about all keys (DBSIZE, KEYS, RANDOMKEY). No value is fetched.
#pragma once

#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "coterie/server/shard/router/read_method.h"
#include "coterie/server/shard/router/request.h"

namespace coterie::shard {

class SplitRead final : public ReadMethod {
 public:
  // WATCH and a command about all keys must be alone in their plan.
  static bool can_carry(const Request& request, Routing& routing);

  using ReadMethod::ReadMethod;

 private:
  struct Place {
    GroupId group;
    size_t command = 0;  // of that group's part
  };
  // Gets the arguments of one command for one group, and returns its reply.
  using Visit = std::function<Reply(std::span<const std::string_view> args)>;

  ReadStep begin() override;
  ReadStep join(const Parts& parts) override;
  ReadStep resume(const Replies& /*replies*/) override { return read_all_groups(); }

  uint64_t reply_limit() const;
  Reply visit_pieces(size_t request, const Visit& visit);
  ReadStep read_keys();
  ReadStep read_all_groups();
  Reply join_groups(const Parts& parts) const;

  std::vector<bool> is_split_;  // by request
  std::vector<Place> places_;   // in the order of the visits
  std::vector<std::string_view> args_;
};

}  // namespace coterie::shard
