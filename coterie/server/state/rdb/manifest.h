// What an exported file says about itself: how much it holds, and what was left out or changed. It stands at
// the beginning (docs/formats/rdb.md), so a reader can give up before the keys are sent.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "coterie/server/state/rdb/rdb.h"

namespace coterie::state::rdb {

// The wire forms of both are format. Their texts are fit to be shown, each in one line.
struct Remark {
  enum class Kind : uint8_t { left_out, changed, note };  // only the first two are losses of data
  static constexpr size_t names_max = 100;

  Kind kind = Kind::note;
  std::string what;
  uint64_t count = 0;
  std::vector<std::string> names = {};  // of the first ones

  bool operator==(const Remark&) const = default;
};

struct Manifest {
  uint64_t keys = 0, libraries = 0;  // that the file holds
  std::vector<Remark> remarks;

  void name(Remark::Kind kind, std::string_view what, std::string_view name, uint64_t db = 0);
  void count(Remark::Kind kind, std::string_view what, uint64_t more);  // without names
  void add(const Manifest& other);
  bool has_losses() const;

  void write_remarks(Writer& out) const;
  void write_totals(Writer& out) const;  // they end it
  // From the first bytes of a file, which may be anything. None: they hold no whole manifest.
  static std::optional<Manifest> read(std::string_view file);

  bool operator==(const Manifest&) const = default;
};

void write_auxiliary(std::string_view name, std::string_view value, Writer& out);

}  // namespace coterie::state::rdb
