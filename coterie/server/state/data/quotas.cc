// See quotas.h.
#include "coterie/server/state/data/quotas.h"

#include <set>
#include <tuple>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/setting_syntax.h"
#include "coterie/server/state/format/snapshot_format.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state {

namespace {

constexpr uint8_t in_all_databases = 255;
constexpr int64_t quota_bytes_most = int64_t{1} << 60;

bool comes_before(const Quota& a, const Quota& b) {
  return std::tie(a.prefix, a.db) < std::tie(b.prefix, b.db);
}

// Names stand in errors and in INFO as they are.
bool is_quota_name(std::string_view name) {
  return !name.empty() && name.size() <= Quotas::name_bytes_max &&
         std::ranges::all_of(name, [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  c == '-' || c == '_' || c == '.';
         });
}

Result<int64_t> parse_quota_number(std::string_view what, SettingSyntax form,
                                   std::string_view text) {
  auto number = form.parse(text);
  if (number) return number;
  return fail(Fault::invalid, fmt::format("ERR {}: {}", what, number.error().message));
}

Result<Quota> parse_quota(std::span<const std::string_view> words, uint32_t& step_keys) {
  const auto wrong_syntax = [] {
    return fail(Fault::invalid,
                "ERR syntax error: the command is COTERIE SETQUOTA name bytes [PREFIX prefix] [DB "
                "db] [STEP keys], with each option at most once");
  };
  if (words.size() < 2 || words.size() % 2 != 0) return wrong_syntax();
  if (!is_quota_name(words[0])) {
    return fail(Fault::invalid,
                fmt::format("ERR the name of a quota has 1 to {} letters, digits, '-', '_' or '.'",
                            Quotas::name_bytes_max));
  }
  COTERIE_TRY(bytes, parse_quota_number("the size", syntax::bytes(1, quota_bytes_most), words[1]));
  Quota quota{std::string(words[0]), {}, {}, static_cast<uint64_t>(bytes)};
  bool has_step = false;
  for (size_t i = 2; i < words.size(); i += 2) {
    const std::string_view value = words[i + 1];
    if (same_word(words[i], "prefix") && quota.prefix.empty()) {
      if (value.empty() || value.size() > Quotas::prefix_bytes_max) {
        return fail(Fault::invalid,
                    fmt::format("ERR a prefix has 1 to {} bytes", Quotas::prefix_bytes_max));
      }
      // Copied from an ACL rule, it would silently limit nothing.
      if (value.ends_with('*'))
        return fail(Fault::invalid, "ERR a prefix is not a pattern: leave out the * at its end");
      quota.prefix = value;
    } else if (same_word(words[i], "db") && !quota.db) {
      COTERIE_TRY(db, parse_quota_number("DB", syntax::integer(0, databases - 1), value));
      quota.db = static_cast<uint8_t>(db);
    } else if (same_word(words[i], "step") && !std::exchange(has_step, true)) {
      COTERIE_TRY(keys,
                  parse_quota_number("STEP", syntax::integer(1, Quotas::step_keys_max), value));
      step_keys = static_cast<uint32_t>(keys);
    } else {
      return wrong_syntax();
    }
  }
  if (!quota.prefix.empty() || quota.db) return quota;
  return fail(Fault::invalid,
              "ERR a quota needs a PREFIX or a DB: all keys together have maxmemory");
}

std::vector<Quota> quotas_but(const StateData& state, std::string_view name) {
  std::vector<Quota> others = state.quotas != nullptr ? state.quotas->all : std::vector<Quota>();
  std::erase_if(others, [&](const Quota& quota) { return quota.name == name; });
  return others;
}

// REQUIRES: `all` is sorted; `step_keys` is given if it has a new prefix
void install_quotas(StateData& state, std::vector<Quota> all, std::optional<uint32_t> step_keys) {
  const PrefixMeter* old = state.keyspace.meter();
  std::vector<PrefixMeter::Prefix> prefixes;
  for (const Quota& quota : all) {
    if (quota.prefix.empty() || (!prefixes.empty() && prefixes.back().text == quota.prefix))
      continue;
    const size_t number = old != nullptr ? old->find(quota.prefix) : PrefixMeter::none;
    prefixes.push_back(number != PrefixMeter::none ? old->prefix(number)
                                                   : PrefixMeter::Prefix{quota.prefix});
  }
  PrefixMeter::Pass pass = old != nullptr ? old->pass() : PrefixMeter::Pass{};
  pass.step_keys = step_keys.value_or(pass.step_keys);
  state.keyspace.set_meter(
      prefixes.empty() ? nullptr : std::make_shared<PrefixMeter>(std::move(prefixes), pass, old));
  state.quotas = all.empty() ? nullptr : std::make_shared<const Quotas>(Quotas{std::move(all)});
}

PrefixMeter::Phase phase_of_quota(const Keyspace& keyspace, const Quota& quota) {
  if (quota.prefix.empty()) return PrefixMeter::Phase::counted;
  return keyspace.meter()->prefix(keyspace.meter()->find(quota.prefix)).phase;
}

Footprint footprint_in(const Keyspace& keyspace, const Quota& quota, uint8_t db) {
  if (quota.prefix.empty()) return keyspace.footprint(db);
  return keyspace.meter()->bytes(keyspace.meter()->find(quota.prefix), db);
}

}  // namespace

Footprint footprint_of(const Keyspace& keyspace, const Quota& quota) {
  if (quota.db) return footprint_in(keyspace, quota, *quota.db);
  const size_t number = keyspace.meter()->find(quota.prefix);
  Footprint bytes;
  for (uint8_t db = 0; db < databases; ++db) bytes += keyspace.meter()->bytes(number, db);
  return bytes;
}

uint64_t used_bytes(const StateData& state, const Quota& quota, uint8_t db) {
  return charged_bytes(state, footprint_in(state.keyspace, quota, db));
}

uint64_t used_bytes(const StateData& state, const Quota& quota) {
  return charged_bytes(state, footprint_of(state.keyspace, quota));
}

void raise_quotas_by_credit(StateData& state) {
  if (state.quotas == nullptr) return;
  Quotas raised = *state.quotas;
  for (Quota& quota : raised.all) {
    const uint64_t credit =
        footprint_of(state.keyspace, quota).heap_at(state.feature_level) - used_bytes(state, quota);
    quota.bytes_max = std::min<uint64_t>(quota.bytes_max + credit, quota_bytes_most);
  }
  state.quotas = std::make_shared<const Quotas>(std::move(raised));
}

bool is_counted(const Keyspace& keyspace, const Quota& quota) {
  return phase_of_quota(keyspace, quota) == PrefixMeter::Phase::counted;
}

bool is_counting(const Keyspace& keyspace) {
  return keyspace.meter() != nullptr && keyspace.meter()->counting();
}

Result<void> set_quota(StateData& state, std::span<const std::string_view> words) {
  uint32_t step_keys = Quotas::step_keys_usual;
  COTERIE_TRY(quota, parse_quota(words, step_keys));
  std::vector<Quota> all = quotas_but(state, quota.name);
  if (all.size() >= Quotas::count_max) {
    return fail(Fault::refused, fmt::format("ERR there can be at most {} quotas: delete one first",
                                            Quotas::count_max));
  }
  const auto place = std::lower_bound(all.begin(), all.end(), quota, comes_before);
  if (place != all.end() && !comes_before(quota, *place)) {
    return fail(Fault::refused,
                fmt::format("ERR the quota '{}' covers the same keys: change or delete that one",
                            place->name));
  }
  all.insert(place, std::move(quota));
  // With few keys the quota holds from the next command on. During a pass no step is added, so that
  // an entry which sets many quotas stays short.
  const bool idle = !is_counting(state.keyspace);
  install_quotas(state, std::move(all), step_keys);
  if (idle && is_counting(state.keyspace)) state.keyspace.count_for_meter();
  return {};
}

bool delete_quota(StateData& state, std::string_view name) {
  std::vector<Quota> others = quotas_but(state, name);
  if (state.quotas == nullptr || others.size() == state.quotas->all.size()) return false;
  install_quotas(state, std::move(others), std::nullopt);
  return true;
}

void write_quotas(const StateData& state, snapshot::FrameWriter& frame) {
  if (state.quotas == nullptr) return;
  const PrefixMeter* meter = state.keyspace.meter();
  const PrefixMeter::Pass pass = meter != nullptr ? meter->pass() : PrefixMeter::Pass{};
  frame.begin(snapshot::FrameKind::quotas);
  frame.put(pass.position);
  frame.put(pass.step_keys);
  for (const Quota& quota : state.quotas->all) {
    frame.put_bytes(quota.name);
    frame.put_bytes(quota.prefix);
    frame.put(quota.db.value_or(in_all_databases));
    frame.put(quota.bytes_max);
    frame.put(static_cast<uint8_t>(phase_of_quota(state.keyspace, quota)));
  }
  frame.end();
}

// The counters come about as the keys are loaded.
bool read_quotas(StateData& state, snapshot::FrameReader& in) {
  if (state.quotas != nullptr || state.keyspace.memory_bytes() > 0) return false;
  const PrefixMeter::Pass pass{in.get<uint64_t>(), in.get<uint32_t>()};
  std::vector<Quota> all;
  std::vector<PrefixMeter::Prefix> prefixes;
  std::set<std::string> names;
  while (in.ok() && !in.at_end()) {
    Quota quota;
    quota.name = in.get_bytes();
    quota.prefix = in.get_bytes();
    if (const auto db = in.get<uint8_t>(); db != in_all_databases) quota.db = db;
    quota.bytes_max = in.get<uint64_t>();
    const auto phase = static_cast<PrefixMeter::Phase>(in.get<uint8_t>());
    if (!is_quota_name(quota.name) || !names.insert(quota.name).second ||
        quota.prefix.size() > Quotas::prefix_bytes_max || quota.db.value_or(0) >= databases ||
        (quota.prefix.empty() && !quota.db) || quota.bytes_max > quota_bytes_most ||
        phase > PrefixMeter::Phase::waiting || all.size() == Quotas::count_max ||
        (!all.empty() && !comes_before(all.back(), quota)))
      return false;
    if (!quota.prefix.empty() && (prefixes.empty() || prefixes.back().text != quota.prefix))
      prefixes.push_back({quota.prefix, phase});
    all.push_back(std::move(quota));
  }
  if (all.empty() || pass.position >= PrefixMeter::end_position) return false;
  if (!prefixes.empty()) {
    if (pass.step_keys == 0 || pass.step_keys > Quotas::step_keys_max) return false;
    state.keyspace.set_meter(std::make_shared<PrefixMeter>(std::move(prefixes), pass));
  }
  state.quotas = std::make_shared<const Quotas>(Quotas{std::move(all)});
  return true;
}

void add_quotas_to(Digest& digest, const StateData& state) {
  if (state.quotas == nullptr) return;
  for (const Quota& quota : state.quotas->all) {
    digest.add(quota.name);
    digest.add(quota.prefix);
    digest.add(quota.db.value_or(in_all_databases));
    digest.add(quota.bytes_max);
  }
}

}  // namespace coterie::state
