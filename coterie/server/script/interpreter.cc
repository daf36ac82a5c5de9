// See interpreter.h.
#include "coterie/server/script/interpreter.h"

#include <algorithm>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "coterie/base/assert.h"
#include "coterie/base/features.h"
#include "coterie/server/script/changeable_parts.h"
#include "coterie/server/script/library.h"
#include "coterie/server/script/library_state.h"
#include "coterie/server/script/replies.h"
#include "coterie/server/script/sha1.h"
#include "coterie/server/script/shebang.h"

namespace coterie::script {

struct PausedRun {
  Run* run = nullptr;
  uint64_t heap_bytes = 0;
  std::vector<std::string_view> words;  // of the command that it has called
  Heap::Image image;                    // once another run has needed the heap
};

namespace {

constexpr size_t images_bytes_least = 1u << 20, images_bytes_max = 32u << 20;

constinit thread_local const Pacing* current_pacing = nullptr;

// A run pays for its image before it has copied it, and the image may be gone after a pause.
static_assert(Pacer::slice_steps > Limits::load_bytes_max / 32);

void begin_slice(Run& run, uint64_t budget, uint64_t steps) {
  run.steps_left = std::min(budget, std::max(steps, Pacer::slice_steps));
  run.later_steps = budget - run.steps_left;
}

// The stack in an image.
enum Place : int {
  error_handler = 1,
  // The global variables of libraries: empty, it hands on to `redis` alone while the body runs,
  // then to all.
  library_globals,
  compiled,  // of a script
};

// Replicas must agree, so it counts steps. Scripts seed math.random with it, so those of one millisecond
// begin at different microseconds.
int os_clock(lua_State* lua) {
  constexpr uint64_t steps_of_microsecond = 250;
  const Invocation& invocation = *current->invocation;
  const uint64_t us = static_cast<uint64_t>(invocation.time_ms) * 1'000 + invocation.seed % 1'000 +
                      (invocation.steps_max - current->budget_left()) / steps_of_microsecond;
  lua_pushnumber(lua, static_cast<double>(us) / 1e6);
  return 1;
}

// `server` and `os` are in no image, because the costs of scripts at earlier levels depend on its bytes.
int look_up_missing_global(lua_State* lua) {
  const std::string_view name = lua_type(lua, 2) == LUA_TSTRING ? string_at(lua, 2) : "";
  if (name == "server" && current->knows_server && lua_istable(lua, 1) &&
      push_field(lua, 1, "redis", LUA_TTABLE)) {
    current->has_named_server = true;
    return 1;
  }
  if (name == "os" && !predates(current->feature_level, Old::scripts_of_valkey)) {
    lua_pushcfunction(lua, os_clock);
    wrap_in_table(lua, "clock");
    return 1;
  }
  raise(lua, "Script attempted to access nonexistent global variable '%s'",
        luaL_checkstring(lua, 2));
}

// The value at the top answers for fields that the table below it lacks, and is taken off.
void set_fallback(lua_State* lua) {
  wrap_in_table(lua, "__index");
  lua_setmetatable(lua, -2);
}

void refuse_unknown_fields(lua_State* lua) {
  lua_pushcfunction(lua, look_up_missing_global);
  set_fallback(lua);
}

// Turns an error that nothing has caught into the text of a reply, with the place where it arose.
int describe_error(lua_State* lua) {
  if (!lua_istable(lua, 1)) {
    push(lua, "ERR ");
    push_as_string(lua, 1);
  } else if (!push_field(lua, 1, "err", LUA_TSTRING)) {
    push(lua, "ERR unknown error");
  }
  lua_Debug frame;
  for (int level = 1; current->host != nullptr && lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    if (level == 1 && *frame.what == 'C') continue;
    push(lua, " script: ");
    push(lua, current->name);
    lua_pushfstring(lua, ", on %s:%d.", frame.source, frame.currentline);
    break;
  }
  lua_concat(lua, lua_gettop(lua) - 1);
  return 1;
}

lua_State* new_state_with_libraries() {
  lua_State* lua = new_metered_state();
  for (const auto open : {open_base, open_string, open_patterns, open_math, open_bit, open_cjson,
                          open_cmsgpack, open_struct, open_redis}) {
    open(lua);
    lua_settop(lua, 0);
    lua_gc(lua, LUA_GCCOLLECT, 0);  // what was replaced leaves room: runs copy this heap
  }
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  refuse_unknown_fields(lua);
  lua_pop(lua, 1);

  lua_pushcfunction(lua, describe_error);
  lua_newtable(lua);
  push_redis_for_loading(lua);
  refuse_unknown_fields(lua);
  wrap_in_table(lua, "redis");
  refuse_unknown_fields(lua);
  set_fallback(lua);
  // The registry takes callbacks, and no script reaches it: a new one is not permanent.
  current->heap->make_permanent();
  lua_newtable(lua);
  lua_replace(lua, LUA_REGISTRYINDEX);
  return lua;
}

// Both give the beginning of an error whose rest is at the top, or nullptr.
const char* prepare_script(lua_State* lua, std::string_view source) {
  if (compile(lua, source, "@user_script") != 0) return "Error compiling script (new function)";
  // So that no run has to make room for them.
  for (const char* name : {"KEYS", "ARGV"}) {
    lua_pushboolean(lua, 0);
    lua_setglobal(lua, name);
  }
  return nullptr;
}

const char* prepare_library(lua_State* lua, std::string_view source) {
  if (compile(lua, source, "@user_function") != 0) return "Error compiling function";
  lua_pushvalue(lua, library_globals);
  lua_setfenv(lua, compiled);
  current->sealed = true;
  if (lua_pcall(lua, 0, 0, error_handler) != 0) return "Error registering functions";
  lua_pushvalue(lua, LUA_GLOBALSINDEX);
  set_fallback(lua);
  return nullptr;
}

void push_words(lua_State* lua, Words words) {
  lua_createtable(lua, static_cast<int>(words.size()), 0);
  for (size_t i = 0; i < words.size(); ++i) {
    push(lua, words[i]);
    lua_rawseti(lua, -2, static_cast<int>(i + 1));
  }
}

void invoke(lua_State* lua, const Invocation& invocation, ReplyBuilder& reply) {
  if (invocation.function)
    lua_rawgeti(lua, LUA_REGISTRYINDEX, static_cast<int>(*invocation.function + 1));
  push_words(lua, invocation.keys);
  push_words(lua, invocation.arguments);
  if (!invocation.function) {
    lua_setglobal(lua, "ARGV");
    lua_setglobal(lua, "KEYS");
  }
  current->sealed = true;
  const int status = lua_pcall(lua, invocation.function ? 2 : 0, 1, error_handler);
  if (status == 0) return pop_reply(lua, reply);
  reply.error(status == LUA_ERRRUN ? string_at(lua, -1) : "ERR stack overflow in a script");
}

// Does the work as the current run, up to where a budget is used up.
template <class Work>
[[gnu::noinline]] void perform(Run& run, const Work& work) {
  COTERIE_ASSERT(current == nullptr);
  current = &run;
  if (setjmp(run.exit) == 0) work();
  current = nullptr;
}

auto over_budget(bool is_library) {
  return fail(Fault::timed_out,
              is_library ? "ERR FUNCTION LOAD timeout: the library takes too many steps or too "
                           "much memory to load. Move work into its functions"
                         : "ERR Error compiling script (new function): it takes too many steps or "
                           "too much memory. Make it smaller");
}

// A source that is ready to run.
struct Program {
  std::string source;
  Heap::Image image;
  std::vector<Heap::Range> changeable;  // of the image; empty: not known yet
  std::vector<uint32_t> string_links;   // known together with those
  std::vector<Function> functions;
  std::shared_ptr<const LibraryState> state;  // of a library
  uint64_t load_steps = 0;
  bool of_level_5 = false;    // the image has the libraries of that level
  bool names_server = false;  // in the body of a library

  size_t bytes() const {
    return source.size() + image.size() + (state != nullptr ? state->bytes() : 0);
  }
};

class Interpreter {
 public:
  Interpreter() {
    Run run(heap_, Limits::load_steps_max, Limits::load_bytes_max);
    perform(run, [&] { lua_ = new_state_with_libraries(); });
    empty_ = heap_.image();
  }

  // Valid until the next call. A program that was kept costs the steps that it cost to make.
  Result<Program*> load(bool is_library, std::string_view name, std::string_view source,
                        uint64_t& steps_left, bool knows_server = true) {
    vacate_heap();
    Programs& programs = is_library ? libraries_ : scripts_;
    auto kept = programs.find(name);
    // The name is not trusted: libraries are replaced, and collisions of SHA-1 can be made.
    if (kept == programs.end() || kept->second.source != source ||
        (kept->second.names_server && !knows_server)) {
      COTERIE_TRY(made, make(is_library, source, steps_left, knows_server));
      if (kept != programs.end()) forget(programs, kept);
      make_room(made.bytes(), name);
      return &programs.emplace(name, std::move(made)).first->second;
    }
    if (kept->second.load_steps > steps_left) {
      steps_left = 0;
      return over_budget(is_library);
    }
    steps_left -= kept->second.load_steps;
    return &kept->second;
  }

  Outcome run(const Invocation& invocation, Host& host) {
    const auto program = program_for(invocation);
    if (!program) return {Ending::answered, reply_error(program.error().message), 0};
    Run run(heap_, invocation.steps_max, invocation.bytes_max);
    run.feature_level = invocation.feature_level;
    run.fuses_arithmetic =
        !invocation.always_portable && predates(invocation.feature_level, Old::portable_arithmetic);
    run.source_bytes = invocation.source.size();
    run.host = &host;
    run.name = invocation.name;
    run.words = &words_;
    run.random = invocation.seed;
    if (current_pacing != nullptr) {
      run.pacer = &current_pacing->pacer;
      begin_slice(run, invocation.steps_max, current_pacing->first_steps);
    }
    run.invocation = &invocation;
    run.knows_server = !predates(invocation.feature_level, Old::scripts_of_valkey);
    ReplyBuilder reply(64, invocation.bytes_max);
    // The program may be gone after a pause.
    const auto guarded = invocation.guards_library ? (*program)->state : nullptr;
    perform(run, [&] {
      spend((*program)->image.size() / 64);
      restore(**program);
      invoke(lua_, invocation, reply);
    });
    if (run.ending == Ending::answered && guarded != nullptr && guarded->has_changed())
      run.ending = Ending::changed_library;
    if (run.ending == Ending::answered && invocation.guards_library && leaves_cjson_settings(run) &&
        !reply.view().starts_with('-'))
      run.ending = Ending::changed_cjson;
    if (run.has_collected) resident_ = nullptr;
    release_heap();
    return {run.ending, run.ending == Ending::answered ? reply.take() : Reply(),
            invocation.steps_max - run.budget_left()};
  }

  void pause(PausedRun& paused) {
    paused.run = std::exchange(current, nullptr);
    paused.heap_bytes = heap_.used_bytes();
    paused.words.swap(words_);
    in_heap_ = &paused;
    resident_ = nullptr;
  }

  void resume(PausedRun& paused) {
    COTERIE_ASSERT(current == nullptr);
    if (in_heap_ != &paused) {
      vacate_heap();
      restore(paused.image);
    }
    in_heap_ = nullptr;
    words_.swap(paused.words);
    current = paused.run;
  }

  bool reserve(size_t bytes) {
    images_room_ = std::clamp(bytes / 8, images_bytes_least, images_bytes_max);
    return heap_.reserve(bytes);
  }

  void forget_all() {
    scripts_.clear();
    libraries_.clear();
    memory.images_bytes = 0;
  }

  static inline constinit thread_local MemoryUse memory;

 private:
  using Programs = std::map<std::string, Program, std::less<>>;

  void restore(const Heap::Image& image) {
    resident_ = nullptr;
    heap_.restore(image);
  }

  // Only a program that runs twice in a row is worth examining.
  void restore(Program& program) {
    const bool runs_again = std::exchange(resident_, &program) == &program;
    if (runs_again && !program.changeable.empty()) {
      if (size_of_string_table(lua_) != resident_strings_)
        heap_.restore_pointers(program.image, program.string_links);
      heap_.restore(program.image, program.changeable);
      if (checked_partial_restores == nullptr) return;
      ++*checked_partial_restores;
      COTERIE_ASSERT(heap_.image() == program.image);
      return;
    }
    heap_.restore(program.image);
    resident_strings_ = size_of_string_table(lua_);
    if (!runs_again) return;
    program.changeable = changeable_parts(lua_, heap_);
    program.string_links = links_of_strings(lua_);
  }

  // A source is always loaded with the libraries of level 4, and what later levels bring is added
  // afterwards. Otherwise a replica that loads a library from a snapshot could get other functions
  // from it than those that loaded it from the log, at an earlier level.
  Result<Program*> program_for(const Invocation& invocation) {
    uint64_t steps = Limits::load_steps_max;
    const bool is_library = invocation.function.has_value();
    COTERIE_TRY(program, load(is_library, invocation.source_name, invocation.source, steps));
    if (program->of_level_5 == !predates(invocation.feature_level, Old::cjson_array_metatable))
      return program;
    if (program->of_level_5) {  // this thread runs several states
      Programs& programs = is_library ? libraries_ : scripts_;
      forget(programs, programs.find(invocation.source_name));
      return program_for(invocation);
    }
    Run run(heap_, UINT64_MAX, Limits::heap_bytes_max);
    restore(program->image);
    program->changeable.clear();
    perform(run, [&] {
      raise_cjson_to_level_5(lua_);
      raise_redis_to_level_5(lua_);
    });
    memory.images_bytes += heap_.used_bytes() - program->image.size();
    program->image = heap_.image();
    program->of_level_5 = true;
    return program;
  }

  Result<Program> make(bool is_library, std::string_view source, uint64_t& steps_left,
                       bool knows_server) {
    if (source.size() > Limits::source_bytes_max) {
      return fail(
          Fault::invalid,
          fmt::format("ERR a script or library has at most {} bytes: pass data as arguments",
                      Limits::source_bytes_max));
    }
    Program program;
    const uint64_t steps_max = std::min(steps_left, Limits::load_steps_max);
    Run run(heap_, steps_max, Limits::load_bytes_max);
    run.functions = &program.functions;
    run.knows_server = knows_server;
    std::string error;
    restore(empty_);
    perform(run, [&] {
      const auto prepare = is_library ? prepare_library : prepare_script;
      if (const char* failure = prepare(lua_, without_shebang(source)))
        error = fmt::format("ERR {}: {}", failure, string_at(lua_, -1));
    });
    const bool within_budgets = run.ending == Ending::answered;
    if (within_budgets && error.empty()) {
      program.image = heap_.image();
      if (is_library) program.state = std::make_shared<const LibraryState>(lua_, heap_);
    }
    release_heap();
    program.load_steps = within_budgets ? steps_max - run.steps_left : steps_max;
    steps_left -= program.load_steps;
    if (!within_budgets) return over_budget(is_library);
    if (!error.empty()) return fail(Fault::invalid, std::move(error));
    program.source = source;
    program.names_server = run.has_named_server;
    return program;
  }

  // Names of scripts are hashes, so the neighbour of a new one is one at random.
  void make_room(size_t bytes, std::string_view name) {
    memory.images_bytes += bytes;
    while (memory.images_bytes > images_room_ && scripts_.size() + libraries_.size() > 0) {
      Programs& programs = scripts_.size() >= libraries_.size() ? scripts_ : libraries_;
      const auto neighbour = programs.lower_bound(name);
      forget(programs, neighbour == programs.end() ? programs.begin() : neighbour);
    }
  }

  static void forget(Programs& programs, Programs::iterator program) {
    memory.images_bytes -= program->second.bytes();
    programs.erase(program);
  }

  void vacate_heap() {
    if (in_heap_ == nullptr) return;
    std::exchange(in_heap_, nullptr)->image = heap_.image();
    release_heap();
  }

  void release_heap() {
    heap_.release();
    memory.heap_bytes = heap_.used_bytes();
  }

  Heap heap_;
  lua_State* lua_ = nullptr;  // in the heap
  Heap::Image empty_;         // with the libraries alone
  Programs scripts_, libraries_;
  size_t images_room_ = images_bytes_max;  // only a single image may be larger
  std::vector<std::string_view> words_;
  PausedRun* in_heap_ = nullptr;
  const Program* resident_ = nullptr;  // the heap has the constant parts of its image
  uint32_t resident_strings_ = 0;      // size_of_string_table() of that image
};

Interpreter& interpreter() {
  thread_local Interpreter of_thread;
  return of_thread;
}

}  // namespace

Outcome run(const Invocation& invocation, Host& host) {
  return interpreter().run(invocation, host);
}

void spend_beyond_slice(uint64_t steps) {
  Run& run = *current;
  if (steps > run.budget_left()) stop(Ending::out_of_steps);
  // Another script may make it copy its heap at each pause, so a large heap gets long slices.
  begin_slice(run, run.budget_left() - steps, run.heap->used_bytes() / 8);
  if (!run.pacer->pause(*run.invocation)) stop(Ending::killed);
}

Pacing::Pacing(Pacer& by, uint64_t steps) : pacer(by), first_steps(steps) {
  COTERIE_ASSERT(current_pacing == nullptr);
  current_pacing = this;
}

Pacing::~Pacing() { current_pacing = nullptr; }

Pause::Pause() {
  if (current == nullptr) return;
  paused_ = std::make_unique<PausedRun>();
  interpreter().pause(*paused_);
}

Pause::~Pause() {
  if (paused_ != nullptr) interpreter().resume(*paused_);
}

uint64_t Pause::heap_bytes() const { return paused_ != nullptr ? paused_->heap_bytes : 0; }

Result<void> load_script(std::string_view sha1, std::string_view source, uint64_t& steps_left) {
  COTERIE_CHECK(interpreter().load(false, sha1, source, steps_left));
  return {};
}

Result<std::vector<Function>> load_library(std::string_view name, std::string_view source,
                                           uint64_t& steps_left, uint16_t feature_level) {
  const bool knows_server = !predates(feature_level, Old::scripts_of_valkey);
  COTERIE_TRY(program, interpreter().load(true, name, source, steps_left, knows_server));
  if (program->functions.empty()) return fail(Fault::invalid, "ERR No functions registered");
  return program->functions;
}

Result<void> reserve_memory(uint64_t bytes) {
  bytes = std::clamp(bytes, Limits::load_bytes_max, Limits::heap_bytes_max);
  if (interpreter().reserve(bytes)) return {};
  return fail(Fault::refused,
              fmt::format("out of memory: cannot reserve the {} MiB that scripts may need. Raise "
                          "this process's limits (ulimit -v and -d; LimitAS= and LimitDATA= under "
                          "systemd), or free memory if vm.overcommit_memory is 2",
                          bytes >> 20));
}

Sha1 sha1_of_source(std::string_view source) {
  constexpr size_t remembered_bytes_max = 16u << 10;
  struct Remembered {
    std::string source;
    Sha1 sha1{""};
  };
  thread_local std::array<Remembered, 31> by_length;
  if (source.size() > remembered_bytes_max) return Sha1(source);
  Remembered& last = by_length[source.size() % by_length.size()];
  if (last.source != source) last = {std::string(source), Sha1(source)};
  return last.sha1;
}

MemoryUse memory_use() { return Interpreter::memory; }

void forget_images() {
  if (memory_use().images_bytes > 0) interpreter().forget_all();
}

}  // namespace coterie::script
