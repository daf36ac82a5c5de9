// Writes commands for a following Redis, up to a bounded amount of work (diff/work_budget.h).
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "coterie/server/state/diff/work_budget.h"
#include "coterie/server/state/values/stored_values.h"
#include "coterie/server/state/values/stream_id.h"

namespace coterie::state::follow {

class CommandWriter : public WorkBudget {
 public:
  // `wanted` keeps stored values in memory from one writer to the next.
  CommandWriter(uint64_t work_max, WantedValues& wanted)
      : WorkBudget(work_max, &bytes_), wanted_(wanted) {}

  Payload take() { return end_joined(), bytes_.take(); }

  // The words are strings, numbers and stream ids.
  template <class... Words>
  void command(const Words&... all) {
    begin(sizeof...(all));
    words(all...);
  }
  // For a command that takes any number of items behind its `head`. Calls with the same head make one command.
  template <class... Words>
  void join(std::initializer_list<std::string_view> head, const Words&... item) {
    if (!std::ranges::equal(head, head_)) end_joined();
    if (head_.empty()) head_.assign(head.begin(), head.end());
    (items_.push_back(std::string(text_of(item))), ...);
    for (size_t i = items_.size() - sizeof...(item); i < items_.size(); ++i)
      joined_bytes_ += items_[i].size() + 8;
    if (joined_bytes_ > joined_bytes_max) end_joined();
  }
  void begin(uint64_t count) { end_joined(), header('*', count); }
  template <class... Words>
  void words(const Words&... all) {
    (word(all), ...);
  }
  void header(char type, uint64_t count) {
    bytes_.push(type);
    raw(fmt::format_int(count).c_str());
    raw("\r\n");
  }
  void raw(std::string_view bytes) { bytes_.append(bytes); }

  // Calls want(WantedValues&). True: those values are in memory until the next call. False: they are being
  // fetched, and the caller must stop.
  template <class Want>
  bool has_values(const Want& want) {
    WantedValues next;
    want(next);
    next.fetch();
    wanted_ = std::move(next);
    return wanted_.are_ready();
  }

 private:
  static constexpr size_t joined_bytes_max = 8'192;

  template <class Word>
  static auto text_of(const Word& one) {
    if constexpr (std::is_arithmetic_v<Word>) {
      return fmt::to_string(one);
    } else if constexpr (std::is_same_v<Word, StreamId>) {
      return fmt::format("{}-{}", one.ms, one.sequence);
    } else {
      return std::string_view(one);
    }
  }
  template <class Word>
  void word(const Word& one) {
    const auto text = text_of(one);
    header('$', text.size());
    raw(text);
    raw("\r\n");
  }
  void end_joined() {
    if (head_.empty()) return;
    // The commands for fields say how many follow.
    if (head_.size() > 2 && head_[0].starts_with("HP")) head_.push_back(text_of(items_.size()));
    header('*', head_.size() + items_.size());
    for (const std::string& one : head_) word(one);
    for (const std::string& one : items_) word(one);
    head_.clear(), items_.clear(), joined_bytes_ = 0;
  }

  std::vector<std::string> head_, items_;  // of the command that join() has begun
  size_t joined_bytes_ = 0;
  PayloadBuilder bytes_;
  WantedValues& wanted_;
};

}  // namespace coterie::state::follow
