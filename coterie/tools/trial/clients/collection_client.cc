// See collection_client.h.
#include "coterie/tools/trial/clients/collection_client.h"

#include <memory>

#include "coterie/tools/trial/clients/connection_check.h"
#include "coterie/tools/trial/plan/plan_features.h"

namespace coterie::trial {

namespace {
constexpr uint32_t collection_client = 420;
constexpr int64_t collection_names = 60;

// After the command and its key, each letter stands for a word: a name, a small number, or a time.
struct CollectionForm {
  const char* command;
  const char* key;
  std::string_view words;
};
constexpr CollectionForm collection_forms[] = {{"LPUSH", "large-list", "nnnnnnnn"},
                                               {"RPUSH", "large-list", "nnnn"},
                                               {"RPOP", "large-list", "i"},
                                               {"LRANGE", "large-list", "ii"},
                                               {"LTRIM", "large-list", "it"},
                                               {"LREM", "large-list", "in"},
                                               {"HSET", "large-hash", "nininini"},
                                               {"HMGET", "large-hash", "nnn"},
                                               {"HDEL", "large-hash", "n"},
                                               {"HPEXPIRE", "large-hash", "tF2nn"},
                                               {"HLEN", "large-hash", ""},
                                               {"SADD", "large-set", "nnnn"},
                                               {"SREM", "large-set", "n"},
                                               {"SMISMEMBER", "large-set", "nnn"},
                                               {"ZADD", "large-scores", "inininin"},
                                               {"ZINCRBY", "large-scores", "in"},
                                               {"ZRANK", "large-scores", "n"},
                                               {"ZCOUNT", "large-scores", "ii"},
                                               {"ZRANGEBYSCORE", "large-scores", "ii"},
                                               {"ZPOPMIN", "large-scores", ""}};
}  // namespace

CollectionClient::CollectionClient(sim::Simulation& simulation, const Plan& plan, Oracle& oracle)
    : simulation_(simulation),
      plan_(plan),
      oracle_(oracle),
      shape_(shape_of(plan)),
      random_(mix_seed(plan.seed, 4'303)) {}

void CollectionClient::start() {
  if (!plan_.tiny_blocks) return;
  end_ = simulation_.now() + plan_.duration;
  connection_.emplace(simulation_, collection_client, simulation_.nodes(), random_.next());
  connection_->tap([this](NodeId at) {
    return std::make_unique<ConnectionCheck>(oracle_, uint32_t{collection_client}, at);
  });
  keep_sending();
}

void CollectionClient::keep_sending() {
  if (simulation_.now() >= end_) return;
  simulation_.after(milliseconds(random_.between(2, 12)), [this] { keep_sending(); });
  if (connection_->busy()) return;
  if (random_.chance(0.05)) {
    const NodeId node(1 + random_.below(plan_.nodes));
    connection_->begin(random_.next(), node);
  }
  if (shape_.large_elements && random_.chance(0.02)) return replace_large_element();
  send(draw());
}

void CollectionClient::send(std::vector<std::string> words) {
  connection_->command({{}, {}, std::move(words), milliseconds(300)},
                       [](const workload::Answer&) {});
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
  const CollectionForm& form = collection_forms[random_.below(std::size(collection_forms))];
  std::vector<std::string> words{form.command, form.key};
  for (const char word : form.words) {
    std::string& text = words.emplace_back(word == 'F' ? "FIELDS" : std::string(1, word));
    if (word == 'i') text = std::to_string(random_.between(0, 9));
    if (word == 'i' && shape_.equal_scores && words[0] == "ZADD") text = "5";
    if (word == 't') text = std::to_string(random_.between(20, 400));
    if (word == 'n') text = draw_name();
  }
  return words;
}

}  // namespace coterie::trial
