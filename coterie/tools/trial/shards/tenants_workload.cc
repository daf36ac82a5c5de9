// Each client fills a quota of its own with keys in any groups, by every kind of request, and empties it
// again. It must get about as much as on one server.
#include <map>

#include <fmt/format.h>

#include "coterie/tools/trial/shards/workloads.h"

namespace coterie::trial {

namespace {

class TenantsWorkload final : public Workload {
 public:
  void converse(Talk& talk) override {
    Tenant& tenant = tenants_.try_emplace(&talk, Tenant{fmt::format("tenant{}.", tenants_.size())})
                         .first->second;
    if (!tenant.has_quota) {
      return talk.ask(
          {{"COTERIE", "SETQUOTA", tenant.name, std::to_string(values_of_quota * bytes_of_key),
            "PREFIX", tenant.name}},
          [&tenant](const Told& told) { tenant.has_quota = told.ok() && !told.value.is_error(); });
    }
    tenant.is_full ? empty(talk, tenant) : fill(talk, tenant);
  }

 private:
  static constexpr uint64_t value_bytes = 900, bytes_of_key = 1'024, values_of_quota = 12;
  // Each group may take one more request before it hears that the quota is full.
  static constexpr uint64_t values_max = values_of_quota + 2 + shared_tags;

  struct Tenant {
    std::string name;
    Talk::Words keys = {};
    uint64_t stored = 0, in_doubt = 0;
    bool has_quota = false, is_full = false;
  };

  static void empty(Talk& talk, Tenant& tenant) {
    Talk::Words command{"DEL"};
    command.insert(command.end(), tenant.keys.begin(), tenant.keys.end());
    talk.ask({command}, [&tenant](const Told& told) {
      if (told.ok()) tenant = {.name = tenant.name, .has_quota = true};
    });
  }

  static void fill(Talk& talk, Tenant& tenant) {
    const auto new_key = [&] {
      const size_t number = tenant.keys.size();
      return tenant.keys.emplace_back(tenant.name + tagged(number, std::to_string(number)));
    };
    const uint64_t kind = talk.random().below(4);
    const std::string value(value_bytes, 'x'), first = new_key(),
                                               second = kind > 0 ? new_key() : "";
    const Talk::Pipeline requests[] = {
        {{"SET", first, value}},
        {{"MSET", first, value, second, value}},
        in_multi({{"APPEND", first, value}, {"SET", second, value}}),
        {{"EVAL", "for _, key in ipairs(KEYS) do redis.call('SET', key, ARGV[1]) end return 1", "2",
          first, second, value}}};
    talk.ask(requests[kind], [&talk, &tenant, kind](const Told& told) {
      tenant.is_full = told.value.is_error() && told.value.text.contains("the quota");
      if (told.ok() && !told.value.is_error()) tenant.stored += kind > 0 ? 2 : 1;
      if (!told.ok() && !told.failed()) tenant.in_doubt += kind > 0 ? 2 : 1;
      judge(talk, tenant);
    });
  }

  // A group that does not answer counts with what it last reported, so faults allow either.
  static void judge(Talk& talk, const Tenant& tenant) {
    const Plan& plan = talk.plan();
    if (!plan.faults.empty() || plan.ambushes || plan.zones || plan.changes_members()) return;
    if (tenant.stored > values_max ||
        (tenant.is_full && tenant.stored + tenant.in_doubt + 3 < values_of_quota)) {
      talk.wrong(fmt::format("a quota for {} values {} {}", values_of_quota,
                             tenant.is_full ? "is full with" : "has taken", tenant.stored));
    }
  }

  std::map<const Talk*, Tenant> tenants_;  // looked up only
};

}  // namespace

std::unique_ptr<Workload> tenants_workload() { return std::make_unique<TenantsWorkload>(); }

}  // namespace coterie::trial
