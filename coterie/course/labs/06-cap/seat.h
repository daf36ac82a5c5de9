// The last seat is sold during a partition. Three offices sell it, A, B and C, each with a replica
// of the seat plan and a customer. Then A is cut off. Every customer looks whether the seat is
// free, and books it if it was: at most one can get it. The same customers come to any store; what
// they are told is the difference.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "coterie/base/ids.h"
#include "coterie/base/time.h"
#include "coterie/course/lab_runner/statistics.h"
#include "coterie/tools/checker/check_result.h"
#include "coterie/tools/checker/history.h"
#include "coterie/tools/picture/run.h"

namespace coterie::labs::split {

inline constexpr uint64_t offices = 3;
inline constexpr NodeId office_a{1}, office_b{2}, office_c{3};
inline constexpr Duration cut_at = milliseconds(500), healed_at = milliseconds(4'000);
std::string office_name(NodeId office);    // "A"
std::string customer_name(NodeId office);  // "Anna"

// What the story says on a replica's lane, by whose seat it holds there: in a colour of his.
std::string seat_text(const std::string& owner);  // "seat: free"
uint64_t seat_colour(const std::string& owner);   // for picture::Standing::term
// Messages that would hide the others, counted in the picture.
void leave_out(picture::Run& run, std::string what,
               const std::function<bool(const picture::Message&)>& condition);

enum class Cut : uint8_t {
  clean,    // nothing passes between A and the others
  one_way,  // A is heard, but hears nothing
  line,     // only the line between A and B is cut; C still talks to both
};

// A replicated store that can be cut, in virtual time.
class Store {
 public:
  // What the customer is told, and if that is ok, whose the seat is: of a look, empty when it is
  // free; of a booking, empty when it is another's.
  using Heard = std::function<void(checker::Outcome outcome, const std::string& owner)>;

  Store() = default;
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;
  virtual ~Store() = default;

  virtual Instant now() const = 0;
  virtual void after(Duration delay, std::function<void()> action) = 0;
  virtual void run_for(Duration how_long) = 0;
  // Asks the replica of that office; `heard` is called once, later. REQUIRES: the office's last
  // request has been answered
  virtual void look(NodeId office, Heard heard) = 0;
  virtual void book(NodeId office, const std::string& customer, Heard heard) = 0;
  virtual void block(NodeId from, NodeId to) = 0;
  virtual void heal() = 0;
  // All that it has seen since it was made. Once. REQUIRES: it was told to watch
  virtual picture::Run finish(std::vector<picture::ClientOperation> operations,
                              picture::Verdict verdict) = 0;
};

// One visit of a customer: the same ones in every store, in the same order.
struct Visited {
  NodeId office;
  Duration at;         // when it was planned, from the beginning of the sale
  std::string answer;  // "looks: free", "books: refused"
};

struct Sale {
  std::vector<Visited> visits;
  std::array<lab::Share, offices> answered;  // by office: of what was asked while the cut lasted
  checker::CheckResult checked;              // on all that the customers were told
  uint64_t tickets = 0;                      // how many have been told that the seat is theirs
  std::string owner;                         // what B reads in the end
  std::optional<picture::Run> story;
};

// `watched`: with its story. REQUIRES: then the store was told to watch
Sale sell(Store& store, Cut cut, bool watched = false);

}  // namespace coterie::labs::split
