// See member_link.h.
#include "cli/operate/member_link.h"

#include <algorithm>

#include <fmt/format.h>

#include "coterie/base/text/readable.h"

namespace coterie::cli {

namespace {

// A map has the same elements in both protocols.
const resp::Value& listed_field(const resp::Value& map, std::string_view name) {
  static const resp::Value none;
  for (size_t i = 0; i + 1 < map.elements.size(); i += 2) {
    if (map.elements[i].text == name) return map.elements[i + 1];
  }
  return none;
}

uint64_t listed_number(const resp::Value& map, std::string_view name) {
  return static_cast<uint64_t>(listed_field(map, name).integer);
}

std::string listed_text(const resp::Value& map, std::string_view name) {
  return readable(listed_field(map, name).text, 300);
}

Error member_error(const std::string& reply, const std::string& address) {
  const std::string text = readable(reply, 1000);
  if (text.starts_with("ERR unknown")) {
    return {Fault::invalid,
            fmt::format("the server at {} has no COTERIE MEMBER: it is not Coterie, or an older "
                        "version",
                        address)};
  }
  if (text.starts_with("ERR ")) return {Fault::invalid, text.substr(4)};
  for (const std::string_view code : {"NOAUTH", "NOPERM", "WRONGPASS", "DENIED"}) {
    if (text.starts_with(code)) return {Fault::refused, fmt::format("{}: {}", address, text)};
  }
  return {text.starts_with("UNKNOWN") ? Fault::outcome_unknown : Fault::timed_out, text};
}

}  // namespace

const ListedMember* MemberList::find(uint64_t node) const {
  const auto at = std::ranges::find(members, node, &ListedMember::node);
  return at == members.end() ? nullptr : &*at;
}

MemberLink::MemberLink(std::vector<client::RedisUrl> urls)
    : urls_(std::move(urls)), client_(client::Client::create({.urls = urls_, .discover = false})) {}

Result<resp::Value> MemberLink::ask(const std::vector<std::string>& words, Duration keep_trying) {
  if (!client_) return std::unexpected(client_.error());
  client::Command command{"COTERIE", "MEMBER"};
  command.insert(command.end(), words.begin(), words.end());
  const auto has_no_cluster = [&](const resp::Value& reply) {
    return words[0] == "LIST" && listed_field(reply, "cluster").text.empty();
  };
  const auto passes_on = [&](const resp::Value& reply) {
    return reply.is_error() ? !reply.text.starts_with("ERR ") : has_no_cluster(reply);
  };
  COTERIE_TRY(reply, client_->ask(command, {.keep_trying = keep_trying, .passes_on = passes_on}));
  const std::string address = reply.node.address();
  if (reply.value.is_error()) return std::unexpected(member_error(reply.value.text, address));
  if (has_no_cluster(reply.value))
    return fail(Fault::timed_out, fmt::format("the node at {} is in no cluster yet", address));
  return std::move(reply.value);
}

Result<MemberList> MemberLink::list() {
  COTERIE_TRY(reply, ask({"LIST"}, {}));
  MemberList list{listed_text(reply, "cluster"),  listed_number(reply, "version"),
                  listed_number(reply, "leader"), listed_number(reply, "majority"),
                  listed_number(reply, "commit"), {}};
  const std::vector<resp::Value>& members = listed_field(reply, "members").elements;
  list.members.reserve(members.size());
  for (const resp::Value& one : members) {
    list.members.push_back({listed_number(one, "node"), listed_text(one, "role"),
                            listed_text(one, "state"), listed_text(one, "peer"),
                            listed_text(one, "resp"), listed_number(one, "votes") != 0,
                            listed_number(one, "log")});
  }
  return list;
}

Result<bool> MemberLink::change(const std::vector<std::string>& words, Duration keep_trying) {
  COTERIE_TRY(reply, ask(words, keep_trying));
  return reply.integer != 0;
}

void MemberLink::add_neighbours(const MemberList& list) {
  for (const ListedMember& member : list.members) {
    const Result<client::RedisUrl> address = client::parse_redis_url(member.resp);
    if (member.state == "up" && address) urls_.push_back(urls_.front().at(*address));
  }
  client_ = client::Client::create({.urls = urls_, .discover = false, .one_cluster = true});
}

}  // namespace coterie::cli
