// OBJECT: about a value, not its content. Coterie has none of Redis' encodings. Tools take their
// names as classes of size, so ENCODING answers the one that Redis 7.2, with its default settings,
// would choose for the value as it is now.
#include "coterie/server/state/commands/object.h"

#include <algorithm>

#include "coterie/server/state/commands/handlers.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/text/numbers.h"
#include "coterie/server/state/values/stored_values.h"

namespace coterie::state {

namespace {

constexpr uint64_t embedded_bytes_max = 44, packed_element_bytes_max = 64;
constexpr uint64_t packed_members_max = 128, packed_fields_max = 512, packed_integers_max = 512;
constexpr uint64_t packed_list_bytes_max = 8192;

bool is_short(std::string_view element) { return element.size() <= packed_element_bytes_max; }

// Whether there are at most `most` elements from rank `first` on, and each passes the test.
template <class Collection, class Test>
bool few_and_all(const Collection& collection, uint64_t first, uint64_t most, Test&& test) {
  if (collection.size() - first > most) return false;
  for (uint64_t rank = first; rank < collection.size(); ++rank) {
    if (!test(collection.at(rank))) return false;
  }
  return true;
}

std::string_view encoding_of(std::string_view string) {
  if (parse_integer(string)) return "int";
  return string.size() <= embedded_bytes_max ? "embstr" : "raw";
}

std::string_view encoding_of(const ListValue& list) {
  constexpr uint64_t framing_bytes = 2;
  uint64_t bytes = 0;
  const auto fits = [&](const ElementText& one) {
    return (bytes += one.size() + framing_bytes) <= packed_list_bytes_max;
  };
  return few_and_all(list, 0, packed_list_bytes_max / framing_bytes, fits) ? "listpack"
                                                                           : "quicklist";
}

std::string_view encoding_of(const SetValue& set) {
  const auto is_integer = [](const ElementText& one) {
    return parse_integer(one.view()).has_value();
  };
  if (few_and_all(set, 0, packed_integers_max, is_integer)) return "intset";
  const auto fits = [](const ElementText& one) { return is_short(one.view()); };
  return few_and_all(set, 0, packed_members_max, fits) ? "listpack" : "hashtable";
}

std::string_view encoding_of(const SortedSetValue& set) {
  const auto fits = [](const ScoredMember& one) { return is_short(one.member.view()); };
  return few_and_all(set, 0, packed_members_max, fits) ? "listpack" : "skiplist";
}

std::string_view encoding_of(const HashValue& hash, int64_t now_ms) {
  const auto fits = [](const FieldText& one) {
    return is_short(one.field.view()) && is_short(one.value.view());
  };
  return few_and_all(hash, hash.expired(now_ms), packed_fields_max, fits) ? "listpack"
                                                                          : "hashtable";
}

void encoding(Execution& x) {
  const Record* record = x.peek(x.arg(0));
  if (record == nullptr) return x.reply().null();
  const Value& value = record->value;
  switch (value.type()) {
    case ValueType::string:
      return x.reply().bulk(encoding_of(value.string()));
    case ValueType::paged_string:
    case ValueType::json:
    case ValueType::vector_set:
    case ValueType::bloom_filter:
      return x.reply().bulk("raw");
    case ValueType::list:
      return x.reply().bulk(encoding_of(value.list()));
    case ValueType::set:
      return x.reply().bulk(encoding_of(value.set()));
    case ValueType::sorted_set:
      return x.reply().bulk(encoding_of(value.sorted_set()));
    case ValueType::hash:
      return x.reply().bulk(encoding_of(value.hash(), x.now_ms()));
    default:
      return x.reply().bulk(type_name(value.type()));
  }
}

// What copies share in memory differs from node to node; to commands each key has its own value.
void refcount(Execution& x) {
  x.peek(x.arg(0)) == nullptr ? x.reply().null() : x.reply().integer(1);
}

constexpr KeySpecification key_of_object[] = {{.flags = key_ro, .begin = 2}};

void want_encoded_value(const StateData& state, uint8_t db, std::span<const std::string_view> args,
                        WantedValues& wanted) {
  const Record* record = state.keyspace.find(db, KeyPlace(args[0]), state.now_ms);
  if (record != nullptr && record->value.is_stored()) wanted.add(record->value.stored());
}

constexpr CommandDefinition subcommands[] = {
    {.number = 231,
     .name = "object|encoding",
     .arity = 3,
     .flags = flag_readonly,
     .keys = key_of_object,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_nondeterministic_output,
     .summary = "The encoding that Redis would choose for the value.",
     .arguments = "<key>",
     .run = encoding,
     .wants_values = want_encoded_value},
    {.number = 232,
     .name = "object|refcount",
     .arity = 3,
     .flags = flag_readonly,
     .keys = key_of_object,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_nondeterministic_output,
     .summary = "The number of keys that hold this very value: 1.",
     .arguments = "<key>",
     .run = refcount},
    // Answered by the connection: server/connection/commands/key_usage.cc.
    {.name = "object|freq",
     .arity = 3,
     .flags = flag_readonly,
     .kind = CommandClass::connection,
     .keys = key_of_object,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_nondeterministic_output,
     .summary = "How often the key is used, on a logarithmic scale.",
     .arguments = "<key>"},
    {.name = "object|idletime",
     .arity = 3,
     .flags = flag_readonly,
     .kind = CommandClass::connection,
     .keys = key_of_object,
     .needs = Needs::key_only,
     .family = Family::generic,
     .tips = tip_nondeterministic_output,
     .summary = "The seconds since the key was last used.",
     .arguments = "<key>"},
    help_of("object|help"),
};

constexpr CommandDefinition object_definitions[] = {
    {.number = 230,
     .name = "object",
     .arity = -2,
     .family = Family::generic,
     .summary = "About the value of a key.",
     .subcommands = subcommands},
};

}  // namespace

bool is_packed_in_redis(const Value& value, int64_t now_ms) {
  if (value.is(ValueType::hash)) return encoding_of(value.hash(), now_ms) == "listpack";
  if (value.is(ValueType::set)) return encoding_of(value.set()) != "hashtable";
  return encoding_of(value.sorted_set()) == "listpack";
}

std::vector<int64_t> intset_members(const SetValue& set, uint16_t feature_level) {
  std::vector<int64_t> members;
  if (set.size() > packed_integers_max || predates(feature_level, Old::redis_order)) return {};
  set.visit_while(0, [&](const ElementText& one) {
    const auto number = parse_integer(one.view());
    if (number) members.push_back(*number);
    return number.has_value();
  });
  if (members.size() < set.size()) return {};
  std::ranges::sort(members);
  return members;
}

bool reply_as_intset(Execution& x, const SetValue& set) {
  const std::vector<int64_t> members = intset_members(set, x.feature_level());
  if (members.empty()) return false;
  x.reply().set(members.size());
  for (const int64_t member : members) x.reply().bulk(IntegerText(member).view());
  return true;
}

std::span<const CommandDefinition> object_commands() { return object_definitions; }

}  // namespace coterie::state
