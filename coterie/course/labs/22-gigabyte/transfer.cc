// See transfer.h.
#include "coterie/course/labs/22-gigabyte/transfer.h"

#include <algorithm>
#include <cmath>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/algorithms/link/congestion_window.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/lab_runner/simulation.h"

namespace coterie::labs::bulk {

namespace {

// Tells `observe` when the first and the last bit of each chunk leave.
template <class Observer>
Sent send_chunks(const Transfer& transfer, Observer observe) {
  const auto& compression = transfer.compression;
  const double ratio = compression ? compression->ratio : 1;
  const double compressing_s = compression ? ratio / compression->bytes_per_second : 0;  // a byte
  const double sending_s = 8 / transfer.bits_per_second;
  const double total = std::ceil(transfer.bytes / ratio);
  std::vector<double> acknowledged(transfer.window);  // when each place in the window is free
  double compressed = 0, line_free = 0, sent = 0;
  for (size_t place = 0; sent < total; place = place + 1 == transfer.window ? 0 : place + 1) {
    const double bytes = std::min(chunk_bytes, total - sent);
    compressed += bytes * compressing_s;
    const double begins = std::max(line_free, std::max(compressed, acknowledged[place]));
    line_free = begins + bytes * sending_s;
    acknowledged[place] = line_free + transfer.round_trip_s;
    sent += bytes;
    observe(begins, line_free);
  }
  return {line_free + transfer.round_trip_s, sent};
}

int64_t ns(double seconds) { return std::llround(1e9 * seconds); }

void add_lanes(picture::Run& run, const Transfer& transfer) {
  const auto sender = static_cast<uint32_t>(run.nodes.size() + 1), receiver = sender + 1;
  run.nodes.push_back({sender, fmt::format("window {}", transfer.window)});
  run.nodes.push_back({receiver, "receiver"});
  const double way_s = transfer.round_trip_s / 2;
  const auto add_message = [&](uint32_t from, uint32_t to, double sent_s, const char* kind) {
    lab::add_message(run, from, to, {ns(sent_s), ns(sent_s + way_s)}, kind, kind);
  };
  double idle_since = 0;
  const Sent sent = send_chunks(transfer, [&](double begins, double ends) {
    if (begins > idle_since) {
      run.standings.push_back({sender,
                               {ns(idle_since), ns(begins)},
                               picture::Standing::Role::other,
                               2,
                               0,
                               "window full"});
    }
    idle_since = ends;
    add_message(sender, receiver, ends, "chunk");
    add_message(receiver, sender, ends + way_s, "ack");
  });
  run.marks.push_back(
      {sender, picture::Mark::Kind::note, ns(sent.seconds), lab::rounded_time(sent.seconds)});
  run.span.end_ns = std::max(run.span.end_ns, ns(1.33 * sent.seconds));  // with room for the note
}

}  // namespace

Sent send(const Transfer& transfer) {
  return send_chunks(transfer, [](double, double) {});
}

picture::Run diagram(Transfer transfer) {
  constexpr size_t chunks = 12;
  picture::Run run;
  run.title =
      fmt::format("{} chunks of 64 kB, sent with two window sizes over identical links", chunks);
  transfer.bytes = chunks * chunk_bytes;
  add_lanes(run, transfer);
  transfer.window = chunks;
  add_lanes(run, transfer);
  return run;
}

double packets_per_round_trip(double loss, uint32_t window_max, uint64_t losses, uint64_t seed) {
  constexpr uint64_t warm_up = 20;  // losses, until slow start is forgotten
  Random random(seed);
  link::CongestionWindow window(true, window_max);
  double until_loss = random.exponential(1 / loss), packets = 0, rounds = 0;
  for (uint64_t lost = 0; lost < warm_up + losses;) {
    const uint32_t in_flight = window.messages();
    if (lost >= warm_up) {
      packets += in_flight;
      rounds += 1;
    }
    until_loss -= in_flight;
    if (until_loss > 0) {
      for (uint32_t i = 0; i < in_flight; ++i) window.grow();
    } else {
      window.halve(in_flight);
      lost += 1;
      until_loss = random.exponential(1 / loss);
    }
  }
  return packets / rounds;
}

}  // namespace coterie::labs::bulk
