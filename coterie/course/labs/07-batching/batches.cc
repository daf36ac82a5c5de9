// See batches.h.
#include "coterie/course/labs/07-batching/batches.h"

#include <algorithm>
#include <cmath>
#include <limits>
#include <vector>

#include "coterie/base/random.h"

namespace coterie::labs::batch {

namespace {

constexpr double never = std::numeric_limits<double>::infinity();
constexpr size_t stretches = 32;

// The requests to come, one by one.
class Arrivals {
 public:
  Arrivals(double rate, uint64_t requests, uint64_t seed)
      : random_(seed), between_s_(1 / rate), left_(requests) {
    take();
  }
  double next() const { return next_; }  // never: there are no more
  double take() {
    const double taken = next_;
    next_ = left_ == 0 ? never : last_ += random_.exponential(between_s_);
    left_ -= left_ == 0 ? 0 : 1;
    return taken;
  }

 private:
  Random random_;
  double between_s_;
  uint64_t left_;
  double last_ = 0, next_ = 0;
};

// Counts who is inside, without knowing who waits for what.
struct Door {
  std::vector<double> came;
  std::vector<std::pair<double, size_t>> left;

  double mean_inside() const {
    double area = 0, now = 0;
    size_t inside = 0, next = 0;
    for (const auto& [when, many] : left) {
      for (; next < came.size() && came[next] <= when; ++next) {
        area += static_cast<double>(inside) * (came[next] - now);
        now = came[next];
        inside += 1;
      }
      area += static_cast<double>(inside) * (when - now);
      now = when;
      inside -= many;
    }
    return area / now;
  }
};

struct Sum {
  double requests = 0, latency_s = 0;  // of all its requests together
};

// The server, from one batch to the next.
class Server {
 public:
  Server(const Plan& plan, const Cost& cost, double rate, uint64_t requests, uint64_t seed)
      : plan_(plan), cost_(cost), arrivals_(rate, requests, seed) {}

  // False: there is none, or it will never be complete.
  bool take(Batch& batch) {
    if (arrivals_.next() == never) return false;
    batch.came_s.clear();
    batch.complete_s = gather(batch.came_s);
    if (batch.complete_s == never) return false;
    batch.begins_s = std::max(free_s_, batch.complete_s);
    batch.ends_s = free_s_ = batch.begins_s + cost_.of(static_cast<double>(batch.came_s.size()));
    return true;
  }

 private:
  double gather(std::vector<double>& members) {
    if (plan_.policy == Plan::Policy::natural) {
      const double begins = std::max(free_s_, arrivals_.next());
      while (arrivals_.next() <= begins) members.push_back(arrivals_.take());
      return begins;
    }
    const bool lingers = plan_.policy == Plan::Policy::lingering;
    double until = never;
    while (arrivals_.next() < never && arrivals_.next() <= until) {
      members.push_back(arrivals_.take());
      if (members.size() == plan_.size) return members.back();
      if (lingers && (members.size() == 1 || plan_.restart))
        until = members.back() + plan_.linger_s;
    }
    return until;
  }

  Plan plan_;
  Cost cost_;
  Arrivals arrivals_;
  double free_s_ = 0;
};

// Batches that follow each other are alike, so the error is that of longer stretches. The first of
// them is left out, because it began with an empty server, and so is the last batch: nobody came
// after it.
void summarize(std::vector<Sum>& batches, Served& served) {
  if (batches.size() > 1) batches.pop_back();
  const size_t many = std::min(stretches + 1, batches.size());
  for (size_t i = many > 1 ? 1 : 0; i < many; ++i) {
    Sum all;
    const size_t from = batches.size() * i / many, to = batches.size() * (i + 1) / many;
    for (size_t j = from; j < to; ++j) {
      all.requests += batches[j].requests;
      all.latency_s += batches[j].latency_s;
    }
    served.latency_s.add(all.latency_s / all.requests);
    served.size.add(all.requests / static_cast<double>(to - from));
  }
}

}  // namespace

Served serve(const Plan& plan, const Cost& cost, double rate, uint64_t requests, uint64_t seed) {
  Server server(plan, cost, rate, requests, seed);
  Served served;
  Door door;
  door.came.reserve(requests);
  std::vector<Sum> batches;
  double latency_s = 0;
  for (Batch batch; server.take(batch);) {
    const size_t size = batch.came_s.size();
    Sum sum{static_cast<double>(size), 0};
    double company_s = 0;
    for (size_t i = 0; i < size; ++i) {
      sum.latency_s += batch.latency_s(i);
      company_s += batch.complete_s - batch.came_s[i];
      served.latencies_ns.record(std::llround(batch.latency_s(i) * 1e9));
    }
    door.came.insert(door.came.end(), batch.came_s.begin(), batch.came_s.end());
    door.left.emplace_back(batch.ends_s, size);
    served.company_s.add(company_s / sum.requests);
    served.company_most_s =
        std::max(served.company_most_s, batch.complete_s - batch.came_s.front());
    served.answered += size;
    served.last_answer_s = batch.ends_s;
    latency_s += sum.latency_s;
    batches.push_back(sum);
  }
  summarize(batches, served);
  served.inside = door.mean_inside();
  served.rate_times_latency = latency_s / served.last_answer_s;
  return served;
}

std::vector<Batch> batches_of(const Plan& plan, const Cost& cost, double rate, uint64_t requests,
                              uint64_t seed) {
  Server server(plan, cost, rate, requests, seed);
  std::vector<Batch> batches;
  for (Batch batch; server.take(batch);) batches.push_back(batch);
  return batches;
}

}  // namespace coterie::labs::batch
