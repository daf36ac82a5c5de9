// See collection_client.h.
#include "coterie/tools/trial/clients/collection_client.h"

#include <algorithm>

#include "coterie/tools/trial/plan/plan_features.h"
#include "coterie/tools/trial/plan/scenario_syntax.h"
#include "coterie/tools/trial/shards/talk.h"

namespace coterie::trial {

namespace {
constexpr uint32_t collection_client = 420;
constexpr int64_t collection_names = 60;

// Letters stand for a name, a small number, a time, a JSON path, and a JSON text.
constexpr std::string_view collection_forms[] = {"LPUSH list n n n n n n n n",
                                                 "RPUSH list n n n n",
                                                 "RPOP list i",
                                                 "LRANGE list i i",
                                                 "LTRIM list i t",
                                                 "LREM list i n",
                                                 "LSET list i n",
                                                 "LINSERT list AFTER n n",
                                                 "HSET hash n i n i n i n i",
                                                 "HMGET hash n n n",
                                                 "HDEL hash n",
                                                 "HPEXPIRE hash t FIELDS 2 n n",
                                                 "HLEN hash",
                                                 "SADD set n n n n",
                                                 "SREM set n",
                                                 "SMISMEMBER set n n n",
                                                 "ZADD scores i n i n i n i n",
                                                 "ZINCRBY scores i n",
                                                 "ZRANK scores n",
                                                 "ZCOUNT scores i i",
                                                 "ZRANGEBYSCORE scores i i",
                                                 "ZPOPMIN scores",
                                                 "SETRANGE text t n",
                                                 "APPEND text n",
                                                 "XADD stream MAXLEN 40 * n n",
                                                 "XGROUP CREATE stream g 0 MKSTREAM",
                                                 "XREADGROUP GROUP g i COUNT 2 STREAMS stream >",
                                                 "XAUTOCLAIM stream g i 20 0 COUNT 2",
                                                 "XGROUP DELCONSUMER stream g i",
                                                 R"(JSON.SET document $ {"list":[]} NX)",
                                                 "JSON.SET document p j",
                                                 "JSON.SET document p j",
                                                 "JSON.DEL document p",
                                                 "JSON.ARRINSERT document $.list 0 j",
                                                 "JSON.ARRPOP document $.list i"};
constexpr std::string_view collection_keys[] = {"list", "hash",   "set",     "scores",
                                                "text", "stream", "document"};
}  // namespace

CollectionClient::CollectionClient(sim::Simulation& simulation, const Plan& plan, Oracle& oracle)
    : TimedClients(simulation, plan, oracle, 4'303), shape_(shape_of(plan)) {}

void CollectionClient::start() {
  const bool values_move = plan_.shards > 0 && plan_.knobs.cold_keys > 0;
  if (!plan_.tiny_blocks && !values_move) return;
  key_prefix_ = values_move ? tagged(0, "large-") : "large-";
  end_ = simulation_.now() + plan_.duration;
  connection_.emplace(simulation_, collection_client, simulation_.nodes(), random_.next());
  check_replies(*connection_, collection_client);
  keep_sending();
}

void CollectionClient::keep_sending() {
  if (simulation_.now() >= end_) return;
  simulation_.after(milliseconds(random_.between(2, 12)), [this] { keep_sending(); });
  if (connection_->busy()) return;
  if (random_.chance(0.05)) go_to_any_node(*connection_);
  if (shape_.large_elements && random_.chance(0.02)) return replace_large_element();
  for (int count = plan_.shards > 0 ? 4 : 1; count > 0; --count) send(draw());
}

void CollectionClient::send(std::vector<std::string> words) {
  connection_->command({{}, {}, std::move(words), milliseconds(300)});
}

// The small elements stay the same, so only the bytes of the large one tell two versions apart.
void CollectionClient::replace_large_element() {
  const bool in_list = plan_.seed % 2 == 0;
  std::vector<std::string> fill{in_list ? "RPUSH" : "HSET", "large-elements"};
  for (int i = 0; i < 20; ++i) fill.push_back(std::to_string(i));
  send(std::move(fill));
  if (!in_list) return send({"HSET", "large-elements", "large", workload::large_element(random_)});
  send({"LTRIM", "large-elements", "0", "9"});
  send({"LSET", "large-elements", "4", workload::large_element(random_)});
}

std::string CollectionClient::draw_name() {
  constexpr size_t unpacked_bytes = 130;  // so that even a few elements make a tree
  return shape_.name(std::to_string(random_.between(1, collection_names)))
      .append(unpacked_bytes - shape_.prefix_bytes, 'n');
}

std::vector<std::string> CollectionClient::draw() {
  std::vector<std::string> words;
  for (const std::string_view word :
       words_of(collection_forms[random_.below(std::size(collection_forms))])) {
    std::string& text = words.emplace_back(word);
    if (std::ranges::count(collection_keys, word) > 0) text = key_prefix_ + text;
    if (word == "i") text = std::to_string(random_.between(0, 9));
    if (word == "i" && shape_.equal_scores && words[0] == "ZADD") text = "5";
    if (word == "t") text = std::to_string(random_.between(20, 400));
    if (word == "n") text = draw_name();
    if (word == "p") text = "$.m" + std::to_string(random_.between(1, collection_names));
    if (word == "j") text = '"' + draw_name() + '"';
  }
  return words;
}

}  // namespace coterie::trial
