// Commands on the deadlines of the fields of a hash (values/hash.h), as Redis 8 has them: HEXPIRE,
// HTTL, HPERSIST and their kin, and HGETEX, HSETEX, HGETDEL. Deadlines are in log time. One that is
// not after now deletes the field.
#include <utility>

#include "coterie/server/state/commands/current_time.h"
#include "coterie/server/state/commands/field_options.h"
#include "coterie/server/state/commands/handlers.h"

namespace coterie::state {

namespace {

// What is answered for a field.
enum Answer : int8_t { no_field = -2, persistent = -1, refused = 0, changed = 1, deleted = 2 };

// The changes of one command to the hash at its key. When it ends they are announced, each kind
// once. REQUIRES: the key holds no other type
class FieldEdit {
 public:
  FieldEdit(Edit edit, const Execution& x)
      : edit_(std::move(edit)), now_ms_(x.expiry_ms()), order_(field_order_at(x.feature_level())) {}
  FieldEdit(const FieldEdit&) = delete;
  FieldEdit& operator=(const FieldEdit&) = delete;
  ~FieldEdit() {
    if (values_set_) edit_.notify("hset");
    if (!event_.empty()) edit_.notify(event_);
  }

  std::optional<ElementText> find(std::string_view field) const {
    return edit_ ? edit_.record().value.hash().find(field, now_ms_) : std::nullopt;
  }
  // Of a live field; no_deadline for any other.
  int64_t deadline_ms(std::string_view field) const {
    return find(field) ? edit_.record().value.hash().deadline_ms(field) : no_deadline;
  }

  void set(std::string_view field, std::string_view value, int64_t deadline) {
    edit_.change().hash().set(field, value, deadline, order_);
    values_set_ = true;
  }
  // no_deadline takes it away. REQUIRES: the field is live
  Answer set_deadline(std::string_view field, int64_t deadline) {
    if (deadline <= now_ms_) {
      edit_.change().hash().erase(field);
      event_ = "hdel";
      return deleted;
    }
    if (deadline == no_deadline && deadline_ms(field) == no_deadline) return persistent;
    edit_.change().hash().set_deadline(field, deadline, order_);
    event_ = deadline == no_deadline ? "hpersist" : "hexpire";
    return changed;
  }

 private:
  Edit edit_;
  int64_t now_ms_;
  FieldOrder order_;
  bool values_set_ = false;
  std::string_view event_;  // a command gives all its fields one deadline, so there is one
};

void change_deadlines(Execution& x, const Result<FieldOptions>& options) {
  if (!find_typed(x, x.arg(0), ValueType::hash)) return;
  if (!options) return reply_error(x, options.error());
  const int64_t deadline = options->deadline_ms.value_or(no_deadline);
  FieldEdit edit(x.edit(x.arg(0)), x);
  x.reply().array(options->fields.size());
  for (std::string_view field : options->fields) {
    if (!edit.find(field)) {
      x.reply().integer(no_field);
    } else if (option_forbids(options->condition, edit.deadline_ms(field), deadline)) {
      x.reply().integer(refused);
    } else {
      x.reply().integer(edit.set_deadline(field, deadline));
    }
  }
}

template <DeadlineUnit unit, DeadlineBase base>
void hexpire(Execution& x) {
  change_deadlines(
      x, parse_hexpire(x.args().subspan(1), unit, base, deadline_clock(x), x.command().name));
}

void hpersist(Execution& x) { change_deadlines(x, parse_field_list(x.args().subspan(1))); }

// Seconds are rounded up, unlike those of TTL.
template <DeadlineUnit unit, DeadlineBase base>
void httl(Execution& x) {
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  const auto options = parse_field_list(x.args().subspan(1));
  if (!options) return reply_error(x, options.error());
  const HashValue* hash = *record == nullptr ? nullptr : &(*record)->value.hash();
  x.reply().array(options->fields.size());
  for (std::string_view field : options->fields) {
    if (hash == nullptr || !hash->find(field, x.now_ms())) {
      x.reply().integer(no_field);
    } else if (const int64_t deadline = hash->deadline_ms(field); deadline == no_deadline) {
      x.reply().integer(persistent);
    } else {
      const int64_t ms = base == DeadlineBase::relative ? remaining_ms(x, deadline) : deadline;
      x.reply().integer(unit == DeadlineUnit::milliseconds ? ms : (ms + 999) / 1000);
    }
  }
}

void get_and_change_deadlines(Execution& x, const Result<FieldOptions>& options) {
  if (!find_typed(x, x.arg(0), ValueType::hash)) return;
  if (!options) return reply_error(x, options.error());
  FieldEdit edit(x.edit(x.arg(0)), x);
  x.reply().array(options->fields.size());
  for (std::string_view field : options->fields) {
    if (const auto value = edit.find(field)) {
      x.reply().bulk(value->view());
      if (options->deadline_ms) edit.set_deadline(field, *options->deadline_ms);
    } else {
      x.reply().null();
    }
  }
}

void hgetex(Execution& x) {
  get_and_change_deadlines(x, parse_hgetex(x.args().subspan(1), deadline_clock(x)));
}

void hgetdel(Execution& x) {
  auto options = parse_field_list(x.args().subspan(1));
  if (options) options->deadline_ms = x.expiry_ms();
  get_and_change_deadlines(x, options);
}

void hsetex(Execution& x) {
  const auto options = parse_hsetex(x.args().subspan(1), deadline_clock(x), x.feature_level());
  if (!options) return reply_error(x, options.error());
  const auto record = find_typed(x, x.arg(0), ValueType::hash);
  if (!record) return;
  if (options->key_must_exist == (*record == nullptr)) return x.reply().integer(0);
  FieldEdit edit(x.edit_or_create(x.arg(0), ValueType::hash), x);
  const auto pairs = options->fields;
  for (size_t i = 0; options->must_exist && i < pairs.size(); i += 2) {
    if (edit.find(pairs[i]).has_value() != *options->must_exist) return x.reply().integer(0);
  }
  for (size_t i = 0; i < pairs.size(); i += 2) {
    edit.set(pairs[i], pairs[i + 1], options->keep_ttl ? edit.deadline_ms(pairs[i]) : no_deadline);
    if (options->deadline_ms) edit.set_deadline(pairs[i], *options->deadline_ms);
  }
  x.reply().integer(1);
}

constexpr CommandDefinition hash_expiry_definitions[] = {
    {.number = 416,
     .name = "hexpire",
     .arity = -6,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::listed_fields,
     .traits = trait_compares_deadlines,
     .family = Family::hash,
     .summary = "Lets fields of a hash expire after so many seconds.",
     .arguments = "key seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .run = hexpire<DeadlineUnit::seconds, DeadlineBase::relative>},
    {.number = 417,
     .name = "hpexpire",
     .arity = -6,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::listed_fields,
     .traits = trait_compares_deadlines,
     .family = Family::hash,
     .summary = "Lets fields of a hash expire after so many milliseconds.",
     .arguments = "key milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .run = hexpire<DeadlineUnit::milliseconds, DeadlineBase::relative>},
    {.number = 418,
     .name = "hexpireat",
     .arity = -6,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::listed_fields,
     .traits = trait_compares_deadlines,
     .family = Family::hash,
     .summary = "Lets fields of a hash expire at a Unix time in seconds.",
     .arguments = "key unix-time-seconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .run = hexpire<DeadlineUnit::seconds, DeadlineBase::absolute>},
    {.number = 419,
     .name = "hpexpireat",
     .arity = -6,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::listed_fields,
     .traits = trait_compares_deadlines,
     .family = Family::hash,
     .summary = "Lets fields of a hash expire at a Unix time in milliseconds.",
     .arguments =
         "key unix-time-milliseconds [NX | XX | GT | LT] FIELDS numfields field [field ...]",
     .run = hexpire<DeadlineUnit::milliseconds, DeadlineBase::absolute>},
    {.number = 420,
     .name = "httl",
     .arity = -5,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::listed_fields,
     .traits = trait_depends_on_time,
     .family = Family::hash,
     .summary = "The seconds until fields of a hash expire.",
     .arguments = "key FIELDS numfields field [field ...]",
     .run = httl<DeadlineUnit::seconds, DeadlineBase::relative>},
    {.number = 421,
     .name = "hpttl",
     .arity = -5,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::listed_fields,
     .traits = trait_depends_on_time,
     .family = Family::hash,
     .summary = "The milliseconds until fields of a hash expire.",
     .arguments = "key FIELDS numfields field [field ...]",
     .run = httl<DeadlineUnit::milliseconds, DeadlineBase::relative>},
    {.number = 422,
     .name = "hexpiretime",
     .arity = -5,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::listed_fields,
     .traits = trait_depends_on_time,
     .family = Family::hash,
     .summary = "The Unix time in seconds at which fields of a hash expire.",
     .arguments = "key FIELDS numfields field [field ...]",
     .run = httl<DeadlineUnit::seconds, DeadlineBase::absolute>},
    {.number = 423,
     .name = "hpexpiretime",
     .arity = -5,
     .flags = flag_readonly | flag_fast,
     .keys = one_key<key_ro | key_access>,
     .needs = Needs::listed_fields,
     .traits = trait_depends_on_time,
     .family = Family::hash,
     .summary = "The Unix time in milliseconds at which fields of a hash expire.",
     .arguments = "key FIELDS numfields field [field ...]",
     .run = httl<DeadlineUnit::milliseconds, DeadlineBase::absolute>},
    {.number = 424,
     .name = "hpersist",
     .arity = -5,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::listed_fields,
     .family = Family::hash,
     .summary = "Takes the deadlines of fields of a hash away.",
     .arguments = "key FIELDS numfields field [field ...]",
     .run = hpersist},
    {.number = 425,
     .name = "hgetex",
     .arity = -5,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_update>,
     .needs = Needs::listed_fields,
     .family = Family::hash,
     .summary = "The values of fields of a hash; changes their deadlines.",
     .arguments = "key [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
                  "unix-time-milliseconds | PERSIST] FIELDS numfields field [field ...]",
     .run = hgetex},
    {.number = 426,
     .name = "hsetex",
     .arity = -6,
     .flags = flag_write | flag_denyoom | flag_fast,
     .keys = one_key<key_rw | key_update>,
     .needs = Needs::listed_fields,
     .family = Family::hash,
     .summary = "Sets fields of a hash, with a deadline.",
     .arguments =
         "key [NX | XX] [FNX | FXX] [EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT "
         "unix-time-milliseconds | KEEPTTL] FIELDS numfields field value [field value ...]",
     .run = hsetex},
    {.number = 427,
     .name = "hgetdel",
     .arity = -5,
     .flags = flag_write | flag_fast,
     .keys = one_key<key_rw | key_access | key_delete>,
     .needs = Needs::listed_fields,
     .family = Family::hash,
     .summary = "Deletes fields of a hash and returns their values.",
     .arguments = "key FIELDS numfields field [field ...]",
     .run = hgetdel},
};

}  // namespace

std::span<const CommandDefinition> hash_expiry_commands() { return hash_expiry_definitions; }

}  // namespace coterie::state
