// A shopping cart on a phone and a laptop that do not reach each other. Both hold bread and milk.
// The phone adds a book; the laptop takes the milk out and adds tea. Then they meet. Three ways to
// merge.
#include <set>
#include <string>
#include <string_view>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "coterie/course/algorithms/crdt/or_set.h"
#include "coterie/course/algorithms/crdt/registers.h"

using namespace coterie;
using namespace coterie::crdt;

constexpr NodeId phone_id(1), laptop_id(2);

template <class Items>
void show(std::string_view how, const Items& cart, std::string_view verdict) {
  fmt::print("{:<19}  {:<20}  {}\n", how, fmt::format("{}", fmt::join(cart, " ")), verdict);
}

// The whole cart is one value, and the later one counts.
void last_writer_wins() {
  LwwRegister<std::set<std::string>> phone, laptop;
  phone.set(phone_id, WallTime{1}, {"bread", "milk"});
  laptop.merge(phone);
  phone.set(phone_id, WallTime{2}, {"bread", "milk", "book"});
  laptop.set(laptop_id, WallTime{3}, {"bread", "tea"});
  phone.merge(laptop);
  show("last writer wins", phone.value(), "the book is lost");
}

// What either cart has.
void union_of_both() {
  std::set<std::string> phone{"bread", "milk", "book"};
  const std::set<std::string> laptop{"bread", "tea"};
  phone.insert(laptop.begin(), laptop.end());
  show("union", phone, "the milk is back");
}

// Every addition is known by a number, so a removal takes away what it has seen and nothing else.
void observed_remove() {
  OrSet<std::string> phone, laptop;
  phone.add(phone_id, "bread");
  phone.add(phone_id, "milk");
  laptop.merge(phone);
  phone.add(phone_id, "book");
  laptop.remove("milk");
  laptop.add(laptop_id, "tea");
  phone.merge(laptop);
  show("observed-remove set", phone.elements(), "as it was meant");
}

int main() {
  last_writer_wins();
  union_of_both();
  observed_remove();
}
