// The commands for the written bytes of a string (value_commands.h). The differ yields blocks, of which only
// the runs that have changed are sent.
#include <algorithm>
#include <memory>
#include <string_view>
#include <utility>

#include "coterie/server/state/follow/value_commands.h"

namespace coterie::state::follow {

namespace {

class StringCommands : public ValueCommands {
 public:
  StringCommands(std::string_view key, const Value* before, const Value& after)
      : key_(key),
        before_(before != nullptr ? *before : empty_),
        after_(after),
        differ_(Differ::between(before_, after)) {}

  Progress write(CommandWriter& out) override {
    if (!std::exchange(has_begun_, true)) begin(out);
    return encode_changes(*differ_, out, [&](const ValueChange& change) {
      write_runs(out, std::get<WrittenBytes>(change));
      return Progress::done;
    });
  }

 private:
  // PFCOUNT is the one read that writes, also on a follower: it caches its result in a HyperLogLog's header.
  void begin(CommandWriter& out) const {
    constexpr size_t cache_at = 8, cache_bytes = 8;
    if (&before_ == &empty_) return out.command("UNLINK", key_);
    if (before_.is(ValueType::string) && before_.string().starts_with("HYLL"))
      out.command("SETRANGE", key_, cache_at,
                  piece_of_string(after_, cache_at).substr(0, cache_bytes));
  }

  void write_runs(CommandWriter& out, const WrittenBytes& block) const {
    const auto& [offset, now] = block;
    const uint64_t old_length = length_of_string(before_), length = length_of_string(after_);
    const std::string_view old = offset < old_length ? piece_of_string(before_, offset) : "";
    // SETRANGE fills the gap before its bytes with zeros, but something must set the new length.
    const auto differs = [&](size_t i) {
      if (i < old.size()) return old[i] != now[i];
      return offset + i < old_length || now[i] != 0 || offset + i + 1 == length;
    };
    const size_t bytes_of_command = 40 + key_.size();  // a shorter gap is sent along
    for (size_t first = 0; first < now.size(); ++first) {
      if (!differs(first)) continue;
      size_t last = first;
      for (size_t i = first + 1; i < now.size() && i <= last + bytes_of_command; ++i) {
        if (differs(i)) last = i;
      }
      out.command("SETRANGE", key_, offset + first, now.substr(first, last + 1 - first));
      first = last;
    }
    out.charge(now.size() / 8);
  }

  const Value empty_;
  const std::string_view key_;
  const Value &before_, &after_;
  const std::unique_ptr<Differ> differ_;
  bool has_begun_ = false;
};

}  // namespace

uint64_t length_of_string(const Value& value) {
  return value.is(ValueType::string) ? value.string().size() : value.as<PagedString>().size();
}

std::string_view piece_of_string(const Value& value, uint64_t offset) {
  return value.is(ValueType::string) ? value.string().substr(static_cast<size_t>(offset))
                                     : value.as<PagedString>().piece_at(offset);
}

std::unique_ptr<ValueCommands> string_commands(std::string_view key, const Value* before,
                                               const Value& after) {
  return std::make_unique<StringCommands>(key, before, after);
}

}  // namespace coterie::state::follow
