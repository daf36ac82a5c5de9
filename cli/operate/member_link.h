// COTERIE MEMBER as a client sends it, for `coterie member` and for `coterie serve --join`.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "coterie/base/result.h"
#include "coterie/client/client.h"

namespace coterie::cli {

// The fields of COTERIE MEMBER LIST: see docs/operate/members.md.
struct ListedMember {
  uint64_t node = 0;
  std::string role, state, peer, resp;
  bool votes = false;
  uint64_t log = 0;

  bool is_full_member() const { return votes || role == "standby"; }  // which has caught up
};

struct MemberList {
  std::string cluster;
  uint64_t version = 0, leader = 0, majority = 0, commit = 0;
  std::vector<ListedMember> members;

  const ListedMember* find(uint64_t node) const;
};

// Asks the first of its nodes that answers. COTERIE MEMBER may be the only command that its user is
// allowed, and it sends no other before add_neighbours().
class MemberLink {
 public:
  explicit MemberLink(std::vector<client::RedisUrl> urls);

  // Errors of both: Fault::invalid, the cluster has said no; Fault::refused, it does not accept the
  // login; others may pass.
  Result<MemberList> list();
  // The words behind COTERIE MEMBER. False: the cluster already was as asked.
  Result<bool> change(const std::vector<std::string>& words, Duration keep_trying = {});

  // Lets it turn to the other members, with the same login. From then on it stays with one cluster.
  void add_neighbours(const MemberList& list);

 private:
  Result<resp::Value> ask(const std::vector<std::string>& words, Duration keep_trying);

  std::vector<client::RedisUrl> urls_;  // never empty
  Result<client::Client> client_;
};

}  // namespace coterie::cli
