// See access.h.
#include "coterie/course/labs/32-untrusted-network/access.h"

#include <optional>

#include "coterie/course/algorithms/secure/rate_limiter.h"
#include "coterie/course/algorithms/secure/token.h"
#include "coterie/tools/sim/scripted_network.h"

namespace coterie::labs::untrusted {

namespace {

constexpr NodeId user(1), shop(2), centre(3);

// What it means follows from who sends it to whom. Whoever refuses is silent.
struct LoginMessage {
  std::optional<size_t> request = {};  // its place in Served; none before the incident
  std::optional<secure::Token> token = {};
};

class LoginRun {
 public:
  explicit LoginRun(const Logins& logins) : logins_(logins) {
    network_.on_receive([this](NodeId self, NodeId from, const LoginMessage& message) {
      if (self == centre) at_centre(from, message);
      if (self == shop) at_shop(from, message);
      if (self == user) token_ = message.token;
    });
  }

  Served run(Incident incident, Random random) {
    if (logins_.tokens) renew();
    network_.run_for(seconds(1));
    network_.send(user, shop, {{}, token_});
    network_.run_for(seconds(1) + Duration{random.between(0, logins_.lifetime.ns / 2)});
    if (incident == Incident::centre_dies) network_.crash(centre);
    revoked_ = incident == Incident::user_revoked;
    const Duration interval = logins_.lifetime / requests_per_lifetime;
    network_.run_for({random.between(0, interval.ns)});
    for (size_t i = 0; i < served_.size(); ++i) {
      network_.send(user, shop, {i, token_});
      network_.run_for(interval);
    }
    return served_;
  }

 private:
  void renew() {
    network_.send(user, centre, {});
    network_.after(logins_.lifetime / 2, [this] { renew(); });
  }

  void at_centre(NodeId from, const LoginMessage& message) {
    if (revoked_) return;
    if (from == shop) return network_.send(centre, shop, message);
    const WallTime expires{network_.clock(centre).wall.ms + logins_.lifetime.ms()};
    network_.send(centre, user, {{}, secure::Token({"Ann", "shop", expires}, key_)});
  }

  void at_shop(NodeId from, const LoginMessage& message) {
    if (from == centre) {
      remembered_ = logins_.remembers_yes;
    } else if (message.token) {
      if (!is_valid(*message.token)) return;
    } else if (!remembered_) {
      return network_.send(shop, centre, message);
    }
    if (message.request) served_[*message.request] = true;
  }

  bool is_valid(const secure::Token& token) const {
    if (!logins_.checks_expiry) return token.signed_by(key_.public_key());
    return verify(token, key_.public_key(), "shop", network_.clock(shop).wall).has_value();
  }

  Logins logins_;
  sim::ScriptedNetwork<LoginMessage> network_{{}, 3};
  secure::PrivateKey key_{1};           // the centre's
  bool revoked_ = false;                // known to the centre
  bool remembered_ = false;             // by the shop
  std::optional<secure::Token> token_;  // the user's
  Served served_{};
};

}  // namespace

Served observe_logins(const Logins& logins, Incident incident, uint64_t seed) {
  return LoginRun(logins).run(incident, Random(seed));
}

lab::Share observe_flood(const Flood& flood, uint64_t requests, uint64_t seed) {
  Random random(seed);
  guard::TokenBucket server({server_rate, seconds(1), server_rate}, {});
  secure::RateLimiter limiter({client_limit, seconds(1), client_limit}, 1000);
  const double rate = flood.rate + usual_rate;
  const Instant settled = Instant{} + seconds(2);  // the buckets begin full
  lab::Share served;
  uint64_t flooder = 1;
  for (Instant now; served.count < requests;) {
    now.ns += static_cast<int64_t>(random.exponential(1e9 / rate));
    const bool usual = random.chance(usual_rate / rate);
    if (!flood.names_proven) flooder += 1;
    const bool admitted = !flood.limit_for_each || limiter.admit(usual ? 0 : flooder, now);
    const bool done = admitted && server.take(1, now);
    if (usual && now >= settled) served.add(done);
  }
  return served;
}

}  // namespace coterie::labs::untrusted
