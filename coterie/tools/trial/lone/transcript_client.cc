// See transcript_client.h.
#include "coterie/tools/trial/lone/transcript_client.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/acl/users.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/data/transaction.h"
#include "coterie/server/state/eviction.h"
#include "coterie/server/state/format/element_reservations.h"
#include "coterie/server/state/format/eventual_write.h"
#include "coterie/server/state/sharding/catalog.h"
#include "coterie/server/state/sharding/name_sender.h"
#include "coterie/tools/trial/checks/data_commands.h"
#include "coterie/tools/trial/lone/state_report.h"

namespace coterie::trial::lone {

namespace {

int64_t number_in_step(const std::string& word) { return std::strtoll(word.c_str(), nullptr, 10); }

Words words_from(const Words& words, ptrdiff_t first) {
  return {words.begin() + first, words.end()};
}

std::string reply_in_transcript(std::string_view reply) {
  return reply == state::reservation_notice ? "offer" : resp::describe(as_received(reply));
}

std::string with_events(std::string text, const state::ApplyEffects& effects) {
  std::string_view separator = " / ";
  for (const state::Published& one : effects.published) {
    const std::string_view channel = one.channel.view(), start = "__keyevent@";
    if (!channel.starts_with(start)) continue;
    const size_t end = channel.find("__:");
    const std::string_view db = channel.substr(start.size(), end - start.size());
    text += fmt::format("{}{}{}{} {}", std::exchange(separator, ", "), channel.substr(end + 3),
                        db == "0" ? "" : "@", db == "0" ? "" : db, one.message.view());
  }
  return in_printable_bytes(text);
}

}  // namespace

std::string in_printable_bytes(std::string_view text) {
  std::string shown;
  for (const char byte : text) {
    if (byte >= ' ' && byte <= '~') {
      shown += byte;
    } else {
      shown += fmt::format("\\x{:02x}", static_cast<uint8_t>(byte));
    }
  }
  return shown;
}

TranscriptClient::TranscriptClient(uint64_t seed, bool hears_events)
    : random_(seed), twin_(std::in_place, random_.next()) {
  if (hears_events) ask(NodeId(1), {"CONFIG", "SET", "notify-keyspace-events", "EA"});
}

Wrong TranscriptClient::stir() {
  if (!twin_ || wrong_) return wrong_;
  if (random_.chance(0.3)) shared_ = random_.chance(0.5) ? twin_->state() : state::State();
  if (std::exchange(stirred_at_, state_.applied()) != state_.applied())
    wrong_ = twin_->stir(state_);
  constexpr uint64_t quickly_copied_bytes = 8 << 20;
  const bool is_large = state_.nominal_bytes() > quickly_copied_bytes;
  return wrong_ || !random_.chance(is_large ? 0.025 : 0.1) ? wrong_ : copy_outside();
}

Wrong TranscriptClient::copy_outside() {
  if (outside_ && random_.chance(0.7)) return outside_->follow(twin_->state(), state_);
  return outside_.emplace(random_.next()).load(twin_->state(), state_);
}

std::string TranscriptClient::ask(NodeId node, const Words& words) {
  node_ = node;
  const std::string& step = words[0];
  if (prepare(words)) return "OK";
  if (step == "SHOW") return state_report(state_, words_from(words, 1));
  if (step == "EVICT") return evict();
  if (step == "FINISH") return finish_reads();
  if (step == "KILL") {
    const Result<void> killed = long_scripts_.kill(words[1] == "function");
    return killed ? "OK" : killed.error().message;
  }
  if (step == "EVENTUAL") return send({from_backlog(words)});
  if (step == "MULTI") {
    Words transaction{"transaction", state::encode_guards({}), ""};
    for (const std::string& request : requests_in(words_from(words, 1))) transaction[2] += request;
    return send({request_of(transaction, 0, logins_.at(node.value).caller)});
  }
  if (step != "REPEAT") return send(requests_in(words));
  std::string last;
  for (int64_t turn = 1; turn <= number_in_step(words[1]); ++turn) {
    Words counted = words_from(words, 2);
    for (std::string& word : counted) {
      if (word.ends_with('#')) word.replace(word.size() - 1, 1, std::to_string(turn));
    }
    last = ask(node, counted);
  }
  return last;
}

bool TranscriptClient::prepare(const Words& words) {
  const std::string& step = words[0];
  Login& login = logins_.at(node_.value);
  if (step == "SELECT") {
    login.db = static_cast<size_t>(number_in_step(words[1]));
  } else if (step == "LATER") {
    now_ms_ += number_in_step(words[1]);
  } else if (step == "ANEW" || step == "LEVEL") {
    level_ =
        words.size() > 1 ? static_cast<uint16_t>(number_in_step(words[1])) : feature_level_known;
    if (step == "ANEW") {
      primary_ = std::exchange(state_, {});
      logins_ = {};
      outside_.reset();
      shared_ = {};
      twin_.reset();
    }
  } else if (step == "AS") {
    const state::SharedAccount account =
        state_.users() != nullptr ? state_.users()->named(words[1]) : nullptr;
    if (account != nullptr) login = {login.db, words[1], {account->id, state_.users()->serial()}};
  } else if (step == "LEADER") {
    of_leader_.push_back(request_of(words_from(words, 1)));
  } else if (step == "USAGE") {
    state_.report_to(&activity_);
  } else if (step == "BEGIN") {
    const std::vector<std::string_view> args(words.begin() + 2, words.end());
    reads_.emplace_back(state_, *state::find_command(words[1]), static_cast<uint8_t>(login.db),
                        args, 0, login.caller.user, &long_scripts_);
  } else {
    return false;
  }
  return true;
}

std::vector<std::string> TranscriptClient::requests_in(const Words& words) const {
  std::vector<Words> commands(1);
  for (const std::string& word : words) {
    if (word == ";") {
      commands.emplace_back();
    } else {
      commands.back().push_back(expanded(word));
    }
  }
  const Login& login = logins_.at(node_.value);
  std::vector<std::string> requests;
  for (Words& command : commands) {
    if (command[0] == "CONFIG") command.erase(command.begin()), command[0] = "configure";
    requests.push_back(request_of(command, login.db, login.caller));
  }
  return requests;
}

std::string TranscriptClient::expanded(const std::string& word) const {
  if (word == "@catalog") return std::string(state::encode_standby_catalog(primary_.data()).view());
  if (word == "@names") {
    state::NameSender sender;
    sender.begin_iteration(primary_.data());
    return std::string(sender.next(1 << 20).view());
  }
  const int64_t bytes =
      word.starts_with('<') && word.ends_with('>') ? number_in_step(word.substr(1)) : 0;
  return bytes > 0 ? std::string(static_cast<size_t>(bytes), 'x') : word;
}

std::string TranscriptClient::from_backlog(const Words& words) const {
  Words writes{"apply-eventual", std::to_string(node_.value), words[1]};
  auto number = static_cast<uint64_t>(number_in_step(words[2]));
  for (const std::string& request : requests_in(words_from(words, 3))) {
    PayloadBuilder head;
    state::begin_eventual_write(head, number++, now_ms_ - 7, logins_.at(node_.value).user);
    writes.push_back(std::string(head.view()) + request);
  }
  return request_of(writes);
}

std::string TranscriptClient::send(const std::vector<std::string>& requests) {
  if (state_.sessions_of(node_).empty()) {
    const std::string opening = opening_request(node_);
    apply(block_for(state_, {}, {&opening, 1}));
  }
  const std::string first =
      of_leader_.empty() ? "" : block_for(state_, {}, std::exchange(of_leader_, {}));
  return apply(first + block_for(state_, node_, requests));
}

std::string TranscriptClient::apply(const std::string& blocks) {
  state::ApplyEffects effects;
  const Entry entry = entry_of_blocks(state_, now_ms_, blocks, level_);
  state_.apply(entry, effects);
  if (twin_) {
    state::ApplyEffects of_twin;
    twin_->apply(entry, {}, of_twin);
    const auto bytes = [](const state::SessionReply& one) { return one.reply.view(); };
    if (!std::ranges::equal(effects.replies, of_twin.replies, {}, bytes, bytes))
      wrong_ = "the twin gives another reply";
  }
  std::string text;
  for (const state::SessionReply& one : effects.replies) {
    const NodeId node = state_.session(one.session).value_or(state::SessionView()).node;
    if (!text.empty()) text += " + ";
    if (node != node_) text += {static_cast<char>('A' + node.value - 1), ' '};
    text += reply_in_transcript(one.reply.view());
  }
  return with_events(text.empty() ? "with no reply" : text, effects);
}

std::string TranscriptClient::evict() {
  state::Evictor evictor(state_.applied().value);
  if (!evictor.due(state_)) return "not due";
  PayloadBuilder blocks;
  evictor.decide(state_, state_.applied().next(), blocks);
  return apply(std::string(blocks.view()));
}

std::string TranscriptClient::finish_reads() {
  std::string text;
  for (size_t turn = 0; !reads_.empty() && turn < 1'000; ++turn) {
    const auto read = reads_.begin() + static_cast<ptrdiff_t>(turn % reads_.size());
    const std::optional<Reply> reply = read->advance(100);
    if (!reply) continue;
    text += (text.empty() ? "" : " + ") + reply_in_transcript(reply->view());
    reads_.erase(read);
  }
  return text;
}

}  // namespace coterie::trial::lone
