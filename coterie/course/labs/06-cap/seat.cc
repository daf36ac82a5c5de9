// See seat.h.
#include "coterie/course/labs/06-cap/seat.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "coterie/tools/checker/check_history.h"

namespace coterie::labs::split {

namespace {

constexpr Duration end = milliseconds(4'900);
constexpr Duration breath = milliseconds(100);  // between an answer and the next question

// B's customer comes first, when those who can have found another leader; A's when B has sold the
// seat. Each office is asked twice while the cut lasts; A's answers may take a second each.
struct Visit {
  NodeId office;
  Duration at;
  bool books = false;  // if the seat was free when last seen; else looks again
};
constexpr Visit plan[] = {
    {office_a, milliseconds(200)},         {office_b, milliseconds(300)},
    {office_c, milliseconds(400)},         {office_b, milliseconds(1'100)},
    {office_b, milliseconds(1'300), true}, {office_a, milliseconds(1'700)},
    {office_c, milliseconds(1'800)},       {office_a, milliseconds(1'900), true},
    {office_c, milliseconds(2'300), true}, {office_a, milliseconds(4'400)},
    {office_b, milliseconds(4'500)},       {office_c, milliseconds(4'600)}};

std::string answer_text(const checker::Operation& operation) {
  const bool books = operation.calls[0].name == "setnx";
  std::string text = books ? "books: " : "looks: ";
  if (operation.outcome == checker::Outcome::failed) return text + "refused";
  if (operation.outcome == checker::Outcome::unknown) return text + "nobody knows";
  if (books) return text + (operation.result.text == "1" ? "sold" : "too late");
  return text + (operation.result.is_null() ? "free" : operation.result.text + "'s");
}

// As a bystander would say it: "Anna looks -> free".
checker::Operation in_words(const checker::Operation& operation) {
  checker::Operation told = operation;
  const bool books = operation.calls[0].name == "setnx";
  told.calls = {{customer_name(NodeId(operation.client)) + (books ? " books" : " looks"), {}, {}}};
  const std::string answer = answer_text(operation);
  told.result = checker::Value::of(answer.substr(answer.find(' ') + 1));
  return told;
}

class Selling {
 public:
  Selling(Store& store, Cut cut) : store_(store), cut_(cut), began_(store.now()) {
    for (const Visit& visit : plan) visits_.push_back({visit.office, visit.at, "still waits"});
  }

  Sale run(bool watched) {
    for (const NodeId office : {office_a, office_b, office_c}) next(office);
    store_.after(cut_at, [this] { cut(); });
    store_.after(healed_at, [this] { store_.heal(); });
    store_.run_for(end);
    return report(watched);
  }

 private:
  struct Counter {
    size_t next = 0;        // the plan has been gone through up to here
    std::string seat = {};  // whose it was when last seen; empty: nobody's
  };

  Duration time() const { return store_.now() - began_; }

  void cut() {
    const auto both_ways = [this](NodeId one, NodeId other) {
      store_.block(one, other);
      store_.block(other, one);
    };
    if (cut_ == Cut::one_way) {
      store_.block(office_b, office_a);
      store_.block(office_c, office_a);
    } else {
      both_ways(office_a, office_b);
      if (cut_ == Cut::clean) both_ways(office_a, office_c);
    }
  }

  Counter& counter(NodeId office) { return counters_[office.value - 1]; }

  void next(NodeId office) {
    size_t& next = counter(office).next;
    while (next < std::size(plan) && plan[next].office != office) ++next;
    if (next == std::size(plan)) return;
    const size_t visit = next++;
    const Duration at = std::max(plan[visit].at, time() + breath);
    store_.after(at - time(), [this, visit] { ask(visit); });
  }

  void ask(size_t visit) {
    const NodeId office = plan[visit].office;
    const std::string name = customer_name(office);
    const bool books = plan[visit].books && counter(office).seat.empty();
    const size_t number = operations_.size();
    checker::Operation operation;
    operation.client = static_cast<uint32_t>(office.value);
    operation.calls = {{books ? "setnx" : "get", "seat", {}}};
    if (books) operation.calls[0].args = {name};
    operation.called_ns = store_.now().ns;
    operation.outcome = checker::Outcome::unknown;
    operations_.push_back({std::move(operation), static_cast<uint32_t>(office.value)});
    const bool cut = time() >= cut_at && time() < healed_at;
    const auto heard = [=, this](checker::Outcome outcome, const std::string& owner) {
      checker::Operation& answered = operations_[number].operation;
      note(office, answered, outcome, owner);
      visits_[visit].answer = answer_text(answered);
      if (cut) answered_[office.value - 1].add(outcome == checker::Outcome::ok);
      next(office);
    };
    if (books) return store_.book(office, name, heard);
    store_.look(office, heard);
  }

  void note(NodeId office, checker::Operation& operation, checker::Outcome outcome,
            const std::string& owner) {
    operation.returned_ns = store_.now().ns;
    operation.outcome = outcome;
    if (outcome != checker::Outcome::ok) return;
    if (operation.calls[0].name == "setnx") {
      operation.result = checker::Value::of(owner.empty() ? "0" : "1");
      tickets_ += owner.empty() ? 0 : 1;
      counter(office).seat = owner.empty() ? "another's" : owner;
    } else {
      if (!owner.empty()) operation.result = checker::Value::of(owner);
      counter(office).seat = owner;
    }
  }

  Sale report(bool watched) {
    Sale sale;
    sale.visits = std::move(visits_);
    sale.answered = answered_;
    sale.tickets = tickets_;
    sale.owner = counter(office_b).seat;
    checker::History history;
    history.reserve(operations_.size());
    for (const picture::ClientOperation& one : operations_) history.push_back(one.operation);
    sale.checked = checker::check_history(history, checker::Model::cas_register);
    if (!watched) return sale;
    const picture::Verdict verdict = told_verdict(sale.checked);
    for (picture::ClientOperation& one : operations_) one.operation = in_words(one.operation);
    sale.story = store_.finish(std::move(operations_), verdict);
    return sale;
  }

  // The checkers name the first answer that fits no order; people see the two tickets.
  picture::Verdict told_verdict(const checker::CheckResult& checked) const {
    using Kind = picture::Verdict::Kind;
    if (checked.verdict == checker::Verdict::holds)
      return {Kind::holds,
              tickets_ == 0 ? "No answer is wrong, and nobody gets the seat."
                            : "One order of events explains every answer.",
              {}};
    if (tickets_ < 2)
      return {Kind::violated, "No order of events explains these answers.", checked.operations};
    picture::Verdict verdict{
        Kind::violated, "One seat, two tickets: no order of events explains both.", {}};
    std::string holder;  // of the first ticket, who looks again in the end
    for (size_t i = 0; i < operations_.size(); ++i) {
      const checker::Operation& one = operations_[i].operation;
      if (one.outcome != checker::Outcome::ok) continue;
      const bool sold = one.calls[0].name == "setnx" && one.result.text == "1";
      const std::string name = customer_name(NodeId(one.client));
      if (sold && holder.empty()) holder = name;
      const bool gone = !holder.empty() && name == holder && !one.result.is_null() && !sold &&
                        one.result.text != holder;
      if (sold || gone) verdict.operations.push_back(i);
    }
    return verdict;
  }

  Store& store_;
  Cut cut_;
  Instant began_;
  std::array<Counter, offices> counters_;
  std::vector<Visited> visits_;
  std::array<lab::Share, offices> answered_;
  std::vector<picture::ClientOperation> operations_;
  uint64_t tickets_ = 0;
};

}  // namespace

std::string office_name(NodeId office) {
  return std::string(1, static_cast<char>('A' + office.value - 1));
}

std::string customer_name(NodeId office) {
  return office == office_a ? "Anna" : office == office_b ? "Bob" : "Carol";
}

std::string seat_text(const std::string& owner) {
  return "seat: " + (owner.empty() ? "free" : owner);
}

uint64_t seat_colour(const std::string& owner) {
  return owner.empty() ? 0 : owner == customer_name(office_b) ? 1 : 2;  // Bob comes first
}

void leave_out(picture::Run& run, std::string what,
               const std::function<bool(const picture::Message&)>& condition) {
  if (std::erase_if(run.messages, condition) > 0) run.omissions.push_back({std::move(what)});
}

Sale sell(Store& store, Cut cut, bool watched) { return Selling(store, cut).run(watched); }

}  // namespace coterie::labs::split
