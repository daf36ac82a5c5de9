// A node's only durable state: a file of records, to which it appends. Each record is a frame
// (server/world/frame.h) behind a CRC of the frame's header, so that a damaged length is not mistaken
// for an unfinished write. See docs/formats/algorithm.md.
#pragma once

#include <string>
#include <utility>

#include "coterie/course/algorithm_runner/participant.h"
#include "coterie/server/net/sockets/socket.h"

namespace coterie::algorithm_runner {

class Journal {
 public:
  struct Content {
    Records records;
    size_t bytes = 0;  // what follows is a record whose write was interrupted
  };

  // Makes the folder and its journal, durably and for the owner alone. Fails if the journal exists.
  static Result<void> create(const std::string& folder, const Records& records);
  // Changes nothing. Fault::not_found: there is no journal. Fault::corrupt: it is damaged.
  static Result<Content> read(const std::string& folder);
  // Cuts off what follows `content`, and syncs the rest.
  // REQUIRES: the folder has been locked since before `content` was read
  static Result<Journal> open(const std::string& folder, const Content& content);

  // Returns when the records are durable. After an error the node must stop.
  Result<void> append(const Records& records);

 private:
  Journal(const std::string& folder, int flags);

  std::string path_;
  world::Descriptor file_;
};

}  // namespace coterie::algorithm_runner
