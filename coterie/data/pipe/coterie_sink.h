// Writes into a Coterie cluster: a mirror as keys, or a log as a stream (docs/formats/pipe.md). A commit is one
// transaction that is undone if any command fails, and its first command compares the checkpoint.
//
// A mirror lists the keys that it has written, each with the number of the backfill or flush that came before.
// So a sweep or a flush only has to commit a number, the older keys are then removed in small steps, and no
// key of anybody else is removed with them. A delete also needs its key to be in the list.
// A key that is not in the list must be absent when the commit first writes it.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "coterie/client/client.h"
#include "coterie/data/pipe/sink.h"

namespace coterie::pipe {

struct CoterieOptions {
  std::string stream = {};    // empty: it is a mirror
  std::string prefix = {};    // of a mirror: it is put in front of each key
  bool as_documents = false;  // see commands_for_put()
  // What the pipe itself reads in this cluster. A record that would be written there is refused.
  std::vector<std::string> read_prefixes = {};
  std::string read_stream = {};
  // Otherwise a commit that would replace a key which the mirror has not written is Fault::refused.
  bool merges = false;
  bool refuses_rounding = false;  // a row with a number that its document would round
};

std::unique_ptr<Sink> make_coterie_sink(client::Client client, CoterieOptions coterie,
                                        SinkOptions options);

// Fault::invalid, with what to change: a pipe with these options would read what it writes.
Result<void> check_for_feedback(const CoterieOptions& coterie, const SinkOptions& options);

// Errors as Client::read(); Fault::refused: one of the two does not say which cluster it is.
Result<bool> is_same_cluster(const client::Client& one, const client::Client& other,
                             const client::Limit& limit);

}  // namespace coterie::pipe
