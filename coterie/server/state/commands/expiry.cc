// Commands on the deadlines of keys. Deadlines and answers are in log time: the stamp of the entry
// that is applied, or of the newest applied one for reads. The time that remains is counted from
// the present (current_time.h).
#include <algorithm>

#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/commands/options.h"

namespace coterie::state {

namespace {

void expire_by(Execution& x, DeadlineUnit unit, DeadlineBase base) {
  const auto options = parse_expire_options(x.args().subspan(2));
  if (!options) return reply_error(x, options.error());
  const auto deadline =
      parse_deadline(x.arg(1), unit, base, false, deadline_clock(x), x.command().name);
  if (!deadline) return reply_error(x, deadline.error());
  const Record* record = x.find(x.arg(0));
  if (record == nullptr || option_forbids(*options, record->deadline_ms(), *deadline))
    return x.reply().integer(0);
  x.set_deadline(x.arg(0), *deadline);
  x.reply().integer(1);
}
void expire(Execution& x) { expire_by(x, DeadlineUnit::seconds, DeadlineBase::relative); }
void pexpire(Execution& x) { expire_by(x, DeadlineUnit::milliseconds, DeadlineBase::relative); }
void expireat(Execution& x) { expire_by(x, DeadlineUnit::seconds, DeadlineBase::absolute); }
void pexpireat(Execution& x) { expire_by(x, DeadlineUnit::milliseconds, DeadlineBase::absolute); }

// -2: no such key; -1: it does not expire.
void reply_time(Execution& x, DeadlineUnit unit, DeadlineBase base) {
  const Record* record = x.peek(x.arg(0));
  if (record == nullptr) return x.reply().integer(-2);
  if (record->deadline_ms() == no_deadline) return x.reply().integer(-1);
  const int64_t ms = base == DeadlineBase::relative ? remaining_ms(x, record->deadline_ms())
                                                    : record->deadline_ms();
  x.reply().integer(unit == DeadlineUnit::milliseconds ? ms
                                                       : ms / 1000 + (ms % 1000 >= 500 ? 1 : 0));
}
void ttl(Execution& x) { reply_time(x, DeadlineUnit::seconds, DeadlineBase::relative); }
void pttl(Execution& x) { reply_time(x, DeadlineUnit::milliseconds, DeadlineBase::relative); }
void expiretime(Execution& x) { reply_time(x, DeadlineUnit::seconds, DeadlineBase::absolute); }
void pexpiretime(Execution& x) {
  reply_time(x, DeadlineUnit::milliseconds, DeadlineBase::absolute);
}

void persist(Execution& x) {
  const Record* record = x.find(x.arg(0));
  if (record == nullptr || record->deadline_ms() == no_deadline) return x.reply().integer(0);
  x.set_deadline(x.arg(0), no_deadline);
  x.reply().integer(1);
}

constexpr CommandDefinition expiry_definitions[] = {
    {.number = 204,
     .name = "expire",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::key_only,
     .traits = trait_compares_deadlines,
     .family = Family::generic,
     .summary = "Sets the time to live of a key in seconds.",
     .arguments = "key seconds [NX | XX | GT | LT]",
     .run = expire},
    {.number = 205,
     .name = "pexpire",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::key_only,
     .traits = trait_compares_deadlines,
     .family = Family::generic,
     .summary = "Sets the time to live of a key in milliseconds.",
     .arguments = "key milliseconds [NX | XX | GT | LT]",
     .run = pexpire},
    {.number = 206,
     .name = "expireat",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::key_only,
     .traits = trait_compares_deadlines,
     .family = Family::generic,
     .summary = "Sets the moment at which a key expires.",
     .arguments = "key unix-seconds [NX | XX | GT | LT]",
     .run = expireat},
    {.number = 207,
     .name = "pexpireat",
     .arity = -3,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::key_only,
     .traits = trait_compares_deadlines,
     .family = Family::generic,
     .summary = "Sets the moment at which a key expires, in milliseconds.",
     .arguments = "key unix-milliseconds [NX | XX | GT | LT]",
     .run = pexpireat},
    {.number = 208,
     .name = "ttl",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::key_only,
     .traits = trait_depends_on_time,
     .family = Family::generic,
     .tips = tip_nondeterministic_output,
     .summary = "The time to live of a key in seconds.",
     .arguments = "key",
     .run = ttl},
    {.number = 209,
     .name = "pttl",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::key_only,
     .traits = trait_depends_on_time,
     .family = Family::generic,
     .tips = tip_nondeterministic_output,
     .summary = "The time to live of a key in milliseconds.",
     .arguments = "key",
     .run = pttl},
    {.number = 210,
     .name = "expiretime",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::key_only,
     .traits = trait_depends_on_time,
     .family = Family::generic,
     .summary = "The moment at which a key expires, in Unix seconds.",
     .arguments = "key",
     .run = expiretime},
    {.number = 211,
     .name = "pexpiretime",
     .arity = 2,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::key_only,
     .traits = trait_depends_on_time,
     .family = Family::generic,
     .summary = "The moment at which a key expires, in Unix milliseconds.",
     .arguments = "key",
     .run = pexpiretime},
    {.number = 212,
     .name = "persist",
     .arity = 2,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::key_only,
     .family = Family::generic,
     .summary = "Removes the time to live of a key.",
     .arguments = "key",
     .run = persist},
};

}  // namespace

std::span<const CommandDefinition> expiry_commands() { return expiry_definitions; }

}  // namespace coterie::state
