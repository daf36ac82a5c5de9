// The table `redis` (https://redis.io/docs/interact/programmability/lua-api/#redis_object): that of
// running scripts and functions, and that of a library's body.
#include <algorithm>

#include "coterie/server/script/characters.h"
#include "coterie/server/script/library.h"
#include "coterie/server/script/replies.h"
#include "coterie/server/script/sha1.h"
#include "coterie/server/script/shebang.h"

namespace coterie::script {

namespace {

int push_error(lua_State* lua, const char* text) {
  lua_pushfstring(lua, "ERR %s", text);
  wrap_in_table(lua, "err");
  return 1;
}

[[noreturn]] void refuse(lua_State* lua, const char* text) {
  push_error(lua, text);
  lua_error(lua);
  std::abort();
}

// Makes the arguments the words of the run. The text of an error, or nullptr.
const char* take_words(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count == 0) return "Please specify at least one argument for this redis lib call";
  current->words->clear();
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {  // with all its digits, of which Lua would give 14
      char text[32];
      push(lua, {text, print_double(lua_tonumber(lua, i), text)});
      lua_replace(lua, i);
    }
    if (lua_type(lua, i) != LUA_TSTRING)
      return "Lua redis lib command arguments must be strings or integers";
    current->words->push_back(string_at(lua, i));
  }
  return nullptr;
}

// Pushes the reply. False: it is an error.
bool execute(lua_State* lua) {
  if (const char* error = take_words(lua)) {
    push_error(lua, error);
    return false;
  }
  const Host::Answer answer = current->host->call(*current->words, current->budget_left());
  if (answer.out_of_memory) stop(Ending::out_of_memory);
  spend(answer.steps);
  lua_settop(lua, 0);
  push_reply(lua, answer.reply);
  return answer.reply[0] != '-';
}

int call(lua_State* lua) { return execute(lua) ? 1 : lua_error(lua); }

int redis_pcall(lua_State* lua) {
  execute(lua);
  return 1;
}

int answer_true(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

int acl_check_cmd(lua_State* lua) {
  if (const char* error = take_words(lua)) refuse(lua, error);
  spend(20);
  if (!current->host->is_command(*current->words))
    refuse(lua, "Invalid command passed to redis.acl_check_cmd()");
  const Host::Leave leave = current->host->may_call(*current->words);
  spend(leave.steps);
  lua_pushboolean(lua, leave.allowed ? 1 : 0);
  return 1;
}

bool has_one_string(lua_State* lua) {
  return lua_gettop(lua) == 1 && lua_type(lua, 1) == LUA_TSTRING;
}

int status_reply(lua_State* lua) {
  if (!has_one_string(lua)) return push_error(lua, "wrong number or type of arguments");
  wrap_in_table(lua, "ok");
  return 1;
}

// The first of several words is the code of the error.
int error_reply(lua_State* lua) {
  if (!has_one_string(lua)) return push_error(lua, "wrong number or type of arguments");
  std::string_view text = lua_tostring(lua, 1);
  spend(text.size());
  if (text.starts_with('-')) text.remove_prefix(1);
  const size_t code_bytes = text.find(' ') + 1;
  push(lua, code_bytes == 0 ? "ERR " : text.substr(0, code_bytes));
  text.remove_prefix(std::min(text.find_first_not_of("\r\n", code_bytes), text.size()));
  push(lua, text.substr(0, text.find_last_not_of("\r\n") + 1));
  lua_concat(lua, 2);
  wrap_in_table(lua, "err");
  return 1;
}

int sha1hex(lua_State* lua) {
  if (lua_gettop(lua) != 1) refuse(lua, "wrong number of arguments");
  const std::string_view bytes = string_at(lua, 1);
  spend(50 + bytes.size() / 2);
  push(lua, Sha1(bytes).text());
  return 1;
}

int setresp(lua_State* lua) {
  if (lua_gettop(lua) != 1) refuse(lua, "redis.setresp() requires one argument.");
  const int64_t version = to_integer(lua_tonumber(lua, 1));
  if (version != 2 && version != 3) refuse(lua, "RESP version must be 2 or 3.");
  current->resp3 = version == 3;
  return 0;
}

// Without effect: every replica runs the whole script.
int set_repl(lua_State* lua) {
  if (lua_gettop(lua) != 1) refuse(lua, "redis.set_repl() requires one argument.");
  if (to_unsigned(lua_tonumber(lua, 1)) > 3)
    refuse(lua, "Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  return 0;
}

int log(lua_State* lua) {
  const int count = lua_gettop(lua);
  if (count < 2) refuse(lua, "redis.log() requires two arguments or more.");
  if (lua_isnumber(lua, 1) == 0) refuse(lua, "First argument must be a number (log level).");
  const uint64_t level = to_unsigned(lua_tonumber(lua, 1));
  if (level > 3) refuse(lua, "Invalid debug level.");
  Buffer text(lua);
  for (int i = 2; i <= count; ++i) {
    if (i > 2) text.add(' ');
    text.add(string_at(lua, i));
  }
  text.push_result();
  // The body of a library runs whenever its image is missing: it leaves no trace.
  if (current->host != nullptr) current->host->log(static_cast<int>(level), string_at(lua, -1));
  return 0;
}

// --- redis.register_function. Its arguments are brought to these places of the stack.
enum Argument : int { name = 1, callback, description, flags, arguments_end };

void spread_named_arguments(lua_State* lua) {
  static constexpr struct {
    const char* key;
    int type;
    const char* expected;
  } known[] = {{"function_name", LUA_TSTRING, "string"},
               {"callback", LUA_TFUNCTION, "function"},
               {"description", LUA_TSTRING, "string"},
               {"flags", LUA_TTABLE, "table representing function flags"}};
  if (!lua_istable(lua, 1)) {
    refuse(lua,
           "calling redis.register_function with a single argument is only applicable to Lua table "
           "(representing named arguments).");
  }
  while (lua_gettop(lua) < arguments_end) {
    lua_pushnil(lua);
    lua_insert(lua, 1);
  }
  for (lua_pushnil(lua); lua_next(lua, arguments_end) != 0;) {
    if (lua_isstring(lua, -2) == 0)
      refuse(lua, "named argument key given to redis.register_function is not a string");
    const std::string_view key = string_at(lua, -2);
    const auto* found =
        std::find_if(known, std::end(known), [&](auto& one) { return is_word(key, one.key); });
    if (found == std::end(known)) refuse(lua, "unknown argument given to redis.register_function");
    string_at(lua, -1);  // a number counts as a string
    if (lua_type(lua, -1) != found->type) {
      const char* form = found->type == LUA_TTABLE
                             ? "%s argument to redis.register_function must be a %s"
                             : "%s argument given to redis.register_function must be a %s";
      refuse(lua, lua_pushfstring(lua, form, found->key, found->expected));
    }
    lua_replace(lua, name + static_cast<int>(found - known));
  }
  if (lua_isnil(lua, name))
    refuse(lua, "redis.register_function must get a function name argument");
  if (lua_isnil(lua, callback)) refuse(lua, "redis.register_function must get a callback argument");
}

uint8_t given_flags(lua_State* lua) {
  uint8_t all = 0;
  for (int i = 1; lua_istable(lua, flags); ++i) {
    lua_rawgeti(lua, flags, i);
    if (lua_isnil(lua, -1)) break;
    const uint8_t flag = flag_named(string_at(lua, -1));
    if (flag == 0) refuse(lua, "unknown flag given");
    all |= flag;
    lua_pop(lua, 1);
  }
  return all;
}

int register_function(lua_State* lua) {
  if (current->functions == nullptr)
    refuse(lua, "redis.register_function can only be called on FUNCTION LOAD command");
  const int count = lua_gettop(lua);
  if (count < 1 || count > 2) refuse(lua, "wrong number of arguments to redis.register_function");
  if (count == 1) spread_named_arguments(lua);
  lua_settop(lua, flags);
  if (lua_isstring(lua, name) == 0)
    refuse(lua, "first argument to redis.register_function must be a string");
  if (!lua_isfunction(lua, callback))
    refuse(lua, "second argument to redis.register_function must be a function");
  const uint8_t its_flags = given_flags(lua);
  const std::string_view its_name = string_at(lua, name);
  spend(1'000 + 16 * (its_name.size() + string_at(lua, description).size()));  // they are kept
  if (!is_valid_name(its_name)) refuse(lua, invalid_name_text);
  for (const Function& other : *current->functions) {
    spend_on_bytes(its_name.size());
    if (other.name == its_name) refuse(lua, "Function already exists in the library");
  }
  Function& function = current->functions->emplace_back();
  function.name = its_name;
  function.flags = its_flags;
  if (!lua_isnil(lua, description)) function.description = string_at(lua, description);
  lua_pushvalue(lua, callback);
  lua_rawseti(lua, LUA_REGISTRYINDEX, static_cast<int>(current->functions->size()));
  return 0;
}

void set_numbers(lua_State* lua, std::initializer_list<std::pair<const char*, int>> numbers) {
  for (const auto& [field, number] : numbers) {
    lua_pushnumber(lua, number);
    lua_setfield(lua, -2, field);
  }
}

// What both tables have.
constexpr int common_fields = 7;
void set_common_fields(lua_State* lua) {
  set_functions(lua, {{"log", log}});
  set_numbers(lua, {{"LOG_DEBUG", 0},
                    {"LOG_VERBOSE", 1},
                    {"LOG_NOTICE", 2},
                    {"LOG_WARNING", 3},
                    {"REDIS_VERSION_NUM", 0x070200}});
  push(lua, redis_version(4));
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace

void open_redis(lua_State* lua) {
  const lua_CFunction without_debugger = [](lua_State*) { return 0; };
  new_library(lua, "redis",
              {{"acl_check_cmd", acl_check_cmd},
               {"breakpoint", without_debugger},
               {"call", call},
               {"debug", without_debugger},
               {"error_reply", error_reply},
               {"pcall", redis_pcall},
               {"replicate_commands", answer_true},
               {"set_repl", set_repl},
               {"setresp", setresp},
               {"sha1hex", sha1hex},
               {"status_reply", status_reply}},
              common_fields + 5);
  set_common_fields(lua);
  set_numbers(
      lua,
      {{"REPL_NONE", 0}, {"REPL_AOF", 1}, {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2}, {"REPL_ALL", 3}});
}

void raise_redis_to_level_5(lua_State* lua) {
  lua_getglobal(lua, "redis");
  set_numbers(lua, {{"REDIS_VERSION_NUM", 0x070400}});
  push(lua, redis_version(5));
  lua_setfield(lua, -2, "REDIS_VERSION");
  lua_pop(lua, 1);
}

void push_redis_for_loading(lua_State* lua) {
  lua_createtable(lua, 0, common_fields + 1);
  set_common_fields(lua);
  set_functions(lua, {{"register_function", register_function}});
}

}  // namespace coterie::script
