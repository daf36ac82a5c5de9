// Writes commands for a following Redis, up to a bounded amount of work (diff/work_budget.h).
#pragma once

#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>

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

  Payload take() { return bytes_.take(); }

  // The words are strings, numbers and stream ids.
  template <class... Words>
  void command(const Words&... all) {
    begin(sizeof...(all));
    words(all...);
  }
  void begin(uint64_t count) { header('*', count); }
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
  template <class Word>
  void word(const Word& one) {
    if constexpr (std::is_arithmetic_v<Word>) {
      word(fmt::to_string(one));
    } else if constexpr (std::is_same_v<Word, StreamId>) {
      word(fmt::format("{}-{}", one.ms, one.sequence));
    } else {
      const std::string_view text = one;
      header('$', text.size());
      raw(text);
      raw("\r\n");
    }
  }

  PayloadBuilder bytes_;
  WantedValues& wanted_;
};

}  // namespace coterie::state::follow
