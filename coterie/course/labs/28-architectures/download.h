// Users download one file from its origin, in three architectures. All run course/algorithms/swarm's peers;
// they differ in who uploads and in how neighbours are found. Only uploads limit the speed.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

#include "coterie/base/time.h"
#include "coterie/tools/picture/plot/network.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::structure {

enum Architecture : uint8_t {
  client_server,  // everybody knows the origin, and only it uploads
  peer_to_peer,   // a user knows one who came earlier, and asks for more
  hybrid,         // a user knows the tracker
};
inline constexpr const char* architecture_names[] = {"client-server", "peer-to-peer", "hybrid"};

struct Download {
  Architecture architecture = client_server;
  uint64_t users = 0;
  Duration origin_time, user_time;  // to upload the whole file once
  int64_t pieces = 16;
  bool users_upload = true, rarest_first = true;
  // Origin and tracker die as soon as each piece has reached some user. Then one more user comes.
  bool centre_dies = false;
};

struct Downloaded {
  Duration took;  // until the last user who finished did
  uint64_t finished = 0;
  bool late_user_finished = false;
  double origin_copies = 0;  // of the file, that it has sent
  uint64_t tracker_answers = 0;
};

Downloaded observe(const Download& download, uint64_t seed);
picture::Run tell(const Download& download, uint64_t seed);  // its pieces and the tracker's answers

std::vector<picture::Network> architecture_diagrams();

}  // namespace coterie::labs::structure
