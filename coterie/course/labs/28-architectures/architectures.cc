// Who should send a file that everybody wants? Its users: each brings a link along. And what do a
// program's split into services, and the style of the calls between them, cost?
#include <algorithm>
#include <cmath>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/course/algorithms/quorum/chance.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/28-architectures/download.h"
#include "coterie/course/labs/28-architectures/services.h"
#include "coterie/course/labs/28-architectures/theory.h"
#include "coterie/course/labs/28-architectures/wire.h"

namespace coterie::labs {

namespace structure {
namespace {

using lab::Row;
using picture::Curve;

constexpr Architecture all_three[] = {client_server, peer_to_peer, hybrid};
constexpr double file_megabits = 8000, origin_rate = 100;
constexpr uint64_t requests_per_download = 500;  // Setup::runs counts the shop's requests

double minutes(Duration time) { return time.seconds() / 60; }

Download download_of(const lab::Setup& setup, Architecture architecture) {
  const auto time_at = [](double rate) {
    return milliseconds(std::llround(1e3 * file_megabits / rate));
  };
  return {.architecture = architecture,
          .users = setup.settings.whole<uint64_t>("users"),
          .origin_time = time_at(origin_rate),
          .user_time = time_at(setup.settings.real("upload")),
          .pieces = setup.breaks("one-piece") ? 1 : setup.settings.whole("pieces"),
          .users_upload = !setup.breaks("free-riders"),
          .rarest_first = !setup.breaks("in-order")};
}

// The time against the number of users, up to those that are set; `last` is a run with all.
Curve download_curve(Download download, const lab::Setup& setup, Downloaded& last) {
  Curve curve{architecture_names[download.architecture]};
  const uint64_t users = download.users,
                 runs = std::max<uint64_t>(1, setup.runs / requests_per_download);
  for (const uint64_t divisor : {8u, 3u, 1u}) {
    download.users = users / divisor;
    lab::Sample time;
    for (uint64_t i = 0; i < (download.architecture == client_server ? 1 : runs); ++i) {
      last = observe(download, mix_seed(setup.seed, i));
      time.add(minutes(last.took));
    }
    curve.points.push_back(lab::point_of(static_cast<double>(download.users), time));
  }
  return curve;
}

void add_downloads(const lab::Setup& setup, lab::Outcome& outcome) {
  const Download given = download_of(setup, client_server);
  const double origin = minutes(given.origin_time), user = minutes(given.user_time);
  const auto users = static_cast<double>(given.users),
             pieces = setup.settings.whole<double>("pieces");
  Curve central{architecture_names[client_server], Curve::Role::theory},
      least{"lower bound for peers", Curve::Role::theory};
  for (int n = 1; n <= users; ++n) {
    central.points.push_back({1.0 * n, client_server_time(n, origin)});
    least.points.push_back({1.0 * n, swarm_time_least(n, origin, user)});
  }
  picture::Plot plot{
      "", {"users"}, {"time until all users have the file", "min", false, 0}, {central, least}, {}};
  lab::Table table{"Work done by the origin and the tracker",
                   {"", "copies sent", "tracker's answers"}};
  for (const Architecture architecture : all_three) {
    Downloaded last;
    const Curve& curve =
        plot.curves.emplace_back(download_curve(download_of(setup, architecture), setup, last));
    Row row = fitted(lab::bounded(
        curve.name + ": all have the file after", Row::Claim::at_most, curve.points.back().y,
        swarm_time_allowed(users, origin, user, pieces), "min", "the lower bound plus a margin"));
    row.standard_error = curve.points.back().standard_error;
    if (architecture == client_server) {
      row = example(lab::bounded(row.name, Row::Claim::near, row.measured,
                                 client_server_time(users, origin), "min", "N F / s"));
      row.tolerance = *row.predicted / 100;  // for the offer and request before each piece
    }
    outcome.rows.push_back(row);
    table.lines.push_back({curve.name, fmt::format("{:.1f}", last.origin_copies),
                           std::to_string(last.tracker_answers)});
  }
  const auto time = [&](Architecture one) {
    return lab::spoken(outcome.rows[one].measured, "min");
  };
  plot.title = fmt::format("{} users wait {} with a server, and {} with peer-to-peer", users,
                           time(client_server), time(peer_to_peer));
  const std::string peers = given.users_upload
                                ? fmt::format("If the users share {}, uploading at {} each,",
                                              given.pieces > 1 ? "pieces" : "the whole file",
                                              lab::spoken(setup.settings.real("upload"), "Mbit/s"))
                                : "If the peers upload nothing,";
  outcome.finding = fmt::format(
      "A server with 100 Mbit/s sends 1 GB to {} users in {}. {} it takes {}, or {} with a "
      "tracker.",
      users, time(client_server), peers, time(peer_to_peer), time(hybrid));
  outcome.answers = {
      {time(peer_to_peer), "at least " + lab::spoken(least.points.back().y, "min"), {}}};
  // The theorem holds for any swarm, so no mistake can break it. The row comes first, because later
  // rows continue the name of the last one.
  const double faster =
      std::min(outcome.rows[peer_to_peer].measured, outcome.rows[hybrid].measured);
  outcome.rows.insert(
      outcome.rows.begin(),
      example(lab::bounded("the faster swarm, against the lower bound", Row::Claim::at_least,
                           faster, swarm_time_least(users, origin, user), "min",
                           "at least max(F/s, NF/(s + Nu))")));
  outcome.plots = {plot};
  outcome.tables = {table};
}

void add_dying_centre(const lab::Setup& setup, lab::Outcome& outcome) {
  lab::Table table{"Origin and tracker die once each piece has reached one of 8 users",
                   {"", "copies sent", "users who finish", "a user who joins later"}};
  for (const Architecture architecture : all_three) {
    Download download = download_of(setup, architecture);
    download.users = 8;
    download.centre_dies = true;
    const Downloaded got = observe(download, setup.seed);
    const std::string name = architecture_names[architecture];
    table.lines.push_back({name, fmt::format("{:.1f}", got.origin_copies),
                           std::to_string(got.finished),
                           got.late_user_finished ? "finishes" : "does not finish"});
    if (architecture != hybrid) continue;
    outcome.rows.push_back(lab::counted("... origin and tracker die: users who finish",
                                        got.finished, download.users, "",
                                        "together they have every piece"));
    outcome.rows.push_back(
        fitted(lab::bounded("... copies sent until every piece is out", Row::Claim::at_most,
                            got.origin_copies, 2.5, "", "one copy plus a margin")));
    const size_t choice = got.late_user_finished ? 2 : got.finished > 0 ? 1 : 0;
    outcome.answers.push_back({fmt::format("{} of 8 finish; a user who joins later {}",
                                           got.finished, table.lines.back().back()),
                               "the tracker is needed only to join", choice});
  }
  outcome.tables.push_back(table);
}

void add_services(const lab::Setup& setup, lab::Outcome& outcome) {
  const auto parts = setup.settings.whole<size_t>("services");
  const double down = setup.settings.real("down") / 100,
               paused = setup.settings.real("paused") / 100;
  const auto pages = [&](size_t processes, bool crash) {
    const Shop shop{
        processes, down, paused, crash, !setup.breaks("no-timeout"), setup.breaks("one-machine")};
    return observe(shop, setup.runs, mix_seed(setup.seed, 1000 + 2 * processes + (crash ? 1 : 0)));
  };
  const Pages one = pages(1, false), many = pages(parts, false), one_crashed = pages(1, true),
              many_crashed = pages(parts, true);
  outcome.rows.push_back(simulated("services: slow pages", many.slow,
                                   quorum::at_least(1, parts, paused), "1 - (1-q)^k"));
  outcome.answers.push_back(answer_from(outcome.rows.back()));
  outcome.rows.push_back(
      simulated("... complete pages", many.complete, quorum::all_up(parts, 1 - down), "a^k"));
  outcome.rows.push_back(simulated("... pages while an optional one crashes", many_crashed.shown,
                                   quorum::all_up(parts - 1, 1 - down), "a^(k-1)"));

  const auto bars = [](std::string name, const Pages& usual, const Pages& crashed) {
    const auto opposite = [](lab::Share share) {
      return lab::Share{share.count - share.hits, share.count};
    };
    Curve curve{std::move(name), Curve::Role::measured, {}, Curve::Shape::bars};
    for (const lab::Share& share : {usual.slow, opposite(usual.complete), opposite(crashed.shown)})
      curve.points.push_back(lab::point_of(static_cast<double>(curve.points.size()), share));
    return curve;
  };
  outcome.plots.push_back(
      {fmt::format("{} services make {:.1f} % of the pages slow, one program {:.1f} %", parts,
                   100 * many.slow.share(), 100 * one.slow.share()),
       {.label = "", .names = {"slow", "incomplete", "lost if an optional part crashes"}},
       {"pages", "%", false, 0, 100},
       {bars("one program", one, one_crashed),
        bars(fmt::format("{} services", parts), many, many_crashed)},
       {}});
}

lab::Outcome run(const lab::Setup& setup) {
  lab::Outcome outcome;
  add_downloads(setup, outcome);
  add_dying_centre(setup, outcome);
  setup.at(0.6);
  add_services(setup, outcome);
  add_layers(!setup.breaks("new-connections"), outcome);
  if (setup.real) add_real_calls(outcome);
  outcome.networks = architecture_diagrams();
  for (const Architecture architecture : all_three) {
    if (!setup.story || !setup.settings.is("scene", architecture_names[architecture])) continue;
    Download few = download_of(setup, architecture);
    few.users = 4;
    few.pieces = std::min<int64_t>(few.pieces, 4);
    few.user_time = few.origin_time;
    outcome.story = tell(few, setup.seed);
  }
  return outcome;
}

}  // namespace
}  // namespace structure

lab::Lab architectures() {
  lab::Lab lab;
  lab.question = "Everybody wants the same file. Who should send it?";
  lab.summary =
      "client-server, peer-to-peer, hybrid; services or one program; layers, REST and gRPC";
  lab.texts = "Smith; Comprehensive Introduction, 2; Module 01, 1";
  lab.rows = {"R133", "R134", "R135", "R136", "R139", "R140"};
  lab.parameters = {
      lab::real("upload", "the speed at which a user uploads", "20", 2, 200, "Mbit/s"),
      lab::whole("users", "how many users want 1 GB from a server with 100 Mbit/s", 24, 8, 100),
      lab::whole("pieces", "how many pieces the file is cut into", 16, 8, 64),
      lab::whole("services", "how many services the shop is split into", 10, 2, 40),
      lab::real("down", "the share of requests for which a process is down", "0.5", 0, 3, "%"),
      lab::real("paused", "the share of requests for which a process pauses for a second", "1", 0,
                10, "%"),
      lab::choice("scene", "what the diagram shows", {"peer-to-peer", "client-server", "hybrid"})};
  lab.key = "upload";
  lab.stops = {"2", "3", "5", "10", "20", "50", "100"};
  lab.scene = "scene";
  lab.questions = {
      {"A server with 100 Mbit/s needs 32 minutes to send 1 GB to 24 users. Now the users also "
       "send each other the pieces they have, each uploading at 20 Mbit/s. How long does it take "
       "until all have the file?",
       "min"},
      {"The users find each other through a tracker, a server that hands out their addresses. The "
       "file server and the tracker both die as soon as every piece has reached some user. Who "
       "gets the whole file?",
       "",
       {"nobody", "the users who have already joined", "those users, and any who join later"}},
      {"A process is slow for 1 % of the requests. A shop is split into ten services, and each "
       "page calls them all. What share of the pages is slow?",
       "%"}};
  lab.breaks = {{"free-riders", "users download, but upload nothing"},
                {"one-piece", "a user passes the file on only when it has all of it"},
                {"in-order", "users ask for their first missing piece, not for the rarest"},
                {"one-machine",
                 "the services are tested on one machine, where they all fail and pause together"},
                {"no-timeout", "the gateway waits for an optional service without a timeout"},
                {"new-connections", "each gRPC call opens a connection of its own"}};
  lab.real = true;
  lab.runs = 5000;
  lab.runs_least = 100;
  lab.runs_most = 20'000;
  lab.run = structure::run;
  return lab;
}

}  // namespace coterie::labs
