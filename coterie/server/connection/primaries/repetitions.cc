// See repetitions.h.
#include "coterie/server/connection/primaries/repetitions.h"

#include <algorithm>

#include "coterie/server/state/rdb/rdb.h"
#include "coterie/server/state/search/index.h"
#include "coterie/server/state/sharding/shard_state.h"

namespace coterie::server {

namespace {

using Definition = std::span<const std::string>;

// What a request changes, if the catalog is as the request would leave it.
struct MadeChange {
  std::vector<Repetitions::Name> names;  // empty: the catalog is not so
  Reply reply = reply_ok();
};

// How the state's refusal of a repetition begins. Other errors, such as NOPERM, stay.
std::string_view refusal_of_repeated(state::AtClusterPort meaning) {
  using enum state::AtClusterPort;
  switch (meaning) {
    case adds_library:
      return "-ERR Library '";
    case adds_libraries:
      return "-ERR Library ";
    case removes_library:
      return "-ERR Library not found";
    case adds_index:
      return "-Index already exists";
    case adds_fields:
      return "-Duplicate field in schema";
    case removes_index:
      return "-Unknown index name";
    case adds_alias:
      return "-Alias already exists";
    default:
      return "-Alias does not exist";
  }
}

const state::Library* library_with(const state::Libraries& all, std::string_view source) {
  for (uint64_t rank = 0; rank < all.size(); ++rank) {
    if (all.at(rank).source.view() == source) return &all.at(rank);
  }
  return nullptr;
}

MadeChange loaded_library(const state::Libraries& all, std::string_view source) {
  const state::Library* library = library_with(all, source);
  if (library == nullptr) return {};
  ReplyBuilder reply;
  reply.bulk(library->name.view());
  return {{{Repetitions::Kind::library, std::string(library->name.view())}}, reply.take()};
}

// The state has checked the payload, and the size of each source.
MadeChange restored_libraries(const state::StateData& catalog, std::string_view payload) {
  MadeChange change;
  const auto body = state::rdb::body_of(payload, catalog.feature_level);
  for (state::rdb::Reader in(body.value_or("")); in.remaining() > 0;) {
    in.byte();
    const state::Library* library = library_with(catalog.libraries, in.string());
    if (library == nullptr || !in.ok()) return {};
    change.names.emplace_back(Repetitions::Kind::library, library->name.view());
  }
  return change;
}

MadeChange made_change(state::AtClusterPort meaning, Definition args,
                       const state::StateData& catalog) {
  using enum state::AtClusterPort;
  using Kind = Repetitions::Kind;
  const auto index = catalog.keyspace.find_index(args[0]);
  const Definition words = index != nullptr ? Definition(index->schema->words) : Definition();
  const auto made_if = [](bool holds, Kind kind, const std::string& name) {
    return holds ? MadeChange{{{kind, name}}} : MadeChange{};
  };
  switch (meaning) {
    case adds_library:
      return loaded_library(catalog.libraries, args.back());
    case adds_libraries:
      return restored_libraries(catalog, args[0]);
    case removes_library:
      return made_if(catalog.libraries.find(args[0]) == nullptr, Kind::library, args[0]);
    case adds_index:  // the mark of its edition follows the name
      return made_if(
          words.size() == args.size() + 1 && std::ranges::equal(words.subspan(2), args.subspan(1)),
          Kind::index, args[0]);
    case adds_fields:
      return index == nullptr ? MadeChange{}
                              : made_if(std::ranges::ends_with(words, args.subspan(3)),
                                        Kind::fields, index->schema->name());
    case removes_index:
      return made_if(index == nullptr, Kind::index, args[0]);
    case adds_alias:
      return made_if(index != nullptr && index == catalog.keyspace.find_index(args[1]), Kind::alias,
                     args[0]);
    default:
      return made_if(index == nullptr, Kind::alias, args[0]);
  }
}

std::map<Repetitions::Name, uint64_t> contents_of(const state::StateData& catalog) {
  using Kind = Repetitions::Kind;
  std::map<Repetitions::Name, uint64_t> contents;
  for (uint64_t rank = 0; rank < catalog.libraries.size(); ++rank)
    contents[{Kind::library, std::string(catalog.libraries.at(rank).name.view())}] = 0;
  for (const auto& index : catalog.keyspace.indexes()) {
    contents[{Kind::index, index->schema->name()}] = 0;
    contents[{Kind::fields, index->schema->name()}] = index->schema->fields.size();
    // FT.DROPINDEX takes an alias too.
    for (const std::string& alias : index->aliases)
      contents[{Kind::alias, alias}] = contents[{Kind::index, alias}] = 0;
  }
  return contents;
}

}  // namespace

void Repetitions::follow(const state::StateData& catalog, Instant now) {
  std::erase_if(changed_at_, [now](const auto& one) { return now - one.second >= window; });
  if (state::shard_map(catalog) == nullptr || version_ == catalog.shard->catalog_version) return;
  const std::map<Name, uint64_t> before = std::exchange(contents_, contents_of(catalog));
  if (!std::exchange(version_, catalog.shard->catalog_version)) return;
  for (const auto& [name, content] : before) {
    const auto found = contents_.find(name);
    if (found == contents_.end() || found->second != content) changed_at_[name] = now;
  }
  for (const auto& [name, content] : contents_) {
    if (!before.contains(name) && name.first != Kind::fields) changed_at_[name] = now;
  }
}

Reply Repetitions::reply_to(state::AtClusterPort meaning, std::span<const std::string> args,
                            Reply answer, const state::StateData& catalog, Instant now) {
  follow(catalog, now);
  if (is_error(answer) && !answer.view().starts_with(refusal_of_repeated(meaning))) return answer;
  MadeChange change = made_change(meaning, args, catalog);
  const auto is_new = [this](const Name& name) { return changed_at_.contains(name); };
  if (is_error(answer) && (change.names.empty() || !std::ranges::all_of(change.names, is_new)))
    return answer;
  for (const Name& name : change.names) changed_at_.erase(name);
  return is_error(answer) ? std::move(change.reply) : answer;
}

}  // namespace coterie::server
