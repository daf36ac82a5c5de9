// See frame_summary.h.
#include "coterie/tools/trial/frame_summary.h"

#include <variant>

#include <fmt/format.h>

#include "coterie/server/node/links/peer_paths.h"
#include "coterie/server/node/messages/envelope.h"
#include "coterie/server/node/messages/wire.h"
#include "coterie/tools/trial/cluster/sent_frames.h"

namespace coterie::trial {

using picture::MessageName;

namespace {

// One message of Raft; `entries` is how many records follow its head.
struct RaftWords {
  Term term;
  size_t entries = 0;

  MessageName operator()(const raft::VoteRequest& request) const {
    const char* kind = request.pre_vote ? "pre-vote request" : "vote request";
    return {kind, fmt::format("{} t{}, log ends {} t{}{}", kind, term, request.last_index,
                              request.last_term, request.transfer ? ", by transfer" : "")};
  }
  MessageName operator()(const raft::VoteReply& reply) const {
    const char* kind = reply.pre_vote ? "pre-vote reply" : "vote reply";
    return {kind, fmt::format("{} {} t{}", reply.pre_vote ? "pre-vote" : "vote",
                              reply.granted ? "granted" : "refused", term)};
  }
  MessageName operator()(const raft::Append& append) const {
    if (entries == 0) {
      return {"append, empty",
              fmt::format("append nothing after {}, commit {} t{}", append.previous_index,
                          append.commit, term),
              true};
    }
    const Index first = append.previous_index.next();
    const std::string which = entries == 1
                                  ? fmt::format("{}", first)
                                  : fmt::format("{}..{}", first, append.previous_index + entries);
    return {"append", fmt::format("append {} t{}, commit {}", which, term, append.commit)};
  }
  MessageName operator()(const raft::AppendReply& reply) const {
    if (!reply.accepted) {
      return {"append reply", fmt::format("append refused at {} t{}{}", reply.rejected, term,
                                          reply.damaged ? ", damaged" : "")};
    }
    return {"append reply",
            fmt::format("has {}, durable {} t{}", reply.matched, reply.durable, term)};
  }
  MessageName operator()(const raft::Heartbeat& heartbeat) const {
    return {"heartbeat", fmt::format("heartbeat t{}, commit {}", term, heartbeat.commit), true};
  }
  MessageName operator()(const raft::HeartbeatReply&) const {
    return {"heartbeat reply", fmt::format("heartbeat reply t{}", term), true};
  }
  MessageName operator()(const raft::SnapshotChunk& chunk) const {
    return {"snapshot",
            fmt::format("snapshot {}, bytes {}..{} of {}", chunk.point.index, chunk.offset_bytes,
                        chunk.offset_bytes + chunk.data.size(), chunk.total_bytes)};
  }
  MessageName operator()(const raft::SnapshotReply& reply) const {
    return {"snapshot reply",
            fmt::format("snapshot {} {}", reply.index,
                        reply.installed ? "installed"
                        : reply.refused ? "refused"
                                        : fmt::format("has {} bytes", reply.next_offset_bytes))};
  }
  MessageName operator()(const raft::TimeoutNow&) const {
    return {"stand now", fmt::format("stand for election now t{}", term)};
  }
  MessageName operator()(const raft::ReadIndexRequest&) const {
    return {"read index", "read index?"};
  }
  MessageName operator()(const raft::ReadIndexReply& reply) const {
    return {"read index reply",
            reply.granted ? fmt::format("read at {}", reply.index) : std::string("read refused")};
  }
};

struct NodeWords {
  MessageName operator()(const node::Hello& hello) const {
    return {"hello", hello.cluster ? "hello" : "hello, in no cluster yet", true};
  }
  MessageName operator()(const node::Forward& forward) const {
    return {"forward", fmt::format("forward {} bytes of commands", forward.blocks.size())};
  }
  MessageName operator()(const node::ForwardRefused& refused) const {
    return {"forward refused", refused.expected == 0
                                   ? std::string("forward refused: not leading")
                                   : fmt::format("forward refused: wants {}", refused.expected)};
  }
  MessageName operator()(const node::Question& question) const {
    return {"question", fmt::format("question {}", question.number), question.number == 0};
  }
  MessageName operator()(const node::Answer& answer) const {
    return {"answer", fmt::format("answer to question {}", answer.number), answer.number == 0};
  }
  MessageName operator()(const node::LogProgress& progress) const {
    return {"progress",
            fmt::format("written {}, synced {}", progress.written.value, progress.synced.value)};
  }
  MessageName operator()(const node::ProgressWanted& /*wanted*/) const {
    return {"progress wanted", "progress wanted"};
  }
  MessageName operator()(const node::KeysRead& read) const {
    return {"keys read", fmt::format("{} keys read", read.uses.size())};
  }
  MessageName operator()(const node::Busy& busy) const {
    return {"busy", fmt::format("busy t{}", busy.term), true};
  }
  MessageName operator()(const node::RosterNotice& notice) const {
    return {"roster", fmt::format("roster {}", notice.roster.version)};
  }
  MessageName operator()(const node::MemberRequest& request) const {
    return {"member change", fmt::format("change of node {}", request.change.node)};
  }
  MessageName operator()(const node::LeaseMessage& lease) const {
    return {"lease", fmt::format("lease t{}", lease.term), true};
  }
  MessageName operator()(const node::RemovalNotice& notice) const {
    const bool is_answer = notice.kind != node::RemovalNotice::Kind::notice;
    return {"removal notice", is_answer ? "answer to the notice" : "notice of removal"};
  }
  MessageName operator()(const node::ValuesWanted& wanted) const {
    return {"values wanted", fmt::format("wants {} values", wanted.names.size())};
  }
  MessageName operator()(const node::ValuesSent& sent) const {
    return {"values", fmt::format("{} values", sent.contents.size())};
  }
  MessageName operator()(const node::WitnessRules&) const {
    return {"rules", "users and settings"};
  }
  MessageName operator()(const node::MemberReply& reply) const {
    return {"member change reply", fmt::format("roster is {}", reply.version)};
  }
};

// It has the kind of its first frame that is no routine, and names all of those.
MessageName summarize_bundle(const std::vector<std::vector<Payload>>& frames) {
  MessageName all = summarize_frame(frames[0]);
  for (size_t i = 1; i < frames.size(); ++i) {
    const MessageName one = summarize_frame(frames[i]);
    if (one.routine) continue;
    all = all.routine ? one : MessageName{all.kind, all.text + "; " + one.text};
  }
  return all;
}

MessageName summarize_enveloped(const node::Envelope& envelope, const std::vector<Payload>& rest) {
  if (envelope.kind == node::EnvelopeKind::of_node_heartbeat) return {"beat", "beat", true};
  MessageName name = envelope.kind == node::EnvelopeKind::of_replica
                         ? summarize_frame(rest)
                         : MessageName{"group message", "message"};
  name.text = fmt::format("group {}: {}", envelope.group, name.text);
  return name;
}

}  // namespace

MessageName summarize_message(const raft::Message& message) {
  const auto* append = std::get_if<raft::Append>(&message.body);
  return std::visit(RaftWords{message.term, append == nullptr ? 0 : append->entries.size()},
                    message.body);
}

MessageName summarize_frame(const std::vector<Payload>& parts) {
  if (parts.empty()) return {"unreadable", "a frame that cannot be read"};
  if (node::is_about_a_path(parts[0])) return {"path", "ping or detour", true};
  if (const auto frames = frames_in(parts); frames.size() > 1) return summarize_bundle(frames);
  Payload head = parts[0];
  if (const auto envelope = node::open_envelope(head))
    return summarize_enveloped(*envelope, {parts.begin() + 1, parts.end()});
  // The head alone is a frame too; the records of an append are parts of their own.
  const auto message = node::decode_frame(parts[0]);
  if (!message) return {"unreadable", "a frame that cannot be read"};
  if (const auto* own = std::get_if<node::NodeMessage>(&*message))
    return std::visit(NodeWords{}, *own);
  const auto& raft = std::get<raft::Message>(*message);
  size_t entries = parts.size() - 1;
  if (const auto* append = std::get_if<raft::Append>(&raft.body)) entries += append->entries.size();
  return std::visit(RaftWords{raft.term, entries}, raft.body);
}

}  // namespace coterie::trial
