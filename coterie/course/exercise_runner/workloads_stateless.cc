// Echo and unique identifiers. See workloads.h.
#include <cmath>
#include <map>

#include <fmt/format.h>

#include "coterie/course/exercise_runner/workload.h"
#include "coterie/course/exercise_runner/workloads.h"

namespace coterie::exercise {

namespace {

class Echo final : public Workload {
 public:
  explicit Echo(Protocol protocol) : protocol_(protocol) {}

  json::object request(uint32_t, Random& random) override {
    const int64_t number = random.between(1, 999);
    const json::value payloads[] = {json::string(fmt::format("hello {}", number)),
                                    json::value(number),
                                    json::string("\"quoted\"\nand naïve"),
                                    json::array{number, nullptr, true},
                                    json::object{{"number", number}},
                                    json::value(0),
                                    json::value(false),
                                    json::string(),
                                    json::value(static_cast<double>(number) + 0.5)};
    // Maelstrom sends plain text only, and programs written for it rely on that.
    const size_t kind = protocol_ == Protocol::maelstrom ? 0 : sent_++ % std::size(payloads);
    return {{"type", "echo"}, {"echo", payloads[kind]}};
  }

  std::optional<Finding> check(Exchanges exchanges) const override {
    for (const Exchange& one : exchanges) {
      const json::value &sent = one.request.at("echo"), &got = field(one.reply, "echo");
      if (!one.succeeded() || canonical(sent) == canonical(got)) continue;
      return Finding{
          Rule::wrong_reply,
          fmt::format("client {} sent {} and got back {}", one.client, excerpt(sent), excerpt(got)),
          {one.index}};
    }
    return std::nullopt;
  }

 private:
  Protocol protocol_;
  size_t sent_ = 0;
};

class UniqueIds final : public Workload {
 public:
  json::object request(uint32_t, Random&) override { return {{"type", "generate"}}; }

  std::vector<Aim> aims() const override {
    return {{Aim::Strike::crash_all_twice, &Exchange::succeeded}};
  }

  std::optional<Finding> check(Exchanges exchanges) const override {
    std::map<std::string, size_t> given;
    for (const Exchange& one : exchanges) {
      if (!one.succeeded()) continue;
      const auto [first, is_new] = given.emplace(canonical(one.reply.at("id")), one.index);
      if (is_new) continue;
      const json::value& id = one.reply.at("id");
      std::string why = fmt::format("the identifier {} was given out twice", excerpt(id));
      if (id.is_double() && std::abs(id.get_double()) >= 0x1p63)
        why += "; a number of more than 64 bits is rounded, so send it as a string";
      return Finding{Rule::duplicate, why, {first->second, one.index}};
    }
    return std::nullopt;
  }
};

}  // namespace

std::unique_ptr<Workload> echo_workload(Protocol protocol) {
  return std::make_unique<Echo>(protocol);
}
std::unique_ptr<Workload> unique_ids_workload(Protocol) { return std::make_unique<UniqueIds>(); }

}  // namespace coterie::exercise
