// Can an encrypted message be changed? Yes, checksum and all: secrecy, integrity and freshness each
// need a protection of their own. The cryptography is symbolic (course/algorithms/secure/symbolic.h).
#include <algorithm>
#include <array>
#include <string>
#include <vector>

#include <fmt/format.h>

#include "coterie/base/random.h"
#include "coterie/course/lab_runner/lab.h"
#include "coterie/course/lab_runner/number_text.h"
#include "coterie/course/labs/32-untrusted-network/access.h"
#include "coterie/course/labs/32-untrusted-network/link.h"
#include "coterie/course/labs/32-untrusted-network/theory.h"

namespace coterie::labs {

namespace untrusted {
namespace {

using picture::Curve;

// Each level has the protections of those before it.
enum Level : size_t { nothing, checksum, encryption, mac, sequence, levels };
constexpr const char* level_names[] = {"nothing", "a checksum", "+ encryption", "+ a MAC",
                                       "+ sequence numbers"};
constexpr const char* scenes[] = {"plain", "checksum", "encrypted", "authenticated", "numbered"};

secure::Protection protection_of(size_t level, const lab::Setup& setup) {
  if (setup.breaks("trusted-network")) level = std::min<size_t>(level, checksum);
  return {.checksum = level >= checksum,
          .encryption = level >= encryption,
          .authentication = level >= mac && !setup.breaks("no-mac"),
          .sequence_numbers = level >= sequence,
          .window = setup.breaks("no-window") ? 1u : 64u};
}

// What Eve can do does not depend on how often she tries: here she alters or repeats every payment.
lab::Answer answer_with_mac(const lab::Setup& setup) {
  const Payments got = send_payments(protection_of(mac, setup), {.tamper = 0.5}, 100, setup.seed);
  const size_t choice = got.altered > 0 ? 2 : got.repeated > 0 ? 1 : 0;
  return {
      fmt::format("of 100 payments that she alters or repeats, {} are paid altered and {} twice",
                  got.altered, got.repeated),
      "a copy has a valid MAC too", choice};
}

void add_payments(const lab::Setup& setup, lab::Outcome& outcome) {
  const double tamper = setup.settings.real("tamper") / 100;
  const Link link{setup.settings.real("noise") / 100, setup.breaks("friendly-link") ? 0 : tamper};
  const auto share = [&](uint64_t hits) { return lab::Share{hits, setup.runs}; };
  picture::Plot plot{"", {"protected by"}, {"of all payments", "%", false, 0, 100}, {}, {}};
  lab::Table table{fmt::format("Of {} payments", lab::number_text(static_cast<double>(setup.runs))),
                   {"protected by"}};
  for (const char* name : {"damaged, paid", "read by Eve", "altered, paid", "paid twice"}) {
    plot.curves.push_back({name, Curve::Role::measured, {}, Curve::Shape::bars});
    table.head.emplace_back(name);
  }
  std::array<Payments, levels> got;
  for (size_t level = 0; level < levels; ++level) {
    const Payments& one = got[level] =
        send_payments(protection_of(level, setup), link, setup.runs, setup.seed);
    plot.x.names.emplace_back(level_names[level]);
    table.lines.push_back({level_names[level]});
    size_t curve = 0;
    for (const uint64_t hits : {one.damaged, one.read, one.altered, one.repeated}) {
      plot.curves[curve++].points.push_back(point_of(static_cast<double>(level), share(hits)));
      table.lines.back().push_back(lab::number_text(static_cast<double>(hits)));
    }
  }
  outcome.rows = {
      simulated("encrypted, with a checksum: altered, paid", share(got[encryption].altered), tamper,
                "all that Eve alters"),
      simulated("with a MAC too: paid twice", share(got[mac].repeated), tamper,
                "all that Eve repeats"),
      lab::counted("all four protections: read by Eve", got[sequence].read, 0, "", "encryption"),
      lab::counted("... altered, paid", got[sequence].altered, 0, "", "the MAC"),
      lab::counted("... paid twice", got[sequence].repeated, 0, "", "sequence numbers"),
      lab::counted("... good ones refused", got[sequence].good_refused, 0, "", "a window of 64")};
  const auto percent = [&](uint64_t hits) { return lab::spoken(100 * share(hits).share(), "%"); };
  const secure::Protection built = protection_of(mac, setup);
  plot.title = fmt::format(
      "Eve reads {} of the {} payments, and alters {} unnoticed", percent(got[encryption].read),
      built.encryption ? "encrypted" : "unencrypted", percent(got[encryption].altered));
  outcome.finding = fmt::format(
      "With {}, the bank pays an altered amount for {} of the payments. {} a message "
      "authentication code (MAC) it is {}, and {} are paid twice. The cryptography here is a "
      "symbolic model.",
      built.encryption ? "encryption and a checksum" : "only a checksum",
      percent(got[encryption].altered), built.authentication ? "With" : "Still without",
      percent(got[mac].altered), percent(got[mac].repeated));
  outcome.answers = {answer_from(outcome.rows[0]), answer_with_mac(setup)};
  outcome.plots = {plot};
  outcome.tables = {table};
}

void add_handshakes(const lab::Setup& setup, lab::Outcome& outcome) {
  lab::Table table{
      "Eve takes the place of one end in the handshake",
      {"with", "Ann's check says", "the bank's"},
      {{"a certificate that she made"}, {"a copy of the right one"}, {"a valid one for \"Eve\""}}};
  uint64_t accepted = 0;
  for (const Credential credential :
       {Credential::self_made, Credential::copied, Credential::her_own}) {
    for (const bool as_client : {false, true}) {
      const std::string refusal = refusal_of(credential, as_client, !setup.breaks("any-name"));
      accepted += refusal.empty() ? 1 : 0;
      table.lines[static_cast<size_t>(credential)].push_back(refusal.empty() ? "accepted"
                                                                             : refusal);
    }
  }
  outcome.tables.push_back(table);
  outcome.rows.push_back(
      lab::counted("handshakes that accept Eve", accepted, 0, "", "authority, name, signature"));
}

struct Users {
  lab::Sample minutes;  // for which they are still served
  Curve served;
};

Users observe_users(std::string name, const Logins& logins, Incident incident, uint64_t runs,
                    uint64_t seed) {
  const double interval = logins.lifetime.seconds() / 60 / requests_per_lifetime;
  Users users{{}, {std::move(name)}};
  std::vector<lab::Share> shares(Served().size());
  for (uint64_t i = 0; i < runs; ++i) {
    const Served served = observe_logins(logins, incident, mix_seed(seed, i));
    users.minutes.add(interval *
                      static_cast<double>(std::count(served.begin(), served.end(), true)));
    for (size_t k = 0; k < served.size(); ++k) shares[k].add(served[k]);
  }
  // The two incidents take turns, or the marks of one would hide those of the other.
  for (size_t k = incident == Incident::centre_dies ? 0 : 1; k < shares.size(); k += 2)
    users.served.points.push_back(point_of(interval * (static_cast<double>(k) + 0.5), shares[k]));
  return users;
}

void add_logins(const lab::Setup& setup, lab::Outcome& outcome) {
  Logins logins{false, setup.settings.duration("lifetime"), !setup.breaks("no-expiry"),
                setup.breaks("remember-yes")};
  const double lifetime = logins.lifetime.seconds() / 60;
  Curve theory{"tokens, revoked", Curve::Role::theory};
  for (const double after : {0.0, 0.5, 1.0, 1.2})
    theory.points.push_back({after * lifetime, 100 * expect_token_valid(after)});
  picture::Plot plot{"",
                     {"since the centre died, or revoked the user", "min"},
                     {"requests served", "%", false, 0, 100},
                     {theory},
                     {}};
  for (const bool tokens : {false, true}) {
    logins.tokens = tokens;
    for (const Incident incident : {Incident::centre_dies, Incident::user_revoked}) {
      const std::string name =
          fmt::format("{}, {}", tokens ? "tokens" : "central check",
                      incident == Incident::centre_dies ? "centre down" : "revoked");
      const Users users = observe_users(name, logins, incident, setup.runs / (tokens ? 5 : 50),
                                        mix_seed(setup.seed, plot.curves.size()));
      plot.curves.push_back(users.served);
      outcome.rows.push_back(simulated(
          name + ": served for", users.minutes, tokens ? expected_token_rest * lifetime : 0, "min",
          tokens ? "3/4 of the lifetime" : "each request needs a yes"));
    }
  }
  plot.title =
      fmt::format("Tokens outlast a revocation by {}, and an outage by {}",
                  lab::spoken(outcome.rows.back().measured, "min"),
                  lab::spoken(outcome.row("tokens, centre down: served for").measured, "min"));
  outcome.plots.push_back(plot);
  outcome.answers.push_back(answer_from(outcome.rows.back()));
}

void add_flood(const lab::Setup& setup, std::vector<lab::Row>& rows) {
  const double rate = setup.settings.real("flood");
  const auto served = [&](bool limit_for_each) {
    return observe_flood({rate, limit_for_each, !setup.breaks("unproven-names")}, setup.runs / 5,
                         mix_seed(setup.seed, 9));
  };
  rows.push_back(
      example(simulated("a flood: others served, with one rate for all", served(false),
                        expect_served(server_rate, rate + usual_rate), "capacity / requests")));
  rows.push_back(simulated("... others served, with a rate for each", served(true),
                           expect_served(server_rate, client_limit + usual_rate),
                           "30 + 10 of 100 a second"));
}

lab::Outcome run(const lab::Setup& setup) {
  lab::Outcome outcome;
  add_payments(setup, outcome);
  add_handshakes(setup, outcome);
  setup.at(0.5);
  add_logins(setup, outcome);
  add_flood(setup, outcome.rows);
  for (size_t level = 0; setup.story && level < levels; ++level) {
    if (setup.settings.is("scene", scenes[level]))
      outcome.story = tell_payments(protection_of(level, setup));
  }
  return outcome;
}

}  // namespace
}  // namespace untrusted

lab::Lab untrusted_network() {
  lab::Lab lab;
  lab.question = "The message is encrypted. Can it still be changed?";
  lab.summary = "what encryption, MACs, certificates, tokens and rate limits each prevent";
  lab.texts = "BEGINNER, fallacy 4; Module 01, 1; Smith, security";
  lab.rows = {"R73", "R74", "R75", "R132"};
  lab.parameters = {
      lab::real("tamper", "the share of payments that Eve alters; she repeats as many", "20", 0, 40,
                "%"),
      lab::real("noise", "the share of payments in which a bit flips by accident", "5", 0, 20, "%"),
      lab::duration("lifetime", "how long a signed token is valid", "20m", "1m", "24h"),
      lab::real("flood", "requests a second from the flooding client; the server can answer 100",
                "1000", 200, 5000),
      lab::choice("scene", "the protection in the diagram",
                  {"encrypted", "plain", "authenticated", "numbered"})};
  lab.key = "tamper";
  lab.stops = {"0", "2", "5", "10", "20", "30", "40"};
  lab.scene = "scene";
  lab.questions = {
      {"Payments get a checksum, and are then encrypted with a stream cipher. Eve, who has no key, "
       "tries to raise the amount in 20 % of them. For what share of all payments does the bank "
       "pay the raised amount?",
       "%"},
      {"Each payment also gets an authentication code, which only Ann and the bank can make. What "
       "can Eve still do?",
       "",
       {"nothing", "have a payment made twice", "change the amount"}},
      {"A signed token is good for 20 minutes, and is renewed every 10. A user's access is "
       "revoked, so her token is not renewed again. For how long, on average, is she still served?",
       "min"}};
  lab.breaks = {
      {"trusted-network", "a checksum is the only protection, since \"the network is secure\""},
      {"no-mac", "the authentication code is left out, since the messages are encrypted"},
      {"no-window", "every sequence number below the newest is refused"},
      {"friendly-link", "the protocol is tested on a link where nobody alters or repeats anything"},
      {"any-name", "a valid certificate is accepted, whatever name is in it"},
      {"no-expiry", "the shop checks a token's signature, but not its expiry time"},
      {"remember-yes", "the shop asks the centre once, and keeps the answer"},
      {"unproven-names", "the rate limit is applied to the name that a client gives itself"}};
  lab.runs = 10'000;
  lab.runs_least = 400;
  lab.runs_most = 200'000;
  lab.run = untrusted::run;
  return lab;
}

}  // namespace coterie::labs
