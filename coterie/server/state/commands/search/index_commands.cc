// The FT.* commands that define indexes. In a sharded cluster they go to the control group, whose catalog has the definitions.
#include <algorithm>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "coterie/server/state/commands/changes/feed_access.h"
#include "coterie/server/state/commands/search/search_commands.h"
#include "coterie/server/state/data/index_definitions.h"
#include "coterie/server/state/data/memory_limits.h"
#include "coterie/server/state/data/state_data.h"
#include "coterie/server/state/search/limits.h"
#include "coterie/server/state/search/query/unindexed.h"
#include "coterie/server/state/text/keywords.h"

namespace coterie::state::search {

namespace {

constexpr std::string_view unknown_index_error = "Unknown index name";  // clients compare it

// The numbers are format. Aliases weigh more, because each group of a node has its own.
uint64_t bytes_of_definitions(const std::vector<Index>& all) {
  constexpr uint64_t bytes_of_any_word = 160, copies_of_alias = 32;
  uint64_t bytes = 0;
  for (const Index& index : all) {
    for (const std::string& word : index.schema->words)
      bytes += bytes_of_any_word + 2 * word.size();
    for (const std::string& alias : index.aliases) bytes += copies_of_alias * (32 + alias.size());
  }
  return bytes;
}

// The definitions of all indexes, while a command changes them.
class Definitions {
 public:
  explicit Definitions(Execution& x) : all(x.keyspace().empty_indexes()), x_(x) {}

  Index* find(std::string_view name) {
    const auto found =
        std::ranges::find_if(all, [&](const Index& one) { return one.is_named(name); });
    return found == all.end() ? nullptr : &*found;
  }
  Result<Index*> require(std::string_view name) {
    COTERIE_CHECK(check_database(x_.db()));
    if (Index* index = find(name)) return index;
    return refusal(std::string(unknown_index_error));
  }
  void remove(std::string_view name) {
    std::erase_if(all, [&](const Index& one) { return one.is_named(name); });
  }
  Result<void> store() {
    constexpr uint64_t room_bytes_least = 8u << 20;
    const uint64_t bytes = bytes_of_definitions(all);
    if (x_.has(Feature::charged_indexing) &&
        bytes > std::max(working_bytes(x_.state()), room_bytes_least) &&
        bytes > bytes_of_definitions(x_.keyspace().empty_indexes()))
      return refusal(
          "OOM the definitions of all indexes would exceed the working memory: drop an index or an "
          "alias, or give the smallest node more memory");
    Keyspace& keys = x_.keyspace_for_indexes();
    const BuildRules rules = build_rules(x_.state());
    keys.set_indexes(std::move(all), rules);
    // So a small index is ready at once.
    const BuildRules first_step{
        .is_compact = rules.is_compact, .may_widen = rules.may_widen, .room = rules.room};
    if (keys.has_backlog(first_step) && x_.context().speculation == nullptr)
      keys.index_some(first_step);
    x_.reply().simple("OK");
    return {};
  }

  std::vector<Index> all;

 private:
  Execution& x_;
};

Result<SharedSchema> schema_to_create(const StateData& state, Words args) {
  if (same_word(args[1], second_edition_mark) || same_word(args[1], third_edition_mark))
    return refusal("ERR the option " + shown(args[1]) + " is not supported here");
  std::vector<std::string_view> words(args.begin(), args.end());
  if (!state.predates(Old::compact_indexes)) words.insert(words.begin() + 1, second_edition_mark);
  COTERIE_TRY(schema, Schema::parse(words));
  if (!schema->rules.folds_accents || !state.has(Feature::exact_search)) return schema;
  words[1] = third_edition_mark;
  return Schema::parse(words);
}

Result<void> ft_create(Execution& x) {
  COTERIE_CHECK(check_database(x.db()));
  Definitions indexes(x);
  if (indexes.find(x.arg(0)) != nullptr) return refusal("Index already exists");
  const size_t most =
      x.predates(Old::compact_indexes) ? limits::indexes_below_level_18 : limits::indexes;
  if (indexes.all.size() == most)
    return refusal(fmt::format("ERR there can be at most {} indexes: drop one first", most));
  COTERIE_TRY(schema, schema_to_create(x.state(), x.args()));
  indexes.all.push_back({schema});
  return indexes.store();
}

Result<void> ft_alter(Execution& x) {
  Definitions indexes(x);
  COTERIE_TRY(index, indexes.require(x.arg(0)));
  Arguments in(x.args().subspan(1));
  if (!in.option("SCHEMA") || !in.option("ADD")) in.refuse_option();
  COTERIE_CHECK(in.outcome());
  std::vector<std::string_view> words(index->schema->words.begin(), index->schema->words.end());
  words.insert(words.end(), in.rest().begin(), in.rest().end());
  COTERIE_TRY(schema, Schema::parse(words));
  index->schema = schema;
  return indexes.store();
}

// As in Redis, a key with a field of the wrong type stays.
void erase_documents(Execution& x, const Index& index) {
  std::vector<std::string> keys;
  std::set<std::string, std::less<>> failed;  // by a field that is not indexed yet
  const auto belongs = [&](const Document& document) {
    return document.failure().empty() || (document.is_misfit() && x.has(Feature::exact_search));
  };
  const auto add = [&](const Document& document) {
    if (belongs(document) && !failed.contains(document.key())) keys.emplace_back(document.key());
    return true;
  };
  int64_t work = INT64_MAX;
  Unindexed(x.keyspace(), index, x.now_ms(), x.state().stored_values.get(), true)
      .advance(work, [&](const Document* outdated, const Document* present) {
        if (present == nullptr) return;
        add(*present);
        if (outdated != nullptr && outdated->fields() < present->fields() && !belongs(*present))
          failed.emplace(present->key());
      });
  index.postings.documents().visit(0, add);
  std::ranges::sort(keys);  // feeds and notifications show the order
  for (const std::string& key : keys) x.delete_key(key);
}

Result<void> ft_dropindex(Execution& x) {
  Definitions indexes(x);
  COTERIE_CHECK(indexes.require(x.arg(0)));
  // redis-py sends an empty word in place of DD.
  Arguments in(x.args().subspan(1));
  if ((in.option("DD") || in.option(""), !in.at_end())) in.refuse_option();
  COTERIE_CHECK(in.outcome());
  const std::shared_ptr<const Index> dropped = x.keyspace().find_index(x.arg(0));
  indexes.remove(x.arg(0));
  COTERIE_CHECK(indexes.store());
  if (deletes_documents(x.args())) erase_documents(x, *dropped);
  return {};
}

Result<void> delete_documents(Execution& x) {
  COTERIE_TRY(schema, Schema::parse(x.args()));
  erase_documents(x, *x.keyspace().index_with(schema));
  x.reply().simple("OK");
  return {};
}

Result<void> forget_index(Execution& x) {
  Definitions indexes(x);
  indexes.remove(x.arg(0));
  return indexes.store();
}

template <bool replaces>
Result<void> set_alias(Execution& x) {
  Definitions indexes(x);
  COTERIE_TRY(index, indexes.require(x.arg(1)));
  if (Index* holder = indexes.find(x.arg(0));
      holder != nullptr && (!replaces || std::erase(holder->aliases, x.arg(0)) == 0))
    return refusal("Alias already exists");
  if (x.arg(0).size() > limits::name_bytes || index->aliases.size() == limits::aliases)
    return refusal(fmt::format("ERR an index has at most {} aliases, of up to {} bytes",
                               limits::aliases, limits::name_bytes));
  index->aliases.emplace_back(x.arg(0));
  return indexes.store();
}

Result<void> ft_aliasdel(Execution& x) {
  Definitions indexes(x);
  const Result<Index*> holder = indexes.require(x.arg(0));
  if (!holder || std::erase((*holder)->aliases, x.arg(0)) == 0)
    return refusal("Alias does not exist");
  return indexes.store();
}

void ft_list(Execution& x) {
  x.reply().set(x.keyspace().indexes().size());
  for (const auto& index : x.keyspace().indexes()) x.reply().bulk(index->schema->name());
}

constexpr CommandDefinition defining(CommandDefinition command) {
  command.flags |= flag_write | flag_noscript;
  command.kind = CommandClass::write;
  command.reach = command.split == Split::documents ? Reach::everything : Reach::control;
  command.traits |= trait_of_indexes | trait_changes_catalog;
  command.family = Family::search;
  return command;
}

constexpr CommandDefinition index_definitions[] = {
    defining({.number = 1500,
              .name = "ft.create",
              .arity = -5,
              .flags = flag_denyoom,
              .traits = trait_creates,
              .at_cluster_port = AtClusterPort::adds_index,
              .summary = "Creates an index over the hashes or documents with certain prefixes.",
              .arguments = "index [ON HASH | JSON] [PREFIX count prefix ...] [SCORE score] "
                           "[LANGUAGE language] [FOLDACCENTS] [STOPWORDS count word ...] SCHEMA "
                           "field [AS name] type ...",
              .run = handler<ft_create>}),
    defining({.number = 1501,
              .name = "ft.alter",
              .arity = -6,
              .flags = flag_denyoom,
              .at_cluster_port = AtClusterPort::adds_fields,
              .summary = "Adds fields to an index.",
              .arguments = "index SCHEMA ADD field [AS name] type ...",
              .run = handler<ft_alter>}),
    defining({.number = 1502,
              .name = "ft.dropindex",
              .arity = -2,
              .split = Split::documents,
              .categories = acl_search | acl_dangerous,
              .at_cluster_port = AtClusterPort::removes_index,
              .summary = "Removes an index, and with DD also its keys.",
              .arguments = "index [DD]",
              .run = handler<ft_dropindex>}),
    defining({.number = 1503,
              .name = "ft.aliasadd",
              .arity = 3,
              .at_cluster_port = AtClusterPort::adds_alias,
              .summary = "Gives an index another name.",
              .arguments = "alias index",
              .run = handler<set_alias<false>>}),
    defining({.number = 1504,
              .name = "ft.aliasupdate",
              .arity = 3,
              .at_cluster_port = AtClusterPort::repeatable,
              .summary = "Adds an alias, or moves it to another index.",
              .arguments = "alias index",
              .run = handler<set_alias<true>>}),
    defining({.number = 1505,
              .name = "ft.aliasdel",
              .arity = 2,
              .at_cluster_port = AtClusterPort::removes_alias,
              .summary = "Removes an alias.",
              .arguments = "alias",
              .run = handler<ft_aliasdel>}),
    {.number = 1506,
     .name = "ft._list",
     .arity = 1,
     .flags = flag_readonly,
     .reach = Reach::control,
     .family = Family::search,
     .summary = "The names of the indexes.",
     .run = ft_list},
    {.number = delete_documents_number,
     .name = "delete-documents",
     .arity = -2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .reach = Reach::everything,
     .traits = trait_of_indexes,
     .summary = "Deletes one group's keys of an index.",
     .run = handler<delete_documents>},
    {.number = forget_index_number,
     .name = "forget-index",
     .arity = 2,
     .flags = flag_write,
     .kind = CommandClass::internal,
     .traits = trait_changes_catalog,
     .summary = "Removes an index from the catalog.",
     .run = handler<forget_index>},
};

}  // namespace

std::span<const CommandDefinition> index_commands() { return index_definitions; }

Result<void> check_database(uint8_t db) {
  if (db == 0) return {};
  return refusal("ERR indexes exist only in database 0, as in Redis");
}

bool deletes_documents(Words args) { return args.size() > 1 && same_word(args[1], "DD"); }

Permission check_index_permission(const StateData& state, uint32_t user,
                                  const CommandDefinition& command, Words args) {
  const acl::Access needed = command.has(flag_write) ? acl::Access::read_write : acl::Access::read;
  // A change with a fixed number of arguments has nothing but names.
  const bool has_only_names = command.arity > 0 && command.has(flag_write);
  for (const std::string_view name : args.first(has_only_names ? args.size() : 1)) {
    const auto index = state.keyspace.find_index(name);
    const SharedSchema schema = command.has(trait_creates)
                                    ? schema_to_create(state, args).value_or(nullptr)
                                : index != nullptr ? index->schema
                                                   : nullptr;
    if (schema != nullptr && !may_use_prefixes(state, user, schema->prefixes, needed))
      return {Denial::index_prefixes, name};
  }
  return {};
}

}  // namespace coterie::state::search
