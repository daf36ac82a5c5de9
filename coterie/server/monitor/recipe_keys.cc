// See recipe_keys.h.
#include "coterie/server/monitor/recipe_keys.h"

#include <algorithm>
#include <charconv>
#include <tuple>

#include "coterie/server/monitor/packed_record.h"
#include "coterie/server/state/data/state_data.h"

namespace coterie::monitor {

namespace {

using Member = ResidentKeys::Member;

constexpr std::string_view schedule_key_ending = ":schedule:";
// A queue exists while it has one of these keys. It is counted at the first that it has.
constexpr std::array<std::string_view, 4> queue_signs{":jobs", ":done", "", ":schedules"};
constexpr size_t job_order_bytes = 19;  // before the id, in the sets of waiting jobs
constexpr size_t priorities_searched = 8;
constexpr size_t requests_searched = 16, requests_named = 5;  // of holders, and of waiters
constexpr size_t instances_searched = 1'000, instances_named = 10;

uint64_t ms_between(int64_t from, int64_t to) {
  return static_cast<uint64_t>(std::max<int64_t>(to - from, 0));
}

std::string cut_work_text(std::string_view text) {
  size_t size = 100;
  if (text.size() <= size) return std::string(text);
  while (size > 97 && (static_cast<uint8_t>(text[size]) & 0xc0) == 0x80)
    --size;  // within a character
  return std::string(text.substr(0, size)) + "…";
}

// Takes the digits at the front of the text, and the blank behind them.
std::optional<int64_t> take_decimal(std::string_view& text) {
  uint64_t value = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc()) return {};
  text.remove_prefix(std::min(text.size(), static_cast<size_t>(end - text.data()) + 1));
  return bounded_number(static_cast<double>(value));
}

std::optional<std::string_view> first_queue_sign(ResidentKeys& keys) {
  for (const std::string_view ending : queue_signs) {
    const bool is_hash = ending.empty() || ending == ":jobs";
    if ((is_hash ? keys.hash(ending) : keys.sorted_set(ending)) != nullptr) return ending;
  }
  return {};
}

// Jobs wait in the order of their arrival within each priority, so the oldest is the first of one of them.
// It searches the highest priorities. INT64_MAX: there is no job.
int64_t oldest_waiting_job(ResidentKeys& keys, ResidentKeys::Value set) {
  int64_t oldest = INT64_MAX;
  const ResidentKeys::Value records = set == nullptr ? nullptr : keys.hash(":jobs");
  uint64_t rank = 0;
  for (size_t i = 0; i < priorities_searched; ++i) {
    const std::vector<Member> first = keys.range(set, rank, 1);
    if (first.empty() || first[0].name.size() <= job_order_bytes) break;
    const std::string packed =
        keys.field(records, first[0].name.substr(job_order_bytes)).value_or("");
    PackedRecord job(packed);
    job.skip(3);
    const int64_t put_at = job.number();
    job.skip(5);
    const int64_t retried_at = job.number();
    if (job.ok()) oldest = std::min(oldest, std::max(put_at, retried_at));
    const uint64_t next = keys.count_up_to(set, first[0].score);
    if (next <= rank) break;
    rank = next;
  }
  return oldest;
}

int64_t score_at(ResidentKeys& keys, ResidentKeys::Value set, uint64_t rank) {
  const std::vector<Member> found = keys.range(set, rank, 1);
  return found.empty() ? 0 : bounded_number(found[0].score);
}

std::optional<WorkItem> read_schedule(const RecipeKey& key, ResidentKeys& keys, int64_t now_ms) {
  const ResidentKeys::Value definition = keys.hash(key.ending);
  if (keys.sorted_set(":schedules") == nullptr) return {};
  const auto text = [&](std::string_view name) {
    return keys.field(definition, name).value_or("");
  };
  const auto number = [&](std::string_view name) {
    const std::string digits = text(name);
    std::string_view rest = digits;
    return take_decimal(rest).value_or(0);
  };
  const std::string expression = text("expression");
  WorkItem item{.schedule = std::string(key.ending.substr(schedule_key_ending.size())),
                .detail = cut_work_text(expression + " " + text("zone")),
                .time_ms = bounded_number(static_cast<double>(number("next")) * 1e3),
                .figures = {.schedules = 1}};
  item.figures.late_ms = item.time_ms == 0 ? 0 : ms_between(item.time_ms, now_ms);
  item.figures.overdue_schedules = item.figures.late_ms > static_cast<uint64_t>(number("grace"));
  if (expression.empty()) return {};
  return item;
}

// A lock or an election. Requests whose leases have ended stay in the line until the next call.
std::optional<WorkItem> read_line(WorkKind kind, ResidentKeys& keys, int64_t now_ms) {
  const ResidentKeys::Value records = keys.hash(""), order = keys.sorted_set(":order"),
                            leases = keys.sorted_set(":leases");
  if (order == nullptr || leases == nullptr) return {};
  const std::string packed = keys.field(records, "state").value_or("");
  PackedRecord line(packed);
  line.skip();
  const auto held = static_cast<uint64_t>(line.number());
  WorkItem item{.amount = static_cast<uint64_t>(line.number())};
  const uint64_t alive =
      ResidentKeys::size(leases) - keys.count_up_to(leases, static_cast<double>(now_ms));
  if (!line.ok() || alive == 0) return {};
  // Returns how many of those that it has looked at are dead.
  const auto name_requests = [&](uint64_t first, uint64_t count, const char* state) {
    uint64_t named = 0, dead = 0;
    for (const Member& owner : keys.range(order, first, std::min(count, requests_searched))) {
      const uint64_t left =
          ms_between(now_ms, bounded_number(keys.score(leases, owner.name).value_or(0)));
      dead += left == 0 ? 1 : 0;
      if (left == 0 || named++ >= requests_named) continue;
      const std::string bytes = keys.field(records, "request:" + owner.name).value_or("");
      PackedRecord request(bytes);
      request.skip(2);
      const auto token = static_cast<uint64_t>(request.number());
      request.skip();
      const uint64_t age = ms_between(request.number(), now_ms);
      item.parties.push_back({cut_work_text(owner.name), state, cut_work_text(request.text()),
                              token, request.ok() ? age : 0, left});
    }
    return dead;
  };
  const uint64_t holders = std::min(alive, held - name_requests(0, held, "holder"));
  const size_t first_waiter = item.parties.size();
  name_requests(held, requests_searched, "waiter");
  if (kind == WorkKind::election) {
    item.figures = {.elections = 1, .candidates = alive - holders};
  } else {
    item.figures = {.locks = 1, .holders = holders, .waiters = alive - holders};
    if (first_waiter < item.parties.size())
      item.figures.longest_wait_ms = item.parties[first_waiter].age_ms;
  }
  return item;
}

std::optional<WorkParty> read_instance(std::string_view address, std::string_view packed,
                                       int64_t now_ms) {
  WorkParty instance{cut_work_text(address), ""};
  int64_t expires = 0, since = 0;
  PackedRecord record(packed);
  for (uint64_t pairs = record.map(); pairs > 0 && record.ok(); --pairs) {
    const std::string_view name = record.text();
    if (name == "state" || name == "zone") {
      (name == "state" ? instance.state : instance.detail) = cut_work_text(record.text());
    } else if (name == "expires" || name == "since") {
      (name == "since" ? since : expires) = record.number();
    } else {
      record.skip();
    }
  }
  if (!record.ok() || instance.state.empty() || expires == 0) return {};
  instance.lease_left_ms = ms_between(now_ms, expires);
  if (instance.lease_left_ms == 0) instance.state = "expired";
  instance.age_ms = ms_between(instance.lease_left_ms == 0 ? expires : since, now_ms);
  return instance;
}

std::optional<WorkItem> read_service(ResidentKeys& keys, int64_t now_ms) {
  WorkItem item{.figures = {.services = 1}};
  bool is_changing = false;  // as in a deployment
  const auto is_listed_before = [](const WorkParty& one, const WorkParty& other) {
    const bool is_up = one.state == "up", other_is_up = other.state == "up";
    return std::tie(is_up, one.name) < std::tie(other_is_up, other.name);
  };
  const auto note = [&](std::string_view address, std::string_view packed) {
    const std::optional<WorkParty> one = read_instance(address, packed, now_ms);
    if (!one) return;
    ++(one->state == "up" ? item.figures.healthy : item.figures.unhealthy);
    if (one->state == "starting" || one->state == "stopping")
      is_changing = is_changing || one->age_ms < work_patience_ms;
    std::vector<WorkParty>& listed = item.parties;
    listed.insert(std::upper_bound(listed.begin(), listed.end(), *one, is_listed_before), *one);
    if (listed.size() > instances_named) listed.pop_back();
  };
  keys.visit_fields(keys.hash(""), instances_searched, note);
  if (item.parties.empty()) return {};
  item.figures.down_services = item.figures.healthy == 0 && !is_changing;
  return item;
}

// Only one that is not closed.
std::optional<WorkItem> read_breaker(ResidentKeys& keys) {
  const std::string text = keys.short_string("");
  const std::string state = text.substr(0, text.find(' '));
  if ((state != "open" && state != "half-open") || state == text) return {};
  std::string_view rest = std::string_view(text).substr(state.size() + 1);
  const std::optional<int64_t> period = take_decimal(rest), failures = take_decimal(rest),
                               due = take_decimal(rest);
  if (!period || !failures || !due) return {};
  return WorkItem{.detail = state,
                  .amount = static_cast<uint64_t>(*failures),
                  .time_ms = *due,
                  .figures = {.open_breakers = 1}};
}

std::string_view name_in_recipe_key(WorkKind kind, std::string_view base) {
  const size_t start = work_key_prefix(kind).size();
  return base.substr(start, base.size() - start - 1);
}

}  // namespace

std::optional<RecipeKey> recipe_key(std::string_view key) {
  using enum WorkKind;
  if (!key.starts_with("coterie:")) return {};
  for (const WorkKind kind : {queue, lock, election, service, breaker}) {
    if (!key.starts_with(work_key_prefix(kind))) continue;
    const size_t end = key.find('}');
    if (end == key.npos || end == work_key_prefix(kind).size()) return {};
    RecipeKey found{kind, key.substr(0, end + 1), key.substr(end + 1)};
    if (kind == queue && found.ending.starts_with(schedule_key_ending)) found.kind = schedule;
    if (found.kind == schedule || found.ending.empty() ||
        (kind == queue && std::ranges::count(queue_signs, found.ending) > 0))
      return found;
  }
  return {};
}

bool is_in_use(WorkKind kind, const state::State& replica) {
  static constexpr std::array<std::string_view, work_kinds> libraries{
      "coterie_queue_v1",    "coterie_schedule_v1", "coterie_lock_v1",
      "coterie_election_v1", "coterie_registry_v1", "coterie_breaker_v1"};
  return replica.data().libraries.find(libraries.at(static_cast<size_t>(kind))) != nullptr ||
         (kind == WorkKind::queue && is_in_use(WorkKind::schedule, replica));
}

std::optional<WorkItem> read_queue(std::string_view name, ResidentKeys& keys, int64_t now_ms) {
  if (!first_queue_sign(keys)) return {};
  const auto size = ResidentKeys::size;
  const ResidentKeys::Value waiting = keys.sorted_set(":waiting"), done = keys.sorted_set(":done"),
                            suspects = keys.sorted_set(":suspects"),
                            dead = keys.sorted_set(":dead"), delayed = keys.sorted_set(":delayed"),
                            running = keys.sorted_set(":running");
  const uint64_t due = keys.count_up_to(delayed, static_cast<double>(now_ms));
  const uint64_t abandoned = keys.count_up_to(running, static_cast<double>(now_ms));
  WorkItem item{.name = std::string(name),
                .figures = {.queues = 1,
                            .waiting = size(waiting) + size(suspects) + due,
                            .delayed = size(delayed) - due,
                            .blocked = size(keys.sorted_set(":blocked")),
                            .running = size(running),
                            .dead = size(dead),
                            .queues_with_dead_letters = dead != nullptr}};
  // Only a worker moves a job on when its delay or its lease has ended.
  const int64_t oldest =
      std::min({oldest_waiting_job(keys, waiting), oldest_waiting_job(keys, suspects),
                due > 0 ? score_at(keys, delayed, 0) : INT64_MAX,
                abandoned > 0 ? score_at(keys, running, 0) : INT64_MAX});
  if (oldest == INT64_MAX) return item;
  item.time_ms = oldest;
  item.figures.oldest_job_ms = ms_between(oldest, now_ms);
  item.worked_ms = abandoned < size(running) ? now_ms
                                             : std::max(score_at(keys, done, size(done) - 1),
                                                        score_at(keys, dead, size(dead) - 1));
  judge_attendance(item, now_ms);
  return item;
}

void judge_attendance(WorkItem& queue, int64_t now_ms) {
  queue.figures.unattended_queues =
      queue.figures.oldest_job_ms > work_patience_ms && now_ms - queue.worked_ms > work_patience_ms;
}

std::optional<WorkItem> read_object(const RecipeKey& key, ResidentKeys& keys, int64_t now_ms) {
  const std::string_view name = name_in_recipe_key(key.kind, key.base);
  if (key.kind == WorkKind::queue)
    return first_queue_sign(keys) == key.ending ? read_queue(name, keys, now_ms) : std::nullopt;
  std::optional<WorkItem> item = key.kind == WorkKind::schedule  ? read_schedule(key, keys, now_ms)
                                 : key.kind == WorkKind::service ? read_service(keys, now_ms)
                                 : key.kind == WorkKind::breaker
                                     ? read_breaker(keys)
                                     : read_line(key.kind, keys, now_ms);
  if (!item) return {};
  item->kind = key.kind;
  item->name = name;
  return item;
}

std::optional<WorkItem> awaited_service(const state::State& replica, uint8_t db,
                                        std::string_view key) {
  constexpr std::string_view ending = ":changes";
  if (!key.ends_with(ending)) return {};
  const std::optional<RecipeKey> own = recipe_key(key.substr(0, key.size() - ending.size()));
  if (!own || own->kind != WorkKind::service ||
      ResidentKeys(replica, db, own->base).hash("") != nullptr)
    return {};
  return WorkItem{.kind = WorkKind::service,
                  .name = std::string(name_in_recipe_key(own->kind, own->base)),
                  .figures = {.services = 1, .down_services = 1}};
}

}  // namespace coterie::monitor
