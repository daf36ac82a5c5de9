// See protection.h. Between nodes a protection is a line such as "2 +login -audit_log": the node, and then
// what it has and lacks. Unknown words are passed over, so that later versions can add safeguards.
#include "coterie/server/connection/access/protection.h"

#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::server {

namespace {

constexpr std::string_view protection_question = "protection";

// "a, b and c", each once.
std::string list_in_words(const std::vector<Safeguard>& which,
                          std::string_view SafeguardWords::*field) {
  std::vector<std::string_view> items;
  for (const Safeguard one : which) {
    if (std::ranges::count(items, words_of(one).*field) == 0) items.push_back(words_of(one).*field);
  }
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    if (i > 0) text += i + 1 == items.size() ? " and " : ", ";
    text += items[i];
  }
  return text;
}

}  // namespace

Result<uint32_t> parse_safeguards(std::string_view list) {
  uint32_t set = 0;
  while (!list.empty()) {
    const std::string_view key = list.substr(0, list.find_first_of(", "));
    list.remove_prefix(std::min(list.size(), key.size() + 1));
    if (key == "all") return UINT32_MAX;
    if (const auto known = std::ranges::find(safeguards, key, &SafeguardWords::key);
        known != safeguards.end()) {
      set |= bit_of(known->safeguard);
    } else if (!key.empty()) {
      std::string keys = "all";
      for (const SafeguardWords& one : safeguards) keys += fmt::format("|{}", one.key);
      return fail(Fault::invalid,
                  fmt::format("--drop-safeguards: '{}' is not one of {}", readable(key), keys));
    }
  }
  return (set & bit_of(Safeguard::login)) != 0 ? set | bit_of(Safeguard::http_login) : set;
}

std::string lack_text(std::string_view who, uint32_t lacked, std::string_view other) {
  // The password brings the login for HTTP with it.
  if ((lacked & bit_of(Safeguard::login)) != 0) lacked &= ~bit_of(Safeguard::http_login);
  std::vector<Safeguard> which;
  std::string keys;
  for (const SafeguardWords& one : safeguards) {
    if ((lacked & bit_of(one.safeguard)) == 0) continue;
    which.push_back(one.safeguard);
    keys += fmt::format("{}{}", keys.empty() ? "" : ",", one.key);
  }
  return fmt::format("{} lacks {}, which {}. Give it {}, or accept that with --drop-safeguards {}",
                     who, list_in_words(which, &SafeguardWords::name), other,
                     list_in_words(which, &SafeguardWords::flag), keys);
}

ProtectionGaps protection_gaps(const Protections& nodes) {
  std::set<Safeguard> in_use;
  for (const auto& [node, protection] : nodes) {
    for (const auto& [safeguard, has] : protection) {
      if (has) in_use.insert(safeguard);
    }
  }
  ProtectionGaps gaps;
  for (const auto& [node, protection] : nodes) {
    for (const auto& [safeguard, has] : protection) {
      if (!has && in_use.contains(safeguard)) gaps[node].push_back(safeguard);
    }
  }
  return gaps;
}

std::string gap_text(const std::vector<Safeguard>& lacking) {
  return "is less protected than other nodes: it lacks " +
         list_in_words(lacking, &SafeguardWords::name);
}

std::string gap_advice(const std::vector<Safeguard>& lacking) {
  const bool of_tls = std::ranges::any_of(lacking, [](Safeguard one) {
    return one == Safeguard::client_tls || one == Safeguard::peer_tls;
  });
  return fmt::format("Restart it with {}, like the others{}",
                     list_in_words(lacking, &SafeguardWords::flag),
                     of_tls ? ", and without a TLS mode of `optional`" : "");
}

bool ProtectionBoard::set_own(const Protection& own) {
  return std::exchange(all_[self_], own) != own;
}

void ProtectionBoard::keep_only(const std::vector<NodeId>& reachable) {
  std::erase_if(all_, [&](const auto& one) {
    return one.first != self_ && std::ranges::count(reachable, one.first) == 0;
  });
}

std::string ProtectionBoard::own_text() const {
  std::string text = std::to_string(self_.value);
  if (const auto own = all_.find(self_); own != all_.end()) {
    for (const auto& [safeguard, has] : own->second)
      text += fmt::format(" {}{}", has ? '+' : '-', words_of(safeguard).key);
  }
  return text;
}

void ProtectionBoard::learn(std::string_view text) {
  const auto take_word = [&] {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    return word;
  };
  const int64_t number = state::parse_integer(take_word()).value_or(0);
  const NodeId node(static_cast<uint64_t>(number));
  if (number <= 0 || node == self_) return;
  Protection& protection = all_[node] = {};
  while (!text.empty()) {
    const std::string_view word = take_word();
    if (!word.starts_with('+') && !word.starts_with('-')) continue;
    const auto known = std::ranges::find(safeguards, word.substr(1), &SafeguardWords::key);
    if (known != safeguards.end()) protection[known->safeguard] = word[0] == '+';
  }
}

std::vector<std::string> ProtectionBoard::question() const {
  return {std::string(protection_question), own_text()};
}

std::optional<Payload> ProtectionBoard::on_question(const std::vector<std::string>& words) {
  if (words.size() != 2 || words[0] != protection_question) return std::nullopt;
  learn(words[1]);
  return Payload::copy_of(fmt::format("+{}\r\n", own_text()));
}

bool ProtectionBoard::on_answers(uint64_t ticket, const std::vector<Payload>& answers) {
  if (ticket != ticket_) return false;
  ticket_ = 0;
  for (const Payload& answer : answers) {
    const std::string_view line = answer.view().substr(0, answer.view().find('\r'));
    if (line.starts_with('+')) learn(line.substr(1));
  }
  return true;
}

}  // namespace coterie::server
