// The servers of a site count its page views in one store. A Host is one of them, or the store
// itself, which is the state machine of the real server. A server counts a view in one of five
// ways; when an answer does not come, the guard of its calls says whether it asks again.
#pragma once

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "coterie/base/machine.h"
#include "coterie/base/random.h"
#include "coterie/base/time.h"
#include "coterie/client/guard/guarded_call.h"
#include "coterie/course/lab_runner/store.h"

namespace coterie::labs::lost {

enum class Way : uint8_t {
  read_write,       // GET, add one, SET: overwrites what others have written in between
  compare_and_set,  // SET ... IFEQ: only if nobody has; if somebody has, again from his value
  watched,          // WATCH, GET, MULTI, SET, EXEC: likewise, but it must read again first
  increment,        // INCR
  numbered,         // ONCE client number INCR: counts once, however often it arrives
};

inline constexpr NodeId store_id{1};

struct HostOptions {
  NodeId self;             // store_id is the store
  double views_per_s = 0;  // at random, by themselves, for `lasting`; 0: only when told
  Duration lasting = {};
  Way way = Way::increment;
  // The course's lock: one view after the other, on this server.
  bool locked = false;
  bool tries_once = false;  // who loses a contest gives up, and does not notice
  guard::RetryPolicy policy = {};
  uint64_t seed = 1;
};

class Host {
 public:
  struct Command {
    enum class Kind : uint8_t { get, set, set_if_equal, watch_get, exec_set, incr, once_incr };
    Kind kind = Kind::get;
    int64_t value = 0;      // of the sets
    int64_t expected = 0;   // of set_if_equal
    uint64_t number = 0;    // of once_incr
    uint64_t revision = 0;  // of exec_set: when the key was watched
    std::string text() const;
  };
  struct Message {
    uint64_t view = 0;  // whose
    int attempt = 0;
    Command command;
    std::optional<int64_t> answer;  // of exec_set: 0 when the key had changed
    uint64_t revision = 0;          // of watch_get
  };
  struct View {  // somebody looks at the page
    Way way = Way::increment;
    guard::Repeat repeat = guard::Repeat::safe;  // what the server believes of it
  };
  using Input = std::variant<Tick, Received<Message>, View>;
  struct Done {
    uint64_t view = 0;
    guard::Outcome outcome = guard::Outcome::done;
    int commands = 0;  // that were answered
  };
  struct Effects {
    std::vector<Outgoing<Message>> messages;
    std::vector<Done> done;
    void clear() { messages.clear(), done.clear(); }
  };

  Host(const HostOptions& options, Now now);

  void step(Input&& input, Now now, Effects& out);
  Instant next_deadline() const;

  uint64_t views() const { return views_; }  // seen by this server; of the store: written to it
  int64_t count() const;                     // REQUIRES: it is the store

 private:
  struct Counting {
    View view;
    guard::GuardedCall call;  // of the command
    Command command;
    int attempt = 0;  // over all commands, so that a late answer is no other's
    int answered = 0;
    Instant due;
    bool waits = false;  // until `due`, to ask again
  };

  void serve(NodeId from, Message message, Now now, Effects& out);
  void see(const View& view, Now now, Effects& out);
  void begin(const View& view, Now now, Effects& out);
  void proceed(uint64_t id, Now now, Effects& out);
  void hear(const Message& message, Now now, Effects& out);
  void draw_next_view(Instant from);

  HostOptions options_;
  std::optional<lab::Store> store_;
  guard::Endpoint endpoint_;
  Random random_;
  Instant next_view_ = Instant::never(), last_view_;
  std::map<uint64_t, Counting> counting_;
  std::deque<View> waiting_;  // for the lock
  uint64_t views_ = 0, begun_ = 0;
};

}  // namespace coterie::labs::lost
