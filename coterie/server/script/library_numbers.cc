// `math` (Lua 5.1 Reference Manual, section 5.6) and `bit` (https://bitop.luajit.org/api.html),
// with the same results on every machine. Of the C library only functions are used whose results
// IEEE 754 fixes.
#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <numbers>

#include "coterie/base/portable_math.h"
#include "coterie/server/script/library.h"

namespace coterie::script {

namespace {

int result(lua_State* lua, double number) {
  lua_pushnumber(lua, number);
  return 1;
}

template <double (*function)(double), uint64_t steps = transcendental_steps>
int unary(lua_State* lua) {
  spend(steps);
  return result(lua, function(luaL_checknumber(lua, 1)));
}

template <double (*function)(double, double)>
int binary(lua_State* lua) {
  spend(transcendental_steps);
  const double first = luaL_checknumber(lua, 1);
  return result(lua, function(first, luaL_checknumber(lua, 2)));
}

constexpr double radians_per_degree = std::numbers::pi / 180;
double degrees(double angle) { return angle / radians_per_degree; }
double radians(double angle) { return angle * radians_per_degree; }

template <class Better>
int best(lua_State* lua) {
  double found = luaL_checknumber(lua, 1);
  for (int i = 2; i <= lua_gettop(lua); ++i)
    found = std::min(found, luaL_checknumber(lua, i), Better());
  return result(lua, found);
}

int split_whole(lua_State* lua) {
  double whole = 0;
  const double fraction = std::modf(luaL_checknumber(lua, 1), &whole);
  lua_pushnumber(lua, whole);
  lua_pushnumber(lua, fraction);
  return 2;
}

int split_exponent(lua_State* lua) {
  int exponent = 0;
  lua_pushnumber(lua, std::frexp(luaL_checknumber(lua, 1), &exponent));
  lua_pushnumber(lua, exponent);
  return 2;
}

int join_exponent(lua_State* lua) {
  const double fraction = luaL_checknumber(lua, 1);
  return result(lua, std::ldexp(fraction, luaL_checkint(lua, 2)));
}

// The generator is POSIX's lrand48, so that a seed gives the numbers that it gives in Redis.
int random_number(lua_State* lua) {
  current->random = (current->random * 0x5deece66d + 0xb) & ((uint64_t{1} << 48) - 1);
  const double unit = static_cast<double>((current->random >> 17) % INT32_MAX) / INT32_MAX;
  const int arguments = lua_gettop(lua);
  if (arguments == 0) return result(lua, unit);
  if (arguments > 2) raise(lua, "wrong number of arguments");
  const double low = arguments == 2 ? luaL_checkint(lua, 1) : 1;
  const double high = luaL_checkint(lua, arguments);
  if (low > high) luaL_argerror(lua, arguments, "interval is empty");
  return result(lua, std::floor(unit * (high - low + 1)) + low);
}

int random_seed(lua_State* lua) {
  current->random = uint64_t{static_cast<uint32_t>(luaL_checkint(lua, 1))} << 16 | 0x330e;
  return 0;
}

// Rounded, modulo 2^32: the sum has those bits at the end of its mantissa.
uint32_t bits_argument(lua_State* lua, int index) {
  const double sum = with_plain_nan(luaL_checknumber(lua, index) + 0x1.8p52);
  return static_cast<uint32_t>(std::bit_cast<uint64_t>(sum));
}

int bits_result(lua_State* lua, uint32_t bits) { return result(lua, static_cast<int32_t>(bits)); }

int tobit(lua_State* lua) { return bits_result(lua, bits_argument(lua, 1)); }
int bnot(lua_State* lua) { return bits_result(lua, ~bits_argument(lua, 1)); }
int bswap(lua_State* lua) { return bits_result(lua, __builtin_bswap32(bits_argument(lua, 1))); }

template <class Operation>
int combine(lua_State* lua) {
  uint32_t bits = bits_argument(lua, 1);
  for (int i = lua_gettop(lua); i > 1; --i) bits = Operation()(bits, bits_argument(lua, i));
  return bits_result(lua, bits);
}

uint32_t left(uint32_t bits, int by) { return bits << by; }
uint32_t right(uint32_t bits, int by) { return bits >> by; }
uint32_t right_with_sign(uint32_t bits, int by) {
  return static_cast<uint32_t>(static_cast<int32_t>(bits) >> by);
}

template <uint32_t (*move)(uint32_t, int)>
int shift(lua_State* lua) {
  const uint32_t bits = bits_argument(lua, 1);
  return bits_result(lua, move(bits, static_cast<int>(bits_argument(lua, 2) % 32)));
}

int tohex(lua_State* lua) {
  const uint32_t bits = bits_argument(lua, 1);
  // Of 64 bits, so that -2^31 has a magnitude (CVE-2024-31449).
  const int64_t wanted = lua_isnone(lua, 2) ? 8 : static_cast<int32_t>(bits_argument(lua, 2));
  const char* digits = wanted < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  Buffer out(lua);
  for (int64_t i = std::min<int64_t>(std::abs(wanted), 8); i-- > 0;)
    out.add(digits[bits >> (4 * i) & 15]);
  return out.push_result();
}

}  // namespace

void open_math(lua_State* lua) {
  new_library(lua, "math", {{"abs", unary<std::fabs, 1>},       {"acos", unary<portable::acos>},
                            {"asin", unary<portable::asin>},    {"atan", unary<portable::atan>},
                            {"atan2", binary<portable::atan2>}, {"ceil", unary<std::ceil, 1>},
                            {"cos", unary<portable::cos>},      {"cosh", unary<portable::cosh>},
                            {"deg", unary<degrees, 1>},         {"exp", unary<portable::exp>},
                            {"floor", unary<std::floor, 1>},    {"fmod", binary<std::fmod>},
                            {"frexp", split_exponent},          {"ldexp", join_exponent},
                            {"log", unary<portable::log>},      {"log10", unary<portable::log10>},
                            {"max", best<std::greater<>>},      {"min", best<std::less<>>},
                            {"mod", binary<std::fmod>},         {"modf", split_whole},
                            {"pow", binary<portable::pow>},     {"rad", unary<radians, 1>},
                            {"random", random_number},          {"randomseed", random_seed},
                            {"sin", unary<portable::sin>},      {"sinh", unary<portable::sinh>},
                            {"sqrt", unary<std::sqrt, 2>},      {"tan", unary<portable::tan>},
                            {"tanh", unary<portable::tanh>}},
              2);
  lua_pushnumber(lua, std::numbers::pi);
  lua_setfield(lua, -2, "pi");
  lua_pushnumber(lua, HUGE_VAL);
  lua_setfield(lua, -2, "huge");
}

void open_bit(lua_State* lua) {
  new_library(lua, "bit",
              {{"arshift", shift<right_with_sign>},
               {"band", combine<std::bit_and<>>},
               {"bnot", bnot},
               {"bor", combine<std::bit_or<>>},
               {"bswap", bswap},
               {"bxor", combine<std::bit_xor<>>},
               {"lshift", shift<left>},
               {"rol", shift<std::rotl<uint32_t>>},
               {"ror", shift<std::rotr<uint32_t>>},
               {"rshift", shift<right>},
               {"tobit", tobit},
               {"tohex", tohex}});
}

}  // namespace coterie::script
