// See search_commands.h.
#include "coterie/tools/workload/search_commands.h"

#include <bit>
#include <cstdint>
#include <initializer_list>

#include "coterie/base/codec.h"

namespace coterie::workload {

namespace {

// The parts of a braced list are drawn in their order with every compiler.
class SearchDraft {
 public:
  using Words = std::vector<std::string>;

  explicit SearchDraft(Random& random) : random_(random) {}

  Words command(bool may_swap) {
    const uint64_t chosen = random_.below(230);
    if (chosen >= 200) return of_vector_set_or_filter();
    if (chosen < 3) return {"FT.ALTER", index(), "SCHEMA", "ADD", "t", "AS", "u", "TAG"};
    if (chosen < 6) return {"FT.TAGVALS", index(), one_of({"t", "u"})};
    if (chosen < 12) return query_by_score();
    if (chosen < 80) return query();
    if (chosen < 150) return write();
    if (chosen < 158) return create();
    if (chosen < 160) return {"FT.DROPINDEX", index(), one_of({"", "DD"})};
    if (chosen < 166) return {"PEXPIRE", key(), number(200)};
    if (chosen < 174)
      return {"HPEXPIRE", key(), number(200), "FIELDS", "1", one_of({"t", "n", "w", "v"})};
    if (chosen < 182) return {"HDEL", key(), one_of({"t", "n", "w", "v"})};
    if (chosen < 190) return {one_of({"RENAME", "COPY"}), key(), key()};
    if (chosen < 196) return {"DEL", key()};
    return chosen < 199 || !may_swap ? Words{"SET", key(), "text", "PX", "50"}
                                     : Words{"SWAPDB", "0", "1"};
  }

 private:
  static std::string glued(std::initializer_list<std::string> parts) {
    std::string all;
    for (const std::string& part : parts) all += part;
    return all;
  }
  std::string one_of(std::initializer_list<const char*> all) {
    return all.begin()[random_.below(all.size())];
  }
  std::string number(uint64_t bound) { return std::to_string(random_.below(bound)); }
  std::string index() { return "index" + number(2); }
  std::string key() { return glued({one_of({"item:a", "item:a", "item:b", "other:"}), number(6)}); }
  std::string word() { return one_of({"red", "reef", "green", "blue"}); }
  // They lie so close together that their sketches do not tell the order.
  std::string vector() {
    std::string bytes(8, '\0');
    for (const size_t at : {0u, 4u})
      store_le(&bytes[at], std::bit_cast<uint32_t>(static_cast<float>(random_.between(500, 520))));
    return bytes;
  }

  Words create() {
    Words words{"FT.CREATE", index(), "PREFIX", "1", one_of({"item:", "item:a"}), "SCHEMA"};
    words.insert(words.end(), {"t", "TAG", "n", "NUMERIC", "w", "TEXT", "v", "VECTOR", "FLAT"});
    words.insert(words.end(), {"6", "TYPE", "FLOAT32", "DIM", "2", "DISTANCE_METRIC", "L2"});
    return words;
  }

  Words query_by_score() {
    const std::string name = index();
    const std::string any = glued({one_of({"red", "reef"}), "|", one_of({"green", "blue"})});
    return {"FT.SEARCH", name, any, "DIALECT", "2", "NOCONTENT", "WITHSCORES", "LIMIT", "0", "3"};
  }

  Words write() {
    Words words{"HSET", key(), "n", random_.chance(0.05) ? "many" : number(10)};
    if (random_.chance(0.5)) words.insert(words.end(), {"t", glued({word(), ",", word()})});
    if (random_.chance(0.5))
      words.insert(words.end(), {"w", glued({word(), ",", word(), ",", word()})});
    if (random_.chance(0.5)) words.insert(words.end(), {"v", vector()});
    return words;
  }

  Words of_vector_set_or_filter() {
    const std::string set = "vectors:" + number(2), filter = "filter:" + number(2);
    const std::string name = number(10), second = "50" + number(10);
    const uint64_t chosen = random_.below(20);
    if (chosen < 5) return {"VADD", set, "VALUES", "2", "500", second, name, "NOQUANT"};
    if (chosen < 10) return {"VSIM", set, "VALUES", "2", "500", second + ".25", "COUNT", "3"};
    if (chosen < 14) return {"BF.INSERT", filter, "CAPACITY", "2", "ERROR", "1e-9", "ITEMS", name};
    if (chosen < 17) return {"BF.EXISTS", filter, name};
    if (chosen < 18) return {"VREM", set, name};
    return chosen < 19 ? Words{"COPY", set, "vectors:0", "REPLACE"}
                       : Words{"RENAME", filter, "filter:0"};
  }

  std::string condition(int depth) {
    const uint64_t chosen = random_.below(depth == 0 ? 4 : 8);
    if (chosen == 0) return random_.chance(0.5) ? "*" : one_of({"@t:{re*}", "@t:{*ee*}", "@w:*en"});
    if (chosen == 1) return glued({one_of({"@t:{", "@t:{", "@t:{", "@u:{"}), word(), "}"});
    if (chosen == 2) return "@w:" + word();
    if (chosen == 3) return glued({"@n:[", number(6), ",", number(10), "]"});
    if (chosen == 4) return "- " + condition(depth - 1);
    return glued({"( ", condition(depth - 1), one_of({" ", " | "}), condition(depth - 1), " )"});
  }

  Words query() {
    const uint64_t chosen = random_.below(4);
    Words words{chosen == 0 ? "FT.AGGREGATE" : "FT.SEARCH", index(), condition(2), "DIALECT", "2"};
    if (chosen == 0)
      words.insert(words.end(), {"GROUPBY", "1", "@t", "REDUCE", "SUM", "1", "@n", "AS", "sum"});
    if (chosen == 1)
      words.insert(words.end(),
                   {"SORTBY", "n", one_of({"ASC", "DESC"}), "LIMIT", number(3), number(6)});
    if (chosen == 2) words.insert(words.end(), {"WITHSCORES", "NOCONTENT", "LIMIT", "0", "100"});
    if (chosen < 3) return words;
    words[2] += " =>[KNN $k @v $q]";
    words.insert(words.end(), {"PARAMS", "4", "k", number(4), "q", vector(), "NOCONTENT"});
    return words;
  }

  Random& random_;
};

}  // namespace

std::vector<std::string> draw_search_command(Random& random, bool may_swap) {
  return SearchDraft(random).command(may_swap);
}

}  // namespace coterie::workload
