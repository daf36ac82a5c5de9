// See diagram.h.
#include "coterie/course/labs/12-locks/diagram.h"

#include <string>

#include <fmt/format.h>

#include "coterie/course/lab_runner/simulation.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs {

namespace {

using Role = picture::Standing::Role;
enum Lane : uint32_t { ann = 1, account = 2, ben = 3, lock = 4 };

constexpr double way = 0.25;            // of a message; drawn wide, to be seen beside half a minute
constexpr int changes_before = 32;      // of the store: tokens do not begin at 1 in practice
constexpr uint64_t anns = 1, bens = 2;  // colours

// All times are in thirtieths of the lease: seconds, in the course's case.
class Telling {
 public:
  explicit Telling(const Turn& turn) : turn_(turn), lease_(std::to_string(turn.lease_ms)) {
    for (int i = 1; i < changes_before; ++i) store_.run(1, {"INCR", "changes"});
    store_.run(1, {"SET", "balance", "100"});
    story_.name(NodeId(ann), "Ann"), story_.name(NodeId(ben), "Ben");
    story_.name(NodeId(account), "account"), story_.name(NodeId(lock), "lock");
    stands(0, account, "100");
    stands(0, lock, "free");
  }

  // `who` holds the lock as soon as it hears so. Returns the token.
  std::string take(Lane who, double at, uint64_t colour) {
    const std::string name = who == ann ? "Ann" : "Ben";
    const std::string token =
        store_.run(ms(at + way), {"SET", "lock", name, "NX", "PX", lease_, "TOKEN"});
    exchange(who, lock, at, "lock?", "yes, token " + token);
    stands(at + way, lock, name + "'s, for " + length(30), colour);
    stands(at + 2 * way, who, "has it", colour);
    return token;
  }
  std::string read(Lane who, double at, const std::string& token) {
    const std::string balance =
        turn_.fenced ? store_.run(ms(at + way), {"FENCE", "account", token, "GET", "balance"})
                     : store_.run(ms(at + way), {"GET", "balance"});
    exchange(who, account, at, "balance?", balance);
    return balance;
  }
  // Draws money as one does who is alone: the balance that was read, less the amount.
  bool draw(Lane who, double at, const std::string& token, int left, uint64_t colour) {
    const std::string value = std::to_string(left);
    const std::string reply =
        turn_.fenced
            ? store_.run(ms(at + way), {"FENCE", "account", token, "SET", "balance", value})
            : store_.run(ms(at + way), {"SET", "balance", value});
    const bool done = reply == "OK";
    exchange(who, account, at, "write " + value + (turn_.fenced ? ", token " + token : ""),
             done ? "OK" : "too late");
    if (done) stands(at + way, account, value, colour);
    return done;
  }
  bool release(Lane who, double at) {
    const std::string_view name = who == ann ? "Ann" : "Ben";
    const bool freed = (turn_.owner_checked ? store_.run(ms(at + way), {"DELIFEQ", "lock", name})
                                            : store_.run(ms(at + way), {"DEL", "lock"})) == "1";
    exchange(who, lock, at, "release", freed ? "OK" : "not yours");
    if (freed) stands(at + way, lock, "free");
    return freed;
  }
  void pauses(Lane who, double from, double until) {
    story_.run().conditions.push_back(
        {who, picture::Condition::Kind::paused, {when(from).ns, when(until).ns}, "stands still"});
  }
  void stands(double at, Lane who, std::string text, uint64_t colour = 0) {
    story_.stands(when(at), NodeId(who), Role::other, std::move(text), colour);
  }
  void rests(double at, Lane who) { story_.rests(when(at), NodeId(who)); }
  void note(double at, Lane who, std::string text) {
    story_.note(when(at), NodeId(who), std::move(text));
  }
  std::string length(double units) const { return time_text(ms(units) - 1); }
  picture::Run finish(double at) {
    story_.run().title = fmt::format(
        "Ann takes the lock for {}; {} later she pauses for {}: for {} the lock has two holders",
        length(30), length(3.5), length(31), length(4));
    return story_.finish(when(at));
  }

 private:
  int64_t ms(double at) const {
    return 1 + static_cast<int64_t>(at * static_cast<double>(turn_.lease_ms) / 30);
  }
  Instant when(double at) const { return {(ms(at) - 1) * 1'000'000}; }
  void exchange(Lane who, Lane whom, double at, std::string question, std::string answer) {
    say(who, whom, at, std::move(question), "request");
    say(whom, who, at + way, std::move(answer), "answer");
  }
  void say(Lane from, Lane to, double at, std::string text, std::string kind) {
    lab::add_message(story_.run(), from, to, {when(at).ns, when(at + way).ns}, std::move(kind),
                     std::move(text));
  }

  Turn turn_;
  std::string lease_;
  lab::Store store_;
  picture::RunRecorder story_{4};
};

}  // namespace

std::string time_text(int64_t ms) {
  const double s = static_cast<double>(ms) / 1e3;
  return s >= 120 ? fmt::format("{:.3g} min", s / 60) : fmt::format("{:.3g} s", s);
}

picture::Run tell(const Turn& turn) {
  Telling telling(turn);
  const std::string anns_token = telling.take(ann, 0.5, anns);
  const int anns_balance = std::stoi(telling.read(ann, 2, anns_token));
  constexpr double pause = 4, over = 0.5 + way + 30, wakes = pause + 31, release = 39.5;
  telling.pauses(ann, pause, wakes);
  telling.stands(pause, ann, "", anns);
  telling.stands(over, ann, "still believes it", anns);
  telling.note(over, lock, "Ann's lease is over");
  const std::string bens_token = telling.take(ben, over, bens);
  const int bens_balance = std::stoi(telling.read(ben, over + 0.9, bens_token));
  telling.draw(ben, over + 2.5, bens_token, bens_balance - 50, bens);
  const bool late = telling.draw(ann, wakes, anns_token, anns_balance - 30, anns);
  telling.note(wakes + way, account,
               late ? "the 50 that Ben drew are forgotten"
                    : fmt::format("refused: {} is below {}", anns_token, bens_token));
  if (!late) telling.rests(wakes + 2 * way, ann);
  if (telling.release(ann, release)) telling.note(release + way, lock, "free, and Ben works on");
  telling.rests(release, ann);
  return telling.finish(46);
}

}  // namespace coterie::labs
