// See prefix_proposals.h.
#include "cli/operate/prefix_proposals.h"

#include <algorithm>

#include <boost/json.hpp>
#include <fmt/format.h>

#include "coterie/base/text/readable.h"
#include "coterie/client/client.h"
#include "coterie/os/shell_word.h"

namespace coterie::cli {

std::string PrefixProposal::share_in_words() const {
  return fmt::format("{:.0f}% of the transactions with several keys", std::max(share * 100, 1.0));
}

std::string PrefixProposal::command() const {
  return fmt::format("coterie shard prefix add {}{}", prefix.starts_with('-') ? "-- " : "",
                     os::shell_word(prefix));
}

std::optional<std::vector<PrefixProposal>> ask_for_proposals(const client::Client& cluster,
                                                             Duration patience) {
  const Result<client::NodeReply> reply =
      cluster.ask({"COTERIE", "PREFIXES"},
                  {.reply_timeout = patience,
                   .passes_on = [](const resp::Value& value) { return value.is_error(); }});
  if (!reply || reply->value.is_error()) return std::nullopt;
  try {
    const boost::json::value listed = boost::json::parse(reply->value.text);
    std::vector<PrefixProposal> proposals;
    for (const boost::json::value& one : listed.as_array()) {
      proposals.push_back({readable(std::string_view(one.at("prefix").as_string())),
                           one.at("share").to_number<double>()});
    }
    return proposals;
  } catch (const std::exception&) {
    return std::nullopt;
  }
}

}  // namespace coterie::cli
