// A Redis that copies or follows a node, as far as the node can tell: it reads what follows SYNC or PSYNC, counts the
// bytes, and acknowledges them. It keeps no data, but says what it has got.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "coterie/tools/trial/side/stage/stage.h"

namespace coterie::trial {

class FollowingRedis {
 public:
  // The place that it has reached, as the arguments of PSYNC.
  std::string place() const { return history_ + " " + std::to_string(offset_ + 1); }

  // Waits for the next thing that is not an empty transaction, and describes it:
  //
  //     FULLRESYNC    CONTINUE    -an error    file REDIS0012 library 0:key 5:other@deadline    [SELECT 0][SET k v]
  //
  // If it `refuses` the transaction, it does as Redis does with an unknown command: it only counts the bytes.
  std::string receive(Stage& stage, StagedSocket& socket, Duration patience, bool refuses);

 private:
  // These take it from the socket. None: it is incomplete.
  std::optional<std::string> take_answer(StagedSocket& socket);
  std::optional<std::string> take_file(Stage& stage, StagedSocket& socket);
  std::optional<std::string> take_commands(Stage& stage, StagedSocket& socket, bool refuses);
  void acknowledge(Stage& stage, StagedSocket& socket) const;

  std::string history_ = "?";
  int64_t offset_ = -2;
  bool follows_ = false;
};

}  // namespace coterie::trial
