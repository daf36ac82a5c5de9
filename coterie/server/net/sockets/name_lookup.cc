// See name_lookup.h.
#include "coterie/server/net/sockets/name_lookup.h"

#include <algorithm>
#include <cstring>
#include <mutex>
#include <thread>
#include <utility>

#include <netdb.h>

#include "coterie/server/net/loop/signal_events.h"

namespace coterie::world {

Result<std::vector<Endpoint>> look_up_now(const HostPort& place) {
  addrinfo wanted{};
  wanted.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const int error = ::getaddrinfo(place.host.c_str(), nullptr, &wanted, &found);
  if (error != 0) return fail(Fault::timed_out, ::gai_strerror(error));
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> all(found, ::freeaddrinfo);
  std::vector<Endpoint> endpoints;
  for (const addrinfo* one = found; one != nullptr; one = one->ai_next) {
    Endpoint endpoint;
    if (one->ai_addrlen > Endpoint::capacity) continue;
    std::memcpy(endpoint.data(), one->ai_addr, one->ai_addrlen);
    endpoint.set_port(place.port);
    if (std::find(endpoints.begin(), endpoints.end(), endpoint) == endpoints.end())
      endpoints.push_back(endpoint);
  }
  if (endpoints.empty()) return fail(Fault::timed_out, "it has no address");
  return endpoints;
}

struct NameLookup::Question {
  explicit Question(HostPort the_place) : place(std::move(the_place)) {}

  const HostPort place;
  Done done;  // of the loop's thread
  std::mutex mutex;
  Poller* poller = nullptr;  // null: forgotten. Guarded by the mutex
};

NameLookup::NameLookup(Poller& poller) : poller_(poller) {}

NameLookup::~NameLookup() { forget(); }

void NameLookup::forget() {
  if (const auto question = std::exchange(question_, nullptr)) {
    const std::lock_guard guard(question->mutex);
    question->poller = nullptr;
  }
}

void NameLookup::start(const HostPort& place, Done done) {
  if (question_ != nullptr && question_->place == place) return;
  forget();
  question_ = std::make_shared<Question>(place);
  question_->done = std::move(done);
  question_->poller = &poller_;
  const auto answer = [this, question = question_](Result<std::vector<Endpoint>> found) {
    const std::lock_guard guard(question->mutex);
    if (question->poller == nullptr) return;
    question->poller->post([this, question, found = std::move(found)]() mutable {
      if (question->poller == nullptr) return;  // only this thread writes it
      question_ = nullptr;
      question->done(std::move(found));
    });
  };
  Result<std::thread> thread =
      start_thread_without_signals([place, answer] { answer(look_up_now(place)); });
  if (!thread) return answer(std::unexpected(thread.error()));
  thread->detach();
}

}  // namespace coterie::world
