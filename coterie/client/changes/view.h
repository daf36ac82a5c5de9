// A view (docs/data/views.md): the data at one revision, for as long as its lease is renewed. Every node has its
// own copy, and a cursor means the same in all of them. So when a node dies or has lost its copy, a scan
// continues at another, and the caller notices nothing.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "coterie/client/changes/change.h"
#include "coterie/client/changes/replies.h"
#include "coterie/client/client.h"

namespace coterie::changes {

inline constexpr size_t record_bytes_usual = 512u << 20;

struct ViewOptions {
  std::vector<std::string> prefixes = {};        // none: those of the feed, or else all keys
  std::string feed = {};                         // whose position the view names; empty: none
  Duration ttl = seconds(60);                    // how long it outlives a program that has died
  size_t record_bytes_max = record_bytes_usual;  // see Op::too_large
};

struct ViewInfo {
  std::string id;  // for View::attach()
  uint64_t revision = 0;
  int64_t time_ms = 0;  // log time, since 1970
  Duration ttl;
  std::string position;  // of the feed, whose next entry is the first change that the view lacks
  // Records and later entries show the deadlines of fields and what they omit of a stream.
  bool is_detailed = false;
};

// Part `index` (from 0) of `count` disjoint parts that cover a view.
struct Part {
  uint32_t index = 0;
  uint32_t count = 1;
};

class Scanner;

// Renews the lease in the background, however slow the caller is. Any number of threads may call the const
// methods. Errors are those of client::Client and of replies.h.
class View {
 public:
  // A view that is closed when this object ends.
  static Result<View> open(const client::Client& client, const ViewOptions& options = {},
                           const client::Limit& limit = {});
  // A view that the same user has opened, as in another process. It stays open when this object ends.
  static Result<View> attach(const client::Client& client, const std::string& id,
                             const client::Limit& limit = {},
                             size_t record_bytes_max = record_bytes_usual);

  View(View&&) noexcept = default;
  View& operator=(View&& other) noexcept;
  // Waits for the cluster for two seconds at most. A view that could not be closed expires.
  ~View();

  const ViewInfo& info() const;
  // Sends nothing yet. `count`: the number of keys for which each call asks.
  Scanner scan(Part part = {}, uint32_t count = 1'000) const;
  // None: the key is absent from the view.
  Result<std::optional<Record>> get(const std::string& key, const client::Limit& limit = {}) const;
  // The key as a payload for RESTORE. None: likewise. Fault::refused also if the payload is too large.
  Result<std::optional<std::string>> dump(const std::string& key,
                                          const client::Limit& limit = {}) const;

  // Closes the view, also an attached one, for all who read it.
  Result<void> close(const client::Limit& limit = {});
  // Stops renewing, and leaves the view open for whoever attaches to it before it expires.
  void detach();

 private:
  friend class Scanner;
  struct Shared;
  View(std::shared_ptr<Shared> shared, bool closes) : shared_(std::move(shared)), closes_(closes) {}
  void end();

  std::shared_ptr<Shared> shared_;
  bool closes_ = false;
};

// For one thread at a time. It may outlive its View, but does not keep the view open.
class Scanner {
 public:
  bool is_done() const { return is_done_; }
  // The next records, in an order that is the same in every scan. It makes one call, so there may be none
  // although the scan is not done. After a timeout it may be called again.
  Result<std::vector<Record>> next(const client::Limit& limit = {});

  // Where the scan is, for resume_at(). None: it is done, or inside a large value.
  std::optional<std::string> cursor() const {
    if (is_done_ || joiner_.is_inside_record()) return std::nullopt;
    return command_[cursor_at_];
  }
  // Continues a scan of the same view and part, perhaps one of another process. Call it before next().
  void resume_at(std::string earlier_cursor) { command_[cursor_at_] = std::move(earlier_cursor); }

 private:
  friend class View;
  Scanner(std::shared_ptr<View::Shared> view, client::Command command, size_t cursor_at);

  std::shared_ptr<View::Shared> view_;
  client::Command command_;
  size_t cursor_at_;  // in the command
  RecordJoiner joiner_;
  bool is_done_ = false;
};

}  // namespace coterie::changes
