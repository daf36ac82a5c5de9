// See scripts.h.
#include "coterie/store/state/scripts.h"

#include <fmt/format.h>

#include "coterie/store/script/characters.h"
#include "coterie/store/script/sha1.h"
#include "coterie/store/script/shebang.h"

namespace coterie::state {

Result<const Script*> ScriptCache::add(std::string_view source, From from, uint64_t& steps_left) {
  const script::Sha1 sha1(source);
  const Script* known = find(sha1.text());
  if (known != nullptr && (from == From::eval || known->turn == 0)) return known;
  COTERIE_TRY(flags, script::script_flags(source));
  COTERIE_CHECK(script::load_script(sha1.text(), source, steps_left));
  uint64_t turn = 0;
  if (from == From::eval) {
    while (!has_room(from, source.size())) evict(evictable_.at(0)->turn);
    turn = evictable_.empty() ? 1 : evictable_.at(evictable_.size() - 1)->turn + 1;
  } else if (!has_room(from, source.size())) {
    return fail(Fault::refused,
                fmt::format("ERR SCRIPT LOAD keeps at most {} scripts of {} bytes together: pass "
                            "data as arguments, and make room with SCRIPT FLUSH",
                            scripts_max, bytes_max));
  } else if (known != nullptr) {
    evict(known->turn);
  }
  return insert({Bytes(sha1.text()), Bytes(source), flags, turn});
}

bool ScriptCache::has_room(From from, size_t bytes) const {
  if (from == From::eval)
    return evictable_.size() < scripts_max && evictable_bytes_ + bytes <= bytes_max;
  return size() - evictable_.size() < scripts_max && loaded_bytes_ + bytes <= bytes_max;
}

const Script* ScriptCache::insert(Script script) {
  (script.turn == 0 ? loaded_bytes_ : evictable_bytes_) += script.source.size();
  if (script.turn != 0) evictable_.insert({script.turn, script.name});
  return scripts_.insert(std::move(script)).first;
}

void ScriptCache::evict(uint64_t turn) {
  const Bytes name = evictable_.find(turn)->name;
  evictable_bytes_ -= find(name.view())->source.size();
  scripts_.erase(name.view());
  evictable_.erase(turn);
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
  if (!flags || find(sha1.text()) != nullptr || turn > INT64_MAX ||
      evictable_.find(turn) != nullptr ||
      !has_room(turn == 0 ? From::script_load : From::eval, source.size()))
    return false;
  insert({Bytes(sha1.text()), Bytes(source), *flags, turn});
  return true;
}

Result<Library> Library::load(std::string_view source, uint64_t& steps_left) {
  COTERIE_TRY(name, script::library_name(source));
  COTERIE_TRY(functions, script::load_library(name, source, steps_left));
  return Library{Bytes(name), Bytes(source),
                 std::make_shared<const std::vector<script::Function>>(std::move(functions))};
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

Result<void> Libraries::add(const Library& library) {
  if (find(library.name.view()) != nullptr)
    return fail(Fault::refused, fmt::format("ERR Library {} already exists", library.name.view()));
  if (bytes_ + library.bytes() > bytes_max) {
    return fail(Fault::refused, fmt::format("ERR libraries have at most {} bytes together: make "
                                            "room with FUNCTION DELETE",
                                            bytes_max));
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

}  // namespace coterie::state
