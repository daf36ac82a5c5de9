// For tests: a state with one session, and a feed named `f` to read from.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include <gmock/gmock.h>

#include "coterie/server/state/testing/log_driver.h"
#include "coterie/server/state/testing/reply_value.h"

namespace coterie::state {

struct FeedEntry {
  std::vector<std::pair<std::string, std::string>> fields;

  std::string operator[](std::string_view name) const {
    for (const auto& [own, value] : fields) {
      if (own == name) return value;
    }
    return "";
  }
  // Without revision and time.
  std::string shown() const {
    std::string all;
    for (size_t i = 2; i < fields.size(); ++i)
      all += (i > 2 ? " " : "") + fields[i].first + "=" + fields[i].second;
    return all;
  }
};

class FeedDriver : public SessionDriver {
 public:
  FeedDriver() { acknowledge_all = true; }

  ReplyValue ask(const Words& words, uint8_t db = 0) { return reply_to(words, db); }
  void create(Words options) {
    options.insert(options.begin(), {"feed", "create", "f"});
    position = ask(options).text;
  }
  // All entries since the last call.
  std::vector<FeedEntry> entries() {
    const ReplyValue reply = ask({"feed", "read", "f", position, "count", "1000000"});
    EXPECT_EQ(reply.elements.size(), 3u) << reply.shown();
    if (reply.elements.size() != 3) return {};
    position = reply.elements[0].text;
    std::vector<FeedEntry> all;
    for (const ReplyValue& entry : reply.elements[2].elements) {
      const auto& words = entry.elements[1].elements;
      all.emplace_back();
      for (size_t i = 0; i < words.size(); i += 2)
        all.back().fields.emplace_back(words[i].text, words[i + 1].text);
    }
    return all;
  }
  Words shown() {
    Words all;
    for (const FeedEntry& entry : entries()) all.push_back(entry.shown());
    return all;
  }

  std::string position;
};

}  // namespace coterie::state
