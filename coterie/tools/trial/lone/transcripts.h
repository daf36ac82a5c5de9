// A transcript is a dialogue (clients/dialogue.h) with a fresh lone state, which its snapshot replaces now and then.
// Its replies are those of Redis 8.8 or of the manual, for what the model does not judge: the texts of errors, the ends of ranges,
// the payloads of other servers, and scripts. The keyspace events follow the reply:
//
//     A SET k v EX 5 => OK / set k, expire k
//
// An event in another database than 0 is shown as set@1, and a byte that cannot be printed as \x80. transcript_client.h
// lists the steps that are no commands.
#pragma once

#include <string_view>

#include "coterie/base/random.h"
#include "coterie/tools/trial/lone/lone_log.h"

namespace coterie::trial::lone {

// Holds a fifth of them.
Wrong wrong_transcript(Random& random);

extern const std::string_view string_transcripts, key_transcripts, collection_transcripts,
    sorted_set_transcripts, stream_transcripts, script_transcripts, payload_transcripts,
    setting_transcripts, timed_transcripts, rare_transcripts, operator_transcripts,
    limit_transcripts;

}  // namespace coterie::trial::lone
