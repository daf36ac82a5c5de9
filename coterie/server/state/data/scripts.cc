// See scripts.h.
#include "coterie/server/state/data/scripts.h"

#include <fmt/format.h>

#include "coterie/server/script/characters.h"
#include "coterie/server/script/sha1.h"
#include "coterie/server/script/shebang.h"
#include "coterie/server/state/containers/defragment.h"
#include "coterie/server/state/containers/one_copy.h"

namespace coterie::state {

bool ScriptCache::has_source(std::string_view source) const {
  return find(script::sha1_of_source(source).text()) != nullptr;
}

Result<const Script*> ScriptCache::add(std::string_view source, From from, const Rules& rules,
                                       uint64_t& steps_left) {
  const script::Sha1 sha1 = script::sha1_of_source(source);
  const bool loaded = from == From::script_load;
  const Script* known = find(sha1.text());
  if (known != nullptr && (!loaded || known->is_loaded())) return use(*known, rules);
  COTERIE_TRY(flags, script::script_flags(source));
  COTERIE_CHECK(script::load_script(sha1.text(), source, steps_left));
  const Kind& own = kind(loaded);
  const bool evicts = !loaded || rules.by_recent_use;
  if (!evicts && !own.has_room(source.size(), rules.room_bytes)) {
    return fail(Fault::refused,
                fmt::format("ERR SCRIPT LOAD keeps at most {} scripts of {} bytes together: pass "
                            "data as arguments, and make room with SCRIPT FLUSH",
                            scripts_max, bytes_max));
  }
  if (known != nullptr) take(sha1.text());
  while (!own.queue.empty() && !own.has_room(source.size(), rules.room_bytes))
    take(own.queue.at(0)->name.view());
  return insert({Bytes(sha1.text()), Bytes(source), flags, evicts ? next_turn(loaded) : 0});
}

const Script* ScriptCache::use(const Script& script, const Rules& rules) {
  if (!rules.by_recent_use) return &script;
  // A few scripts that are called all the time are not reordered while eviction is far off.
  constexpr uint64_t recent_turns = 64;
  const Kind& own = kind(script.is_loaded());
  const bool roomy = own.queue.size() < scripts_max / 2 && own.bytes < rules.room_bytes / 2;
  if (script.turn != 0 && own.last_turn() - script.turn < (roomy ? recent_turns : 1))
    return &script;
  Script used = take(script.name.view());
  used.turn = next_turn(used.is_loaded());
  return insert(std::move(used));
}

void ScriptCache::trim(uint64_t room_bytes) {
  constexpr uint64_t bytes_of_any_script = 256;
  while (evaluated_.bytes + evaluated_.queue.size() * bytes_of_any_script > room_bytes)
    take(evaluated_.queue.at(0)->name.view());
}

bool ScriptCache::is_near_eviction(const Script& script, const Rules& rules) const {
  const Kind& own = script.is_loaded() ? loaded_ : evaluated_;
  return (own.queue.size() >= scripts_max / 2 || own.bytes >= rules.room_bytes / 2) &&
         own.last_turn() - script.turn > own.queue.size() / 2;
}

uint64_t ScriptCache::next_turn(bool loaded) const {
  return (loaded ? loaded_.last_turn() | Script::loaded_mark : evaluated_.last_turn()) + 1;
}

const Script* ScriptCache::insert(Script script) {
  Kind& own = kind(script.is_loaded());
  own.bytes += script.source.size();
  own.queue.insert({script.turn, script.name});
  return scripts_.insert(std::move(script)).first;
}

Script ScriptCache::take(std::string_view name) {
  Script script = scripts_.take(name);
  Kind& own = kind(script.is_loaded());
  own.bytes -= script.source.size();
  own.queue.erase(ByTurn::Probe(script.turn, script.name.view()));
  return script;
}

void ScriptCache::write(uint64_t rank, snapshot::FrameWriter& frame) const {
  const Script& script = *scripts_.at(rank);
  frame.begin(snapshot::FrameKind::script);
  frame.put(script.turn);
  frame.put_bytes(script.source.view());
  frame.end();
}

// Not compiled before it is called: one that does not compile is answered with an error then.
bool ScriptCache::read(snapshot::FrameReader& in) {
  const auto turn = in.get<uint64_t>();
  const std::string_view source = in.get_bytes();
  const script::Sha1 sha1(source);
  const auto flags = script::script_flags(source);
  if (!flags || find(sha1.text()) != nullptr) return false;
  Script script{Bytes(sha1.text()), Bytes(source), *flags, turn};
  const Kind& own = kind(script.is_loaded());
  const uint64_t rank = own.queue.rank_of_place(turn);
  const bool taken = turn != 0 && rank < own.queue.size() && own.queue.at(rank)->turn == turn;
  const bool reachable = turn != Script::loaded_mark && (turn & Script::loaded_mark >> 1) == 0;
  if (taken || !reachable || !own.has_room(source.size(), bytes_max)) return false;
  insert(std::move(script));
  return true;
}

Result<Library> Library::load(std::string_view source, uint64_t& steps_left,
                              uint16_t feature_level) {
  COTERIE_TRY(name, script::library_name(source));
  COTERIE_TRY(functions, script::load_library(name, source, steps_left, feature_level));
  struct Contents {
    Bytes source;
    std::vector<script::Function> functions;
  };
  // The body has run even if the contents are there already, so that its steps are the same everywhere.
  std::vector<script::Function>& own = functions;
  COTERIE_TRY(contents, one_copy_of<Contents>(source, [&]() -> Result<Contents> {
                return Contents{Bytes(source), std::move(own)};
              }));
  return Library{Bytes(name), contents->source, {contents, &contents->functions}};
}

uint64_t Library::bytes() const {
  constexpr uint64_t allowance = 256;  // for each function
  uint64_t sum = source.size();
  for (const script::Function& function : *functions)
    sum += allowance + function.name.size() +
           (function.description ? function.description->size() : 0);
  return sum;
}

const Libraries::Function* Libraries::find_function(std::string_view name) const {
  return functions_.find<std::string_view>(script::lower_case(name));
}

Result<void> Libraries::add(const Library& library, uint64_t room_bytes) {
  if (find(library.name.view()) != nullptr)
    return fail(Fault::refused, fmt::format("ERR Library {} already exists", library.name.view()));
  if (bytes_ + library.bytes() > room_bytes) {
    return fail(Fault::refused, fmt::format("ERR libraries have at most {} bytes together: make "
                                            "room with FUNCTION DELETE",
                                            room_bytes));
  }
  auto all_functions = functions_;
  for (size_t number = 0; number < library.functions->size(); ++number) {
    const std::string& name = (*library.functions)[number].name;
    if (!all_functions.insert({Bytes(script::lower_case(name)), library.name, number}).second)
      return fail(Fault::refused, fmt::format("ERR Function {} already exists", name));
  }
  functions_ = std::move(all_functions);
  libraries_.insert(library);
  bytes_ += library.bytes();
  return {};
}

bool Libraries::erase(std::string_view name) {
  const Library* library = find(name);
  if (library == nullptr) return false;
  for (const script::Function& function : *library->functions)
    functions_.erase<std::string_view>(script::lower_case(function.name));
  bytes_ -= library->bytes();
  return libraries_.erase(name);
}

void Libraries::write(uint64_t rank, snapshot::FrameWriter& frame) const {
  frame.begin(snapshot::FrameKind::library);
  frame.put_bytes(at(rank).source.view());
  frame.end();
}

bool Libraries::read(snapshot::FrameReader& in) {
  uint64_t steps_left = script::Limits::load_steps_max;
  const auto library = Library::load(in.get_bytes(), steps_left);
  return library && add(*library);
}

bool ScriptCache::defragment(Mover& mover) {
  const auto move_script = [&](Script& one) {
    one.name.defragment_original(mover);
    one.source.defragment(mover);
  };
  const auto move_queued = [&](Queued& one) {
    one.name.follow_original(mover, [&] { return find(one.name.view())->name; });
  };
  return mover.in_turn([&] { return scripts_.defragment(mover, move_script); },
                       [&] { return loaded_.queue.defragment(mover, move_queued); },
                       [&] { return evaluated_.queue.defragment(mover, move_queued); });
}

}  // namespace coterie::state
