// The transcripts (transcripts.h) about ONCE, FENCE and the times of streams, whose replies follow from the manual.
#include "coterie/tools/trial/lone/transcripts.h"

namespace coterie::trial::lone {

const std::string_view timed_transcripts = R"text(
# numbers of ONCE
A ONCE "" 1 INCR n => (error) ERR ONCE takes a client name of 1 to 256 bytes
A ONCE c -1 INCR n => (error) ERR ONCE takes a number from *
A ONCE c 9223372036854775808 INCR n => (error) ERR ONCE takes a number from *
A ONCE c 1 NONSENSE => (error) ERR *
A ONCE c 1 INCR => (error) ERR wrong number of arguments*
A ONCE c 0 INCR n => 1 / incrby n
A ONCE c 0 incr n => 1
A ONCE c 0 DECR n => (error) ONCEREUSED *
A ONCE c 0 INCR m => (error) ONCEREUSED *
A SELECT 1 => OK
A ONCE c 0 INCR n => (error) ONCEREUSED *
A SELECT 0 => OK
A REPEAT 127 ONCE c # INCR n => 128 / incrby n
A ONCE c 0 INCR n => 1
A ONCE c 200 INCR n => 129 / incrby n
A ONCE c 0 INCR n => (error) ONCEEXPIRED *
A ONCE c 1 INCR n => 2
A ONCE c 150 INCR n => 130 / incrby n
A ONCE c 1 INCR n => (error) ONCEEXPIRED *
A ONCE d 1 LPOP n => (error) WRONGTYPE *
A DEL n => 1 / del n
A ONCE d 1 LPOP n => (error) WRONGTYPE *
A LATER 3599000 => OK
A ONCE c 200 INCR n => 129
A LATER 2000 => OK
A ONCE c 150 INCR n => 130
A ONCE d 1 LPOP n => (error) ONCEEXPIRED *
A ONCE d 0 INCR n => (error) ONCEEXPIRED *
A ONCE d 2 INCR n => 1 / incrby n

# tokens of FENCE
A FENCE "" 1 INCR n => (error) ERR FENCE takes a resource name of 1 to 256 bytes
A FENCE r x INCR n => (error) ERR FENCE takes a token from *
A FENCE r 9 NONSENSE => (error) ERR *
A FENCE r 5 INCR n => 1 / incrby n
A FENCE r 5 INCR n => 2 / incrby n
A FENCE r 4 INCR n => (error) STALETOKEN 4 is below 5, the highest token this resource has seen
A FENCE s 0 GET n => "2"
A FENCE r 6 LPOP n => (error) WRONGTYPE *
A ONCE c 1 FENCE r 5 INCR n => (error) STALETOKEN 5 is below 6,*
A ONCE c 2 FENCE r 7 INCR n => 3 / incrby n
A FENCE r 9223372036854775807 GET n => "3"
A ONCE c 2 FENCE r 7 INCR n => 3
A FLUSHALL => OK
A FENCE r 9223372036854775806 GET n => (error) STALETOKEN *

# times of streams
A XADD s IDMP p 1 * f v => "1800000000000-0" / xadd s
A XGROUP CREATE s g 0 => OK / xgroup-create s
A XREADGROUP GROUP g c STREAMS s > => [["s", [["1800000000000-0", ["f", "v"]]]]] / xgroup-createconsumer s
A LATER 50000 => OK
A XADD s IDMP q 1 * f v => "1800000050000-0" / xadd s
A XGROUP CREATECONSUMER s g d => 1 / xgroup-createconsumer s
A XREADGROUP GROUP g c COUNT 1 STREAMS s 1800000000000 => [["s", []]]
A LATER 49000 => OK
A XINFO CONSUMERS s g => [["name", "c", "pending", 1, "idle", 49000, "inactive", 99000], ["name", "d", "pending", 0, "idle", 49000, "inactive", -1]]
A XPENDING s g IDLE 99000 - + 1 => [["1800000000000-0", "c", 99000, 1]]
A XPENDING s g IDLE 99001 - + 1 => []
A XADD s IDMP p 1 * f v => "1800000000000-0"
A LATER 2000 => OK
A XINFO STREAM s => [*"pids-tracked", 1, "iids-tracked", 1, "iids-added", 2, "iids-duplicates", 1, *]
A XADD s IDMP p 1 * f v => "1800000101000-0" / xadd s
A XADD s IDMP q 1 * f v => "1800000050000-0"
A TIME => ["1800000101", "*"]
)text";

}  // namespace coterie::trial::lone
