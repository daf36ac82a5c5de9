// See rewrite_budget.h.
#include "coterie/server/state/rewrite_budget.h"

#include <algorithm>
#include <vector>

#include "coterie/base/random.h"
#include "coterie/server/state/all_commands.h"
#include "coterie/server/state/commands/stream_handlers.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/execution/nesting.h"
#include "coterie/server/state/execution/request_keys.h"
#include "coterie/server/state/needed_elements.h"
#include "coterie/server/state/needed_values.h"
#include "coterie/server/state/sharding/operations.h"
#include "coterie/server/state/sharding/parallel_commit.h"
#include "coterie/server/state/text/keywords.h"
#include "coterie/server/state/text/numbers.h"

namespace coterie::state {

namespace {

constexpr int rewrite_nesting_max = 2;  // a transaction within a prepared request

// Calls visit(const CommandView&) for one encoding after the other.
template <class Visit>
void visit_encoded_commands(std::string_view rest, const Visit& visit) {
  while (!rest.empty()) {
    const auto command = CommandView::check(rest);
    if (!command) return;
    rest.remove_prefix(command->size_bytes());
    visit(*command);
  }
}

// What a change of so many elements writes again. 0 stands for both ends.
uint64_t bytes_of_elements(const Value& value, Footprint bytes, uint64_t elements) {
  if (value.can_be_stored() || bytes.storable == 0) return bytes.storable;
  const bool has_two_orders = value.is(ValueType::sorted_set) || value.has_field_deadlines();
  const uint64_t block = 2 * storable::block_bytes + bytes.heap / value.elements();
  const uint64_t blocks = elements == 0 ? 2 : std::min(elements, value.elements());
  return std::min(bytes.storable, blocks * (has_two_orders ? 3 : 1) * block);
}

// PFCOUNT of one key keeps its estimate in the value, and PFDEBUG may make that dense. Both only declare that they
// read the key, which is their last argument.
bool changes_read_sketch(const CommandDefinition& command, std::span<const std::string_view> args) {
  return command.family == Family::hyperloglog &&
         (command.quota == QuotaUse::read_keys || (command.has(flag_readonly) && args.size() == 1));
}

constexpr CommandDefinition rewrite_definitions[] = {
    {.number = limit_rewrites_number,
     .name = "limit-rewrites",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .family = Family::internal,
     .summary = "Limits the size of the storable values that the rest of this entry may change.",
     .arguments = "bytes"},
};

}  // namespace

// What one request adds to those that are counted already.
struct RewriteBudget::Rewrites {
  using Args = std::span<const std::string_view>;

  void add_request(const CommandView& request, int depth = 0) {
    const CommandDefinition* command = command_by_number(request.command());
    if (command == nullptr) return;
    if (command->kind == CommandClass::internal) {
      if (command->number == number::shard_operation) return add_locked(request);
      const bool holds_commands =
          command->number == number::exec || command->number == number::parallel_commit;
      if (holds_commands && request.argc() == 2 && depth < rewrite_nesting_max)
        visit_encoded_commands(request.arg(1),
                               [&](const CommandView& inner) { add_request(inner, depth + 1); });
      return;
    }
    request.args(words);
    words.insert(words.begin(), command->name_words, command->name);
    const Request inner = innermost_request(command_table(), {command, words});
    if (inner.command != nullptr && is_known_at(*inner.command, state.feature_level) &&
        arity_fits(*inner.command, inner.words.size()))
      add_command(*inner.command, request.db(), inner.words.subspan(inner.command->name_words));
  }

  // Its commit cannot be refused, and it is not known yet which of the keys it will change.
  void add_locked(const CommandView& request) {
    const std::optional<Operation> operation = operation_of(request);
    const Lock* lock = operation ? std::get_if<Lock>(&*operation) : nullptr;
    if (lock == nullptr || lock->shared) return;
    for (const std::string& key : lock->keys) {
      const KeyPlace place(key);
      const Record* record = state.keyspace.find(lock->db, place, state.now_ms);
      if (record != nullptr && !record->value.is(ValueType::stream))
        add(place.hash + lock->db, bytes_of_elements(record->value, record->footprint(), 0));
    }
  }

  void add_command(const CommandDefinition& command, uint8_t db, Args args) {
    may_grow |= command.has(flag_denyoom);
    const bool is_script = command.reach == Reach::script && !command.has(flag_readonly);
    if (changes_read_sketch(command, args) && state.has(Feature::charged_work)) {
      const KeyPlace place(args.back());
      const Record* record = state.keyspace.find(db, place, state.now_ms);
      if (record != nullptr && record->value.is(ValueType::string))
        add(place.hash + db, record->footprint().storable);
      return;
    }
    if (!is_script && !(command.has(flag_write) && uses_contents(command, args))) return;
    if (is_script) ++bytes;  // it may change keys that it has not declared
    for (const ArgumentRun& run : keys_of_request(command, args).keys) {
      if (!acl::grants(run.needed, acl::Access::write)) continue;
      for (size_t i = 0, at = run.first; i < run.count; ++i, at += run.step) {
        const KeyPlace place(args[at]);
        const Record* record = state.keyspace.find(db, place, state.now_ms);
        if (record == nullptr) continue;
        if (record->value.is(ValueType::stream)) {
          add_blocks(command, args, place.hash + db, record->value.stream().get());
        } else if (!record->value.can_be_stored()) {
          // Only the ends are the same for all requests.
          const uint64_t elements = changed_elements(record->value, command, args.subspan(at));
          add(mix_seed(place.hash + db, elements == 0 ? 0 : counted.size() + added.size() + 1),
              bytes_of_elements(record->value, record->footprint(), elements));
        } else if (!record->value.is(ValueType::string) || is_script || command.has(flag_denyoom)) {
          add(place.hash + db, record->footprint().storable);
        }
        if (command.split == Split::first_pop) return;
      }
    }
  }

  void add_blocks(const CommandDefinition& command, Args args, uint64_t key, const Stream& stream) {
    const StreamEntries& entries = stream.entries;
    if (entries.size() == 0) return;
    const auto add_block = [&](uint64_t rank) {
      const StreamBlock& block = *entries.blocks().at(rank);
      add(mix_seed(mix_seed(key, block.base.ms), block.base.sequence),
          block.packed.storable_bytes());
    };
    if (command.has(flag_denyoom)) add_block(entries.blocks().size() - 1);
    if (command.has(trait_names_deleted_ids)) {
      for (const std::string_view word : args.subspan(1)) {
        if (const auto id = streams::parse_id(word)) add_block(entries.block_of(*id));
      }
      return;
    }
    const auto has_word = [&](std::string_view wanted) {
      return std::ranges::any_of(args,
                                 [&](std::string_view word) { return same_word(word, wanted); });
    };
    if (!has_word("MAXLEN") && !has_word("MINID")) return;
    if (!has_word("~")) add_block(0);
    if (!has_word("ACKED") || (has_word("~") && !has_word("LIMIT"))) return;
    // A block is left in part only if it has both a pending entry and another.
    uint64_t pending = 0, others = entries.size();
    stream.groups.all().visit(0, [&](const StreamGroup& group) {
      pending += group.pending().size();
      others = std::min(others, entries.size() - std::min(entries.size(), group.pending().size()));
      return true;
    });
    const uint64_t blocks = entries.blocks().size();
    add(key, entries.storable_bytes() / blocks * std::min({blocks, pending, others}));
  }

  void add(uint64_t name, uint64_t size) {
    if (size > 0 && !counted.contains(name) && added.insert(name).second) bytes += size;
  }

  const StateData& state;
  const std::set<uint64_t>& counted;
  std::set<uint64_t> added = {};
  uint64_t bytes = 0;
  bool may_grow = false;
  std::vector<std::string_view> words = {};
};

void RewriteBudget::limit_by(const StateData& state, const CommandView& limit_rewrites) {
  uint64_t most = 0;
  if (state.predates(Old::bounded_loads) || limit_rewrites.argc() != 1 ||
      !parse_unsigned(limit_rewrites.arg(0), most))
    return;
  bytes_max_ = most;
  storable_bytes_max_ = state.keyspace.footprint().storable + most + 2 * working_bytes(state);
}

bool RewriteBudget::is_outgrown(const StateData& state) const {
  return storable_bytes_max_ && state.keyspace.footprint().storable > *storable_bytes_max_;
}

bool RewriteBudget::admits(const StateData& state, const CommandDefinition& command, uint8_t db,
                           std::span<const std::string_view> args) {
  if (!bytes_max_) return true;
  Rewrites rewrites{state, counted_};
  rewrites.add_command(command, db, args);
  return take(rewrites);
}

bool RewriteBudget::take(const StateData& state, const CommandView& request) {
  Rewrites rewrites{state, counted_};
  rewrites.add_request(request);
  return take(rewrites);
}

bool RewriteBudget::take(Rewrites& rewrites) {
  if (bytes_ + rewrites.bytes > *bytes_max_ || (rewrites.may_grow && is_outgrown(rewrites.state)))
    return false;
  bytes_ += rewrites.bytes;
  counted_.merge(rewrites.added);
  return true;
}

uint64_t rewritten_bytes(const StateData& state, const Entry& entry) {
  uint64_t expiring = 0;
  visit_expiring_hashes(state, entry, [&](const Value& hash) {
    if (hash.is_stored() || hash.has_stored_leaves())
      expiring +=
          bytes_of_elements(hash, hash.footprint(), Limits::expired_fields_removed_per_entry_max);
  });
  if (entry.kind != EntryKind::commands) return expiring;
  RewriteBudget budget(UINT64_MAX);
  const auto count = [&](const CommandView& request) { budget.admits(state, request); };
  (void)each_section(entry.body().view(), [&](const SectionView& block) {
    block.each([&](uint64_t, const CommandView& request) {
      if (request.command() == limit_rewrites_number) return budget.limit_by(state, request);
      const bool is_routed = request.command() == number::routed && request.argc() == 2;
      is_routed ? visit_encoded_commands(request.arg(1), count) : count(request);
    });
  });
  return expiring + budget.bytes();
}

std::span<const CommandDefinition> rewrite_commands() { return rewrite_definitions; }

}  // namespace coterie::state
