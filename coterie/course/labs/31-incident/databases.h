// One database at three sites, in four designs that look alike to an application. The application
// and the first primary are at the site East.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>

#include "coterie/base/time.h"
#include "coterie/tools/picture/recorder/run_recorder.h"

namespace coterie::labs::outage_2018 {

enum class Site : uint8_t { east, west, cloud };  // the cloud is on the East Coast too

enum class Design : uint8_t {
  asynchronous,  // a backup at West; a Raft group at all three sites decides on failover
  no_failover,   // the same, but West is never promoted
  synchronous,   // as the first, but a write waits for West
  raft,          // the data themselves are in a Raft group at all three sites
};

// One way; assumptions of the model.
inline constexpr Duration within_site = microseconds(250), along_coast = milliseconds(2);

struct Deployment {
  Design design = Design::asynchronous;
  Duration across_country = {};  // one way
  Duration timeout = {};         // until a silent primary or leader is replaced
  uint64_t seed = 1;
  // Mistakes.
  bool falls_back = false;     // a synchronous primary gives up waiting
  bool no_quorum = false;      // East's node of the view service decides alone
  bool answers_early = false;  // Raft's leader confirms what only it has

  Duration delay(Site from, Site to) const {
    if (from == to) return within_site;
    return from == Site::west || to == Site::west ? across_country : along_coast;
  }
};

class Database {
 public:
  // Told at which site something has happened to a value; perhaps more than once.
  using Listener = std::function<void(Site, uint64_t value)>;
  struct Observers {
    Listener stored, confirmed;
    picture::RunRecorder* diagram = nullptr;
  };

  virtual ~Database() = default;

  virtual Instant now() const = 0;
  virtual void at(Instant when, std::function<void()> action) = 0;
  virtual void run_to(Instant when) = 0;
  virtual void cut_off_east(bool cut) = 0;

  // Of those that take themselves for it, the one with the highest epoch or term.
  virtual std::optional<Site> primary() const = 0;
  virtual void write(Site site, uint64_t value) = 0;
  virtual std::set<uint64_t> values(Site site) = 0;
};

std::unique_ptr<Database> make_database(const Deployment& deployment,
                                        const Database::Observers& observers);

}  // namespace coterie::labs::outage_2018
