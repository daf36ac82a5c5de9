// Plays the text of a scene, one step a line. stage/reply_patterns.h explains what follows the arrow. Replies are shown as by
// resp::describe(), a closed connection as `closed`, and silence as `nothing`.
//
//     A SET k 1 => OK          connection A sends a command, and takes the next thing that it receives
//     A& BLPOP k 0 ; PING      it sends a pipeline, and waits only until the node may have read it
//     A! => nil                it takes the next thing; with a number, so many of them
//     A? GET k => nil          it repeats the command until the reply matches
//     A. 200 => nothing        it waits at most so many milliseconds for the next thing
//     A> "PING\r\n"            it sends these bytes
//     A< => +PONG*             it takes all bytes that come within a moment
//     A= => CONTINUE           it reads as a Redis that follows (following_redis.h), whose place is then ^p.
//                              It takes milliseconds too, or `refuses`
//     A@ 2 from 10.0.0.1       it connects anew; also with `certificate NAME` and `port cluster`
//     A- leaves                or it `stalls` and `reads` again, or it `ends` its input
//
// Other lines are about the nodes. ^h, ^i and ^j are the three in an order that the seed draws, and connections go to ^h
// unless they name another.
//
//     : flags all zone a       for the next start of one node or of all (staged_flags.h); `-` takes a flag away
//     : file 2 "user a on\n"   the ACL file of a node
//     : found 3                begins the cluster, which then settles
//     : lead 2                 makes this node the leader
//     : wait 200               milliseconds
//     : cut 2                  also `heal`, `crash 2`, `start 2`, `wipe 2`, `pause 2`, `unpause 2` and `settle`
//     : told 2 => *closed*     the warnings and records of a node since the last such line
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace coterie::trial {

// Returns what went wrong. `narrate` may be empty. REQUIRES: the text is well-formed
std::optional<std::string> play(std::string_view text, uint64_t seed,
                                const std::function<void(const std::string&)>& narrate);

}  // namespace coterie::trial
