// DUMP and RESTORE: a value as bytes that Redis understands, too (dump.h).
#include "coterie/server/state/rdb/dump.h"

#include <algorithm>

#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/options.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

class DumpReply final : public LargeReply {
 public:
  DumpReply(const Value& value, int64_t now_ms, uint16_t feature_level)
      : dump_(value, now_ms, feature_level), cost_{value.elements(), value.content_bytes()} {}

  Cost cost() const override { return cost_; }

  bool write(uint64_t elements, ReplyBuilder& reply) override {
    constexpr uint64_t step = 32;  // so that it stops soon when the payload is too large
    for (uint64_t steps = elements / step + 1; steps > 0; --steps) {
      const bool complete = dump_.advance(step);
      if (complete || dump_.size() > reply.bytes_max()) return reply.bulk(dump_.take()), true;
    }
    return false;
  }

 private:
  Dump dump_;
  Cost cost_;
};

void dump(Execution& x) {
  const Record* record = x.find(x.arg(0));
  if (record == nullptr) return x.reply().null();
  x.reply_large<DumpReply>(record->value, x.now_ms(), x.feature_level());
}

struct RestoreOptions {
  bool replace = false;
  DeadlineBase base = DeadlineBase::relative;
  std::optional<int64_t> idle_s, frequency;
};

Result<int64_t> parse_up_to(std::string_view text, int64_t most, std::string_view complaint) {
  const auto number = parse_integer(text);
  if (number && *number >= 0 && *number <= most) return *number;
  return fail(Fault::invalid, std::string(number ? complaint : errors::not_an_integer));
}

Result<RestoreOptions> parse_restore_options(std::span<const std::string_view> words) {
  RestoreOptions options;
  for (size_t i = 0; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (same_word(words[i], "REPLACE")) {
      options.replace = true;
    } else if (same_word(words[i], "ABSTTL")) {
      options.base = DeadlineBase::absolute;
    } else if (same_word(words[i], "IDLETIME") && has_value && !options.frequency) {
      COTERIE_TRY(idle_s,
                  parse_up_to(words[++i], INT64_MAX, "ERR Invalid IDLETIME value, must be >= 0"));
      options.idle_s = idle_s;
    } else if (same_word(words[i], "FREQ") && has_value && !options.idle_s) {
      COTERIE_TRY(frequency, parse_up_to(words[++i], UINT8_MAX,
                                         "ERR Invalid FREQ value, must be >= 0 and <= 255"));
      options.frequency = frequency;
    } else {
      return fail(Fault::invalid, std::string(errors::syntax));
    }
  }
  return options;
}

Result<int64_t> restored_deadline(const Execution& x, DeadlineBase base) {
  COTERIE_TRY(ttl, parse_up_to(x.arg(1), INT64_MAX, "ERR Invalid TTL value, must be >= 0"));
  if (ttl == 0) return no_deadline;
  return parse_deadline(x.arg(1), DeadlineUnit::milliseconds, base, true, deadline_clock(x),
                        x.command().name);
}

// False: there is no memory for it, which has been answered.
Result<bool> restore_key(Execution& x) {
  const std::string_view key = x.arg(0);
  const int64_t now_ms = x.now_ms();
  COTERIE_TRY(options, parse_restore_options(x.args().subspan(3)));
  if (!options.replace && x.find(key) != nullptr)
    return fail(Fault::refused, "BUSYKEY Target key name already exists.");
  COTERIE_TRY(deadline_ms, restored_deadline(x, options.base));
  bool has_memory = true;
  const rdb::Reader::Allowance allowance = [&](uint64_t bytes) {
    return has_memory = x.may_grow(bytes);
  };
  const DeadlineClock clock = deadline_clock(x);
  auto restored = restore_value(x.arg(2), clock.clocks_ms(), x.feature_level(), &allowance,
                                x.expiry_ms() < now_ms);
  if (!has_memory) return false;
  COTERIE_TRY(value, std::move(restored));
  if (clock.ahead_ms > 0 && value.is(ValueType::hash) &&
      value.hash().expired(clock.caught_up_ms()) > 0)
    return clock.refusal();
  if (!x.may_grow(value.footprint())) return false;
  const bool replaced = x.erase(key);
  if (deadline_ms <= x.expiry_ms() || value.elements() == 0) {
    if (replaced) x.notify(EventClass::generic, "del", key);
    return true;
  }
  x.put(key, std::move(value), deadline_ms);
  KeyUsage& usage = x.peek(key)->usage;
  if (options.idle_s) usage.set(now_ms - std::min(*options.idle_s, now_ms / 1000) * 1000);
  if (options.frequency) usage.set(now_ms, static_cast<uint8_t>(*options.frequency));
  x.notify(EventClass::generic, "restore", key);
  x.pushed(key);
  return true;
}

void restore(Execution& x) {
  const Result<bool> restored = restore_key(x);
  if (!restored) return reply_error(x, restored.error());
  if (*restored) x.reply().simple("OK");
}

constexpr CommandDefinition dump_definitions[] = {
    {.number = 223,
     .name = "dump",
     .arity = 2,
     .flags = flag_readonly | flag_large_reply,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::all_elements,
     .traits = trait_depends_on_time,
     .family = Family::generic,
     .tips = tip_nondeterministic_output,
     .summary = "The value of a key as a payload for RESTORE, in Redis' format.",
     .arguments = "key",
     .run = dump},
    {.number = 224,
     .name = "restore",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_ow | key_update>,
     .needs = Needs::key_only,
     .traits = trait_depends_on_time,
     .family = Family::generic,
     .categories = acl_keyspace | acl_dangerous,
     .script_cost = {CostUnit::bytes, 16},
     .summary = "Makes a key from a payload of DUMP.",
     .arguments = "key milliseconds payload [REPLACE] [ABSTTL] [IDLETIME seconds | FREQ frequency]",
     .run = restore},
    {.number = 225,
     .name = "restore-asking",
     .arity = -4,
     .flags = flag_write | flag_denyoom,
     .keys = one_key<key_ow | key_update>,
     .needs = Needs::key_only,
     .family = Family::server,
     .categories = acl_keyspace | acl_dangerous,
     .script_cost = {CostUnit::bytes, 16},
     .summary = "The same as RESTORE; MIGRATE of a Redis Cluster sends it.",
     .arguments = "key milliseconds payload [REPLACE] [ABSTTL] [IDLETIME seconds | FREQ frequency]",
     .run = restore},
};

}  // namespace

std::span<const CommandDefinition> dump_commands() { return dump_definitions; }

}  // namespace coterie::state
