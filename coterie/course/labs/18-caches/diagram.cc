// See diagram.h.
#include "coterie/course/labs/18-caches/diagram.h"

#include <fmt/format.h>

#include "coterie/course/labs/18-caches/service.h"

namespace coterie::labs::caching {

picture::Run draw_race(bool fill_leases) {
  Service service({"", {.fill_leases = fill_leases}, {cache::Coherence::invalidation}},
                  milliseconds(2), 1);
  service.put("x", "old");
  service.wait();
  service.watch("x");
  service.set_path(database, readers_cache, {sim::Delay::constant(milliseconds(5))});
  service.run_for(milliseconds(1));
  service.get("x");
  service.run_for(milliseconds(2));
  service.set_path({});
  service.put("x", "new");
  service.run_for(milliseconds(6));
  const std::string found = service.read("x");
  service.run_for(milliseconds(2));
  return service.finish(fmt::format(
      "An invalidation overtakes a reply. {} a lease to fill, the next read gets the {} value",
      fill_leases ? "With" : "Without", found));
}

picture::Run draw_stampede(Duration query) {
  Service service({"", {.coalesce = false}, {.time_to_live = query * 10}}, query, 1);
  service.put("x", "the page");
  service.wait();
  service.read("x");
  service.run_for(query * 17 / 2);
  service.watch("x");
  for (int read = 0; read < 24; ++read, service.run_for(query / 8)) service.get("x");
  return service.finish(fmt::format(
      "The copy expires, and {} reads query the database before the first reply is back",
      service.queries() - 1));
}

picture::Run draw_lease(Duration time_to_live, int64_t cache_drift_ppm) {
  const Duration tenth = time_to_live / 10;
  Service service({"",
                   {.retry_every = tenth * 20, .timeout = tenth * 20},
                   {.coherence = cache::Coherence::leases,
                    .time_to_live = time_to_live,
                    .retry_every = tenth * 3}},
                  {}, 1);
  service.set_path({sim::Delay::constant(tenth / 2)});
  service.set_drift(readers_cache, cache_drift_ppm);
  service.put("x", "old");
  service.wait();
  service.watch("x");
  service.run_for(tenth);
  service.read("x");
  service.run_for(tenth);
  service.block(database, readers_cache);
  service.recorder().block(service.now(), database, readers_cache);
  service.put("x", "new");
  service.wait();
  service.run_for(tenth * 3);
  return service.finish(
      "The cache is cut off, so the write waits until the database considers its lease expired");
}

}  // namespace coterie::labs::caching
