// How long does a gigabyte take? Far away the window decides, not the bandwidth. Compressing helps
// while the line is slower than the compressor, and most is saved by sending only what has changed.
// BEGINNER, fallacy 3 ("bandwidth is infinite").
#include <algorithm>
#include <cmath>

#include <fmt/format.h>

#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/lab_runner/quantity.h"
#include "coterie/course/labs/22-gigabyte/changes.h"
#include "coterie/course/labs/22-gigabyte/real.h"
#include "coterie/course/labs/22-gigabyte/theory.h"
#include "coterie/course/labs/22-gigabyte/transfer.h"

namespace coterie::labs {

namespace bulk {

namespace {

using lab::rounded_size;
using lab::rounded_time;
using picture::Curve;

Transfer transfer_of(const lab::Settings& settings) {
  return {1e9, 1e6 * settings.real("bandwidth"), settings.duration("round-trip").seconds(),
          static_cast<size_t>(1e3 * settings.whole<double>("window") / chunk_bytes)};
}

Compression compression_of(const lab::Settings& settings) {
  return {settings.real("ratio"), 1e6 * settings.real("speed")};
}

Transfer with_bandwidth(Transfer transfer, double mbit_per_second) {
  transfer.bits_per_second = 1e6 * mbit_per_second;
  return transfer;
}

// With a window of the bandwidth-delay product, and the chunk that is being sent.
Transfer with_full_window(Transfer transfer) {
  const double product = transfer.bits_per_second / 8 * transfer.round_trip_s;
  transfer.window =
      1 + static_cast<size_t>(std::ceil(std::min(product, transfer.bytes) / chunk_bytes));
  return transfer;
}

Transfer compressed(Transfer transfer, const lab::Setup& setup) {
  transfer.compression = compression_of(setup.settings);
  return transfer;
}

// What the sender makes of a transfer.
Transfer as_executed(Transfer transfer, const lab::Setup& setup) {
  if (setup.breaks("stop-and-wait")) transfer.window = 1;
  if (setup.breaks("send-everything")) transfer.compression.reset();
  return transfer;
}

double time_s(const Transfer& transfer, const lab::Setup& setup) {
  return send(as_executed(transfer, setup)).seconds;
}

std::string window_text(const Transfer& transfer) {
  return rounded_size(chunk_bytes * static_cast<double>(transfer.window));
}

// Adds the times of `transfer_at(Mbit/s)`, simulated and by formula.
template <class TransferAt>
void add_curves(picture::Plot& plot, const std::string& name, const lab::Setup& setup,
                TransferAt transfer_at) {
  Curve measured{name}, theory{name, Curve::Role::theory};
  for (int step = 10; step <= 50; ++step) {
    const double mbit = std::round(portable_pow(10, step / 10.0));
    theory.points.push_back({mbit, expected_s(transfer_at(mbit))});
    if (step % 10 == 0) measured.points.push_back({mbit, time_s(transfer_at(mbit), setup)});
  }
  plot.curves.insert(plot.curves.end(), {theory, measured});
}

picture::Plot bandwidth_plot(const lab::Setup& setup, const Transfer& given) {
  picture::Plot plot{"", {"bandwidth", "Mbit/s", true}, {"a gigabyte takes", "s", true}, {}, {}};
  const auto as_set = [&](double mbit) { return with_bandwidth(given, mbit); };
  const auto full = [&](double mbit) { return with_full_window(as_set(mbit)); };
  add_curves(plot, "window of " + window_text(as_executed(given, setup)), setup, as_set);
  plot.title = fmt::format("With a window of {} a gigabyte takes {} at 100 Gbit/s",
                           window_text(as_executed(given, setup)),
                           rounded_time(plot.curves.back().points.back().y));
  add_curves(plot, "large window", setup, full);
  add_curves(plot, "large window, compressed", setup,
             [&](double mbit) { return compressed(full(mbit), setup); });
  return plot;
}

void add_times(const lab::Setup& setup, const Transfer& given, lab::Outcome& outcome) {
  const auto add = [&](const char* name, const Transfer& transfer, const char* formula) {
    outcome.rows.push_back(lab::approximated(name, time_s(transfer, setup), expected_s(transfer),
                                             tolerance_s(transfer), "s", formula));
    return outcome.rows.back();
  };
  const Transfer full = with_full_window(given);
  const lab::Row plain = add("a gigabyte", given, "max(S / B, S R / W)");
  const lab::Row wider = add("... with 10 times the bandwidth",
                             with_bandwidth(given, given.bits_per_second / 1e5), "the same");
  const lab::Row tuned = add("... with a large window", full, "S / B, if W >= B R");
  add("... large window, compressed", compressed(full, setup), "max(S / (r B), S / C)");
  outcome.finding = fmt::format(
      "On a link of {} with a round trip of {} a gigabyte takes {}, and with ten times the "
      "bandwidth {}. With a window of {} instead of {} it takes {}.",
      lab::spoken(given.bits_per_second / 1e6, "Mbit/s"), rounded_time(given.round_trip_s),
      rounded_time(plain.measured), rounded_time(wider.measured), window_text(full),
      window_text(given), rounded_time(tuned.measured));
  outcome.answers.push_back(answer_from(plain));
}

// The sender tries both ways on a hundredth of the file, and keeps the faster one.
void add_choice(const lab::Setup& setup, lab::Outcome& outcome) {
  const Transfer raw = with_full_window({1e9, 1e10, 200e-6}), packed = compressed(raw, setup);
  const auto trial_s = [&](Transfer transfer) {
    transfer.bytes /= 100;
    return time_s(transfer, setup);
  };
  const bool compresses = setup.breaks("always-compress") || trial_s(packed) < trial_s(raw);
  const double raw_s = time_s(raw, setup), packed_s = time_s(packed, setup);
  const double best_s = std::min(expected_s(raw), expected_s(packed));
  outcome.rows.push_back(lab::approximated(
      "next rack, 10 Gbit/s: the better way", compresses ? packed_s : raw_s, best_s,
      0.02 * best_s + tolerance_s(packed), "s", "compress only if C > B"));
  outcome.rows.back().fitted = true;  // the 2 % is not derived
  outcome.answers.push_back(
      {fmt::format("{} in place of {}", rounded_time(packed_s), rounded_time(raw_s)), "",
       packed_s < raw_s ? 0u : 1u});
}

void add_loss(const lab::Setup& setup, const Transfer& given, lab::Outcome& outcome) {
  const double loss = setup.settings.real("loss");
  const uint32_t window_max = setup.breaks("stop-and-wait") ? 1 : UINT32_MAX;
  const auto mbit = [&](double packets) {
    return 8e-6 * packet_bytes * packets / given.round_trip_s;
  };
  const double expected = mbit(expected_packets_per_round_trip(loss));
  // The formula's window is a real number that grows all the time. Two packets are allowed for that, and the rest for chance.
  const double tolerance = mbit(2) + 2.5 * expected / std::sqrt(static_cast<double>(setup.runs));
  outcome.rows.push_back(lab::approximated(
      fmt::format("the limit at {} loss", lab::spoken(100 * loss, "%")),
      mbit(packets_per_round_trip(loss, window_max, setup.runs, mix_seed(setup.seed, 1))), expected,
      tolerance, "Mbit/s", "Mathis et al. 1997"));
  outcome.rows.back().fitted = true;  // the two packets and the factor 2.5 are not derived
}

constexpr size_t file_bytes = 100'000;

Method method_of(const lab::Setup& setup) {
  if (setup.breaks("send-everything")) return Method::everything;
  return setup.breaks("fixed-blocks") ? Method::fixed_blocks : Method::rolling;
}

// Returns the share of the file's size that travels, with the best of the block sizes.
double add_changes(const lab::Setup& setup, lab::Outcome& outcome) {
  constexpr uint32_t claimed_block = 400;
  const auto edits = setup.settings.whole<double>("edits");
  const uint64_t files = setup.runs / 50;
  Random random(mix_seed(setup.seed, 2));
  Curve measured{"checksums and changes"}, theory{measured.name, Curve::Role::theory};
  lab::Sample literal;
  uint64_t different = 0;
  for (const uint32_t block : {40u, 125u, claimed_block, 1250u, 4000u, 12'500u}) {
    lab::Sample kilobytes;
    for (uint64_t i = 0; i < files; ++i) {
      const Traffic traffic = synchronize(
          edited_file(file_bytes, static_cast<size_t>(edits), random), block, method_of(setup));
      kilobytes.add(traffic.bytes / 1e3);
      different += traffic.identical ? 0 : 1;
      if (block == claimed_block) literal.add(traffic.literal_bytes);
    }
    measured.points.push_back(lab::point_of(static_cast<double>(block), kilobytes));
  }
  for (int step = 16; step <= 41; ++step) {
    const double block = portable_pow(10, step / 10.0);
    theory.points.push_back({block, expected_traffic(file_bytes, block, edits) / 1e3});
  }
  // An edit changes the count by at most a block. By McDiarmid's inequality chance exceeds this
  // more rarely than 4 standard errors.
  const double tolerance = 2.3 * claimed_block * std::sqrt(edits / static_cast<double>(files));
  outcome.rows.push_back(
      lab::approximated("an edited file: sent again", literal.mean() / 1e3,
                        expected_literal_bytes(file_bytes, claimed_block, edits) / 1e3,
                        tolerance / 1e3, "kB", "a block of 400 bytes an edit"));
  outcome.answers.push_back(answer_from(outcome.rows.back()));
  outcome.rows.push_back(example(
      lab::counted("copies that differ afterwards", different, 0, "", "compared byte by byte")));
  const double least_kb = std::min_element(measured.points.begin(), measured.points.end(),
                                           [](const auto& a, const auto& b) { return a.y < b.y; })
                              ->y;
  outcome.plots.push_back(
      {fmt::format("The copy of an edited file of 100 kB is brought up to date with {}",
                   rounded_size(1e3 * least_kb)),
       {"size of a block", "bytes", true},
       {"sent, in both directions", "kB", false, 0},
       {theory, measured},
       {}});
  return 1e3 * least_kb / file_bytes;
}

lab::Table costs_table(const lab::Setup& setup, const Transfer& given, double changed_share) {
  const double price = setup.settings.real("price");
  Transfer changes = given;
  changes.bytes *= changed_share;
  const auto line = [&](const char* name, const Transfer& transfer) -> std::vector<std::string> {
    const Sent sent = send(as_executed(transfer, setup));
    return {name, rounded_size(sent.bytes), rounded_time(sent.seconds),
            fmt::format("${:.2f}", 30 * 24 * price * sent.bytes / 1e9)};
  };
  return {
      fmt::format("A gigabyte of such files every hour, at an example price of ${} a GB", price),
      {"", "sent", "takes", "30 days"},
      {line("everything", given), line("compressed", compressed(given, setup)),
       line("only the changes", changes)}};
}

void add_course(lab::Outcome& outcome) {
  const auto add = [&](const char* name, double here, double said, const char* unit) {
    outcome.rows.push_back(
        example(lab::approximated(name, here, said, 1e-6, unit, "BEGINNER, fallacy 3")));
  };
  add("no distance, 100 Mbit/s", send({1e9, 1e8}).seconds, 80, "s");
  add("no distance, 1 Gbit/s", send({1e9, 1e9}).seconds, 8, "s");
  const auto dollars = [](double ratio) {
    return 0.09 * 1e6 * send({1e7, 1e9, 0, 1, Compression{ratio, 1e9}}).bytes / 1e9;
  };
  add("a million images of 10 MB", dollars(1), 900, "$");
  add("... compressed to 1 MB", dollars(10), 90, "$");
}

lab::Outcome run(const lab::Setup& setup) {
  const Transfer given = transfer_of(setup.settings);
  lab::Outcome outcome;
  outcome.plots = {bandwidth_plot(setup, given)};
  add_times(setup, given, outcome);
  add_choice(setup, outcome);
  add_loss(setup, given, outcome);
  const double changed_share = add_changes(setup, outcome);
  outcome.tables = {costs_table(setup, given, changed_share)};
  add_course(outcome);
  if (setup.story) outcome.story = diagram(as_executed(given, setup));
  if (setup.real) measure(setup, outcome);
  return outcome;
}

}  // namespace

}  // namespace bulk

lab::Lab gigabyte() {
  lab::Lab lab;
  lab.question = "How long does a gigabyte take?";
  lab.summary = "bandwidth, windows and round trips; compression; sending only what has changed";
  lab.texts = "BEGINNER, fallacy 3";
  lab.rows = {"R68", "R69", "R70", "R71"};
  lab.parameters = {
      lab::duration("round-trip", "the time to the receiver and back", "80ms", "100us", "1s"),
      lab::real("bandwidth", "the bandwidth of the link", "1000", 1, 100'000, "Mbit/s"),
      lab::whole("window", "how much data may be unacknowledged, in whole chunks of 64 kB", 256, 64,
                 1'000'000, "kB"),
      lab::real("loss", "the probability that a packet is lost, in the row on loss", "0.001",
                0.0001, 0.01),
      lab::real("ratio", "how many times smaller the compressor makes the data", "5", 1, 100),
      lab::real("speed", "how fast the compressor reads", "300", 1, 10'000, "MB/s"),
      lab::whole("edits", "how many bytes are inserted into a file of 100 kB", 10, 1, 500),
      lab::real("price", "the price of sending a gigabyte; an example", "0.09", 0, 10, "$")};
  lab.key = "round-trip";
  lab.stops = {"200us", "1ms", "5ms", "20ms", "80ms", "200ms", "600ms"};
  lab.questions = {{"A link of 1 Gbit/s crosses an ocean, with a round trip of 80 ms. The sender "
                    "allows at most 256 kB to be unacknowledged. How long does a gigabyte take?",
                    "s"},
                   {"A compressor makes data 5 times smaller, at 300 MB/s. On a link of 10 Gbit/s "
                    "to the next rack, what does it do to the transfer?",
                    "",
                    {"makes it faster", "makes it slower"}},
                   {"Ten single bytes are inserted at random places in a file of 100 kB. The "
                    "receiver has the old file, and the sender knows only the checksums of its "
                    "400-byte blocks. How much of the new file must the sender transmit?",
                    "kB"}};
  lab.breaks = {
      {"send-everything", "\"bandwidth is infinite\": every file is sent whole and uncompressed"},
      {"stop-and-wait", "the sender waits for each acknowledgement before it sends more"},
      {"always-compress", "data is compressed even where the link is faster than the compressor"},
      {"fixed-blocks", "a block is looked for only at the offset where it was before"}};
  lab.real = true;
  lab.runs = 1000;
  lab.runs_least = 50;
  lab.runs_most = 20'000;
  lab.run = bulk::run;
  return lab;
}

}  // namespace coterie::labs
